// Bundles the program into single files. Finding, reading and compiling some 700 modules one by one takes longer than
// everything else that a command does, and half of the start of a daemon. Modules that only few commands load when they
// run (daemon, verifier, simulator) are left out, because they would cost all other commands time and memory. The
// daemon and the verifier have their own bundles.
import { readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** Packages that find their own files relative to their location: a native library and a grammar. */
const external = ["sqlite3", "web-tree-sitter"];

/**
 * The code before the program. `__at` returns the location of a module in `dist/`, for code that starts threads and
 * processes from modules or reads files next to them. `__within` returns a directory inside a package.
 */
const before = `(function (exports, require, module, __filename, __dirname, __import) {
const __at = (path) => require("node:url").pathToFileURL(require("node:path").join(__dirname, path)).href;
const __within = (name, path) => {
  const main = require.resolve(name);
  const directory = require("node:path").join("node_modules", name);
  return require("node:path").join(main.slice(0, main.lastIndexOf(directory) + directory.length), path);
};`;

const options = {
  bundle: true,
  platform: "node",
  format: "cjs",
  target: "node26",
  charset: "ascii",
  // Names and line breaks are kept, so that stack traces are readable.
  minifySyntax: true,
  legalComments: "none",
  logLevel: "error",
  external,
  // A script that is loaded from the code cache cannot use `import()`.
  supported: { "dynamic-import": false },
  // `bin/setup.js` and npm check the version of Node. Otherwise oclif parses two version ranges at each start.
  define: { "process.env.OCLIF_DISABLE_ENGINE_WARNING": '"true"' },
  banner: { js: before },
  footer: { js: "})" },
};

/**
 * Bundles the program of `root` once for each name in `includedModules`. The bundles go to `dist`, which must already
 * contain the modules. Each bundle is a function with the parameters of a CommonJS module and a function that imports a
 * module of `dist/`. `includedModules` lists, for each bundle, the modules of `src/` to include although they are
 * loaded only when a command runs.
 */
export async function bundle(root, dist, includedModules) {
  const { build } = await import("esbuild");
  const schema = await compiledSchema(dist);
  const plugins = [schema, locationsOf(root)];
  const bundles = Object.entries(includedModules).map(([name, included]) =>
    build({
      ...options,
      entryPoints: [join(root, "src/cli/program/program.ts")],
      outfile: join(dist, `${name}.cjs`),
      plugins: [...plugins, outside(root, included)],
    }),
  );
  await Promise.all([...bundles, bundleThread(build, root, dist, schema)]);
}

/**
 * Bundles the thread that compresses traces in place of its module. Every daemon starts it soon after its own start,
 * and loading the modules and packages one by one would triple the processor time that it needs for a small file.
 */
function bundleThread(build, root, dist, schema) {
  const thread = "trace/writing/upkeep-thread";
  return build({
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
    charset: "ascii",
    minifySyntax: true,
    legalComments: "none",
    logLevel: "error",
    entryPoints: [join(root, `src/${thread}.ts`)],
    outfile: join(dist, `${thread}.js`),
    plugins: [schema],
  });
}

/** Replaces the compiler of the JSON schema for trace lines by the function that it generates. */
async function compiledSchema(dist) {
  const [{ default: standalone }, { compileLineCheck }] = await Promise.all([
    import("ajv/dist/standalone/index.js"),
    import(pathToFileURL(join(dist, "trace/line-check.js")).href),
  ]);
  const { compiler, check } = compileLineCheck({ source: true });
  const contents = `const made = { exports: {} };\n(function (module) {\n${standalone.default(compiler, check)}\n})(made);\nexport const compileLineCheck = () => ({ check: made.exports });`;
  return {
    name: "compiled schema",
    setup(builder) {
      builder.onLoad({ filter: /[\\/]src[\\/]trace[\\/]line-check\.ts$/ }, ({ path }) => ({
        contents,
        loader: "js",
        resolveDir: dirname(path),
      }));
    },
  };
}

/** Makes modules see the location that they would have without the bundle. */
function locationsOf(root) {
  return {
    name: "places",
    setup(builder) {
      builder.onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path }) => {
        const module = relative(join(root, "src"), path).replace(/\.ts$/, ".js");
        return replaced(path, "ts", { "import.meta.url": `__at(${JSON.stringify(module)})` });
      });
      builder.onLoad({ filter: /[\\/]node_modules[\\/]@grpc[\\/].*\.js$/ }, ({ path }) => {
        const [, name, inner] = /.*[\\/]node_modules[\\/]((?:@[^\\/]+[\\/])?[^\\/]+)[\\/](.*)$/.exec(path);
        return replaced(path, "js", {
          __dirname: `__within(${JSON.stringify(name)}, ${JSON.stringify(dirname(inner))})`,
        });
      });
    },
  };
}

/**
 * Keeps modules that are loaded by `import()` out of the bundle, except `included` and the commands of the registry.
 */
function outside(root, included) {
  return {
    name: "outside",
    setup(builder) {
      builder.onResolve({ filter: /^\./ }, ({ kind, path, importer, resolveDir }) => {
        if (
          kind !== "dynamic-import" ||
          importer.endsWith("/src/cli/program/registry.ts") ||
          importer.includes("/node_modules/")
        )
          return undefined;
        const module = relative(join(root, "src"), resolve(resolveDir, path)).replace(/\.ts$/, ".js");
        return included.includes(module) ? undefined : { path: module, namespace: "outside" };
      });
      // The bundle awaits this namespace. `await` calls `then`, which imports the module.
      const contentsOf = (path) =>
        `export const then = (resolve, reject) => __import(${JSON.stringify(path)}).then(resolve, reject);`;
      builder.onLoad({ filter: /.*/, namespace: "outside" }, ({ path }) => ({ contents: contentsOf(path) }));
    },
  };
}

function replaced(path, loader, replacements) {
  const text = readFileSync(path, "utf8");
  const contents = Object.entries(replacements).reduce((changed, [what, by]) => changed.replaceAll(what, by), text);
  return contents === text ? undefined : { contents, loader };
}
