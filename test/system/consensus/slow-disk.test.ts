import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { SlowDisk } from "../support/slow-disk.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-slow-disk-"));
afterAll(() => rmSync(directory, { recursive: true }));
beforeEach((context) => skipWithout(context, "gcc"));

/** Evaluates the expressions in a process with this disk, and returns the duration of each. */
function durationsMs(disk: SlowDisk, expressions: readonly string[]): readonly number[] {
  const script = `
    import { constants, open } from "node:fs/promises";
    const plain = await open("plain", "w");
    const durable = await open("durable", constants.O_RDWR | constants.O_CREAT | constants.O_DSYNC);
    const data = Buffer.from("data");
    for (const work of [${expressions.map((expression) => `() => ${expression}`).join(", ")}]) {
      const start = performance.now();
      await work();
      console.log(String(performance.now() - start));
    }`;
  const env = { ...process.env, ...disk.environment };
  const options = { cwd: directory, env, encoding: "utf8", timeout: 120_000 } as const;
  return execFileSync(process.execPath, ["--input-type=module", "-e", script], options).trim().split("\n").map(Number);
}

test("each kind of durable write is delayed", () => {
  const disk = new SlowDisk(directory);
  disk.setDelay(150);
  const writes = ["write(data)", "write(data, 0, 4, 0)", "writev([data, data])", "writev([data, data], 0)"];
  const expressions = ["plain.sync()", "plain.datasync()", ...writes.map((call) => `durable.${call}`)];
  const durations = durationsMs(disk, expressions);
  for (const [at, expression] of expressions.entries()) expect(durations[at], expression).toBeGreaterThanOrEqual(150);
});

test("other writes are not delayed", () => {
  const disk = new SlowDisk(directory);
  disk.setDelay(3_600_000);
  expect(durationsMs(disk, ["plain.write(data)", "plain.write(data, 0, 4, 0)"])).toHaveLength(2);
});

test("the first spike is the longest", () => {
  const disk = new SlowDisk(directory);
  disk.setDelay(0, { every: 2, longestMs: 300 });
  expect(durationsMs(disk, ["plain.sync()", "plain.sync()"])[1]).toBeGreaterThanOrEqual(300);
});
