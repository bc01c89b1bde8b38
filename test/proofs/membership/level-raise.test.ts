/**
 * Daemons in one process raise the level of their cluster. `test/system/upgrades/level-raise.test.ts` tests the same
 * with processes and 0.6.0.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startDaemon, type Daemon, type DaemonOptions } from "../../../src/daemon/daemon.ts";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { formatOf, openStorageIn } from "../../../src/daemon/host/node-storage.ts";
import { unfence } from "../../../src/daemon/host/offline.ts";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { connectClient, type Connection } from "../../../src/transport/client.ts";
import { assertEqualDigests } from "../../system/support/equal-digests.ts";
import { eventually } from "../../system/support/eventually.ts";

let root = "";
const running = new Map<string, Daemon>();
const connections: Connection[] = [];

beforeEach(() => (root = mkdtempSync(join(tmpdir(), "blixard-level-"))));
afterEach(async () => {
  for (const connection of connections.splice(0)) connection.close();
  await Promise.all([...running.values()].map((daemon) => daemon.stop()));
  running.clear();
  rmSync(root, { recursive: true, force: true });
});

/** Starts a daemon. Without other options, it supports only level 9, like 0.6.0. */
async function start(name: string, options: Partial<DaemonOptions> = {}): Promise<Connection> {
  const listen = running.get(name)?.address ?? "127.0.0.1:0";
  await running.get(name)?.stop();
  const daemon = await startDaemon({
    name,
    listen,
    dataDir: join(root, name),
    logLevel: "error",
    newestLevel: 9,
    // Refused nodes connect again and again. To find the owner of each connection takes long on a busy machine.
    open: true,
    ...options,
  });
  running.set(name, daemon);
  const connection = connectClient(daemon.address, { timeoutMs: 20_000 });
  connections.push(connection);
  return connection;
}

/** Starts a program that supports only level 9 with the data of a stopped node. */
const startOld = (name: string): Promise<Daemon> =>
  startDaemon({ name, listen: "127.0.0.1:0", dataDir: join(root, name), logLevel: "error", newestLevel: 9 });

const request = { client: "test", sequence: 1, acknowledged: 1 };

/** Forms a cluster of the voters n1 … at level 9. */
async function cluster(size: 2 | 3): Promise<void> {
  const n1 = await start("n1");
  await n1.cluster.initialize({});
  for (const [at, name] of ["n2", "n3"].slice(0, size - 1).entries()) {
    const { token } = await n1.cluster.createToken({ request: { ...request, sequence: at + 1 }, name });
    await (await start(name)).cluster.joinCluster({ seedAddress: running.get("n1")!.address, token });
  }
  await until(async () => {
    const { members, joint, commitIndex, configurationIndex } = (await statusOf("n1")).groups[0]!;
    expect(members.filter(({ role }) => role === "voter")).toHaveLength(size);
    expect([joint, commitIndex >= configurationIndex]).toEqual([false, true]);
  });
}

async function statusOf(name: string) {
  const connection = connectClient(running.get(name)!.address, { timeoutMs: 5_000 });
  try {
    return await connection.cluster.nodeStatus({});
  } finally {
    connection.close();
  }
}

async function levels(): Promise<readonly number[]> {
  return Promise.all([...running.keys()].map(async (name) => (await statusOf(name)).program?.level ?? 1));
}

const until = (check: () => Promise<void>): Promise<void> => vi.waitFor(check, { timeout: 30_000, interval: 50 });

test("a cluster is raised when all members support the level, and older programs refuse its data from then on", async () => {
  await cluster(3);
  const n1 = await start("n1", { newestLevel: 10 });
  await start("n2", { newestLevel: 10 });
  // Until the leader has its connections, the refusal is that a member is offline.
  await until(() =>
    expect(n1.cluster.raiseLevel({})).rejects.toMatchObject({
      code: "WRONG_STATE",
      message: expect.stringContaining("supports level 9 only"),
    }),
  );
  expect(await levels()).toEqual([9, 9, 9]);
  const n3 = await start("n3", { newestLevel: 10 });
  await until(async () => void (await n3.cluster.raiseLevel({})));
  await until(async () => expect(await levels()).toEqual([10, 10, 10]));
  const haveAppliedTheSame = async (): Promise<boolean> => {
    const groups = await Promise.all([...running.keys()].map(async (name) => (await statusOf(name)).groups[0]!));
    assertEqualDigests(groups);
    return new Set(groups.map(({ appliedIndex }) => appliedIndex)).size === 1;
  };
  await eventually(haveAppliedTheSame, 30_000, "all nodes have applied the same");

  await running.get("n1")!.stop();
  running.delete("n1");
  await expect(startOld("n1")).rejects.toMatchObject({
    message: expect.stringContaining("has format 12; this program knows 3 to 11"),
  });
});

test("the leader raises the level by itself some time after the last upgrade", async () => {
  await cluster(2);
  for (const name of ["n1", "n2"]) await start(name, { newestLevel: 10, raiseLevelAfterMs: 1_000 });
  await until(async () => expect(await levels()).toEqual([10, 10]));
});

test("a held level is raised only on request, also by a new leader", async () => {
  await cluster(2);
  for (const name of ["n1", "n2"]) await start(name, { newestLevel: 10 });
  expect(await vi.waitFor(() => connections.at(-1)!.cluster.raiseLevel({ hold: true }), 30_000)).toEqual({ level: 10 });
  for (const name of ["n1", "n2"]) expect((await statusOf(name)).program?.held, name).toBe(10);
  const { leaderId } = (await statusOf("n1")).groups[0]!;
  const successor = [...running].find(([, { nodeId }]) => nodeId !== leaderId)![0];
  const again = await start(successor, { newestLevel: 10, raiseLevelAfterMs: 1 });
  await until(async () => void (await again.cluster.transferLeadership({ node: successor })));
  await again.kv.put({ request: { ...request, client: "writer" }, key: "/a", value: "1" });
  expect(await levels()).toEqual([9, 9]);
  await until(async () => void (await again.cluster.raiseLevel({})));
  await until(async () => expect(await levels()).toEqual([10, 10]));
});

test("a member that has missed the raise does not claim to hold the level", async () => {
  await cluster(3);
  const n1 = await start("n1", { newestLevel: 10 });
  await start("n2", { newestLevel: 10 });
  await running.get("n3")!.stop();
  await until(async () => void (await n1.cluster.raiseLevel({ without: ["n3"] })));
  for (const name of ["n1", "n2"]) await running.get(name)!.stop();

  const n3 = await start("n3", { newestLevel: 10 });
  const answer = n3.cluster.raiseLevel({ hold: true }, { timeoutMs: 60_000 }).catch((error: unknown) => error);
  expect((await n3.cluster.nodeStatus({})).program?.level).toBeLessThan(10);
  for (const name of ["n1", "n2"]) await start(name, { newestLevel: 10 });
  expect(await answer).toMatchObject({
    code: "WRONG_STATE",
    message: expect.stringContaining("the cluster is at level 10"),
  });
});

test("an offline member may be left out: when it returns, its old program is refused and a new one catches up", async () => {
  await cluster(3);
  const n1 = await start("n1", { newestLevel: 10 });
  await start("n2", { newestLevel: 10 });
  const n3 = running.get("n3")!;
  await n3.stop();
  await until(async () => {
    await expect(n1.cluster.raiseLevel({})).rejects.toMatchObject({
      message: "n3 is offline; start it, or continue without it: --finish --without n3",
    });
  });
  await n1.cluster.raiseLevel({ without: ["n3"] });

  const old = await start("n3");
  await until(async () => expect((await statusOf("n1")).program?.level).toBe(10));
  await expect(
    old.kv.put({ request: { ...request, client: "writer" }, key: "/a", value: "1" }, { timeoutMs: 2_000 }),
  ).rejects.toMatchObject({
    code: expect.stringMatching(/NO_LEADER|TIMEOUT|OUTCOME_UNKNOWN/),
  });
  expect((await statusOf("n1")).groups[0]?.members.find(({ name }) => name === "n3")?.lostMs).toBeGreaterThan(0);
  const { token } = await n1.cluster.createToken({ request: { ...request, client: "token" }, name: "n4" });
  const invitation = { seedAddress: running.get("n1")!.address, token };
  await expect((await start("n4")).cluster.joinCluster(invitation)).rejects.toMatchObject({
    code: "CONFLICT",
    message: expect.stringMatching(
      /^the cluster is at level 10 since \d+ [A-Z][a-z]+; this node knows 9\. Install blixard \S+ or newer; its data directory can stay\.$/,
    ),
  });

  await start("n3", { newestLevel: 10 });
  await (await start("n4", { newestLevel: 10 })).cluster.joinCluster(invitation);
  await until(async () => expect(await levels()).toEqual([10, 10, 10, 10]));
  for (const name of ["n3", "n4"]) {
    await running.get(name)!.stop();
    running.delete(name);
    await expect(startOld(name), name).rejects.toMatchObject({ message: expect.stringContaining("has format 12") });
  }
});

test("a fence without a raised level can be removed without loss", async () => {
  const level = 9;
  const directory = join(root, "n1");
  await (await start("n1", { newestLevel: level })).cluster.initialize({});
  await running.get("n1")!.stop();
  running.delete("n1");
  const storage = await openStorageIn(directory);
  await storage.setFormat(formatOf(newestLevel));
  await storage.close();
  await expect(start("n1", { newestLevel: level })).rejects.toMatchObject({ code: "DATA_DIR_FOREIGN" });
  expect(await unfence(directory)).toEqual({ name: "n1", level, changed: true });
  expect(await unfence(directory)).toEqual({ name: "n1", level, changed: false });
  await start("n1", { newestLevel: level });
  expect((await statusOf("n1")).clusterId).not.toBe("");
});

test("the fence of data at the newest level stays", async () => {
  await (await start("n1", { newestLevel })).cluster.initialize({});
  await running.get("n1")!.stop();
  running.delete("n1");
  await expect(unfence(join(root, "n1"))).rejects.toThrow(`the data of n1 is at level ${newestLevel}`);
});

test("a node stops at an entry of a level that its program does not support, and says what to install", async () => {
  await (await start("n1")).cluster.initialize({});
  const n1 = await start("n1", { newestLevel: 10 });
  await until(async () => void (await n1.cluster.raiseLevel({})));
  // A client without an answer repeats its request.
  expect(await n1.cluster.raiseLevel({})).toEqual({ level: 10 });
  await running.get("n1")!.stop();
  running.delete("n1");
  // An older program can open such a log only if the format is reset by hand.
  const storage = await openSqliteStorage({ directory: join(root, "n1"), newestFormat: 12 });
  await storage.setFormat(11);
  await storage.close();
  const { exit, reason } = await (await startOld("n1")).stopped;
  expect(reason).toMatch(
    /^CONFLICT: the log raises the cluster to level 10; this program supports levels up to 9; install the version of blixard/,
  );
  expect(exit).toBe(6);
  await start("n1", { newestLevel: 10 });
  await until(async () => expect(await levels()).toEqual([10]));
});
