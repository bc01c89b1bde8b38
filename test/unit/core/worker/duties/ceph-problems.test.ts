/** The incidents of Ceph pools (row D7). */

import { expect, test } from "vitest";
import { storageLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { WorkerPool } from "../../../../../src/core/state-machine/model/disks/pool-record.ts";
import { listIncidents } from "../../../../../src/core/state-machine/state/incidents.ts";
import { IncidentWatch } from "../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "./trouble-survey.ts";
import { StateLog, name, worker } from "../../state-machine/state-log.ts";

const down = { problem: "gets no answer" };

function cluster() {
  const log = StateLog.started(storageLevel);
  const big = { name: name("big"), sizeMib: 1_000 };
  const config = { mon_host: "127.0.0.1" };
  log.accept({ kind: "pool-set", ...big, fsid: "f", cephPool: "vms", user: "u", secretKey: "A".repeat(40), config });
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://127.0.0.1/", everyMs: 1_000 } });
  const report = (node: string, more: Partial<WorkerPool> = {}) => {
    const pool = { ...big, kind: "ceph", path: "vms", snapshotMib: 0, totalMib: 1_000, freeMib: 900, ...more } as const;
    log.accept({ kind: "worker-report", node, pools: [pool] });
  };
  for (const node of ["n1", "n2"]) {
    log.accept(worker(node, { drivers: ["qemu"] }));
    report(node);
  }
  const watch = new IncidentWatch();
  const openAt = (nowMs: number) => {
    const command = watch.report(observationOf(log.state, nowMs));
    if (command !== null) log.accept(command);
    const open = listIncidents(log.state).filter(
      ([, { kind, over }]) => kind.startsWith("pool-") && over === undefined,
    );
    return open.map(([, { kind, subject }]) => `${kind} ${subject}`).sort();
  };
  return { log, report, openAt };
}

test("an outage of Ceph is one incident, although the workers notice it one after the other", () => {
  const { report, openAt } = cluster();
  report("n1", down);
  expect(openAt(0)).toEqual([]);
  report("n2", down);
  expect([openAt(10_000), openAt(600_000)]).toEqual([["pool-unavailable big"], ["pool-unavailable big"]]);
  report("n1");
  expect(openAt(610_000)).toEqual([]);
});

test("a worker that alone is cut off gets its own incident after a minute, which does not hide an outage", () => {
  const { report, openAt } = cluster();
  report("n1", down);
  expect([openAt(0), openAt(60_000)]).toEqual([[], ["pool-unavailable big of worker n1"]]);
  report("n2", down);
  expect(openAt(61_000)).toEqual(["pool-unavailable big", "pool-unavailable big of worker n1"]);
});

test("the last report of a failed worker does not hide an outage", () => {
  const { log, report, openAt } = cluster();
  log.accept({ kind: "lease-acquire", node: "n2", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  log.accept({ kind: "lease-expire", node: "n2", epoch: log.index });
  report("n1", down);
  expect(openAt(0)).toEqual(["pool-unavailable big"]);
});

test("a pool that fills up is one incident while guests can still write", () => {
  const { report, openAt } = cluster();
  const openWith = (freeMib: number) => {
    for (const node of ["n1", "n2"]) report(node, { freeMib });
    return openAt(0).join();
  };
  expect([100, 99, 149, 150].map(openWith)).toEqual(["", "pool-filling big", "pool-filling big", ""]);
});
