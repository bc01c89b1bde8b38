/** The scripts of the HTML reports. Each is a module of `browser/`, bundled with its imports into one text. */

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import type * as Esbuild from "esbuild";

export const reportScripts = ["finding-program", "history-program"] as const;

/**
 * Returns the content of the `script` element of a report. The build writes the bundles to `dist`. When running from
 * the sources, this function bundles the script with esbuild, which only development installs.
 */
export function reportScript(name: (typeof reportScripts)[number]): string {
  const path = fileURLToPath(new URL(`./browser/${name}`, import.meta.url));
  return existsSync(`${path}.ts`) ? bundleReportScript(`${path}.ts`) : readFileSync(`${path}.js`, "utf8");
}

/** Bundles the module at `path`. esbuild escapes `</script` in strings, so the result can stand inside a page. */
export function bundleReportScript(path: string): string {
  const { buildSync } = createRequire(import.meta.url)("esbuild") as typeof Esbuild;
  const { outputFiles } = buildSync({
    entryPoints: [path],
    // The bundle names its modules in comments, relative to this directory.
    absWorkingDir: dirname(path),
    bundle: true,
    format: "iife",
    target: "es2022",
    write: false,
    logLevel: "silent",
  });
  return outputFiles.map(({ text }) => text).join("");
}
