/** `cluster shutdown` and `cluster startup`, as the leader carries them out. The test plays the workers. */

import { beforeEach, expect, test } from "vitest";
import { shutdownStatus } from "../../../../../src/core/state-machine/decisions/cluster/shutdown-status.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { runningRound } from "../../../../../src/core/state-machine/model/cluster/round-record.ts";
import { isStarted } from "../../../../../src/daemon/services/vms/setting-details.ts";
import { Departures } from "../../../../../src/core/worker/departures.ts";
import { LeaderDuties } from "../../../../../src/core/worker/duties/leader-duties.ts";
import { create, name, report } from "../../state-machine/state-log.ts";
import { DrainedCluster } from "../drained-cluster.ts";

const nodes = ["n1", "n2", "n3"];
const machines = nodes.map((node) => ({ node, name: name(node), boot: "first" }));
const shutdown = { kind: "cluster-shutdown", machines } as const;
const startup = { kind: "cluster-startup" } as const;
const policy = {
  failoverAfterMs: 30_000,
  degradedAfterMs: 3_000,
  failedAfterMs: 10_000,
  driftPermille: 10,
  movesPerMinute: 600,
};

let cluster: DrainedCluster;
let duties: LeaderDuties;
let nowMs: number;
let alive: readonly string[];

const newLeader = (): LeaderDuties => new LeaderDuties({ policy, noCapacityPauseMs: 2_000 });

beforeEach(() => {
  cluster = new DrainedCluster();
  duties = newLeader();
  nowMs = 0;
  alive = nodes;
  for (const node of nodes)
    cluster.log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
});

/** Lets the leader work for some seconds. Returns its commands about VMs and leases. */
function lead(seconds = 2): readonly string[] {
  const given: string[] = [];
  const raft = { role: "Leader", leader: "n1", currentTerm: 1, termStartIndex: 0 } as const;
  const groupMember = { raft, appliedIndex: 1, state: cluster.state };
  for (const endMs = nowMs + seconds * 1_000; nowMs < endMs; nowMs += 500) {
    for (const node of alive) {
      const renewal = { request: 1, node, epoch: cluster.state.leases.get(node)!.epoch, term: 1, receivedMs: nowMs };
      duties.step({ kind: "leadership-confirmed", renewal }, groupMember, nowMs);
    }
    for (const effect of duties.step({ kind: "time" }, groupMember, nowMs)) {
      if (effect.kind !== "submit") continue;
      const { submission } = effect;
      const { command } = submission;
      const reply = cluster.log.run(command);
      expect(reply).toMatchObject({ ok: true });
      duties.step({ kind: "submit-answered", submission, answer: { kind: "replied", reply } }, groupMember, nowMs);
      if (command.kind !== "shutdown-step")
        given.push(`${command.kind} ${"name" in command ? command.name : "node" in command && command.node}`);
    }
  }
  return given;
}

function observe(observed: "running" | "stopped" | "failed" | "paused", ...vms: readonly string[]): void {
  for (const vm of vms)
    cluster.log.accept(report(vm, observed, cluster.vm(vm).generation, { node: cluster.vm(vm).owner }));
}

const status = () => shutdownStatus(cluster.state);
const boot = (node: string, id = "second") => cluster.log.accept({ kind: "boot-report", node, boot: id });

/** Shuts down a cluster with these running VMs, which are given in the order of their end. */
function shutDown(...vms: readonly string[]): void {
  cluster.log.accept(shutdown);
  for (const vm of vms) {
    lead();
    observe("stopped", vm);
  }
  lead();
  expect(status().phase).toBe("stopped");
}

function runShop(): void {
  cluster.run("db", { startOrder: 1 });
  cluster.run("app", { startOrder: 2, node: "n2" });
  cluster.run("web", { node: "n3" });
}

test("guests shut down against their start order, each group after the one before, also under a new leader", () => {
  runShop();
  cluster.run("other", { startOrder: 2, stopTimeoutMs: 180_000 });
  cluster.log.accept(shutdown);
  expect(status()).toMatchObject({ phase: "stopping", waitMs: 200_000 });
  expect(lead(60)).toEqual(["vm-stop web"]);
  observe("stopped", "web");
  duties = newLeader();
  expect(lead()).toEqual(["vm-stop app", "vm-stop other"]);
  observe("stopped", "app");
  expect([lead(), status().waits]).toEqual([[], "the shutdown of VM other on n1"]);
  observe("stopped", "other");
  expect([lead(), status().phase]).toEqual([["vm-stop db"], "stopping"]);
  observe("stopped", "db");
  expect([lead(), status().phase]).toEqual([[], "stopped"]);
  expect(["db", "app", "web"].map((vm) => cluster.vm(vm).owner)).toEqual(nodes);
});

test("the startup starts them in order, each group when the one before runs", () => {
  runShop();
  shutDown("web", "app", "db");
  cluster.log.accept(startup);
  expect([lead(60), status().waits]).toEqual([["vm-start db"], "the start of VM db on n1"]);
  observe("running", "db");
  expect(lead()).toEqual(["vm-start app"]);
  observe("failed", "app");
  expect([lead(), status().phase]).toEqual([["vm-start web"], "starting"]);
  observe("running", "web");
  expect([lead(), status()]).toMatchObject([[], { phase: "running", count: 0, warnings: [] }]);
});

test("a VM with a health check holds up the next group until it is healthy, but not for ever", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 1 } as const;
  cluster.run("db", { startOrder: 1, health });
  cluster.run("app", { startOrder: 2, health, startWithinMs: 100_000 });
  cluster.run("web");
  shutDown("web", "app", "db");
  cluster.log.accept(startup);
  lead();
  observe("running", "db");
  expect([lead(20), status().waits]).toEqual([[], "the health check of VM db on n1"]);
  const { uuid, generation } = cluster.vm("db");
  const about = { name: name("db"), uuid, node: "n1", generation };
  cluster.log.accept({ kind: "health-report", ...about, health: "healthy", detail: "" });
  expect(lead()).toEqual(["vm-start app"]);
  observe("running", "app");
  expect([lead(95), lead(10)]).toEqual([[], ["vm-start web"]]);
});

test("exactly those start that ran, or were about to run again", () => {
  for (const vm of ["ran", "ended", "paused", "moving", "unwanted", "hurried", "deleted"]) cluster.run(vm);
  cluster.run("stopped", { start: false });
  cluster.run("crashed", { restart: { when: "always", limit: 0, backoffMs: 1_000 } });
  observe("stopped", "ended");
  observe("failed", "crashed");
  cluster.log.accept({ kind: "vm-pause", name: name("paused") });
  observe("paused", "paused");
  cluster.log.accept({ kind: "vm-migrate", name: name("moving") });
  cluster.log.accept(shutdown);
  lead();
  cluster.log.accept({ kind: "vm-stop", name: name("hurried"), force: true });
  observe("stopped", "ran", "paused", "moving", "unwanted", "hurried", "deleted", "crashed");
  expect([lead(), status().phase, cluster.vm("moving").owner]).toEqual([[], "stopped", "n1"]);
  // `apply` and the provider see no drift.
  expect(isStarted(cluster.vm("ran"))).toBe(true);
  cluster.log.accept({ kind: "vm-stop", name: name("unwanted"), force: false });
  cluster.log.accept({ kind: "vm-delete", name: name("deleted") });
  cluster.log.accept(startup);
  expect(lead()).toEqual(["crashed", "hurried", "moving", "ran"].map((vm) => `vm-start ${vm}`));
});

test("it starts by itself when every machine has booted again, and says which have not", () => {
  cluster.run("db");
  shutDown("db");
  boot("n1");
  boot("n2", "first");
  expect([lead(), status().waits]).toEqual([[], "a new boot of n2, n3"]);
  // The power fails again before n3 is back, which therefore does not answer.
  cluster.log.accept({ ...shutdown, machines: [{ ...machines[0]!, boot: "second" }] });
  boot("n2");
  boot("n3");
  expect([lead(), status().waits]).toEqual([[], "a new boot of n1"]);
  boot("n1", "third");
  expect(lead()).toEqual(["vm-start db"]);
});

test("while the cluster is shut down, a machine that is off loses neither its lease nor its VMs", () => {
  cluster.run("web", { node: "n3" });
  shutDown("web");
  alive = ["n1", "n2"];
  expect(lead(900)).toEqual([]);
  cluster.log.accept(startup);
  expect(lead()).toEqual(expect.arrayContaining(["lease-expire n3", "vm-start web", "vm-reassign web"]));
});

test("a dead machine holds up the shutdown only until its lease expires, and its VMs start elsewhere afterwards", () => {
  runShop();
  alive = ["n1", "n2"];
  cluster.log.accept({ ...shutdown, machines: machines.slice(0, 2) });
  expect(lead(40)).toEqual(["vm-stop web", "lease-expire n3", "vm-stop app"]);
  shutDown("app", "db");
  expect(status().warnings).toEqual([expect.stringMatching(/n3 does not answer.*VM web/)]);
  for (const node of nodes) boot(node);
  expect(lead().toSorted()).toEqual(["vm-reassign web", "vm-start db"]);
});

test("the start order never delays a failover, not even during a startup", () => {
  runShop();
  cluster.log.accept({ kind: "vm-restart", name: name("db"), force: false });
  alive = ["n1", "n3"];
  expect(lead(31)).toEqual(["lease-expire n2", "vm-reassign app"]);
  cluster.log.accept(shutdown);
  lead();
  cluster.log.accept(startup);
  cluster.log.accept({ kind: "lease-expire", node: "n1", epoch: cluster.state.leases.get("n1")!.epoch });
  expect(lead()).toEqual(expect.arrayContaining(["vm-reassign app", "vm-reassign db"]));
});

test("nothing starts or moves during a shutdown, and a round of maintenance ends", () => {
  cluster.run("db", { startOrder: 1 });
  cluster.run("web", { node: "n2" });
  cluster.run("idle", { start: false });
  const settings = { reboot: true, fallback: "stop", stepTimeoutMs: 60_000 } as const;
  const round: Command = { kind: "maintenance-begin", settings, machines: [{ node: "n1", name: name("n1") }] };
  cluster.log.accept(round);
  cluster.log.accept(shutdown);
  expect(runningRound(cluster.state)).toBeUndefined();
  const db = name("db");
  const refused: readonly Command[] = [
    create("new"),
    { kind: "vm-start", name: name("idle") },
    { kind: "vm-restart", name: db, force: false },
    { kind: "vm-migrate", name: db },
    { kind: "vm-carry", name: db },
    round,
  ];
  for (const command of refused) expect(cluster.log.refuse(command)).toMatch(/^WRONG_STATE.*blixard cluster startup/);
  cluster.log.accept(create("new", { start: false }));
  cluster.log.accept({ kind: "worker-admin", node: "n1", admin: "draining", live: true });
  expect(lead()).toEqual(["vm-stop web"]);
  const view = { state: cluster.state, nowMs, guestOf: () => undefined, isReachable: () => true };
  expect(new Departures("n1").step(view).commands).toEqual([]);
});

test("a startup can overtake a shutdown, whose late commands are refused", () => {
  runShop();
  cluster.log.accept(shutdown);
  const since = cluster.log.index;
  lead();
  cluster.log.accept(startup);
  expect(cluster.log.refuse({ kind: "vm-stop", name: name("db"), force: false, shutdown: since })).toMatch(/^CONFLICT/);
  expect(cluster.log.refuse({ kind: "shutdown-step", since, from: "stopping" })).toMatch(/^CONFLICT/);
  expect(lead()).toEqual(["vm-start web"]);
});

test("a shutdown during a startup keeps the VMs whose turn has not come", () => {
  runShop();
  shutDown("web", "app", "db");
  cluster.log.accept(startup);
  lead();
  shutDown("db");
  expect(status().count).toBe(3);
});

test("a VM without room holds up no other, is named, and starts with the next startup", () => {
  cluster.run("db", { startOrder: 1, memoryMib: 800 });
  cluster.run("web", { node: "n2" });
  shutDown("web", "db");
  cluster.register("n1", 500);
  cluster.log.accept(startup);
  expect(lead()).toEqual(["vm-start web"]);
  observe("running", "web");
  lead();
  expect(status()).toMatchObject({ phase: "running", warnings: [expect.stringMatching(/VM db .*memory/)] });
  cluster.register("n1");
  cluster.log.accept(startup);
  expect(lead()).toEqual(["vm-start db"]);
});

test("below level 7, there is neither a shutdown nor a start order", () => {
  const { log } = new DrainedCluster(6);
  for (const command of [shutdown, create("db", { startOrder: 1 })])
    expect(log.refuse(command)).toMatch(/^INVALID_ARGUMENT/);
});
