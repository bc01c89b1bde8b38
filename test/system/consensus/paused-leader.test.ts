/** The leader is paused with SIGSTOP for ten seconds (rows R3, R1). No consistent read may return outdated data. */

import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { openSession } from "../../../src/transport/session.ts";
import type { Session } from "../../../src/transport/session.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually, within } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3);
});

const pausedMs = 10_000;

/** A key with sequential writes. Its version counts the acknowledged ones. */
class Register {
  version = 0;
  readonly stale: string[] = [];
  reads = 0;

  async write(session: Session): Promise<void> {
    const { version } = await session.put("/register", String(this.version));
    this.version = Math.max(this.version, version);
  }

  /** Makes a consistent read. It must include everything that was acknowledged before it began. */
  async read(session: Session, where: string): Promise<void> {
    const known = this.version;
    const { item } = await session.get("/register", true);
    this.reads += 1;
    const seen = item?.version ?? 0;
    if (seen < known) this.stale.push(`${where} showed version ${seen} after ${known} was acknowledged`);
  }
}

/** Repeats `work` until `over` returns true, with a pause after each time. Errors are ignored. */
async function repeat(over: () => boolean, work: () => Promise<void>, pauseMs = 0): Promise<void> {
  while (!over()) {
    await work().catch(() => undefined);
    await sleep(pauseMs);
  }
}

function sessionAt(nodes: readonly TestNode[], timeoutMs = 60_000): Session {
  return openSession(
    nodes.map(({ address }) => address),
    { timeoutMs },
  );
}

test("while the leader is paused the others write under a new one, and the paused leader never answers a stale consistent read", async () => {
  const paused = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== paused);
  const register = new Register();
  const toPaused = sessionAt([paused]);
  const toOthers = sessionAt(others);
  let over = false;
  await register.write(toOthers);

  // Many reads are in progress at the leader when it is paused, and more are sent while it is.
  const readers = Array.from({ length: 16 }, () =>
    repeat(
      () => over,
      () => register.read(toPaused, paused.name),
    ),
  );
  const writers = Array.from({ length: 4 }, () =>
    repeat(
      () => over,
      () => register.write(toOthers),
      5,
    ),
  );
  const otherReaders = Array.from({ length: 2 }, () =>
    repeat(
      () => over,
      () => register.read(toOthers, "another"),
      5,
    ),
  );
  await eventually(() => register.reads > 200, 90_000, "reads are answered");
  paused.pause();
  const pausedAt = performance.now();
  try {
    const next = await cluster.leader(90_000, others);
    expect(next).not.toBe(paused);
    const { version } = register;
    await eventually(() => register.version > version + 20, 90_000, "writes go on under the new leader");
    await eventually(() => performance.now() - pausedAt > pausedMs, pausedMs * 2, "ten seconds are over");
  } finally {
    paused.resume();
  }
  const { reads } = register;
  await eventually(() => register.reads > reads + 200, 90_000, "it answers reads again");
  over = true;
  await within(Promise.all([...readers, ...writers, ...otherReaders]), 90_000, "all that was asked is answered");
  expect(register.stale).toEqual([]);
  expect(paused.log).toMatch(/"role":"Follower"/);
  expect(await cluster.leader()).not.toBe(paused);
  toPaused.close();
  toOthers.close();
  const { version } = await paused.json(["kv", "get", "/register", "--consistent"]);
  expect(version).toBe(register.version);
  await cluster.converged();
});

test("a write that was sent to a paused leader is applied once or refused, as its answer says", async () => {
  const paused = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== paused);
  const toPaused = sessionAt([paused], 30_000);
  paused.pause();
  const asked = Array.from({ length: 50 }, (_, at) => toPaused.putIfAbsent(`/asked/${at}`, "by the paused leader"));
  const settled = Promise.allSettled(asked);
  try {
    const next = await cluster.leader(90_000, others);
    await next.json(["kv", "put-if-absent", "/asked/0", "by the new one"]);
  } finally {
    paused.resume();
  }
  const [first, ...rest] = await within(settled, 90_000, "every write is answered");
  expect(first).toMatchObject({ status: "rejected", reason: { code: "ALREADY_EXISTS" } });
  for (const one of rest) expect(one).toMatchObject({ status: "fulfilled", value: { version: 1 } });
  toPaused.close();
  const { items } = await cluster.any.json(["kv", "ls", "/asked/", "--consistent"]);
  expect(items).toHaveLength(50);
  for (const { version } of items) expect(version).toBe(1);
  await cluster.converged();
});
