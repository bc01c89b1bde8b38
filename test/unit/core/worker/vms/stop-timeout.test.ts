/** The time that a guest gets for its shutdown, and what the log records if it is killed, as scenarios. */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { Pace } from "../../../../../src/core/worker/duties/pace.ts";
import { ReservationBook } from "../../../../../src/core/worker/duties/reservation-book.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const db = name("db");
const stop = { kind: "vm-stop", name: db, force: false } as const;
const restart = { kind: "vm-restart", name: db, force: false } as const;
const migrate = { kind: "vm-migrate", name: db } as const;

let run: Scenario;
beforeEach(() => void (run = new Scenario()));

const start = (more: Parameters<typeof create>[1] = {}) =>
  run.ask(create("db", { node: "n1", stopTimeoutMs: 180_000, ...more }));
const stopsIn = (lines: readonly string[]) => lines.filter((line) => line.startsWith("stop "));
const record = () => run.log.state.vms.get("db")!;
const kills = () => eventsAfter(run.log.state, 0, 100).events.filter(({ what }) => what === "killed");

/** Lets the guest ignore the command for `ms`, after which the driver kills it. */
function ignore(command: Command, ms: number): readonly string[] {
  run.deferred.add("stop");
  run.ask(command);
  run.pass(ms);
  run.end("db", exited("host-kill"));
  run.deferred.clear();
  return run.succeed("stop");
}

test.each([stop, restart, migrate])("$kind gives the guest its stop timeout", (command) => {
  start();
  expect(stopsIn(run.ask(command))).toEqual(["stop within 180000 ms"]);
  expect(kills()).toEqual([]);
});

test("a preempted guest gets its stop timeout, and not the grace period of an earlier restart", () => {
  const { memoryMib } = run.log.state.workers.get("n1")!;
  start({ memoryMib });
  run.ask({ ...restart, graceMs: 1_000 });
  run.ask(create("urgent", { node: "n1", memoryMib, priority: 5, preempt: true }));
  const { uuid, generation } = record();
  const preempt = { kind: "vm-preempt", name: db, uuid, generation, by: name("urgent") } as const;
  expect(stopsIn(run.ask(preempt))).toEqual(["stop within 180000 ms"]);
});

test("a grace period has precedence, but only for its own command", () => {
  start();
  expect(stopsIn(run.ask({ ...restart, graceMs: 1_000 }))).toEqual(["stop within 1000 ms"]);
  expect(stopsIn(run.ask(migrate))).toEqual(["stop within 180000 ms"]);
});

test("a VM without the setting has the time of its worker, and gets the setting while it runs", () => {
  run.ask(create("db", { node: "n1" }));
  expect(stopsIn(run.ask(restart))).toEqual(["stop within 30000 ms"]);
  run.ask({ kind: "vm-set", name: db, settings: { stopTimeoutMs: 60_000 } });
  expect(stopsIn(run.ask(stop))).toEqual(["stop within 60000 ms"]);
});

test("an unhealthy guest does not get its stop timeout", () => {
  const health = { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 500, threshold: 1 } as const;
  start({ health, restart: { when: "always", limit: 0, backoffMs: 1_000 } });
  run.results.set("probe", "there was no answer");
  expect(stopsIn(run.pass(1_000))).toEqual(["stop within 30000 ms"]);
});

test.each([stop, restart, migrate])("a guest that $kind has to kill is recorded, with the setting", (command) => {
  start();
  expect(ignore(command, 180_000)[0]).toBe("submit stop-report");
  expect(record().killed).toMatchObject({ afterMs: 180_000 });
  expect(kills()).toMatchObject([{ subject: "db", text: expect.stringMatching(/180 s.*vm set db --stop-timeout/) }]);
});

test("the next orderly end clears the record of a kill", () => {
  start();
  ignore(restart, 180_000);
  run.ask(stop);
  expect([record().killed, kills().length]).toEqual([undefined, 1]);
});

test.each([stop, restart])("a forced $kind ends a long shutdown at once, and blames no timeout", (command) => {
  start();
  run.deferred.add("stop");
  run.ask(stop);
  const first = run.idOf("stop");
  expect(stopsIn(run.ask({ ...command, force: true }))).toEqual(["stop by force"]);
  run.end("db", exited("host-kill"));
  run.handle({ kind: "done", id: first, result: undefined });
  expect([record().observedGeneration, kills()]).toEqual([record().generation, []]);
});

test("the end of the lease does not wait for the stop timeout", () => {
  start();
  run.deferred.add("stop");
  run.ask(stop);
  expect(stopsIn(run.handle({ kind: "lease-ended" }))).toEqual(["stop by force"]);
});

test.each([stop, restart, migrate])("a shorter grace period hastens the shutdown that $kind has begun", (command) => {
  start();
  run.deferred.add("stop");
  run.ask(command);
  run.pass(5_000);
  expect(stopsIn(run.ask({ ...stop, graceMs: 600_000 }))).toEqual([]);
  expect(stopsIn(run.ask({ ...stop, graceMs: 20_000 }))).toEqual(["stop within 20000 ms"]);
  expect(stopsIn(run.pass(1_000))).toEqual([]);
});

test("the time for a start begins after the stop timeout of a restart", () => {
  start({ stopTimeoutMs: 600_000 });
  run.deferred.add("stop");
  run.ask(restart);
  const book = new ReservationBook(new Pace(1_000));
  const hasLapsed = (nowMs: number): boolean =>
    book.lapsed(
      run.log.state,
      1,
      nowMs,
      () => false,
      () => true,
    ).length > 0;
  let nowMs = 0;
  while (!hasLapsed(nowMs)) nowMs += 1_000;
  expect(nowMs).toBe(900_000);
});
