/**
 * A follower is down while much is written (row R7). The leader keeps only a limited part of the log for it, so the
 * follower catches up by a snapshot when it returns (row R5).
 */

import { readFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { openSession } from "../../../src/transport/session.ts";
import type { Session } from "../../../src/transport/session.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, steadyLeader);
});

const mebibyte = 1024 * 1024;
const value = "v".repeat(64 * 1024);

/** Returns the resident memory of the daemon in bytes. */
function memoryOf({ pid }: TestNode): number {
  const [, kibibytes = "0"] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Number(kibibytes) * 1024;
}

/** Writes this number of bytes to a few keys, with 16 writes at a time. */
async function write(session: Session, bytes: number): Promise<void> {
  let left = Math.ceil(bytes / value.length);
  const writeOn = async (worker: number): Promise<void> => {
    while (left-- > 0) await session.put(`/load/${worker}`, value);
  };
  await Promise.all(Array.from({ length: 16 }, (_, worker) => writeOn(worker)));
}

test("the leader needs limited memory while a follower is down, and the follower returns by a snapshot", async () => {
  const leader = await cluster.leader();
  const session = openSession(leader.address, { timeoutMs: 60_000 });
  const away = cluster.nodes.find((node) => node !== leader) as TestNode;
  // The maximum for the same work while all nodes are up. Uncollected garbage must not count as growth.
  let before = 0;
  for (let at = 0; at < 12; at++) {
    await write(session, 8 * mebibyte);
    before = Math.max(before, memoryOf(leader));
  }
  await away.kill9();
  await write(session, 128 * mebibyte);
  // Free memory may be returned late, so the test writes some more in the meantime.
  let grown = Infinity;
  await eventually(
    async () => {
      grown = Math.min(grown, memoryOf(leader) - before);
      if (grown <= 64 * mebibyte) return true;
      await write(session, 2 * mebibyte);
      throw new Error(`${Math.round(grown / mebibyte)} MiB more than before`);
    },
    90_000,
    "the leader's memory is bounded",
  );
  expect(grown).toBeLessThanOrEqual(64 * mebibyte);
  session.close();
  await away.start();
  await cluster.converged(90_000);
  expect(away.log).toContain("snapshot fetched");
});
