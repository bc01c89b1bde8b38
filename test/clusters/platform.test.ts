/**
 * The program uses Node.js and its libraries as they are documented. Node.js warns that a change of V8's flags in a
 * running process can cause crashes and loss of data.
 */

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, test } from "vitest";
import { root } from "../manual.ts";
import { programUnderTest } from "../system/support/program.ts";

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

const sources = ["src", "bin", "share"].flatMap((folder) => filesIn(join(root, folder)));
/** The bundles also contain the libraries. */
const bundles = ["commands", "daemon", "verify"].map((name) => join(programUnderTest, "dist", `${name}.cjs`));

function filesWith(pattern: RegExp, files: readonly string[]): readonly string[] {
  return files.filter((file) => pattern.test(readFileSync(file, "latin1"))).map((file) => relative(root, file));
}

test("no source and no bundled library changes the flags of V8", () => {
  expect(sources).toContain(join(root, "bin/blixard.js"));
  expect(filesWith(/setFlagsFromString/, [...sources, ...bundles])).toEqual([]);
});

test("nothing tunes malloc", () => {
  expect(filesWith(/GLIBC_TUNABLES|\bMALLOC_[A-Z]/, sources)).toEqual([]);
});

test("grpc-js in the bundles checks addresses with the function of Node.js", () => {
  expect(filesWith(/\(0, net_\d+\.isIPv6\)\(/, bundles)).toHaveLength(bundles.length);
});

test("an older Node.js gets a message, and does not load the bundle", () => {
  const older = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "24.1.0" })`;
  const args = ["--import", older, join(programUnderTest, "bin/blixard.js"), "--version"];
  expect(spawnSync(process.execPath, args, { encoding: "utf8" })).toMatchObject({
    status: 1,
    stdout: "",
    stderr: expect.stringContaining("Node.js 24.1.0 is too old"),
  });
});
