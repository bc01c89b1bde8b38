/**
 * The compiler checks no path in a string. A wrong one can fail silently: the scripts of the Debian package ignore a
 * program that fails, and the hooks of npm skip a script that is missing.
 */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { programUnderTest as root } from "../system/support/program.ts";

const textOf = (path: string): string => readFileSync(join(root, path), "utf8");
const filesIn = (folder: string): readonly string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((path) => join(folder, path));
let packed: readonly string[];

beforeAll(() => {
  const options = { cwd: root, encoding: "utf8", maxBuffer: 2 ** 26 } as const;
  const answer = JSON.parse(execFileSync("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"], options));
  packed = Object.values<{ files: { path: string }[] }>(answer)[0]!.files.map(({ path }) => path);
});

function missingOf(paths: readonly string[], fewest: number): readonly string[] {
  expect(paths.length).toBeGreaterThanOrEqual(fewest);
  return paths.filter((path) => !packed.some((file) => file === path || file.startsWith(join(path, "/"))));
}

test("the package has each path that the files of Debian name", () => {
  const named = filesIn("share/debian").flatMap((file) => textOf(file).match(/\bdist\/[\w/.-]+/g) ?? []);
  expect(missingOf(named, 4)).toEqual([]);
});

test("the package has its entries, and each script that a hook of npm names", () => {
  const { main, types, bin, scripts } = JSON.parse(textOf("package.json"));
  const named = Object.values<string>(scripts).flatMap((script) => script.match(/\bbin\/[\w/.-]+/g) ?? []);
  expect(missingOf([main, types, bin.blixard, ...named], 9)).toEqual([]);
});

test("the package has each program, thread and file that a module finds beside itself", () => {
  const program = /\(\s*import\.meta\.url,\s*"([^"]+)"/g;
  const file = /new URL\("([^"]+)", import\.meta\.url\)/g;
  const named = filesIn("src")
    .filter((path) => path.endsWith(".ts") && !path.endsWith("/generate.ts"))
    .flatMap((path) => {
      const beside = (name: string): string => join(dirname(path).replace(/^src/, "dist"), name);
      const text = textOf(path);
      return [
        ...text.matchAll(program).map(([, name]) => beside(`${name}.js`)),
        ...text.matchAll(file).map(([, name]) => beside(name!)),
      ];
    });
  expect(missingOf(named, 20)).toEqual([]);
});
