#!/usr/bin/env node
// Writes a Debian package that contains Node: `npm run package:deb -- --out DIRECTORY`. It consists of the files of
// `npm pack`, the installed production packages, and the Node that runs this script. `--version` sets another version
// than the one of the commit; `--fast` does not compress it, for tests.
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import { parseArgs } from "node:util";
import { BuildError, failBuild, step, warmCaches } from "./build.js";
import { endOfLifeWarning } from "./node-support.js";

const root = join(import.meta.dirname, "../..");
const library = "/usr/lib/blixard";
const { version: release } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

/** Of the packages of sqlite3, only these are needed after its installation. */
const neededBySqlite = ["sqlite3", "bindings", "file-uri-to-path"];

/** Files in packages that the program never reads: types, documentation, variants for browsers and debugging. */
const unneeded =
  /\.(map|[cm]?ts)$|\/(README|CHANGELOG)\.md$|node_modules\/(@types|sqlite3\/(deps|src|build)|protobufjs\/dist|web-tree-sitter\/debug)$/;

/** Places of Node's licence: beside an unpacked archive of Node, and in packages for Debian. */
const nodeLicenses = [
  join(dirname(dirname(process.execPath)), "LICENSE"),
  "/usr/share/doc/nodejs/LICENSE",
  "/usr/share/doc/nodejs/copyright",
];

function output(program, args, cwd = root) {
  const { status, error, stdout, stderr } = spawnSync(program, args, { cwd, encoding: "utf8" });
  if (status === 0) return stdout.trim();
  throw new BuildError(`${program} ${args.join(" ")} failed: ${error?.message ?? stderr.trim()}`);
}

/** The time of the commit in seconds, or the present time if files differ from it. All files get this time. */
function timeOfSources() {
  if (process.env.SOURCE_DATE_EPOCH !== undefined) return Number(process.env.SOURCE_DATE_EPOCH);
  const isCommitted = existsSync(join(root, ".git")) && output("git", ["status", "--porcelain"]) === "";
  return isCommitted ? Number(output("git", ["log", "-1", "--format=%ct"])) : Math.floor(Date.now() / 1000);
}

/** A build between two releases has a version before the next release, and after all earlier builds. */
function versionAt(time) {
  const isReleased = !readFileSync(join(root, "CHANGELOG.md"), "utf8").includes(`## ${release} (unreleased)`);
  if (isReleased) return release;
  const commit = readFileSync(join(root, "dist/commit"), "utf8").split("-")[0];
  const stamp = new Date(time * 1000).toISOString().replaceAll(/[-:T]|\..*/g, "");
  return `${release}~${stamp}${commit === "" ? "" : `.${commit}`}`;
}

/** Copies the files of `npm pack`, and moves what is not part of the program to its place in Debian. */
function copyProgram(tree, program) {
  const [{ files }] = JSON.parse(output("npm", ["pack", "--dry-run", "--ignore-scripts", "--json"]));
  for (const { path } of files) cpSync(join(root, path), join(program, path));
  for (const name of readdirSync(join(program, "bin")))
    if (name !== "blixard.js") rmSync(join(program, "bin", name), { recursive: true });
  const documents = join(tree, "usr/share/doc/blixard");
  mkdirSync(documents, { recursive: true });
  for (const name of ["README.md", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "docs"])
    renameSync(join(program, name), join(documents, name));
  const shared = join(tree, "usr/share/blixard");
  mkdirSync(shared);
  for (const name of ["grafana", "prometheus"]) renameSync(join(program, "share", name), join(shared, name));
  rmSync(join(program, "share"), { recursive: true });
}

function copyPackages(program) {
  const { packages } = JSON.parse(readFileSync(join(root, "node_modules/.package-lock.json"), "utf8"));
  const wanted = Object.entries(packages)
    .filter(([path, { dev, optional }]) =>
      optional ? neededBySqlite.includes(path.slice("node_modules/".length)) : !dev,
    )
    .map(([path]) => path);
  for (const path of wanted)
    cpSync(join(root, path), join(program, path), {
      recursive: true,
      // Packages within packages are in the list, too.
      filter: (file) => !unneeded.test(file) && !file.endsWith("/node_modules"),
    });
  const binary = "node_modules/sqlite3/build/Release/node_sqlite3.node";
  mkdirSync(dirname(join(program, binary)), { recursive: true });
  copyFileSync(join(root, binary), join(program, binary));
}

function copyNode(program, documents) {
  const license = nodeLicenses.find((path) => existsSync(path));
  if (license === undefined)
    throw new BuildError(
      `the licence of Node, which the package must contain, is at none of ${nodeLicenses.join(", ")}`,
    );
  // Without the symbols for debuggers, which are an eighth of the file.
  output("strip", ["--strip-unneeded", "-o", join(program, "node"), process.execPath]);
  writeFileSync(join(documents, "node-license.gz"), gzipSync(readFileSync(license)));
}

/** Makes the program start with the Node of the package. */
function fixLauncher(program, location) {
  const path = join(program, "bin/blixard.js");
  const [shebang, shell, ...rest] = readFileSync(path, "utf8").split("\n");
  const fixed = shell
    .replaceAll("exec node ", `exec ${location}/node `)
    .replaceAll('"$0"', `${location}/bin/blixard.js`);
  if (fixed.split(location).length !== 5) throw new BuildError("the second line of bin/blixard.js has another form");
  writeFileSync(path, [shebang, fixed, ...rest].join("\n"));
}

function writeShared(tree, program) {
  const write = (path, text) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), text);
  };
  const completion = (shell) => readFileSync(join(program, `dist/cli/terminal/completion.${shell}`));
  write("usr/share/bash-completion/completions/blixard", completion("bash"));
  write("usr/share/zsh/vendor-completions/_blixard", completion("zsh"));
  write("usr/share/fish/vendor_completions.d/blixard.fish", completion("fish"));
  write("usr/share/doc/blixard/copyright", readFileSync(join(root, "share/debian/copyright")));
  write("etc/blixard/node.yaml", readFileSync(join(root, "share/node.yaml")));
  write("usr/lib/systemd/system/blixard.service", readFileSync(join(root, "share/systemd/blixard.service")));
  mkdirSync(join(tree, "usr/bin"));
  symlinkSync("../lib/blixard/current/bin/blixard.js", join(tree, "usr/bin/blixard"));
}

/** Returns the packages with the shared libraries that Node and sqlite3 need. */
function libraries(work, program) {
  mkdirSync(join(work, "debian"));
  writeFileSync(join(work, "debian/control"), "Source: blixard\n\nPackage: blixard\nArchitecture: any\n");
  const binaries = ["node", "node_modules/sqlite3/build/Release/node_sqlite3.node"].map((path) => join(program, path));
  return output("dpkg-shlibdeps", ["-O", ...binaries.map((path) => `-e${path}`)], work).replace("shlibs:Depends=", "");
}

function writeControl(tree, { version, depends, place }) {
  const control = join(tree, "DEBIAN");
  mkdirSync(control);
  const from = join(root, "share/debian");
  const [size] = output("du", ["-ks", "--apparent-size", tree]).split("\t");
  const values = {
    VERSION: version,
    DEPENDS: depends,
    PLACE: place,
    SIZE: size,
    ARCHITECTURE: output("dpkg", ["--print-architecture"]),
  };
  for (const name of ["control", "conffiles", "preinst", "postinst", "prerm", "postrm"]) {
    const text = readFileSync(join(from, name), "utf8").replaceAll(/@([A-Z]+)@/g, (_, key) => values[key]);
    writeFileSync(join(control, name), text);
    chmodSync(join(control, name), /inst|rm/.test(name) ? 0o755 : 0o644);
  }
}

async function make({ out, version: given, fast }) {
  const time = timeOfSources();
  const version = given ?? versionAt(time);
  // Each version runs from a directory of its own: see share/debian/postinst.
  const location = join(library, `program-${version}`);
  const work = mkdtempSync(join(tmpdir(), "blixard-deb-"));
  try {
    const tree = join(work, "tree");
    const program = join(tree, library, "package");
    await step("collect the files", () => {
      copyProgram(tree, program);
      copyPackages(program);
      copyNode(program, join(tree, "usr/share/doc/blixard"));
    });
    await step("warm the code caches", () => warmCaches(join(program, "dist"), join(location, "dist")));
    fixLauncher(program, location);
    writeShared(tree, program);
    writeControl(tree, { version, depends: libraries(work, program), place: location });
    output("chmod", ["-R", "u=rwX,go=rX", tree]);
    const file = join(resolve(out), `blixard_${version}_${output("dpkg", ["--print-architecture"])}.deb`);
    mkdirSync(dirname(file), { recursive: true });
    // dpkg-deb gives no file a later time than this.
    process.env.SOURCE_DATE_EPOCH = String(time);
    const compression = fast ? "-Znone" : "-Zxz";
    await step("compress", () => output("dpkg-deb", ["--root-owner-group", compression, "--build", tree, file]));
    const warning = endOfLifeWarning(process.versions.node, new Date());
    if (warning !== null) process.stderr.write(`warning: ${warning}\n`);
    process.stdout.write(`${file}\n`);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

const options = {
  out: { type: "string", default: "." },
  version: { type: "string" },
  fast: { type: "boolean", default: false },
};
await make(parseArgs({ options }).values).catch(failBuild);
