/** The lease of a worker, as scenarios of events and effects (row W6). */

import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { LeaseKeeper } from "../../../../../src/core/worker/lease/lease-keeper.ts";
import { WorkerLease } from "../../../../../src/core/worker/lease/worker-lease.ts";
import type { LeaseEffect, LeaseEvent, LeaseQuestion } from "../../../../../src/core/worker/lease/worker-lease.ts";
import { StateLog, worker } from "../../state-machine/state-log.ts";
import { effectText } from "../shown.ts";

const terms = { leaseMs: 10_000, killBudgetMs: 5_000 };
const times = {
  renewEveryMs: 1_000,
  retryEveryMs: 250,
  retryWithoutLeaseEveryMs: 100,
  renewTimeoutMs: 5_000,
  acquireTimeoutMs: 8_000,
};
let log: StateLog;
let lease: WorkerLease;
let running: number;
let isAdopted: boolean;
/** The latest request, to which the next answer belongs. */
let question: LeaseQuestion;

beforeEach(() => {
  log = StateLog.started();
  log.accept(worker("a"));
  lease = new WorkerLease({ self: "a", terms, times }, 0);
  running = 0;
  isAdopted = true;
});

function step(nowMs: number, event: LeaseEvent): readonly LeaseEffect[] {
  const effects = lease.step(event, { nowMs, state: log.state, running, isAdopted });
  for (const effect of effects) if ("question" in effect) question = effect.question;
  return effects;
}

const at = (nowMs: number, event: LeaseEvent = { kind: "time" }): readonly string[] =>
  step(nowMs, event).map(effectText);
const read = (nowMs: number, isCurrent = true) => at(nowMs, { kind: "read-answered", question, isCurrent });
const renewed = (nowMs: number, isGranted = true, about = question) =>
  at(nowMs, { kind: "renew-answered", question: about, isGranted });

/** Gives the worker a lease at `nowMs` and returns its epoch. */
function hold(nowMs: number): number {
  at(nowMs);
  read(nowMs);
  const reply = log.run({ kind: "lease-acquire", node: "a", epoch: question.epoch, ...terms });
  at(nowMs, { kind: "acquire-answered", question, reply });
  at(nowMs);
  renewed(nowMs);
  return question.epoch;
}

test("a worker may run VMs after it has read the state, acquired a lease and renewed it", () => {
  expect(at(0)).toEqual(["read, for epoch 0"]);
  expect(at(100)).toEqual([]);
  expect(read(110)).toEqual([
    'trace AskLease {"epoch":0}',
    'submit {"kind":"lease-acquire","node":"a","epoch":0,"leaseMs":10000,"killBudgetMs":5000}',
  ]);
  const reply = log.run({ kind: "lease-acquire", node: "a", epoch: 0, ...terms });
  const epoch = log.index;
  expect(at(120)).toEqual([]);
  expect(at(130, { kind: "acquire-answered", question, reply })).toEqual([]);
  expect(at(200)).toEqual([`renew epoch ${epoch}`]);
  expect(lease.mayRun({ state: log.state, nowMs: 205 })).toBe(false);
  expect(renewed(210)).toEqual([
    `trace HoldLease {"epoch":${epoch}}`,
    `info the lease is held {"epoch":${epoch}}`,
    "deadline 10200",
    "check-vms",
  ]);
  expect([10_199, 10_200].map((nowMs) => lease.mayRun({ state: log.state, nowMs }))).toEqual([true, false]);
});

test("a node that is not a worker requests a lease only for its registration", () => {
  log = StateLog.started();
  expect(at(0)).toEqual([]);
  expect(at(1, { kind: "wanted" })).toEqual([]);
  expect(at(2)).toEqual(["read, for epoch 0"]);
});

test("a worker requests no lease before the adoption of its VMs, or while a VM runs", () => {
  isAdopted = false;
  expect(at(0)).toEqual([]);
  isAdopted = true;
  expect(at(1)).toEqual(["read, for epoch 0"]);
  running = 1;
  expect(read(2)).toEqual([]);
  expect(at(3)).toEqual(['warn the lease has ended, so all VMs here are ended {"vms":1}', "end-vms"]);
});

test("a read is repeated if it failed, or if the lease has changed since", () => {
  at(0);
  expect(read(10, false)).toEqual([]);
  expect(at(20)).toEqual(["read, for epoch 0"]);
  log.accept({ kind: "lease-acquire", node: "a", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  expect(read(30)).toEqual([]);
  expect(at(40)).toEqual([`read, for epoch ${log.index}`]);
});

test("a lease request without an answer is repeated after its timeout, and a late answer is ignored", () => {
  at(0);
  const first = question;
  expect(at(7_999)).toEqual([]);
  expect(at(8_000)).toEqual(["read, for epoch 0"]);
  expect(at(8_001, { kind: "read-answered", question: first, isCurrent: true })).toEqual([]);
  expect(read(8_002)).toHaveLength(2);
});

test("a refusal of a lease is logged, and the request is repeated", () => {
  at(0);
  read(1);
  const reply = { ok: false, index: 0, code: "CONFLICT", message: "another epoch" } as const;
  expect(at(2, { kind: "acquire-answered", question, reply })).toEqual([
    'info a lease was refused {"code":"CONFLICT","reason":"another epoch"}',
  ]);
  expect(at(3)).toEqual(["read, for epoch 0"]);
});

test("a lease is renewed regularly, and sooner after a refusal; it begins when the renewal is sent", () => {
  const epoch = hold(0);
  expect(at(999)).toEqual([]);
  expect(at(1_000)).toEqual([`renew epoch ${epoch}`]);
  expect(renewed(1_400)).toEqual(["deadline 11000"]);
  expect(at(2_000)).toEqual([`renew epoch ${epoch}`]);
  expect(renewed(2_010, false)).toEqual([]);
  expect(at(2_249)).toEqual([]);
  expect(at(2_250)).toEqual([`renew epoch ${epoch}`]);
});

test("a second renewal is sent only after the timeout of the first, whose late answer still counts", () => {
  const epoch = hold(0);
  at(1_000);
  const first = question;
  expect(at(5_999)).toEqual([]);
  expect(at(6_000)).toEqual([`renew epoch ${epoch}`]);
  expect(renewed(6_100, true, first)).toEqual(["deadline 11000"]);
  expect(renewed(6_200)).toEqual(["deadline 16000"]);
});

test("a lease that was not renewed ends after its VMs, and then another can begin", () => {
  const epoch = hold(0);
  running = 2;
  at(9_000);
  expect(at(10_000)).toEqual(['warn the lease has ended, so all VMs here are ended {"vms":2}', "end-vms"]);
  expect(at(10_100)).toEqual(["end-vms"]);
  expect(renewed(10_110)).toEqual([]);
  running = 0;
  expect(at(10_200)).toEqual([
    `trace LoseLease {"epoch":${epoch}}`,
    `warn the lease was lost, and no VM runs here {"epoch":${epoch}}`,
  ]);
  expect(at(10_300)).toEqual([`renew epoch ${epoch}`]);
  expect(renewed(10_310)).toContain(`trace HoldLease {"epoch":${epoch}}`);
});

test("a lease that expired in the log ends at once, and the worker requests another", () => {
  const epoch = hold(0);
  log.accept({ kind: "lease-expire", node: "a", epoch });
  expect(lease.mayRun({ state: log.state, nowMs: 100 })).toBe(false);
  expect(at(100)).toContain(`trace LoseLease {"epoch":${epoch}}`);
  expect(at(200)).toEqual([`read, for epoch ${epoch}`]);
});

test("a late renewal of the former lease is ignored while the worker requests another", () => {
  const epoch = hold(0);
  at(1_000);
  const renewal = question;
  log.accept({ kind: "lease-expire", node: "a", epoch });
  at(1_100);
  expect(at(1_200)).toEqual([`read, for epoch ${epoch}`]);
  expect(renewed(1_300, true, renewal)).toEqual([]);
});

test("the times count from the last request, however long the machine has run", () => {
  const epoch = hold(50_000);
  expect(at(50_999)).toEqual([]);
  log.accept({ kind: "lease-expire", node: "a", epoch });
  at(51_000);
  expect(at(51_000)).toEqual([`read, for epoch ${epoch}`]);
  expect(at(58_999)).toEqual([]);
});

test("a lease request that got no answer is repeated at once", () => {
  at(0);
  read(1);
  expect(at(2, { kind: "acquire-answered", question, reply: null })).toEqual([]);
  expect(at(3)).toEqual(["read, for epoch 0"]);
});

test("the line HoldLease has the epoch that the worker takes itself to hold, and not that of the answer", () => {
  const { granted } = LeaseKeeper.prototype;
  const broken = vi.spyOn(LeaseKeeper.prototype, "granted").mockImplementation(function (
    this: LeaseKeeper,
    _,
    ...rest
  ) {
    return granted.call(this, 77, ...rest);
  });
  onTestFinished(() => broken.mockRestore());
  at(0);
  read(0);
  const reply = log.run({ kind: "lease-acquire", node: "a", epoch: 0, ...terms });
  at(0, { kind: "acquire-answered", question, reply });
  at(0);
  expect(renewed(0)).toContain('trace HoldLease {"epoch":77}');
});
