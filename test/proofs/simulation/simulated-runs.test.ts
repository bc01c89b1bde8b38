/** `verify` accepts the traces that `simulate --out` writes. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { runSimulations } from "../../../src/cli/checks/simulated-runs.ts";
import { verifyRuns } from "../../../src/checker/verify/check.ts";

const specDirectory = fileURLToPath(new URL("../../../spec", import.meta.url));

test("the traces of several runs in one directory are checked as separate runs", async () => {
  const out = mkdtempSync(join(tmpdir(), "blixard-simulated-"));
  onTestFinished(() => rmSync(out, { recursive: true, force: true }));
  const small = { nodes: 3, seconds: 1, pace: 1, clients: 1, thinkMs: 120, storage: "memory", faults: "none" } as const;
  const options = { seed: 1, seeds: 2, ...small, out, shrinkSeconds: 0, specDirectory, json: true };
  expect(await runSimulations(options)).toBe(0);
  const { verdict, runs } = await verifyRuns({ paths: [out], specDirectory });
  expect([verdict.kind, runs.length]).toEqual(["accepted", 2]);
});

const sharded = { seed: 1, seeds: 1, nodes: 3, seconds: 1, pace: 1, clients: 2, thinkMs: 20, shards: true } as const;
const shardOptions = { ...sharded, storage: "memory", shrinkSeconds: 0, specDirectory, json: true } as const;

test("`verify` accepts the traces of a run with shards", async () => {
  const out = mkdtempSync(join(tmpdir(), "blixard-simulated-"));
  onTestFinished(() => rmSync(out, { recursive: true, force: true }));
  expect(await runSimulations({ ...shardOptions, faults: "none", out })).toBe(0);
  expect(readFileSync(join(out, "n1/trace-000001-0001.jsonl"), "utf8")).toContain('"group":"shard-2-');
  expect((await verifyRuns({ paths: [out], specDirectory })).verdict.kind).toBe("accepted");
}, 120_000);

test.each([
  [{ storage: "sqlite" }, "in memory"],
  [{ nodes: 2 }, "at least 3 nodes"],
  [{ seconds: 121 }, "at most 120 seconds"],
  [{ faults: "bit-flip" }, "no fault bit-flip"],
] as const)("a run with shards refuses %j", async (wrong, message) => {
  await expect(runSimulations({ ...shardOptions, ...wrong })).rejects.toThrow(message);
});
