/** The drain of a worker whose machine shuts down (row W15). */

import { setImmediate as nextTurn } from "node:timers/promises";
import { beforeEach, expect, test } from "vitest";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { awaitedMachines } from "../../../../src/core/state-machine/state/shutdown.ts";
import { promiseOf } from "../../../../src/daemon/host/task-promise.ts";
import { BackupLoop, type BackupPorts } from "../../../../src/core/loops/backup-loop.ts";
import { BootReport } from "../../../../src/core/loops/boot-report.ts";
import { DepartureLoop } from "../../../../src/core/loops/departure-loop.ts";
import { drainTimeMs, ShutdownDrain } from "../../../../src/core/loops/shutdown-drain.ts";
import { name } from "../state-machine/state-log.ts";
import { DrainedCluster } from "../worker/drained-cluster.ts";

let cluster: DrainedCluster;
let nowMs = 0;
let sessions = 0;
let hasQuorum = true;
let arrives = true;

beforeEach(() => {
  cluster = new DrainedCluster();
  nowMs = 0;
  hasQuorum = true;
  arrives = true;
  cluster.run("web");
});

function daemon(self: string): ShutdownDrain {
  const ignore = (): void => {};
  const ports = {
    self,
    state: () => cluster.state,
    clock: () => nowMs,
    requests: { submit: (envelope: Envelope) => Promise.resolve(cluster.log.send(envelope).reply) },
  };
  const departures = new DepartureLoop({
    ...ports,
    sessionId: `s${++sessions}`,
    mayRun: () => hasQuorum,
    guestOf: () => undefined,
    isReachable: () => true,
    log: { debug: ignore, info: ignore, warn: ignore, error: ignore },
  });
  const sleep = (ms: number) => {
    nowMs += ms;
    if (arrives && cluster.vm("web").migration !== undefined) cluster.arrive("web");
    departures.passTime();
    return nextTurn();
  };
  return new ShutdownDrain({ ...ports, sessionId: `s${++sessions}`, isServing: () => hasQuorum, departures, sleep });
}

const shutDown = (node: string): Promise<string> => promiseOf(daemon(node).drain(60_000));
const workerOf = (node: string) => cluster.state.workers.get(node)!;

test("VMs leave live or stay, and after the boot the drain ends and they are asked back", async () => {
  cluster.run("plain", { driver: "process" });
  expect(await shutDown("n1")).toBe("no further VM can leave live");
  expect([cluster.vm("web"), cluster.vm("plain")]).toMatchObject([
    { owner: "n2", carriedTo: 2 },
    { owner: "n1", generation: 1 },
  ]);
  daemon("n1").passTime();
  expect(workerOf("n1")).toMatchObject({ admin: "active", drain: { returnIndex: cluster.log.index } });
});

test("no VM moves to a machine that stops, too, and a move that has begun is aborted", async () => {
  arrives = false;
  cluster.log.accept({ kind: "vm-carry", name: name("web"), to: "n2" });
  await shutDown("n2");
  expect(cluster.vm("web").migration).toBeUndefined();
  await shutDown("n3");
  expect(await shutDown("n1")).toBe("no further VM can leave live");
  expect([cluster.vm("web").owner, cluster.vm("web").migration]).toEqual(["n1", undefined]);
});

test("a scheduled backup ends, so that its VM leaves live, and it waits for the new worker", async () => {
  cluster.beginBackup();
  const backups = [] as { outcome: object | null; kill(): void }[];
  const submitted = [] as Envelope[];
  const begin = () => {
    const backup = { outcome: null as object | null, kill: () => void (backup.outcome = { failure: "killed" }) };
    backups.push(backup);
    return backup;
  };
  const loop = new BackupLoop({
    self: "n1",
    sessionId: "backups",
    identity: { epoch: 1 },
    mayRun: () => true,
    begin,
    clock: () => nowMs,
    groupMember: { state: cluster.state, raft: { role: "Follower" } },
    log: { info: () => {}, debug: () => {} },
    requests: { submit: (envelope: Envelope) => void submitted.push(envelope) },
  } as unknown as BackupPorts);
  loop.maintain();
  cluster.log.accept({ kind: "worker-shutdown", node: "n1" });
  loop.maintain();
  expect(backups).toMatchObject([{ outcome: { failure: "killed" } }]);
  nowMs += 1_000;
  loop.maintain();
  expect([backups.length, submitted]).toEqual([1, []]);
  expect([await shutDown("n1"), cluster.vm("web").owner]).toEqual(["no further VM can leave live", "n2"]);
  cluster.log.accept({ kind: "backup-advance" });
  const { backups: rows } = cluster.state;
  expect(rows.keys().map((key) => rows.get(key))).toMatchObject([{ state: "waiting", failures: 0 }]);
});

test("a move that takes too long is aborted", async () => {
  arrives = false;
  expect([await shutDown("n1"), cluster.vm("web").migration]).toEqual(["its time is over", undefined]);
});

test("without a quorum the machine does not wait", async () => {
  hasQuorum = false;
  expect(await shutDown("n1")).toMatch(/no quorum/);
  expect(nowMs).toBeLessThan(5_000);
});

test("the drain of an operator outlasts a reboot", async () => {
  cluster.log.accept({ kind: "worker-admin", node: "n2", admin: "draining" });
  await shutDown("n2");
  daemon("n2").passTime();
  expect(workerOf("n2")).toMatchObject({ admin: "draining", drain: { by: "operator" } });
});

test("live migrations leave the guests their stop timeouts within the limit of systemd", () => {
  const minutesWith = (stopMinutes: number): number => {
    cluster.log.accept({ kind: "vm-set", name: name("web"), settings: { stopTimeoutMs: stopMinutes * 60_000 } });
    return drainTimeMs(cluster.state, "n1", 20 * 60_000) / 60_000;
  };
  expect([3, 15, 60].map(minutesWith)).toEqual([20, 12, 5]);
});

test("a guest that its machine had to kill is recorded", async () => {
  await promiseOf(daemon("n1").reportEnd(cluster.vm("web").uuid, 120_000));
  expect(cluster.events().at(-1)).toMatch(/^web killed .*120 s.*--stop-timeout/);
});

test("in a shutdown of the cluster, a machine moves no VM, and leaves the stop of its guests to the leader", async () => {
  cluster.log.accept({ kind: "cluster-shutdown", machines: [{ node: "n1", name: name("n1"), boot: "first" }] });
  expect([await shutDown("n2"), nowMs]).toEqual(["the cluster is shut down", 0]);
  expect(await shutDown("n1")).toBe("its time is over");
  expect([cluster.vm("web").owner, workerOf("n1").admin]).toEqual(["n1", "active"]);
});

test("a machine reports a new boot to a cluster that is shut down, but only with a lease", () => {
  cluster.log.accept({ kind: "cluster-shutdown", machines: [{ node: "n1", name: name("n1"), boot: "first" }] });
  const requests = { submit: (envelope: Envelope) => Promise.resolve(cluster.log.send(envelope).reply) };
  const awaitedAfter = (boot: string, hasLease: boolean): number => {
    const ports = { self: "n1", state: () => cluster.state, requests, sessionId: `s${++sessions}` };
    new BootReport({ ...ports, boot, hasLease: () => hasLease }).passTime();
    return awaitedMachines(cluster.state).length;
  };
  expect([awaitedAfter("first", true), awaitedAfter("second", false), awaitedAfter("second", true)]).toEqual([1, 1, 0]);
});
