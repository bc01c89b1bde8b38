/** When a VM that crashes, is unhealthy or is paused by its disk is an incident (row X7). */

import { expect, test } from "vitest";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import { changesAfter } from "../../../../../src/core/state-machine/state/incidents.ts";
import { IncidentWatch } from "../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "./trouble-survey.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-machine/state-log.ts";

const db = { name: name("db"), uuid: uuidFor("db"), node: "n1" };
const crash = { exit: { how: "crash", code: null, signal: null }, failure: "it ended by itself (crash)" } as const;

function cluster(spec: Partial<VmSpec> = {}) {
  const log = StateLog.started(newestLevel);
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://127.0.0.1/", everyMs: 1_000 } });
  log.accept(create("db", { node: "n1", ...spec }));
  log.accept(report("db", "running", 1));
  const leader = new IncidentWatch();
  let nowMs = 0;
  let sentIndex = 0;
  /** Returns the incidents that have begun or ended since the last call. */
  const pass = (seconds: number, blocked: string | null = null): readonly string[] => {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1_000;
      const command = leader.report(observationOf(log.state, nowMs, { blocked: blocked ?? undefined }));
      if (command !== null) log.accept(command);
    }
    const changes = changesAfter(log.state, sentIndex);
    sentIndex = log.index;
    return changes.map(({ incident, isOver }) => `${isOver ? "-" : "+"}${incident.kind}`);
  };
  return { log, pass };
}

test("crashes that the restart policy hides from the leader are one incident, until the VM runs steadily", () => {
  const { log, pass } = cluster({ restart: { when: "on-failure", limit: 0, backoffMs: 100 } });
  const seen = [1, 2, 3].map((generation) => {
    log.accept(report("db", "failed", generation, crash));
    log.accept({ kind: "vm-start", name: db.name, again: { uuid: db.uuid, generation, attempt: generation } });
    const starting = generation === 1 ? [] : pass(1);
    log.accept(report("db", "running", generation + 1));
    return [...starting, ...pass(1)];
  });
  expect(seen).toEqual([["+vm-failed"], [], []]);
  log.accept({ kind: "steady-report", ...db, generation: 4 });
  expect(pass(1)).toEqual(["-vm-failed"]);
});

test("a crashed VM stays an incident until an operator stops it", () => {
  const { log, pass } = cluster();
  log.accept(report("db", "failed", 1, crash));
  expect(pass(100)).toEqual(["+vm-failed"]);
  log.accept({ kind: "vm-stop", name: db.name, force: false });
  log.accept(report("db", "failed", 2, crash));
  expect(pass(1)).toEqual(["-vm-failed"]);
});

test("a guest that reboots or powers itself off is no incident", () => {
  const { log, pass } = cluster();
  log.accept(report("db", "failed", 1, { ...crash, failure: "its guest rebooted", interrupted: true }));
  log.accept(report("db", "running", 2));
  log.accept(report("db", "stopped", 2, { exit: { how: "guest-shutdown", code: null, signal: null } }));
  expect(pass(100)).toEqual([]);
});

test("a VM is an incident after a whole minute without health, and a restart alone does not end it", () => {
  const { log, pass } = cluster({
    health: { probe: { kind: "process" }, intervalMs: 1_000, timeoutMs: 1_000, threshold: 1 },
  });
  const check = (health: "healthy" | "unhealthy", generation = 1) =>
    log.accept({ kind: "health-report", ...db, generation, health, detail: "" });
  for (const health of ["unhealthy", "healthy", "unhealthy"] as const) {
    check(health);
    expect(pass(60)).toEqual([]);
  }
  expect(pass(1)).toEqual(["+vm-unhealthy"]);
  log.accept({ kind: "vm-restart", name: db.name, force: false });
  log.accept(report("db", "running", 2));
  expect(pass(100)).toEqual([]);
  check("healthy", 2);
  expect(pass(1)).toEqual(["-vm-unhealthy"]);
});

test("a short pause is no incident, and pauses that follow each other are one", () => {
  const { pass } = cluster();
  expect([...pass(4, "full"), ...pass(60), ...pass(1, "full"), ...pass(10)]).toEqual([]);
  expect(pass(1, "full")).toEqual(["+vm-paused-by-disk"]);
  expect([...pass(20), ...pass(20, "full"), ...pass(29)]).toEqual([]);
  expect(pass(100)).toEqual(["-vm-paused-by-disk"]);
});

test("a pause ends with the process of the VM, or when the VM gets another worker", () => {
  const stopped = cluster();
  const moved = cluster();
  for (const { pass } of [stopped, moved]) expect(pass(6, "full")).toEqual(["+vm-paused-by-disk"]);
  stopped.log.accept({ kind: "vm-stop", name: db.name, force: true });
  stopped.log.accept(report("db", "stopped", 2));
  expect(stopped.pass(60, "full")).toEqual(["-vm-paused-by-disk"]);
  moved.log.accept({ kind: "lease-acquire", node: "n1", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  moved.log.accept({ kind: "lease-expire", node: "n1", epoch: moved.log.index });
  moved.log.accept({ kind: "vm-reassign", name: db.name, uuid: db.uuid, from: "n1", generation: 1 });
  expect(moved.pass(60, "full").filter((change) => change.includes("paused"))).toEqual(["-vm-paused-by-disk"]);
});
