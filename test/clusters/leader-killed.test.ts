/** kill -9 of the leader during a stream of writes (rows R1, R2, R6, P5, V4). */

import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, beforeEach, expect, test } from "vitest";
import { connectClient } from "../../src/transport/client.ts";
import { type Cluster, patientLeases } from "../system/support/cluster.ts";
import { atThisPace } from "../system/support/eventually.ts";
import { traceLines } from "../system/support/evidence.ts";
import { isAlive } from "../system/support/own-processes.ts";
import { useRun } from "../system/support/run.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { WriteStream } from "../system/support/write-stream.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, patientLeases);
  await cluster.work("--cpus", "4", "--memory", "1024", "--disk", "1024");
});

beforeEach(() => cluster.reset());

/** Waits for the next leader, which an idle machine elects within 5 s. */
async function nextLeader(): Promise<TestNode> {
  const start = performance.now();
  const next = await cluster.leader();
  expect(performance.now() - start).toBeLessThan(atThisPace(5_000));
  return next;
}

test("after the leader is killed, writes continue within 5 s, none is lost or repeated, and its VM continues to run", async () => {
  const leader = await cluster.leader();
  const { vm } = await leader.json(["vm", "create", "web", "--driver", "process", "--node", leader.name, "--wait"]);
  const { pid } = await cluster.vmWithPid("web", leader);
  expect(vm).toMatchObject({ observed: "running", ownerId: leader.id });
  expect(isAlive(pid)).toBe(true);

  const stream = new WriteStream("stream", cluster.nodes);
  await stream.more(100);
  const killedAt = performance.now();
  await leader.kill9();
  const next = await nextLeader();
  expect(next).not.toBe(leader);
  await stream.more(100);
  const tookMs = (stream.acknowledged.find(({ atMs }) => atMs > killedAt + 100)?.atMs ?? Infinity) - killedAt;
  expect(tookMs).toBeLessThan(atThisPace(5_000));
  expect(isAlive(pid)).toBe(true);

  await leader.start();
  await stream.more(100);
  await stream.stop();
  await cluster.converged();
  for (const node of cluster.nodes) await stream.check(node);
  expect(await cluster.vmWithPid("web", leader)).toMatchObject({ observed: "running", pid });
  expect(isAlive(pid)).toBe(true);
});

test("a request that is repeated at the next leader is applied once and gets the same answer", async () => {
  const leader = await cluster.leader();
  const request = { client: "repeated", sequence: 1, acknowledged: 1 };
  const put = async (node: TestNode) => {
    const client = connectClient(node.address, { timeoutMs: 60_000 });
    return client.kv.put({ request, key: "/repeated", value: "once" }).finally(() => client.close());
  };
  const first = await put(leader);
  await leader.kill9();
  expect(await put(await nextLeader())).toEqual(first);
  await leader.start();
  await cluster.leader();
  expect(await put(leader)).toEqual(first);
  expect(await leader.json(["kv", "get", "/repeated", "--consistent"])).toMatchObject({
    version: 1,
    createdIndex: first.index,
  });
});

test("no acknowledged write is lost if three leaders are killed one after another", async () => {
  const stream = new WriteStream("again", cluster.nodes);
  for (let round = 0; round < 3; round++) {
    await stream.more(40);
    const leader = await cluster.leader();
    await leader.kill9();
    await nextLeader();
    await stream.more(20);
    await leader.start();
  }
  await stream.stop();
  await cluster.converged();
  await stream.check(await cluster.leader());
});

test("votes are granted before the election timeout if connections to the former leader are refused", async () => {
  // With the default timeout, a busy machine may begin the election before it has tried a connection.
  const timeoutMs = Math.ceil(Math.min(atThisPace(2_000), 20_000));
  const flags = ["--heartbeat", "200ms", "--election-timeout", `${timeoutMs}ms`];
  const patient = await run.cluster(3, { flags });
  // A daemon grants no early vote during its first election timeout.
  await sleep(timeoutMs);
  await (await patient.leader()).kill9();
  await patient.leader();
  const lines = patient.live.flatMap((node) => traceLines(node.traces));
  expect(lines).toContainEqual(expect.objectContaining({ leaderGone: true, granted: true }));
  await Promise.all(patient.live.map((node) => node.stop()));
});

/**
 * Whether a leader that was stopped has asked another node to begin an election at once, and this node has received the
 * request.
 */
function hasTransferred(leader: TestNode, sinceTerm: number): boolean {
  const of = (node: TestNode, event: string, term: string) =>
    traceLines(node.traces).filter((line) => line.event === event && Number(line[term]) >= sinceTerm);
  const handed = of(leader, "TransferLeadership", "term").at(-1);
  if (handed === undefined) return false;
  return of(cluster.node(String(handed["to"])), "HandleTimeoutNowRequest", "messageTerm").length > 0;
}

test("a leader that stops transfers its leadership first, so the next election needs no timeout", async () => {
  const stream = new WriteStream("handover", cluster.nodes);
  let handed = false;
  // On a busy machine, the node may lose its leadership before it is stopped. The test then tries the next leader.
  for (let tries = 0; !handed && tries < 4; tries += 1) {
    const leader = await cluster.leader();
    const { term } = await leader.groupStatus();
    await stream.more(30);
    expect(await leader.stop()).toBe(0);
    const next = await nextLeader();
    expect((await next.groupStatus()).term).toBeGreaterThan(term);
    handed = hasTransferred(leader, term);
    await stream.more(30);
    await leader.start();
  }
  expect(handed).toBe(true);
  await stream.stop();
  await cluster.converged();
  await stream.check(cluster.any);
});
