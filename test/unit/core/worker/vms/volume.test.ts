/**
 * Disks of VMs on one worker: made once, reported, copied from their owner, deleted when an entry allows it (rows D1 to
 * D3).
 */

import { beforeEach, expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { volumeLevel, workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { getVm, listCopies } from "../../../../../src/core/state-machine/state/query.ts";
import { create, name, report, uuidFor } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

const db = name("db");
const uuid = uuidFor("db");
const running = ["trace LaunchVm", "launch", "trace ReportVm", "submit vm-report starting", "await-guest"];
let run: Scenario;
const vmReport = (node: string, observed: "running" | "stopped"): Command => ({
  kind: "vm-report",
  name: db,
  uuid,
  node,
  generation: getVm(run.log.state, "db")!.generation,
  observed,
  exit: observed === "stopped" ? { how: "host-stop", code: 0, signal: null } : null,
  failure: null,
});
const made = (node: string): Command => ({ kind: "volume-made", name: db, uuid, node, made: true });

/** Begins to move a VM with a disk from n2 to this worker. */
function moveHere(): readonly string[] {
  run.log.accept(create("db", { node: "n2", diskMib: 8 }));
  run.log.accept(made("n2"));
  run.log.accept(vmReport("n2", "running"));
  expect(run.ask({ kind: "vm-migrate", name: db, to: "n1" })).toEqual([]);
  return run.ask(vmReport("n2", "stopped"));
}

beforeEach(() => void (run = new Scenario()));

test("a disk is created and reported before the first start of its VM, and must exist at later starts", () => {
  const first = run.ask(create("db", { node: "n1", diskMib: 8 }));
  expect(first.slice(0, 6)).toEqual([
    "trace MakeDisk",
    "make-volume",
    "submit volume-made",
    "trace OpenDisk",
    "trace LaunchVm 1",
    "launch",
  ]);
  run.ask({ kind: "vm-stop", name: db, force: false });
  run.deferred.add("check-volume");
  expect(run.ask({ kind: "vm-start", name: db })).toEqual([]);
  expect(run.fail("check-volume", "its disk is missing")).toContain("submit vm-report failed its disk is missing");
});

test("a running guest gets the disks that the state decides, also after a failure", () => {
  run.ask(create("db", { driver: "qemu", node: "n1", diskMib: 8 }));
  run.deferred.add("fit-disks");
  expect(run.ask({ kind: "volume-add", name: db, disk: { name: "data", diskMib: 8 } })).toEqual(["fit-disks"]);
  expect(run.fail("fit-disks", "a backup reads the disk")).toEqual([]);
  expect(run.pass(1_000)).toEqual(["fit-disks"]);
  expect(run.succeed("fit-disks", null)).toEqual([]);
  expect(run.pass(120_000)).toEqual([]);
  expect(run.ask({ kind: "volume-attach", name: db, disk: "data", isAttached: false })).toEqual(["fit-disks"]);
});

test("a VM does not start before the report about its disk is committed", () => {
  run.deferred.add("submit");
  expect(run.ask(create("db", { node: "n1", diskMib: 8 }))).toEqual([
    "trace MakeDisk",
    "make-volume",
    "submit volume-made",
  ]);
});

test("the target of a move copies the disk after the VM has ended, and again after an interruption", () => {
  run.results.set("copy-volume", { kind: "interrupted", reason: "no connection", hasAdvanced: false });
  expect(moveHere()).toEqual(["copy-volume"]);
  expect(run.pass(1_000)).toEqual(["copy-volume"]);
  run.results.set("copy-volume", { kind: "complete" });
  expect(run.pass(1_000)).toEqual(["copy-volume", "trace ReceiveDisk", "submit volume-copied"]);
  const { generation } = getVm(run.log.state, "db")!;
  const lines = run.ask({ kind: "vm-switch", name: db, uuid, generation });
  expect(lines.map((line) => line.replace(/ \d+(?= |$)/, "")).slice(1, running.length + 1)).toEqual([
    "trace LaunchVm",
    "launch",
    "trace ReportVm starting",
    "submit vm-report starting",
    "await-guest",
  ]);
});

test("a target that cannot copy the disk reports this at once, or after the source was silent for a minute", () => {
  run.results.set("copy-volume", { kind: "impossible", reason: "the disk is full" });
  expect(moveHere()).toEqual(["copy-volume", "submit volume-copied the disk is full"]);
  run = new Scenario();
  run.results.set("copy-volume", { kind: "interrupted", reason: "no connection", hasAdvanced: false });
  moveHere();
  run.pass(59_000);
  expect(run.pass(2_000)).toEqual(["copy-volume", "submit volume-copied no connection"]);
});

test("a copy is deleted only when an entry allows it, and an unknown copy is reported", () => {
  run.results.set("copy-volume", { kind: "complete" });
  run.log.accept(create("db", { node: "n2", diskMib: 8 }));
  run.log.accept(made("n2"));
  run.log.accept(vmReport("n2", "running"));
  run.results.set("list-directories", [uuid]);
  run.results.set("check-data", true);
  expect(run.pass(5_000)).toEqual(["check-data", "submit volume-found"]);
  expect(run.pass(5_000)).toEqual(["check-data"]);
  const forget = (isConfirmed: boolean) => {
    run.results.set("confirm-volume", isConfirmed);
    return run.ask({ kind: "volume-forget", uuid, node: "n1" });
  };
  expect(forget(false)).toEqual([
    "confirm-volume",
    "warn: a copy of a disk is not deleted, because the file of its VM is not confirmed",
    "submit volume-dropped",
    "submit volume-found",
  ]);
  expect(listCopies(run.log.state)).toMatchObject([{ node: "n1", isOnly: true }]);
  expect(forget(true)).toEqual(["confirm-volume", "trace DeleteDisk", "delete-copy", "submit volume-dropped"]);
  expect(listCopies(run.log.state)).toEqual([]);
});

test("after the raise of the level workers report their disks", () => {
  run = new Scenario("n1", volumeLevel - 1);
  run.log.accept(create("db", { node: "n1", diskMib: 8 }));
  run.log.accept(report("db", "running", 1));
  run.log.accept(create("new", { node: "n1", diskMib: 8, start: false }));
  run.results.set("find-volume", false);
  for (let level = volumeLevel; level <= workingLevel; level++) run.log.accept({ kind: "cluster-level", level });
  const lines = run
    .restart("db", { kind: "running", name: "db", generation: 1, pid: 1, launchedMs: 0 })
    .filter((line) => /volume/.test(line));
  expect(lines).toEqual(["find-volume", "find-volume", "submit volume-made", "submit volume-made"]);
  expect(["db", "new"].map((vm) => getVm(run.log.state, vm)?.disk)).toEqual(["made", "absent"]);
});

test("a copy that advances, or whose source has no lease, may take longer than a minute", () => {
  run.log.accept({ kind: "lease-acquire", node: "n2", epoch: 0, leaseMs: 10_000, killBudgetMs: 5_000 });
  const epoch = run.log.index;
  run.results.set("copy-volume", { kind: "interrupted", reason: "no connection", hasAdvanced: true });
  moveHere();
  expect(run.pass(61_000)).toEqual(["copy-volume"]);
  run.results.set("copy-volume", { kind: "interrupted", reason: "no connection", hasAdvanced: false });
  expect(run.pass(60_000)).toEqual(["copy-volume"]);
  run.log.accept({ kind: "lease-expire", node: "n2", epoch });
  expect(run.pass(61_000)).toEqual(["copy-volume"]);
});

test("the target stops copying when the VM is deleted", () => {
  run.results.set("copy-volume", { kind: "interrupted", reason: "no connection", hasAdvanced: true });
  moveHere();
  run.log.accept({ kind: "vm-delete", name: db });
  expect(run.pass(1_000)).not.toContain("copy-volume");
});

test("a worker neither copies a disk nor deletes its copy for another worker", () => {
  run = new Scenario("n3");
  expect(moveHere()).toEqual([]);
  run = new Scenario("n2");
  run.ask(create("db", { node: "n2", diskMib: 8 }));
  run.log.accept({ kind: "volume-found", name: db, uuid, node: "n1" });
  expect(run.ask({ kind: "volume-forget", uuid, node: "n1" })).toEqual([]);
});

test("a VM does not start if the report about its disk is refused", () => {
  run.deferred.add("submit");
  run.ask(create("db", { node: "n1", diskMib: 8 }));
  expect(run.succeed("submit", { ok: false, index: 0, code: "CONFLICT", message: "moved" })).not.toContain("launch");
});

const refused = { ok: false, index: 0, code: "CONFLICT", message: "refused" } as const;

/** Returns the times within 16 s at which a line begins like this. */
function timesOf(beginning: string): readonly number[] {
  const times = Array.from({ length: 32 }, (_, at) => (at + 1) * 500);
  return times.filter(() => run.pass(500).some((line) => line.startsWith(beginning)));
}

test("a refused report about a copy is repeated after growing pauses", () => {
  run.results.set("copy-volume", { kind: "complete" });
  run.results.set("submit", refused);
  moveHere();
  expect(timesOf("submit volume-copied")).toEqual([500, 1_500, 3_500, 7_500, 15_500]);
});

test("a refused report about a VM is repeated after growing pauses, which a change of the VM ends", () => {
  run.ask(create("db", { node: "n1" }));
  run.results.set("submit", refused);
  run.ask({ kind: "vm-stop", name: db, force: false });
  expect(timesOf("submit vm-report").length).toBeLessThan(8);
  run.results.delete("submit");
  expect(run.ask({ kind: "vm-start", name: db })).toContain("launch");
});
