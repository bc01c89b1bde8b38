/** The harness keeps the data of a test file in which something has failed, and only of such a file. */

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useRun } from "../support/run.ts";

const run = useRun();
const repository = join(import.meta.dirname, "../../..");

const samples = {
  passes: 'test("a", () => {});',
  "test-fails": 'test("a", fail);',
  "set-up-fails": 'beforeAll(fail); test("a", () => {});',
  "inner-set-up-fails": 'describe("b", () => { beforeAll(fail); test("a", () => {}); });',
};

function sourceOf(name: string, sample: string): string {
  return `
    import { writeFileSync } from "node:fs";
    import { beforeAll, describe, test } from "vitest";
    import { useRun } from ${JSON.stringify(join(import.meta.dirname, "../support/run.ts"))};
    const fail = () => { throw new Error("planted"); };
    writeFileSync("${name}.place", useRun().directory);
    ${sample}`;
}

test("the data stays after the failure of a test or of a set-up", () => {
  const at = (name: string): string => join(run.directory, name);
  symlinkSync(join(repository, "node_modules"), at("node_modules"));
  for (const [name, sample] of Object.entries(samples)) writeFileSync(at(`${name}.test.mjs`), sourceOf(name, sample));
  const vitest = [at("node_modules/vitest/vitest.mjs"), "run", "--no-isolate", "--maxWorkers=1", "--no-cache"];
  const env = { ...process.env, TMPDIR: run.directory };
  const { stdout, stderr } = spawnSync(process.execPath, vitest, { cwd: run.directory, env, encoding: "utf8" });
  const kept = Object.keys(samples).filter((name) => existsSync(readFileSync(at(`${name}.place`), "utf8")));
  expect(kept, stdout + stderr).toEqual(["test-fails", "set-up-fails", "inner-set-up-fails"]);
});
