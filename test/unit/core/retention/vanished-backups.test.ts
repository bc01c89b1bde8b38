/** When a missing backup is a loss (row D10). */

import { expect, test } from "vitest";
import type { NodeId } from "../../../../src/core/state-machine/model/records.ts";
import { type SuccessorFile, vanishedFile } from "../../../../src/core/retention/vanished-backups.ts";

const settings = { all: true, cluster: false, minutes: [0], zone: "UTC", to: "/mnt", local: false, keep: {} };
const lastGood = { file: "/mnt/nightly/good", takenMs: 10, bytes: 1, node: "n1" as NodeId };
const position = { clusterId: "c", epoch: 1, index: 1 };
const file = (name: string, more: Partial<SuccessorFile> = {}): SuccessorFile => {
  return { name, takenMs: 20, base: null, isOwn: true, position, ...more };
};

test.for<[string, readonly SuccessorFile[], string | null]>([
  ["it is there", [file("good", { base: "full" }), file("full")], null],
  ["all files are gone", [], "good"],
  ["its base is gone", [file("good", { base: "full" })], "full"],
  ["only a file from the future is left", [file("future")], "good"],
  ["an attempt that was not reported has pruned it", [file("next", { follows: "good" })], null],
  ["a former release may have pruned it", [file("next", { position: undefined })], null],
  ["the original of this restored cluster may have pruned it", [file("next", { isOwn: false })], null],
  ["only an older file of another epoch is left", [file("old", { isOwn: false, takenMs: 5 })], "good"],
])("%s", ([, files, expected]) => {
  expect(vanishedFile({ schedule: "nightly", settings, lastGood }, files, "n2")).toBe(expected);
});

test("a changed target is no loss, and neither is the local folder of another worker", () => {
  const missing = (changed: object, node: string) =>
    vanishedFile({ schedule: "nightly", settings: { ...settings, ...changed }, lastGood }, [], node);
  expect(missing({ to: "/other" }, "n1")).toBeNull();
  expect([missing({ local: true }, "n1"), missing({ local: true }, "n2")]).toEqual(["good", null]);
});
