/**
 * Gives tests the modules of `dist` in place of their sources. Vitest turns each use of an imported name into a call of
 * a getter, which makes simulations and checks a third slower. Node.js loads the built modules itself.
 */

import { existsSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import type { Plugin } from "vitest/config";

const root = dirname(import.meta.dirname);

/** Matches the paths of the built modules. */
export const builtModule = new RegExp(`^${join(root, "dist").replace(/\W/g, "\\$&")}/`);

/**
 * The project must build before its tests. Only relative imports get built modules. Vitest can replace no such module,
 * so a test that needs this imports the source by its absolute path.
 */
export const builtModules: Plugin = {
  name: "built-modules",
  enforce: "pre",
  resolveId(name, importer) {
    if (importer?.startsWith(join(root, "test")) !== true || !name.startsWith(".")) return null;
    const path = relative(join(root, "src"), resolve(dirname(importer), name));
    if (path.startsWith("..")) return null;
    // The build has the modules of the web page only as a bundle.
    const built = join(root, "dist", path.replace(/\.ts$/, ".js"));
    return existsSync(built) ? built : null;
  },
};

/** The global set-up of a project that has no other. */
export async function setup(): Promise<void> {
  const { build } = (await import(join(root, "bin/build.js"))) as { build: () => Promise<void> };
  await build();
}
