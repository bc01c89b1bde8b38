// Bundles the code that runs in a browser, so that the browser loads nothing from elsewhere: the page of `blixard web`
// with its libraries, and the scripts of the reports of `blixard verify`.
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

/** The packages that become a part of the page, with the files of their licences. */
const libraries = {
  preact: ["LICENSE"],
  uplot: ["LICENSE"],
  "@xterm/xterm": ["LICENSE"],
  "@novnc/novnc": [
    "LICENSE.txt",
    "AUTHORS",
    "docs/LICENSE.MPL-2.0",
    "docs/LICENSE.BSD-3-Clause",
    "vendor/pako/LICENSE",
  ],
};

export async function bundlePage(root, directory) {
  const { build } = await import("esbuild");
  const source = join(root, "src/web/page");
  rmSync(directory, { recursive: true, force: true });
  const bundle = (names, more = {}) =>
    build({
      bundle: true,
      minify: true,
      format: "esm",
      target: "es2022",
      legalComments: "none",
      logLevel: "error",
      entryPoints: names.map((name) => join(source, name)),
      outdir: directory,
      ...more,
    });
  // What the page imports on demand gets a file of its own, and what both need is in `chunk.js`.
  await bundle(["page.tsx"], { splitting: true, chunkNames: "[name]" });
  await bundle(["blixard.css", "console.ts", "screen.ts", "frame.css", "charts.ts", "charts.css"]);
  for (const name of ["page.html", "console.html", "screen.html"])
    copyFileSync(join(source, name), join(directory, name));
  const licences = Object.entries(libraries).map(([name, files]) => licenceOf(root, name, files));
  writeFileSync(join(directory, "LICENSES.txt"), licences.join("\n"));
}

/** `dist` must already contain the compiled modules. */
export async function bundleReportScripts(root, dist) {
  const module = pathToFileURL(join(dist, "checker/verify/report/report-script.js"));
  const { bundleReportScript, reportScripts } = await import(module.href);
  const directory = join(dist, "checker/verify/report/browser");
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  for (const name of reportScripts) {
    const source = join(root, "src/checker/verify/report/browser", `${name}.ts`);
    writeFileSync(join(directory, `${name}.js`), bundleReportScript(source));
  }
}

function licenceOf(root, name, files) {
  const read = (file) => readFileSync(join(root, "node_modules", name, file), "utf8");
  const { version } = JSON.parse(read("package.json"));
  const title = `==== ${name} ${version}, unchanged. Its sources: npm pack ${name}@${version}\n`;
  return [title, ...files.map(read)].join("\n");
}
