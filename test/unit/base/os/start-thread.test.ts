/** Node.js aborts the process if a thread is ended while it sets up zlib. */

import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test.each(["terminate", "exit", "nothing left to do"])("a thread is not ended inside zlib by: %s", async (way) => {
  const program = join(import.meta.dirname, "ending-program.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [program, way]);
  expect(stdout).toMatch(/^(\(\))*$/);
});

test("all calls of zlib that threads can reach are protected", () => {
  const calls = ["trace", "checker"]
    .flatMap((folder) => {
      const directory = join(import.meta.dirname, "../../../../src", folder);
      return readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => join(directory, name));
    })
    .filter((path) => path.endsWith(".ts"))
    .flatMap((path) => readFileSync(path, "utf8").match(/.*\bg(un)?zipSync\(.*/g) ?? []);
  expect(calls.length).toBeGreaterThan(0);
  expect(calls.filter((line) => !/uninterrupted\(\(\) => g(un)?zipSync\(/.test(line))).toEqual([]);
});
