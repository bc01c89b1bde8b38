/** The lines about a process that is alive after its deadline. The simulator plays whole failovers with them. */

import { expect, test } from "vitest";
import { killTraceLevel, workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { Sighting } from "../../../../../src/core/state-machine/model/records.ts";
import { create, name, uuidFor } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const terms = { leaseMs: 20_000, killBudgetMs: 5_000 };
const untilMs = 21_000;
const found = { kind: "running", name: "web", generation: 1, pid: 7, launchedMs: 0 } as const;

/** Returns a worker with a VM and a lease, which was renewed at 1,000 ms. */
function leased(givenMs = untilMs, level = workingLevel): Scenario {
  const run = new Scenario("n1", level);
  run.log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, ...terms });
  run.handle({ kind: "lease-renewed", untilMs: givenMs });
  run.ask(create("web", { node: "n1" }));
  return run;
}

/** Lets time pass. The driver then finds the guest running. */
function sightAt(run: Scenario, aliveMs: number, more: Partial<Sighting> = {}): readonly string[] {
  run.results.set("sight", { aliveMs, runs: true, untilMs, ...more });
  return run.pass(aliveMs - run.nowMs);
}

const linesOf = ({ traced }: Scenario) =>
  traced.flatMap((line) => (line.event === "FindOverdueVm" ? [[line.overdueMs, line.runs]] : []));

test("the worker looks at an overdue process before it asks for its end", () => {
  const run = leased();
  run.nowMs = 46_000;
  run.mayRun = false;
  run.results.set("sight", { aliveMs: 46_000, runs: true, untilMs });
  const effects = run.handle({ kind: "lease-ended" });
  expect(effects.filter((effect) => /^sight|^stop/.test(effect))).toEqual(["sight", "stop by force"]);
  const line = { event: "FindOverdueVm", vm: "web", uuid: uuidFor("web"), overdueMs: 25_000, killBudgetMs: 5_000 };
  expect(run.traced).toContainEqual({ ...line, runs: false });
});

test("nothing is asked or written until the deadline", () => {
  expect(sightAt(leased(), untilMs)).toEqual([]);
});

test("a deadline that the terms of the lease do not allow does not count", () => {
  const run = leased(untilMs * 1_000);
  sightAt(run, 46_000, { untilMs: untilMs * 1_000 });
  expect(linesOf(run)).toEqual([[25_000, true]]);
});

test("a guest is left running when its watchdog has had the kill budget since the worker noticed", () => {
  const run = leased();
  for (const aliveMs of [22_000, 24_000, 28_000]) sightAt(run, aliveMs);
  expect(linesOf(run)).toEqual([
    [1_000, false],
    [3_000, false],
    [7_000, true],
  ]);
});

test("a sighting says nothing about an entry that was applied while the driver looked", () => {
  const run = leased();
  run.deferred.add("sight");
  sightAt(run, 46_000);
  run.ask({ kind: "vm-set", name: name("web"), settings: { priority: 3 } });
  const sighting = { aliveMs: 46_000, runs: true, untilMs: 1e9 };
  run.succeed("sight", sighting);
  run.succeed("sight", sighting);
  expect(linesOf(run).map(([, runs]) => runs)).toEqual([false, true]);
});

test("a process that does not end gets a line at least once a minute", () => {
  const run = leased();
  for (let minute = 1; minute <= 10; minute++) sightAt(run, minute * 60_000, { runs: false });
  expect(linesOf(run)).toHaveLength(10);
});

test.each([
  [untilMs, []],
  [untilMs + 90, [[90, false]]],
  [undefined, []],
])("an end that is noticed late counts from the last sighting, here at %s", (aliveMs, lines) => {
  const run = leased();
  run.nowMs = 99_000;
  run.handle({ kind: "ended", uuid: uuidFor("web"), exit: exited("lease-expired"), wasUp: true, aliveMs });
  expect(linesOf(run)).toEqual(lines);
});

test.each([
  [undefined, 25_000],
  [untilMs + 40, 40],
  [untilMs - 3_000, 0],
  [50_000, 25_000],
])("from level 10 on, a guest that was killed at %s may have run for %s ms", (killedMs, mayRunMs) => {
  const run = leased(untilMs, killTraceLevel);
  sightAt(run, 46_000, { runs: false, killedMs });
  run.handle({
    kind: "ended",
    uuid: uuidFor("web"),
    exit: exited("lease-expired"),
    wasUp: true,
    aliveMs: 46_000,
    killedMs,
  });
  const times = run.traced.flatMap((line) => (line.event === "FindOverdueVm" ? [line.mayRunMs] : []));
  expect(new Set(times)).toEqual(new Set([mayRunMs]));
});

test("the terms of a restart's old rows do not shorten the deadline that the earlier daemon has given", () => {
  const run = leased();
  run.nowMs = 60_000;
  run.deferred.add("catch-up");
  run.restart("web", { ...found, sighting: { aliveMs: 60_000, runs: true, untilMs: 301_000, renewedMs: 1_000 } });
  const version = run.log.state.leases.get("n1")!.epoch;
  run.ask({ kind: "terms-set", node: "n1", version, ...terms, leaseMs: 300_000, usualMs: 20_000, by: "earlier" });
  run.succeed("catch-up");
  sightAt(run, 61_000);
  expect(linesOf(run)).toEqual([]);
});

test("an adopted process that was overdue gets a line, also if the lease is renewed afterwards", () => {
  const run = leased();
  run.nowMs = 28_000;
  run.deferred.add("catch-up");
  run.restart("web", { ...found, sighting: { aliveMs: 28_000, runs: true, untilMs: 1e9, renewedMs: 1_000 } });
  run.handle({ kind: "lease-renewed", untilMs: 48_000 });
  run.succeed("catch-up");
  expect(linesOf(run)).toEqual([[7_000, false]]);
});

test("a process without a record gets a line", () => {
  const run = leased();
  run.restart("gone", { ...found, name: "gone", sighting: { aliveMs: 46_000, runs: true, untilMs } });
  expect(run.traced).toContainEqual(expect.objectContaining({ vm: "gone", overdueMs: 25_000, runs: true }));
});

test("the adoption goes on when the kernel has let go of a process that belongs to another worker", () => {
  const run = new Scenario();
  run.log.accept(create("web", { node: "n2" }));
  run.deferred.add("stop");
  run.restart("web", found);
  run.fail("stop", "process 7 does not end after SIGKILL");
  run.end("web", exited("host-kill"));
  run.pass(500);
  expect(run.worker.isReady).toBe(true);
});
