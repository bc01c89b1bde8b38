import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const isRoot = process.getuid?.() === 0;

test.skipIf(!isRoot)("Vitest gives CI the counts of a file, and its processor time by a control group (row X1)", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-file-log-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = "test/unit/harness/eventually.test.ts";
  const env = { ...process.env, BLIXARD_FILE_LOG: join(directory, "log") };
  const cwd = join(import.meta.dirname, "../../..");
  execFileSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run", "--project=quick", file], { cwd, env });
  const positive = expect.toSatisfy((number: number) => number > 0);
  expect(JSON.parse(readFileSync(env.BLIXARD_FILE_LOG, "utf8"))).toEqual({
    file,
    passed: positive,
    failed: 0,
    skipped: 0,
    elapsedMs: positive,
    processorMs: positive,
  });
});
