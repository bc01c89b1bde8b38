/** Bundles benchmark programs to plain JavaScript, because the code that tsx adds to closures would slow them down. */

import { cpSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));
/** A directory below `node_modules`, so that imports of packages work. */
const built = join(root, "node_modules/.cache/blixard-bench");

/**
 * Bundles source files for Node, without the packages that they import. Paths are relative to the root of the project.
 * Returns the path of the first bundle.
 */
export async function bundleForNode(first: string, ...others: readonly string[]): Promise<string> {
  mkdirSync(built, { recursive: true });
  // The program starts threads by their paths below src/checker/verify.
  const entryPoints = [first, ...others].map((path) => ({
    in: join(root, path),
    out: path.replace(/^(src\/checker\/verify|bench)\//, "").replace(/\.ts$/, ""),
  }));
  await build({
    entryPoints,
    outdir: built,
    bundle: true,
    platform: "node",
    format: "esm",
    packages: "external",
    target: "node26",
    logLevel: "error",
  });
  cpSync(join(root, "src/trace/trace.schema.json"), join(built, "trace.schema.json"));
  return join(built, basename(first).replace(/\.ts$/, ".js"));
}
