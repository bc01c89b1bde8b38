/**
 * Bundles a script of the tests for child processes, so that each of them starts in a tenth of a second instead of half
 * of one: `tsx` would have to load itself and all modules in every process.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";

/** Node.js finds the packages from here. */
const directory = fileURLToPath(new URL("../node_modules/.blixard-scripts", import.meta.url));

/** Modules keep their location, because they read files and start programs beside them. */
const locations: Plugin = {
  name: "locations",
  setup(builder) {
    builder.onLoad({ filter: /[\\/](src|test)[\\/].*\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replaceAll("import.meta.url", JSON.stringify(pathToFileURL(path).href)),
      loader: "ts",
    }));
  },
};

/** Bundles the TypeScript module `script`, and returns the path of the JavaScript module. */
export async function bundledScript(script: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [script],
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
    packages: "external",
    plugins: [locations],
    write: false,
    logLevel: "error",
  });
  const path = join(directory, `${basename(script, ".ts")}.mjs`);
  const unfinished = `${path}.${randomUUID()}`;
  mkdirSync(directory, { recursive: true });
  writeFileSync(unfinished, outputFiles[0]?.contents ?? "");
  renameSync(unfinished, path);
  return path;
}
