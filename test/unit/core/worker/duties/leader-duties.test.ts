/** The duties of the leader for workers, as scenarios of events and effects (rows W4 to W9). */

import { beforeEach, expect, test } from "vitest";
import { drainObstacles } from "../../../../../src/core/state-machine/decisions/migrations/drain.ts";
import { applyRecovery } from "../../../../../src/core/state-machine/state/group-events.ts";
import { LeaderDuties } from "../../../../../src/core/worker/duties/leader-duties.ts";
import type {
  CommandAnswer,
  DutyEffect,
  DutyEvent,
  PendingRenewal,
  Submission,
} from "../../../../../src/core/worker/duties/duty-event.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-machine/state-log.ts";
import { effectText } from "../shown.ts";

const policy = {
  failoverAfterMs: 30_000,
  driftPermille: 50,
  degradedAfterMs: 5_000,
  failedAfterMs: 30_000,
  movesPerMinute: 3,
};
const workers = ["a", "b", "c"];
let log: StateLog;
let duties: LeaderDuties;
let raft: { role: "Leader" | "Follower"; leader: string | null; currentTerm: number; termStartIndex: number };
let submissions: Submission[];
let renewal: PendingRenewal;

beforeEach(() => {
  log = StateLog.started();
  duties = new LeaderDuties({ policy, noCapacityPauseMs: 2_000 });
  raft = { role: "Leader", leader: "a", currentTerm: 1, termStartIndex: 1 };
  submissions = [];
  for (const node of workers) {
    log.accept(worker(node));
    log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
  }
});

function step(nowMs: number, event: DutyEvent): readonly DutyEffect[] {
  const effects = duties.step(event, { raft, appliedIndex: log.index, state: log.state }, nowMs);
  for (const effect of effects) {
    if (effect.kind === "submit") submissions.push(effect.submission);
    if (effect.kind === "confirm-leadership") renewal = effect.renewal;
  }
  return effects;
}

const at = (nowMs: number, event: DutyEvent = { kind: "time" }): readonly string[] =>
  step(nowMs, event).map(effectText);
const epochOf = (node: string): number => log.state.leases.get(node)!.epoch;
const ask = (nowMs: number, node: string): readonly string[] =>
  at(nowMs, { kind: "renewal-requested", request: 7, node, epoch: epochOf(node) });
const confirmed = (nowMs: number): readonly string[] => at(nowMs, { kind: "leadership-confirmed", renewal });
const assertOff = (nowMs: number, node: string): readonly string[] =>
  at(nowMs, { kind: "off-asserted", request: 9, node, asserted: "op: off" });

/** Applies the submitted commands in order and reports the replies. */
function applyAll(nowMs: number): readonly string[] {
  return submissions.splice(0).flatMap((submission) => {
    const answer: CommandAnswer = { kind: "replied", reply: log.run(submission.command) };
    return at(nowMs, { kind: "submit-answered", submission, answer });
  });
}

/** Advances the time while these workers renew their leases. */
function pass(fromMs: number, toMs: number, renewing: readonly string[]): void {
  for (let now = fromMs; now <= toMs; now += 1_000) {
    for (const node of renewing) {
      ask(now, node);
      confirmed(now);
    }
    at(now);
  }
}

test("a renewal is granted after a quorum has confirmed the leader", () => {
  expect(ask(100, "b")).toEqual(["confirm term 1"]);
  expect(confirmed(120)).toEqual(['answer 7: {"kind":"renewed","granted":true}']);
  expect(duties.healthOf(log.state, "b", 1_100)).toEqual({ health: "healthy", silentMs: 1_000 });
});

test("a renewal is refused by a follower, and by a leader whose term has changed since the request", () => {
  const refused =
    'answer 7: {"kind":"refused","refusal":{"code":"NOT_LEADER","message":"this node does not lead","leader":"a"}}';
  ask(100, "b");
  raft.currentTerm = 2;
  expect(confirmed(110)).toEqual([refused]);
  raft.role = "Follower";
  expect(ask(200, "b")).toEqual([refused]);
  expect(at(100_000)).toEqual([]);
});

test("a silent worker loses its lease, and its VMs move to other workers", () => {
  log.accept(create("web", { node: "b", memoryMib: 1 }));
  pass(0, 29_000, ["a", "c"]);
  const epoch = epochOf("b");
  const reason = { silentMs: 30_000, failoverAfterMs: 30_000, leaseMs: 10_000, killBudgetMs: 5_000, driftPermille: 50 };
  expect(at(30_000)).toEqual([
    `trace ExpireLease ${JSON.stringify({ worker: "b", epoch, ...reason, asserted: "" })}`,
    `warn a worker failed; its VMs move to others {"worker":"b","epoch":${epoch},"silentMs":30000}`,
    `submit {"kind":"lease-expire","node":"b","epoch":${epoch}}`,
  ]);
  expect(at(30_100)).toEqual([]);
  expect(applyAll(30_200)).toEqual([]);
  const { uuid, generation } = log.state.vms.get("web")!;
  expect(at(30_300)).toEqual([
    `submit ${JSON.stringify({ kind: "vm-reassign", name: "web", uuid, from: "b", generation })}`,
  ]);
  expect(applyAll(30_400)).toEqual(['info a VM moves to another worker {"vm":"web","from":"b"}']);
  expect(at(30_500)).toEqual([]);
});

test("a leader waits until it has applied the first entry of its term", () => {
  raft.termStartIndex = log.index + 1;
  pass(0, 40_000, ["a", "c"]);
  expect(submissions).toEqual([]);
  expect(assertOff(40_000, "b")[0]).toContain("NOT_LEADER");
});

test("placing a VM without room is repeated after a pause", () => {
  log.accept(create("big", { node: "b", memoryMib: 1 }));
  pass(0, 30_000, ["a", "c"]);
  applyAll(30_100);
  const reassign = at(30_200);
  expect(reassign).toHaveLength(1);
  const reply = { ok: false, index: 0, code: "NO_CAPACITY", message: "no room" } as const;
  const [submission] = submissions.splice(0);
  expect(at(30_300, { kind: "submit-answered", submission: submission!, answer: { kind: "replied", reply } })).toEqual([
    'warn no worker has capacity for a VM {"vm":"big","from":"b","code":"NO_CAPACITY","reason":"no room"}',
  ]);
  expect(at(32_299)).toEqual([]);
  expect(at(32_300)).toEqual(reassign);
});

test("a command that failed temporarily is submitted again", () => {
  pass(0, 30_000, ["a", "c"]);
  const [submission] = submissions.splice(0);
  const refusal = { code: "NO_QUORUM", message: "no quorum", leader: null } as const;
  expect(
    at(30_100, { kind: "submit-answered", submission: submission!, answer: { kind: "refused", refusal } }),
  ).toEqual(['debug a command failed and is repeated {"about":"b","error":"no quorum"}']);
  expect(at(30_200).at(-1)).toContain("lease-expire");
});

test("a start without confirmation in time is cancelled", () => {
  log.accept(create("web", { node: "b", memoryMib: 1 }));
  const { ttlMs } = log.state.reservations.get("web")!;
  const { uuid, generation } = log.state.vms.get("web")!;
  const start = { vm: "web", uuid, generation };
  pass(0, ttlMs! - 1_000, workers);
  expect(submissions).toEqual([]);
  expect(at(ttlMs!)).toEqual([
    `trace LapseReservation ${JSON.stringify({ ...start, waitedMs: ttlMs, ttlMs })}`,
    `warn a start of a VM was not confirmed in time and is cancelled {"vm":"web","generation":${generation},"waitedMs":${ttlMs}}`,
    `submit ${JSON.stringify({ kind: "vm-rollback", name: "web", uuid, generation })}`,
  ]);
  expect(at(ttlMs! + 100)).toEqual([]);
});

test("a drained worker is marked as drained once", () => {
  log.accept({ kind: "worker-admin", node: "c", admin: "draining" });
  expect(at(0)).toEqual(['submit {"kind":"worker-admin","node":"c","admin":"drained"}']);
  expect(at(100)).toEqual([]);
  expect(applyAll(200)).toEqual([]);
  expect(at(300)).toEqual([]);
});

test("an operator can end the lease of a machine that is off, but not of a worker that renews it", () => {
  pass(0, 4_000, workers);
  expect(assertOff(4_100, "b")).toEqual([
    expect.stringContaining(
      "worker b is not off: it was heard 100 ms ago, or this leader began no longer ago than that",
    ),
  ]);
  pass(5_000, 9_000, ["a", "c"]);
  const effects = assertOff(9_100, "b");
  expect(effects[0]).toContain('"silentMs":5100');
  expect(effects[2]).toBe(`submit {"kind":"lease-expire","node":"b","epoch":${epochOf("b")},"asserted":"op: off"}`);
  expect(applyAll(9_200)).toEqual([
    `answer 9: {"kind":"replied","reply":{"ok":true,"index":${log.index},"value":{"epoch":${epochOf("b")}}}}`,
  ]);
  expect(assertOff(9_300, "b")).toEqual([expect.stringContaining('"ok":true')]);
  expect(assertOff(9_300, "d")).toEqual([
    expect.stringContaining("worker d never had a lease, so nothing waits for it"),
  ]);
});

test("a leader that has stepped down in its term grants no renewal and ends no lease", () => {
  pass(0, 29_000, ["a", "c"]);
  ask(29_500, "a");
  raft.role = "Follower";
  expect(confirmed(29_600)).toEqual([expect.stringContaining("NOT_LEADER")]);
  expect(at(30_000)).toEqual([]);
  expect(assertOff(30_000, "b")).toEqual([expect.stringContaining("NOT_LEADER")]);
});

test("a leader needs no further entry after the first of its term to end a lease", () => {
  raft.termStartIndex = log.index;
  pass(0, 30_000, ["a", "c"]);
  expect(submissions).toMatchObject([{ command: { kind: "lease-expire", node: "b" } }]);
  expect(assertOff(30_000, "c")).toEqual([expect.stringContaining("worker c is not off")]);
});

/** Returns the times at which commands are submitted, while `a` and `c` renew their leases. */
function submissionTimes(fromMs: number, toMs: number): readonly number[] {
  const times: number[] = [];
  for (let now = fromMs; now < toMs; now += 100) {
    pass(now, now, now % 1_000 === 0 ? ["a", "c"].filter((node) => log.state.leases.has(node)) : []);
    times.push(...submissions.map(() => now));
    applyAll(now);
  }
  return times;
}

test("a VM without room is placed after growing pauses, but soon after there is room", () => {
  duties = new LeaderDuties({ policy: { ...policy, movesPerMinute: 120 }, noCapacityPauseMs: 2_000 });
  log.accept(worker("b", { memoryMib: 4_096 }));
  log.accept(create("big", { node: "b", memoryMib: 2_048 }));
  log.accept(report("big", "running", 1, { node: "b" }));
  log.accept({ kind: "lease-expire", node: "b", epoch: epochOf("b") });
  expect(submissionTimes(0, 60_000).length).toBeGreaterThan(3);
  expect(submissionTimes(60_000, 120_000).length).toBeLessThan(3);
  log.accept(worker("c", { memoryMib: 4_096 }));
  submissionTimes(120_000, 122_500);
  expect(log.state.vms.get("big")?.owner).toBe("c");
});

test("a drain repeats a refused move after growing pauses", () => {
  log = StateLog.started(5);
  for (const node of ["a", "b"]) log.accept(worker(node));
  log.accept(create("db", { node: "b", diskMib: 100, start: false }));
  log.accept({ kind: "volume-made", name: name("db"), uuid: uuidFor("db"), node: "b", made: true });
  log.accept({ kind: "volume-found", name: name("db"), uuid: uuidFor("db"), node: "a" });
  log.accept({ kind: "worker-admin", node: "b", admin: "draining" });
  expect(submissionTimes(0, 15_000)).toEqual([0, 100, 300, 700, 1_500, 3_100, 6_300, 12_700]);
});

test("after a recovery, a drain says how a VM can leave without its disk, and then ends", () => {
  log = StateLog.started(5);
  for (const node of ["a", "b"]) log.accept(worker(node, { drivers: ["qemu"] }));
  log.accept({ kind: "lease-acquire", node: "b", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  log.accept(create("db", { node: "b", driver: "qemu", diskMib: 100, replicas: 2 }));
  log.accept({ kind: "volume-made", name: name("db"), uuid: uuidFor("db"), node: "b", made: true });
  log.accept(report("db", "running", 1, { node: "b" }));
  const members = ["a", "b"].map((id) => ({ id, name: id, address: id, role: "voter" }));
  applyRecovery(log.state, { index: (log.index += 1), timeMs: 0 }, 2, members as never, members[0] as never);
  log.accept({ kind: "lease-expire", node: "b", epoch: epochOf("b") });
  log.accept({ kind: "worker-admin", node: "b", admin: "draining" });
  expect(submissionTimes(0, 15_000)).toEqual([]);
  expect(drainObstacles(log.state, "b", 1)[0]?.reason).toContain("`blixard vm start db --accept-data-loss`");
  log.accept({ kind: "volume-give-up", name: name("db") });
  expect(submissionTimes(15_000, 30_000)).toHaveLength(2);
  expect(log.state.vms.get("db")).toMatchObject({ owner: "a", disk: "made" });
  expect(log.state.workers.get("b")?.admin).toBe("drained");
});
