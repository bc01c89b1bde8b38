/** A recovery keeps what its node had committed (`spec/Epochs.tla`). */

import { describe, expect, test } from "vitest";
import type { Line } from "../../conformance/sample-files.ts";
import { again, RecordedRun } from "./recorded-run.ts";

const rejected = { kind: "rejected", event: "Recover", law: "RecoveryKeepsCommitted" };

type Row = Record<string, unknown>;
type Change = (recovery: Line) => unknown;

const rowsOf = (recovery: Line, list: string): Row[] => recovery[list] as Row[];

/** Returns the story `recovery` up to its line `Recover`. */
function untilRecovery(): { readonly run: RecordedRun; readonly recovery: Line } {
  const run = new RecordedRun("recovery");
  const recovery = run.first("Recover");
  run.drop(...run.all((line) => line.clock > recovery.clock, recovery.node));
  return { run, recovery };
}

/** Makes the line that release 0.4.0 writes. */
function atLevel7(recovery: Line): void {
  delete recovery["level"];
  delete recovery["former"];
}

function moveEnd(recovery: Line, entries: number): void {
  for (const field of ["lastLogIndex", "commitIndex"]) recovery[field] = Number(recovery[field]) + entries;
  const former = recovery["former"] as { index: number } | undefined;
  if (former !== undefined) former.index += entries;
}

const losses: readonly (readonly [string, Change])[] = [
  ["lacks the last committed entry", (recovery) => moveEnd(recovery, -1)],
  ["names another term for the last entry", (recovery) => (recovery["formerTerm"] = 1)],
  ["lacks a VM", (recovery) => (recovery["vms"] = [])],
  [
    "has another VM",
    (recovery) => rowsOf(recovery, "vms").push({ ...rowsOf(recovery, "vms")[0], vm: "ghost", uuid: "ghost" }),
  ],
  ["gives a VM to another owner", (recovery) => (rowsOf(recovery, "vms")[0]!["owner"] = recovery.node)],
  ["stops a VM", (recovery) => (rowsOf(recovery, "vms")[0]!["desired"] = "stopped")],
  ["forgets that a VM is bound", (recovery) => delete rowsOf(recovery, "vms")[0]!["bond"]],
  ["ends a lease", (recovery) => (rowsOf(recovery, "leases")[1]!["held"] = false)],
  ["shortens a lease", (recovery) => (rowsOf(recovery, "leaseTerms")[1]!["leaseMs"] = 1)],
  ["lacks a worker", (recovery) => rowsOf(recovery, "offers").pop()],
];

describe.each<[number, Change]>([
  [8, () => {}],
  [7, atLevel7],
])("at level %i", (_level, ofLevel) => {
  test("an honest recovery is accepted", async () => {
    const { run, recovery } = untilRecovery();
    ofLevel(recovery);
    expect(await run.outcome()).toEqual({ kind: "accepted" });
  });

  test.each(losses)("a recovery that %s is rejected", async (_what, change) => {
    const { run, recovery } = untilRecovery();
    ofLevel(recovery);
    change(recovery);
    expect(await run.outcome()).toEqual(rejected);
  });

  test("entries whose lines a power cut has taken may have deleted a VM", async () => {
    const { run, recovery } = untilRecovery();
    ofLevel(recovery);
    moveEnd(recovery, 2);
    recovery["vms"] = [];
    expect(await run.outcome()).toEqual({ kind: "accepted" });
  });

  test.each([
    ["accepted", () => {}],
    ["rejected", (line: Line) => (line["vms"] = [])],
  ])("the repetition of an interrupted recovery is compared with the first epoch, and %s", async (kind, change) => {
    const { run, recovery } = untilRecovery();
    ofLevel(recovery);
    const repetition = { ...again(recovery), group: "meta-epoch-3", epoch: 3 } as unknown as Line;
    change(repetition);
    run.endWith(recovery, repetition);
    expect(await run.outcome()).toMatchObject({ kind });
  });
});

test("a recovery that has lost keys, users or other rows is rejected by its digest", async () => {
  const { run, recovery } = untilRecovery();
  Object.assign(recovery["former"] as object, { digest: "0123456789abcdef" });
  expect(await run.outcome()).toEqual(rejected);
});

test("a recovery that continues above its shards is compared at the last entry of its own group", async () => {
  const { run, recovery } = untilRecovery();
  for (const field of ["lastLogIndex", "commitIndex"]) recovery[field] = Number(recovery[field]) + 500;
  expect(await run.outcome()).toEqual({ kind: "accepted" });
  recovery["vms"] = [];
  expect(await run.outcome()).toEqual(rejected);
});

test.each(["former", "leaseTerms"])("a recovery at level 8 must have the field %s", async (field) => {
  const { run, recovery } = untilRecovery();
  delete recovery[field];
  expect(await run.outcome()).toMatchObject({ kind: "rejected", event: "Recover" });
});
