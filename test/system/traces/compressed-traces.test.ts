/**
 * A daemon compresses the closed files of its trace. `verify` gives the same result for compressed and uncompressed
 * files (row T4).
 */

import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { removeOldFiles, storedBytes } from "../../../src/trace/writing/removal.ts";
import { parseTraceFileName } from "../../../src/trace/trace-file-name.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines } from "../support/evidence.ts";
import { programUnderTest, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { WriteStream } from "../support/write-stream.ts";

const run = useRunWithClusterPerTest();

const files = ({ traces }: TestNode): readonly string[] =>
  readdirSync(traces)
    .filter((name) => !name.startsWith("."))
    .sort();
/** Returns all files except the one that is being written. */
const closed = (node: TestNode): readonly string[] => files(node).slice(0, -1);

test("files are closed by size, compressed while the cluster writes, and after kill -9; verify accepts every mixture", async () => {
  const cluster = await run.cluster(3, { flags: [...(steadyLeader.flags ?? []), "--trace-file-size", "1MiB"] });
  const stream = new WriteStream("long", cluster.nodes);
  const leader = await cluster.leader();
  while (files(leader).length < 3) await stream.more(200);
  await eventually(() => files(leader).some((name) => name.endsWith(".gz")), 90_000, "a closed file is compressed");
  await leader.kill9();
  await stream.more(100);
  await leader.start();
  await stream.stop();
  for (const node of cluster.nodes) {
    await stream.check(node);
    await eventually(
      () => closed(node).every((name) => name.endsWith(".gz")),
      90_000,
      `${node.name} has compressed all closed files`,
    );
  }
  const seqs = traceLines(leader.traces).map(({ seq }) => seq);
  expect(seqs).toEqual(seqs.map((_, at) => at + 1));
  succeeded(await cluster.verifyTraces());
  await checkWithoutFirstFiles(cluster);

  // As users might do: one file with gunzip, one with gunzip --keep, and the newest with gzip.
  const [first = "", second = ""] = closed(leader).map((name) => join(leader.traces, name));
  const newest = join(leader.traces, files(leader).at(-1)!);
  for (const path of [first, second]) writeFileSync(path.slice(0, -3), gunzipSync(readFileSync(path)));
  rmSync(first);
  writeFileSync(`${newest}.gz`, gzipSync(readFileSync(newest)));
  rmSync(newest);
  succeeded(await cluster.verifyTraces());
  await leader.start();
  await eventually(() => closed(leader).every((name) => name.endsWith(".gz")), 90_000, "all are compressed again");
  expect(existsSync(second.slice(0, -3))).toBe(false);
  await recordCheckpoint(cluster);
});

test("the thread that compresses loads only modules of Node.js, because each daemon starts it", () => {
  const built = readFileSync(join(programUnderTest, "dist/trace/writing/upkeep-thread.js"), "utf8");
  const loaded = [...built.matchAll(/^import .*"(.+)";$/gm)].map(([, name = ""]) => name);
  expect(loaded).toContain("node:worker_threads");
  expect(loaded.filter((name) => !name.startsWith("node:"))).toEqual([]);
});

test("an invalid size is refused", async () => {
  const outcome = await run.cli([
    "node",
    "start",
    "--id",
    "n9",
    "--data-dir",
    join(run.directory, "n9"),
    "--trace-file-size",
    "0",
  ]);
  expect(outcome.status).toBe(2);
});

/**
 * Checks a copy of the traces from which every node has removed its first file unchecked. The check begins again after
 * these lines, and the next one is complete.
 */
async function checkWithoutFirstFiles(cluster: Cluster): Promise<void> {
  const copies = cluster.nodes.map((node) => {
    const copy = join(run.directory, "cut", node.name);
    cpSync(node.traces, copy, { recursive: true });
    const open = parseTraceFileName(files(node).at(-1) ?? "")!;
    expect(removeOldFiles(copy, open, { mostBytes: storedBytes(copy) - 1, checkedSeq: 0 }).unchecked).toBe(1);
    return copy;
  });
  const verify = () => run.cli(["verify", "--checkpoint", join(run.directory, "cut-checked"), ...copies]);
  expect(await verify()).toMatchObject({ status: 8, stdout: expect.stringContaining("after them are accepted") });
  succeeded(await verify());
}

/** Checks the traces of the running cluster, and records the checkpoint in it. */
async function recordCheckpoint(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes) if (!cluster.live.includes(node)) await node.start();
  await cluster.leader();
  const directory = join(run.directory, "checked");
  succeeded(await run.cli(["verify", "--checkpoint", directory, ...cluster.nodes.map(({ traces }) => traces)]));
  const [first, second] = cluster.nodes as readonly [TestNode, TestNode];
  const { hash } = await first.json(["trace", "checkpoint", directory]);
  expect((await second.json(["trace", "checkpoint"])).checkpoints).toMatchObject([{ hash }]);
}
