import { beforeEach, expect, test } from "vitest";
import { versionOf } from "../../../../../src/core/state-machine/decisions/failover/lease-terms.ts";
import { termsLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { applyMembers } from "../../../../../src/core/state-machine/state/group-events.ts";
import { LeaseBook, leastFailoverMs, type FailoverPolicy } from "../../../../../src/core/worker/duties/lease-book.ts";
import { LeaseKeeper } from "../../../../../src/core/worker/lease/lease-keeper.ts";
import { create, StateLog, worker } from "../../state-machine/state-log.ts";

const policy: FailoverPolicy = {
  failoverAfterMs: 30_000,
  driftPermille: 50,
  degradedAfterMs: 5_000,
  failedAfterMs: 30_000,
  movesPerMinute: 3,
};
const never = (): boolean => false;
let log: StateLog;
let book: LeaseBook;

function lease(node: string, leaseMs = 10_000, killBudgetMs = 5_000): number {
  const epoch = log.state.leases.get(node)?.epoch ?? 0;
  return log.accept<{ epoch: number }>({ kind: "lease-acquire", node, epoch, leaseMs, killBudgetMs }).epoch;
}

/** Advances the time in steps, like the periodic work of the leader. */
function pass(fromMs: number, toMs: number, term = 1): void {
  for (let at = fromMs; at <= toMs; at += 1_000) book.observe(term, at);
}

beforeEach(() => {
  log = StateLog.started(termsLevel);
  book = new LeaseBook(policy);
  for (const node of ["a", "b", "c", "d"]) {
    log.accept(worker(node));
    lease(node);
  }
  book.observe(1, 0);
  for (const node of ["a", "b", "c", "d"]) book.acknowledge(log.state, node, log.state.leases.get(node)!.epoch, 0);
});

const epochOf = (node: string): number => log.state.leases.get(node)!.epoch;
const silent = (nowMs: number): readonly string[] =>
  book.expiries(log.state, nowMs, never).map((expiry) => expiry.worker);

test("health changes exactly at its time limits, and a worker without a lease counts as failed", () => {
  pass(0, 30_000);
  const health = (nowMs: number): string => book.health(log.state, "a", nowMs);
  expect([0, 4_999, 5_000, 29_999, 30_000].map(health)).toEqual([
    "healthy",
    "healthy",
    "degraded",
    "degraded",
    "failed",
  ]);
  log.accept(worker("e"));
  expect(book.health(log.state, "e", 0)).toBe("failed");
  log.accept({ kind: "lease-expire", node: "a", epoch: epochOf("a") });
  expect(health(0)).toBe("failed");
});

test("a worker with a long lease is healthy between its renewals", () => {
  book.acknowledge(log.state, "a", lease("a", 600_000), 0);
  const health = (nowMs: number): string => book.health(log.state, "a", nowMs);
  expect([5_000, 60_000, 149_999].map(health)).toEqual(["healthy", "healthy", "healthy"]);
  expect(health(150_000)).not.toBe("healthy");
});

test("a worker counts as renewing while no renewal is overdue, also with a long lease and rare renewals", () => {
  const isRenewing = (node: string, nowMs: number): boolean => book.isRenewing(log.state, node, nowMs);
  expect([isRenewing("a", 4_999), isRenewing("a", 5_000)]).toEqual([true, false]);
  lease("b", 60_000);
  book.acknowledge(log.state, "b", epochOf("b"), 0);
  expect([isRenewing("b", 17_999), isRenewing("b", 18_000)]).toEqual([true, false]);
  log.accept({ kind: "lease-expire", node: "c", epoch: epochOf("c"), asserted: "op@host: off" });
  expect(isRenewing("c", 0)).toBe(false);
});

test("a lease expires when it was not renewed for the failover time, and is not renewed after that", () => {
  pass(0, 29_000);
  for (const node of ["b", "c", "d"]) book.acknowledge(log.state, node, epochOf(node), 29_000);
  expect(silent(29_999)).toEqual([]);
  expect(book.acknowledge(log.state, "a", epochOf("a"), 29_999)).toBe(true);
  pass(30_000, 59_000);
  for (const node of ["b", "c", "d"]) book.acknowledge(log.state, node, epochOf(node), 59_000);
  expect(silent(59_998)).toEqual([]);
  const [expiry] = book.expiries(log.state, 59_999, never);
  expect(expiry).toEqual({
    worker: "a",
    epoch: epochOf("a"),
    silentMs: 30_000,
    failoverAfterMs: 30_000,
    leaseMs: 10_000,
    killBudgetMs: 5_000,
    driftPermille: 50,
  });
  expect(book.acknowledge(log.state, "a", epochOf("a"), 60_000)).toBe(false);
  expect(book.acknowledge(log.state, "a", lease("a"), 60_001)).toBe(true);
});

test("a renewal of another epoch is refused", () => {
  expect(book.acknowledge(log.state, "a", epochOf("a") - 1, 1)).toBe(false);
  expect(book.acknowledge(log.state, "a", epochOf("a") + 1, 1)).toBe(false);
});

test("a lease that is longer than the leader's own configuration is respected", () => {
  lease("a", 60_000, 8_000);
  const least = leastFailoverMs({ leaseMs: 60_000, killBudgetMs: 8_000 }, policy.driftPermille);
  expect(least).toBe(71_000);
  book.acknowledge(log.state, "a", epochOf("a"), 0);
  for (let at = 0; at <= 71_000; at += 1_000) {
    book.observe(1, at);
    for (const node of ["b", "c", "d"]) book.acknowledge(log.state, node, epochOf(node), at);
    expect(silent(at)).toEqual(at < 71_000 ? [] : ["a"]);
  }
});

test("a new leader gives every worker the full time, and so does a leader after a pause", () => {
  pass(0, 29_000);
  book.observe(2, 29_500);
  for (const node of ["b", "c", "d"]) book.acknowledge(log.state, node, epochOf(node), 29_500);
  pass(30_000, 59_000, 2);
  for (const node of ["b", "c", "d"]) book.acknowledge(log.state, node, epochOf(node), 59_000);
  expect(silent(59_499)).toEqual([]);
  expect(silent(59_500)).toEqual(["a"]);
  book.observe(2, 100_000);
  expect(silent(100_000)).toEqual([]);
});

/** Plays whole seconds, in which the `answering` workers renew. Returns the second in which each lease is given up. */
function play(seconds: number, answering: (second: number) => string): Record<string, number> {
  const givenUp: Record<string, number> = {};
  for (let second = 1; second <= seconds; second += 1) {
    book.observe(1, second * 1_000);
    for (const node of answering(second)) {
      const version = versionOf(log.state.leases.get(node)!);
      book.acknowledge(log.state, node, version, second * 1_000);
    }
    for (const node of silent(second * 1_000)) {
      givenUp[node] = second;
      log.accept({ kind: "lease-expire", node, epoch: epochOf(node) });
    }
  }
  return givenUp;
}

test("half of the workers fail over after just the failover time", () => {
  expect(play(100, () => "cd")).toEqual({ a: 30, b: 30 });
  expect(book.hasOutage(1)).toBe(false);
});

test("workers that reach the failover time one by one keep their leases while more than half are overdue", () => {
  expect(play(600, (second) => (second <= 2 ? "bcd" : second <= 27 ? "cd" : "d"))).toEqual({});
  expect(book.hasOutage(1)).toBe(true);
  expect(book.hasOutage(2)).toBe(false);
  book.observe(2, 600_000);
  expect(book.hasOutage(2)).toBe(false);
});

test("when enough workers answer again, the others get a whole failover time", () => {
  expect(play(200, (second) => (second < 100 ? "d" : second < 130 ? "cd" : "bcd"))).toEqual({ a: 130 });
});

test("a second outage halts that time, but does not start it again", () => {
  // c is overdue from second 112 until second 200.
  expect(play(300, (second) => (second < 100 || (second >= 110 && second < 200) ? "d" : "cd"))).toEqual({
    a: 219,
    b: 219,
  });
});

test("a worker that has answered gets the whole time again after the next outage", () => {
  const answering = (second: number): string =>
    second === 125 ? "abcd" : (second >= 100 && second < 125) || second >= 200 ? "cd" : "d";
  expect(play(300, answering)).toEqual({ a: 230, b: 230 });
});

function extendLease(node: string, leaseMs: number): void {
  const terms = { leaseMs, killBudgetMs: 5_000, usualMs: 10_000 };
  log.accept({ kind: "terms-set", node, version: epochOf(node), ...terms, by: "daemon" });
}

test("a worker within a long lease is not overdue, but one beyond it is", () => {
  for (const node of ["b", "c"]) extendLease(node, 100_000);
  expect(play(300, () => "d")).toEqual({ a: 30 });
  expect(book.hasOutage(1)).toBe(true);
});

test("a worker whose long lease ends just after an outage gets the usual failover time, too", () => {
  extendLease("a", 100_000);
  expect(play(300, (second) => (second < 99 ? "" : "bcd"))).toEqual({ a: 129 });
});

test("removed workers do not count for this majority, and their leases expire", () => {
  pass(0, 30_000);
  const [a, b, d] = ["a", "b", "d"].map((id) => ({ id, name: id, address: `${id}:1`, role: "voter" }) as const);
  const index = log.index + 1;
  applyMembers(log.state, { index, timeMs: 0 }, [a!, b!, d!], [d!]);
  expect(silent(30_000)).toEqual(["a", "b"]);
  expect(book.hasOutage(1)).toBe(true);
  book.acknowledge(log.state, "d", epochOf("d"), 30_000);
  expect(silent(30_000)).toEqual(["a", "b"]);
  expect(book.hasOutage(1)).toBe(false);
});

test("the VMs of a failed worker move at the allowed rate", () => {
  for (const vm of ["v1", "v2", "v3", "v4", "v5"]) log.accept(create(vm, { node: "a", memoryMib: 1 }));
  expect(book.moves(log.state, 0, never)).toEqual([]);
  log.accept({ kind: "lease-expire", node: "a", epoch: epochOf("a") });
  const moving = (nowMs: number): readonly string[] =>
    book.moves(log.state, nowMs, (vm) => vm === "v1").map((vm) => vm.spec.name);
  expect(moving(1_000)).toEqual(["v2", "v3", "v4"]);
  expect(moving(60_999)).toEqual([]);
  expect(moving(61_000)).toEqual(["v2", "v3", "v4"]);
});

test("a worker requests a lease when no VM runs, renews it, and loses it at its end", () => {
  const keeper = new LeaseKeeper("e", { leaseMs: 10_000, killBudgetMs: 5_000 }, 0);
  const next = (nowMs: number, runs = 0) => keeper.next(log.state, nowMs, runs);
  expect(next(0)).toEqual({ kind: "idle" });
  log.accept(worker("e"));
  expect(next(0)).toEqual({ kind: "ask", epoch: 0 });
  expect(next(0, 1)).toEqual({ kind: "end" });
  const epoch = lease("e");
  expect(next(100)).toEqual({ kind: "renew", epoch });
  expect(keeper.mayRun(log.state, 100)).toBe(false);
  expect(keeper.granted(epoch, 100, 150)).toBe(true);
  expect(keeper.granted(epoch, 2_600, 2_700)).toBe(false);
  expect(keeper.untilMs).toBe(12_600);
  expect([12_599, 12_600].map((at) => keeper.mayRun(log.state, at))).toEqual([true, false]);
  expect(next(12_599, 2)).toEqual({ kind: "renew", epoch });
  expect(next(12_600, 2)).toEqual({ kind: "end" });
  expect(keeper.granted(epoch, 12_600, 12_610)).toBe(false);
  expect(next(12_700)).toEqual({ kind: "lost", epoch });
  expect(next(12_800)).toEqual({ kind: "renew", epoch });
  expect(keeper.granted(epoch, 12_800, 12_900)).toBe(true);
});

test("VMs of an earlier daemon run for exactly one lease without a renewal", () => {
  const keeper = new LeaseKeeper("a", { leaseMs: 10_000, killBudgetMs: 5_000 }, 500);
  const renew = { kind: "renew", epoch: epochOf("a") };
  expect(keeper.next(log.state, 10_499, 1)).toEqual(renew);
  expect(keeper.next(log.state, 10_500, 1)).toEqual({ kind: "end" });
  expect(keeper.next(log.state, 10_500, 0)).toEqual(renew);
});

test("a renewal extends the lease until its last millisecond, and never shortens it", () => {
  const keeper = new LeaseKeeper("a", { leaseMs: 10_000, killBudgetMs: 5_000 }, 0);
  const untilAfter = (sentMs: number, nowMs: number): number => {
    keeper.granted(epochOf("a"), sentMs, nowMs);
    return keeper.untilMs;
  };
  expect(untilAfter(1_000, 1_100)).toBe(11_000);
  expect(untilAfter(3_000, 10_999)).toBe(13_000);
  expect(untilAfter(2_000, 10_999)).toBe(13_000);
  expect(untilAfter(9_000, 13_000)).toBe(13_000);
});

test("an answer after the end of the lease is ignored, and a lease that expired in the log is lost", () => {
  const keeper = new LeaseKeeper("a", { leaseMs: 10_000, killBudgetMs: 5_000 }, 0);
  const epoch = epochOf("a");
  expect(keeper.granted(epoch, 0, 10_000)).toBe(false);
  expect(keeper.granted(epoch, 1, 10_000)).toBe(true);
  log.accept({ kind: "lease-expire", node: "a", epoch });
  expect(keeper.mayRun(log.state, 2_000)).toBe(false);
  expect(keeper.next(log.state, 2_000, 1)).toEqual({ kind: "end" });
  expect(keeper.next(log.state, 2_000, 0)).toEqual({ kind: "lost", epoch });
  expect(keeper.next(log.state, 2_000, 0)).toEqual({ kind: "ask", epoch });
  const changed = new LeaseKeeper("b", { leaseMs: 9_000, killBudgetMs: 5_000 }, 0);
  expect(changed.next(log.state, 0, 0)).toEqual({ kind: "ask", epoch: epochOf("b") });
});

test("a pause of more than a quarter of the failover time gives every worker the full time again", () => {
  book.observe(1, 7_500);
  expect(book.silentMs(log.state, "a", 7_500)).toBe(7_500);
  book.observe(1, 15_001);
  expect(book.silentMs(log.state, "a", 15_001)).toBe(0);
});

test("a lease that was given up is not renewed after a pause, but in the next term", () => {
  book.giveUp(log.state, "a", 0);
  book.observe(1, 100_000);
  expect(book.acknowledge(log.state, "a", epochOf("a"), 100_000)).toBe(false);
  book.observe(2, 100_001);
  expect(book.acknowledge(log.state, "a", epochOf("a"), 100_001)).toBe(true);
});

test("a worker runs no VM under a lease that a newer one has replaced, and asks again for another kill budget", () => {
  const keeper = new LeaseKeeper("a", { leaseMs: 10_000, killBudgetMs: 5_000 }, 0);
  keeper.granted(epochOf("a"), 0, 0);
  lease("a");
  expect(keeper.mayRun(log.state, 1)).toBe(false);
  const slower = new LeaseKeeper("b", { leaseMs: 10_000, killBudgetMs: 5_001 }, 0);
  expect(slower.next(log.state, 0, 0)).toEqual({ kind: "ask", epoch: epochOf("b") });
});
