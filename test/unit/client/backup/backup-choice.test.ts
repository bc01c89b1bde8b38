/** Which file a name and a time stand for (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  type Candidate,
  chooseStateBackup,
  chooseVmBackup,
  type ClusterIdentity,
} from "../../../../src/client/backup/backup-choice.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { seed } from "../../../seeds.ts";

const writers = {
  north: { clusterId: "north", scheduleId: "n", epoch: 1 },
  south: { clusterId: "south", scheduleId: "s", epoch: 1 },
  west: { clusterId: "west", scheduleId: "w", epoch: 1 },
  practice: { clusterId: "north", scheduleId: "n", epoch: 9 },
  formerNorth: { scheduleId: "n", epoch: 1 },
  formerSouth: { scheduleId: "s", epoch: 1 },
  unreadable: null,
} as const;

/** Reads `TAG NAME WRITER`. The lines have the oldest file first, and the result the newest. */
function filesOf(lines: readonly string[]): readonly Candidate[] {
  const files = lines.map((line, day) => {
    const [tag = "", vm = "", writer = ""] = line.split(" ");
    return { tag, vm, takenMs: day * 86_400_000, origin: writers[writer as keyof typeof writers] };
  });
  return files.reverse();
}

function north(names: Readonly<Record<string, string>>): ClusterIdentity {
  return { clusterId: "north", epoch: 1, scheduleIds: new Set(["n"]), names: new Map(Object.entries(names)) };
}

function outcomeOf(choose: () => { readonly file: Candidate }): string {
  try {
    return choose().file.tag;
  } catch (error) {
    if (error instanceof UserError) return error.code;
    throw error;
  }
}

test.for([
  ["another cluster has a newer one", { a: "db" }, ["a db north", "b db south"], "a"],
  ["the same, without ids of clusters", { a: "db" }, ["a db formerNorth", "b db formerSouth"], "a"],
  ["a restored copy of the cluster has a newer one", { a: "db" }, ["a db north", "b db practice"], "a"],
  ["a newer file is no backup", { a: "db" }, ["a db north", "b db unreadable"], "a"],
  ["the VM was renamed", { a: "db" }, ["a old north", "b db south"], "a"],
  ["the VM was deleted", {}, ["a db north", "b db south"], "a"],
  ["it was deleted, and the file has no id of its cluster", {}, ["a db formerNorth", "b db south"], "a"],
  ["it has moved aside for the restore", { a: "broken" }, ["a db north"], "a"],
  ["it was restored, and has no backup yet", { b: "db" }, ["a db north"], "a"],
  ["it was restored, and has a backup", { b: "db" }, ["a db north", "b db north"], "b"],
  ["a removed schedule has written it without an id of its cluster", {}, ["a db formerSouth"], "a"],
  ["only another cluster has one", {}, ["b db south"], "NOT_FOUND"],
  ["only an unknown writer has one, and the VM exists", { a: "db" }, ["b db formerSouth"], "NOT_FOUND"],
  ["the VM that had the name still exists", { a: "old", b: "db" }, ["a db north"], "NOT_FOUND"],
  ["two VMs have changed places", { a: "old", b: "db" }, ["a db north", "b new north"], "CONFLICT"],
  ["an unknown writer has a newer one of a deleted VM", {}, ["a db north", "b db formerSouth"], "CONFLICT"],
] as const)("db in the targets of the schedules: %s", ([, names, lines, expected]) => {
  expect(outcomeOf(() => chooseVmBackup(filesOf(lines), "db", north(names), false))).toBe(expected);
});

test.for([
  [["a db south", "b db south"], "b"],
  [["a db formerSouth", "b db south"], "b"],
  [["a db north", "b db south"], "a"],
  [["a db west", "b db south"], "CONFLICT"],
] as const)("db in a target that the user names: %j", ([lines, expected]) => {
  expect(outcomeOf(() => chooseVmBackup(filesOf(lines), "db", north({}), true))).toBe(expected);
});

test.for([
  [["a  north", "b  north"], "b"],
  [["a  north", "b  practice"], "b"],
  [["a  north", "b  practice", "c  north"], "c"],
  [["a  unreadable", "b  north"], "b"],
  [["a  practice", "b  north", "c  practice"], "CONFLICT"],
  [["a  north", "b  south"], "CONFLICT"],
] as const)("the state of a cluster: %j", ([lines, expected]) => {
  expect(outcomeOf(() => chooseStateBackup(filesOf(lines)))).toBe(expected);
});

test(`files of other clusters never change the choice (seed ${seed})`, async () => {
  const own = fc.constantFrom("a db north", "b db north", "c db formerNorth");
  const foreign = fc.constantFrom("x db south", "y db west", "z db practice");
  const names = fc.constantFrom<Record<string, string>>({}, { a: "db" }, { a: "old", b: "db" }, { d: "db" });
  const property = fc.property(own, fc.array(fc.oneof(own, foreign)), names, (first, more, present) => {
    const files = filesOf([first, ...more]);
    const choose = (some: readonly Candidate[]) => outcomeOf(() => chooseVmBackup(some, "db", north(present), false));
    expect(choose(files)).toBe(choose(files.filter(({ tag }) => tag < "x")));
  });
  await fc.assert(property, { seed });
});
