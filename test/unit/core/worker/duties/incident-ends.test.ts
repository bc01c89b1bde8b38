/** Only the row of a trouble decides about its incident, and a notification says how it has ended (rows A4, X7). */

import { describe, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { roundKey } from "../../../../../src/core/state-machine/model/cluster/round-record.ts";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { changesAfter } from "../../../../../src/core/state-machine/state/incidents.ts";
import { getVm, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { missingCopies } from "../../../../../src/daemon/services/disks/replica-view.ts";
import { messageOf } from "../../../../../src/monitoring/notify/message.ts";
import { IncidentWatch } from "../../../../../src/core/worker/duties/incident-watch.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-machine/state-log.ts";
import { observationOf, troublesIn } from "./trouble-survey.ts";

const db = { name: name("db"), uuid: uuidFor("db"), node: "n1" };

function cluster(level = newestLevel) {
  const log = StateLog.started(level);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu", "process"] }));
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://127.0.0.1/", everyMs: 1_000 } });
  const watch = new IncidentWatch();
  let nowMs = 0;
  let sentIndex = 0;
  /** Lets two minutes pass, and returns their notices. */
  const notices = (): readonly string[] => {
    for (let look = 0; look < 12; look++) {
      const command = watch.report(observationOf(log.state, (nowMs += 10_000)));
      if (command !== null) log.accept(command);
    }
    const changes = changesAfter(log.state, sentIndex);
    sentIndex = log.index;
    const all = changes.length === 0 ? [] : messageOf("c", 1, changes).notices;
    return all.map(({ state, text }) => `${state}: ${text.replace(/( \(|; see ).*/, "")}`);
  };
  const toggleLease = (node: string): void => {
    const { epoch = 0, held = false } = log.state.leases.get(node) ?? {};
    const terms = { leaseMs: 1, killBudgetMs: 1 };
    log.accept(held ? { kind: "lease-expire", node, epoch } : { kind: "lease-acquire", node, epoch, ...terms });
  };
  const withoutReplica = (): void => {
    log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 }));
    log.accept({ kind: "volume-made", ...db, made: true });
    log.accept(report("db", "running", 1));
  };
  return { log, notices, toggleLease, withoutReplica };
}

test.each([
  ["runs", null, "running"],
  ["is paused", { kind: "vm-pause", name: db.name }, "paused"],
  ["is stopped", { kind: "vm-stop", name: db.name, force: false }, "stopped"],
] as const)("a VM that %s lacks its replica in the list, in health and in a notice", async (_, command, state) => {
  const { log, notices, withoutReplica } = cluster();
  withoutReplica();
  if (command !== null) log.accept(command);
  if (command !== null) log.accept(report("db", state, 2));
  expect(troublesIn(log.state).vms[0]?.findings).toMatchObject([{ kind: "no-replica" }]);
  expect((await missingCopies(log.state)).count).toBe(1);
  expect(notices()).toEqual(["firing: VM db has no replica that could take over"]);
  log.accept({ kind: "volume-in-sync", ...db, since: replicaOf(log.state, db.uuid)!.sinceIndex });
  expect((await missingCopies(log.state)).count).toBe(0);
  expect(notices()).toEqual(["resolved: VM db has its replica again"]);
});

test("a VM that waits is a notice of its own, unless its cause has one", () => {
  const { log, notices, toggleLease } = cluster();
  log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu" }));
  log.accept({ kind: "volume-made", ...db, made: true });
  log.accept(report("db", "running", 1));
  toggleLease("n1");
  toggleLease("n1");
  expect(notices()).toEqual(["firing: worker n1 has failed"]);
  const waiting = { id: db.uuid, name: "db", isKnown: true, findings: [{ kind: "waiting", reason: "no capacity" }] };
  toggleLease("n1");
  expect(notices()).toEqual(["resolved: worker n1 is back"]);
  const watch = new IncidentWatch();
  const at = (nowMs: number) =>
    watch.report({ ...observationOf(log.state, nowMs), troubles: { vms: [waiting], nodes: [] } });
  expect([at(0), at(60_000)]).toMatchObject([null, { begun: [{ kind: "vm-trouble", detail: "no capacity" }] }]);
});

describe("the end of an incident", () => {
  const crashed = (level = newestLevel) => {
    const site = cluster(level);
    site.log.accept(create("db", { node: "n1" }));
    site.log.accept(report("db", "failed", 1, { failure: "it ended by itself" }));
    expect(site.notices()).toEqual(["firing: db has crashed, or cannot start"]);
    return site;
  };

  test.each([
    [{ kind: "vm-start", name: db.name }, "running", "db runs again"],
    [{ kind: "vm-stop", name: db.name, force: false }, "stopped", "VM db is stopped"],
    [{ kind: "vm-delete", name: db.name }, null, "VM db was deleted"],
  ] as const)("of a crashed VM after %j", (command, state, text) => {
    const { log, notices } = crashed();
    log.accept(command as Command);
    if (state !== null) log.accept(report("db", state, getVm(log.state, "db")!.generation));
    expect(notices()).toEqual([`resolved: ${text}`]);
  });

  test("has no outcome at a frozen level, and claims none", () => {
    const { log, notices } = crashed(9);
    log.accept({ kind: "vm-stop", name: db.name, force: false });
    expect(notices()).toEqual(["resolved: this no longer applies: db has crashed, or cannot start"]);
    expect(log.state.incidents.keys().map((key) => log.state.incidents.get(key)?.outcome)).toEqual([undefined]);
  });

  test.each([
    ["succeeds", "the backup of db has succeeded"],
    ["has no schedule", "schedule nightly was removed, and no longer backs up db"],
  ])("of a backup that %s", (how, text) => {
    const { log, notices, toggleLease } = cluster();
    toggleLease("n1");
    const backUp = (outcome: object): void => {
      log.timeMs += 86_400_000;
      log.accept({ kind: "backup-advance" });
      const [row = ""] = log.state.backups.keys();
      log.accept({ kind: "backup-report", row, turn: log.state.backups.get(row)!.turn!.index, ...outcome });
    };
    const settings = { all: true, cluster: false, minutes: [120], zone: "UTC", to: "/mnt/b", local: false, keep: {} };
    log.accept(create("db", { node: "n1", diskMib: 1 }));
    log.accept({ kind: "backup-schedule", name: name("nightly"), id: "id", settings });
    log.accept({ kind: "backup-run", name: name("nightly") });
    backUp({ failure: "no room" });
    expect(notices()).toEqual(["firing: the backup of db has failed"]);
    if (how === "succeeds") backUp({ good: { file: "f", takenMs: 1, bytes: 1 } });
    else log.accept({ kind: "backup-remove", name: name("nightly") } as Command);
    expect(notices()).toEqual([`resolved: ${text}`]);
  });
});

describe("a worker that a round of maintenance reboots", () => {
  function rebooting(level = newestLevel) {
    const site = cluster(level);
    const { log, toggleLease, withoutReplica } = site;
    withoutReplica();
    toggleLease("n2");
    const settings = { reboot: true, fallback: "stop", stepTimeoutMs: 600_000 } as const;
    log.accept({ kind: "maintenance-begin", settings, machines: [{ node: "n2", name: name("n2") }] });
    const round = () => log.state.rounds.get(roundKey)!;
    while (round().turn?.step !== "rebooting") {
      const from = round().turn?.step;
      const claim = from === "reboot" && { claim: { process: "p", boot: "1" } };
      log.accept({ kind: "maintenance-step", round: round().sinceIndex, node: "n2", ...(from && { from }), ...claim });
    }
    toggleLease("n2");
    return { ...site, round };
  }

  test("is one notice, also if a replica waits for it", () => {
    const { log, notices, toggleLease } = rebooting();
    expect(notices()).toEqual([]);
    toggleLease("n2");
    log.accept({ kind: "volume-in-sync", ...db, since: replicaOf(log.state, db.uuid)!.sinceIndex });
    expect(notices()).toEqual(["resolved: worker n2 was away for maintenance, and is back"]);
  });

  test("is an alarm when it outlasts the step", () => {
    const { log, notices, round } = rebooting();
    expect(notices()).toEqual([]);
    log.accept({ kind: "maintenance-fail", round: round().sinceIndex, at: round().turn!.sinceIndex, reason: "late" });
    expect(notices()).toEqual(["firing: worker n2 has failed", "firing: VM db has no replica that could take over"]);
  });

  test("does not hide the failure of another one", () => {
    const { notices, toggleLease } = rebooting();
    toggleLease("n1");
    toggleLease("n1");
    expect(notices()).toContain("firing: worker n1 has failed");
  });

  test("has failed at a frozen level", () => {
    expect(rebooting(9).notices()).toContain("firing: worker n2 has failed");
  });
});
