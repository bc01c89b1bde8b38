/** The steps of a round of maintenance: those of the leader, and those of a machine (row W14). */

import { beforeEach, expect, test } from "vitest";
import type { SurveyedNode } from "../../../../../src/core/state-machine/model/cluster/stop-refusal.ts";
import { isLeaving } from "../../../../../src/core/state-machine/decisions/migrations/copy-drain.ts";
import { pendingMigrations } from "../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import { roundKey, type RoundSettings } from "../../../../../src/core/state-machine/model/cluster/round-record.ts";
import { applyRecovery } from "../../../../../src/core/state-machine/state/group-events.ts";
import { replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { calls } from "../../../../../src/web/server/calls.ts";
import { Fields } from "../../../../../src/web/server/fields.ts";
import { Departures } from "../../../../../src/core/worker/departures.ts";
import { RoundDuty } from "../../../../../src/core/worker/duties/round-duty.ts";
import { slotEffect, type SlotView } from "../../../../../src/core/worker/maintenance-slot.ts";
import { name } from "../../state-machine/state-log.ts";
import { DrainedCluster } from "../drained-cluster.ts";

const nodes = ["n1", "n2", "n3"];
const members = nodes.map((id) => ({ id, name: id, address: id, role: "voter" as const }));
let cluster: DrainedCluster;
let duty: RoundDuty;
let silent: readonly string[];

beforeEach(() => {
  cluster = new DrainedCluster();
  duty = new RoundDuty();
  silent = [];
});

const round = () => cluster.state.rounds.get(roundKey)!;
const place = (): string => `${round().turn?.node} ${round().turn?.step}`;
const adminOf = (node: string) => cluster.state.workers.get(node)!.admin;

function begin(more: Partial<RoundSettings> = {}): void {
  const settings = { run: "patch", reboot: true, fallback: "stop", stepTimeoutMs: 60_000, ...more } as const;
  const machines = nodes.map((node) => ({ node, name: name(node) }));
  cluster.log.accept({ kind: "maintenance-begin", settings, machines });
}

function survey(): readonly SurveyedNode[] {
  const indexes = { commitIndex: 1, appliedIndex: 1, configurationIndex: 1 };
  const groups = [{ group: "meta", id: "meta", term: 1, leaderId: "n1", joint: false, members, ...indexes }];
  const status = { groups, stopping: false, secondCopies: [] };
  return nodes.map((id) => ({ id, name: id, status: silent.includes(id) ? null : status, failure: "refused" }));
}

function lead(nowMs = 0, term = 1): void {
  const command = duty.step({ state: cluster.state, round: round(), leader: "n1", survey: survey() }, term, nowMs);
  if (command !== null) cluster.log.accept(command);
}

/** Lets the machine act that has its turn. Returns the command that it starts. */
function act(more: Partial<SlotView> = {}): string | null {
  const slot = round().turn!;
  const view = { state: cluster.state, nowMs: 0, guestOf: () => undefined, isReachable: () => true };
  const effect = slotEffect({
    round: round(),
    turn: slot,
    own: { process: "first", boot: "1" },
    hasStarted: false,
    isReady: true,
    mayRun: true,
    rebootCommand: "reboot",
    drain: new Departures(slot.node).step(view).progress,
    command: () => ({ kind: "ended", status: 0, output: "" }),
    isBusy: () => false,
    ...more,
  });
  if (effect?.kind === "start") return effect.script;
  if (effect !== null) cluster.log.accept(effect);
  return null;
}

/** Goes on until the step is reached, or the round has ended. Returns the commands that were started. */
function reach(step: string): readonly string[] {
  const started: string[] = [];
  for (let count = 0; round().turn?.step !== step && round().end === undefined && count < 100; count++) {
    const { turn } = round();
    const script = turn === undefined ? null : act();
    if (script !== null) started.push(`${turn?.node} ${script}`);
    if (script !== null) act({ hasStarted: true, own: { process: "next", boot: script === "reboot" ? "2" : "1" } });
    else if (round().turn === turn) lead();
  }
  return started;
}

test("each machine runs the command and reboots, the leader last, and none stays drained", () => {
  begin();
  expect(reach("")).toEqual(["n2", "n3", "n1"].flatMap((node) => [`${node} patch`, `${node} reboot`]));
  expect([round().end?.outcome, ...nodes.map(adminOf)]).toEqual(["done", "active", "active", "active"]);
});

test("a member that is no worker has its turn, and a worker that an operator has drained stays so", () => {
  cluster.log.accept({ kind: "worker-remove", node: "n2" });
  cluster.log.accept({ kind: "worker-admin", node: "n3", admin: "draining" });
  begin({ reboot: false });
  expect([reach(""), adminOf("n3")]).toEqual([["n2 patch", "n3 patch", "n1 patch"], "draining"]);
});

test.each(["drained", "ran"])("after the step %s, nothing begins while another voter is missing", (step) => {
  begin();
  reach(step);
  silent = ["n3"];
  lead();
  // The time without a quorum does not count.
  lead(600_000, 2);
  expect([place(), round().end]).toEqual([`n2 ${step}`, undefined]);
  lead(660_000, 2);
  expect(round().end?.reason).toMatch(/no progress for 60 s: without n2 the cluster would have no quorum/);
  expect(adminOf("n2")).toBe(step === "drained" ? "active" : "draining");
});

test("only the process that has claimed a command starts it, and only if its settings still allow it", () => {
  begin();
  reach("running");
  const running = (): { kind: "running" } => ({ kind: "running" });
  expect(act({ own: { process: "next", boot: "1" }, command: running })).toBeNull();
  expect(act({ hasStarted: true, command: running })).toBeNull();
  expect([act(), act({ mayRun: false })]).toEqual(["patch", null]);
  expect(round().end?.reason).toMatch(/n2 does not allow --run/);
});

test("a command without an exit status is not started again", () => {
  begin();
  reach("running");
  expect(act({ own: { process: "next", boot: "2" }, command: () => ({ kind: "lost" }) })).toBeNull();
  expect(round().end).toMatchObject({ outcome: "failed", reason: expect.stringMatching(/no exit status/) });
});

test("a restart of the daemon is no reboot, and a reboot command that fails ends the round", () => {
  begin();
  reach("rebooting");
  act({ own: { process: "next", boot: "1" } });
  expect(place()).toBe("n2 rebooting");
  act({ hasStarted: true, command: () => ({ kind: "ended", status: 1, output: "denied" }) });
  expect(round().end?.reason).toBe("the reboot command of n2 ended with status 1: denied");
});

test("a VM without room ends the round before any command, and runs on", () => {
  cluster.register("n2", 5_000);
  cluster.run("large", { node: "n2", memoryMib: 2_000 });
  begin({ fallback: "restart" });
  expect(reach("")).toEqual([]);
  expect(round().end?.reason).toMatch(/n2 cannot be drained: .*VM large/);
  expect([adminOf("n2"), cluster.vm("large").generation]).toEqual(["active", 1]);
});

test("stopped VMs and replicas stay, and the round waits until the copies are in sync", () => {
  cluster.register("n3", 1_000, { diskMib: 0 });
  cluster.run("idle", { node: "n2", start: false });
  cluster.run("db", { diskMib: 10, replicas: 2 });
  const about = { name: name("db"), uuid: cluster.vm("db").uuid, node: "n1" };
  const copy = () => replicaOf(cluster.state, about.uuid)!;
  const sync = () => cluster.log.accept({ kind: "volume-in-sync", ...about, since: copy().sinceIndex });
  begin();
  lead();
  expect(round().turn).toBeUndefined();
  sync();
  reach("rebooting");
  expect([copy().node, isLeaving(cluster.state, copy()), pendingMigrations(cluster.state)]).toEqual(["n2", false, []]);
  cluster.log.accept({ kind: "volume-exclude", ...about, reason: "reboot" });
  reach("return");
  expect(place()).toBe("n2 resync");
  sync();
  lead();
  expect([place(), adminOf("n2")]).toEqual(["n2 return", "active"]);
});

test("a recovery or a restore cancels the round and its drain", () => {
  begin();
  reach("reboot");
  applyRecovery(cluster.state, { index: cluster.log.index + 1, timeMs: 1 }, 2, members, members[1]!);
  expect([round().end?.outcome, adminOf("n2")]).toEqual(["cancelled", "active"]);
  expect(cluster.events()).toContain("round maintenance-cancelled");
});

test("a second round is refused, and so is any round below level 6", () => {
  begin();
  expect(begin).toThrow(/^CONFLICT: a round of maintenance is in progress/);
  cluster = new DrainedCluster(5);
  expect(begin).toThrow(/unknown kind/);
});

test("the web page gives a round no command", async () => {
  const sent: object[] = [];
  const daemon = { cluster: { startMaintenance: async (request: object) => void sent.push(request) } };
  const { run } = calls.get("Maintenance.Start") as { run: (parts: object) => Promise<unknown> };
  const fields = new Fields({ reboot: true, ifNotLive: "stop", run: "touch /var/patched" });
  await run({ fields, write: (send: (to: object) => unknown) => send(daemon) });
  expect(sent).toMatchObject([{ reboot: true }]);
  expect(JSON.stringify(sent)).not.toContain("touch");
});
