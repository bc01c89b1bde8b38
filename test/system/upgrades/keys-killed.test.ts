/**
 * kill -9 of each member while `cluster secure` and `cluster rotate-ca` replace its key files, and once with a member
 * off. The repeated command finishes the work, and no acknowledged write is lost (row O6).
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { formWithoutKeys, replaceAll } from "../support/cluster-level.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { WriteStream } from "../support/write-stream.ts";

const run = useRun();
const killer = fileURLToPath(new URL("../support/kill-at-key-file.mjs", import.meta.url));

async function olderCluster(): Promise<Cluster> {
  const cluster = await formWithoutKeys(await run.cluster(0), 3);
  await replaceAll(cluster, { environment: { NODE_OPTIONS: `--import=${killer}` } });
  return cluster;
}

/** Repeats a command until it succeeds, as a user does. `done`: an error after which nothing is left to do. */
async function repeat(cluster: Cluster, args: readonly string[], done = /^$/): Promise<void> {
  await eventually(
    async () => {
      const { status, stderr } = await cluster.any.cli(args);
      if (status !== 0 && !done.test(stderr)) throw new Error(stderr);
      return true;
    },
    120_000,
    args.join(" "),
  );
}

/** Runs the command while each node is killed at its step and started again. */
async function killAll(cluster: Cluster, args: readonly string[], steps: readonly string[], done?: RegExp) {
  const deaths = steps.map(async (step, at) => {
    const node = cluster.nodes[at]!;
    writeFileSync(`${node.dataDir}.kill-at`, step);
    const { signal } = await within(node.ended, 120_000, `${node.name} is killed ${step}`);
    expect(signal).toBe("SIGKILL");
    await node.start();
  });
  await Promise.all([repeat(cluster, args, done), ...deaths]);
  await repeat(cluster, args, done);
}

const fileOf = ({ dataDir }: TestNode, file: string): string => readFileSync(join(dataDir, "tls", file), "utf8");

/**
 * Waits until all nodes trust the same authorities and can sign with the same key. While the authority is replaced,
 * there are at least two: a leader that dies may leave one that cannot sign.
 */
async function settled({ nodes }: Cluster, isReplacing = false): Promise<string> {
  return eventually(
    () => {
      const [trusted = "", ...others] = new Set(nodes.map((node) => fileOf(node, "ca.pem")));
      const sealKeys = new Set(nodes.map((node) => fileOf(node, "seal.key")));
      const isClosed = trusted.startsWith("-----BEGIN");
      const hasSeveral = trusted.split("-----BEGIN").length > 2;
      return isClosed && hasSeveral === isReplacing && others.length === 0 && sealKeys.size === 1 && trusted;
    },
    120_000,
    "all nodes have the same keys",
  );
}

// Another test kills nodes at the same steps within one process:
// `test/proofs/membership/key-changes.test.ts`.
test("each member is killed while the keys change, and no acknowledged write is lost", async () => {
  const cluster = await olderCluster();
  const stream = new WriteStream("keys", cluster.nodes, { lanes: 2, pauseMs: 20 });
  await repeat(cluster, ["cluster", "upgrade", "--finish"]);

  await killAll(cluster, ["cluster", "secure"], ["after node.key", "before node.pem", "after ca.pem"]);
  const first = await settled(cluster);
  await stream.more(20);

  const rotating = /is being replaced/;
  await killAll(cluster, ["cluster", "rotate-ca"], ["before ca.pem", "after node.pem", "before seal.key"], rotating);
  await settled(cluster, true);
  await killAll(cluster, ["cluster", "rotate-ca", "--finish"], ["after ca.pem", "before ca.pem", "before ca.pem"]);
  const second = await settled(cluster);
  expect(second).not.toBe(first);
  await stream.more(20);

  const [off] = await cluster.followers();
  await off!.stop();
  await repeat(cluster, ["cluster", "rotate-ca"], rotating);
  await repeat(cluster, ["cluster", "rotate-ca", "--finish"]);
  await off!.start();
  expect(await settled(cluster)).not.toBe(second);
  await stream.more(20);

  await stream.stop();
  await cluster.converged();
  for (const node of cluster.nodes) await stream.check(node);
});
