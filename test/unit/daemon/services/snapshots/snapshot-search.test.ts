/** A name selects one snapshot, whichever workers store it (row D6). */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import {
  chooseSnapshot,
  copiesOf,
  type FoundSnapshot,
  type Search,
  withLabels,
} from "../../../../../src/daemon/services/snapshots/snapshot-search.ts";

const vm = { owner: "n1", spec: { name: "db" } } as VmRecord;
const on = (node: string, name: string, createdMs: number): FoundSnapshot => {
  return { node, nodeName: node, uuid: "uuid-db", name, createdMs, bytes: 8, usedBytes: 4 };
};
const found = [
  on("n1", "daily", 1),
  on("n1", "moved", 2),
  on("n2", "daily", 3),
  on("n2", "moved", 2),
  on("n2", "old", 4),
  on("n2", "single", 5),
  on("n3", "old", 6),
];
const search: Search = { found, unreachable: [] };

test("each snapshot is listed once, under a name that selects it", () => {
  const labelled = withLabels(found, vm.owner);
  expect(labelled.map(([label]) => label)).toEqual(["daily", "daily@n2", "moved", "old@n2", "old@n3", "single"]);
  for (const [label, snapshot] of labelled) expect(chooseSnapshot(search, vm, label)).toBe(snapshot);
});

test("a snapshot whose move was interrupted has two copies", () => {
  expect(copiesOf(found, chooseSnapshot(search, vm, "moved")).map(({ node }) => node)).toEqual(["n1", "n2"]);
  expect(copiesOf(found, chooseSnapshot(search, vm, "daily")).map(({ node }) => node)).toEqual(["n1"]);
});

test("an ambiguous name is refused", () => {
  expect(() => chooseSnapshot(search, vm, "old")).toThrow("VM db has a snapshot old on each of several workers");
});

test("a worker whose pool is unavailable is not called silent", () => {
  const error = new UserError("POOL_UNAVAILABLE", "pool big is down");
  const unreachable = [{ node: "n4", nodeName: "n4", error }];
  expect(() => chooseSnapshot({ found, unreachable }, vm, "none")).toThrow(error);
});

test("a snapshot is called missing only if all workers that could have it have answered", () => {
  const unreachable = [{ node: "n4", nodeName: "n4", error: new UserError("UNREACHABLE", "no route") }];
  expect(() => chooseSnapshot(search, vm, "none")).toThrow("VM db has no snapshot none");
  expect(() => chooseSnapshot({ found, unreachable }, vm, "none")).toThrow(
    "may be on worker n4, which does not answer",
  );
  expect(() => chooseSnapshot({ found, unreachable }, vm, "single@n3")).toThrow("VM db has no snapshot single@n3");
});
