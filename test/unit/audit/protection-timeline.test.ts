/** What an export says about the recovery of a VM (row Y6). Times are seconds; the period is from 100 to 200. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ProtectionTimeline } from "../../../src/audit/protection-timeline.ts";
import { bodyProblem } from "../../../src/audit/record-schema.ts";
import { phrase, textOf } from "../../../src/core/state-machine/texts/wording.ts";

/** By second: the words of the events of one entry, or the end of a gap. A word may have a kind before it. */
type Story = Readonly<Record<number, string | number>>;

const texts: Readonly<Record<string, string>> = {
  frozen: "for at least 60 s, because its worker had no lease",
  locked: textOf(phrase("backup-of", "away", phrase("backup-locked", 900_000))),
  "stop-asked!": textOf(phrase("asked-for", "migration")),
};

function protectionsOf(
  story: Story | readonly (readonly [number, string | number])[],
  replicaEventsFromMs = 0,
  freezeEventsFromMs = 0,
) {
  const timeline = new ProtectionTimeline({ fromMs: 100_000, replicaEventsFromMs, freezeEventsFromMs }, 200_000);
  for (const [index, [second, step]] of (Array.isArray(story) ? story : Object.entries(story)).entries()) {
    const timeMs = Number(second) * 1_000;
    if (typeof step === "number") timeline.addGap({ fromMs: timeMs, toMs: step * 1_000 });
    else
      for (const word of step.split(" ")) {
        const [what = "", kind = "vm"] = word.split(":").reverse();
        const event = { kind, what: what.replace("!", ""), subject: "db", node: "n1", text: texts[what] ?? "" };
        timeline.addEvent({ ...event, vm: kind === "worker" ? "" : "uuid", timeMs, index });
      }
  }
  return timeline.finish();
}

const protectionOf = (story: Story, replicaEventsFromMs = 0) =>
  protectionsOf({ 1: "created", 2: "running", ...story }, replicaEventsFromMs)[0]!;
const exactly = (seconds: number) => ({ ms: seconds * 1_000, isExact: true });
const atLeast = (seconds: number) => ({ ms: seconds * 1_000, isExact: false });
const written = "backup:written";

test.for<[string, Story, object]>([
  ["without any backup, since the creation", {}, exactly(199)],
  ["from a backup before the period", { 40: written, 110: written, 150: written }, exactly(70)],
  ["but not between two earlier ones", { 95: written, 130: written, 170: written }, exactly(40)],
  ["across failures, up to the end", { 99: written, 120: written, 150: "backup:failed", 210: written }, exactly(80)],
  ["up to the deletion", { 99: written, 120: "deleted" }, exactly(21)],
  ["unknown after a gap", { 99: written, 110: 160, 170: written }, atLeast(30)],
  ["unknown if an earlier gap may hide the last backup", { 10: 90, 120: written, 160: written }, atLeast(40)],
  ["known again after a gap", { 10: 90, 95: written, 150: written }, exactly(55)],
  ["unknown if backups may have vanished", { 99: written, 150: `${written} backup:failed` }, atLeast(51)],
])("the longest time without a backup: %s", ([, story, wanted]) => {
  expect(protectionOf(story).withoutBackup).toEqual(wanted);
});

test("the last test and the lock count also from before the period, and are null without an event", () => {
  const story = {
    50: `${written} backup:tested backup:locked`,
    120: `${written} backup:locked`,
    150: written,
    210: "backup:tested",
  };
  expect(protectionOf(story)).toMatchObject({
    lastTestMs: 50_000,
    lockedUntilMs: 900_000,
    backups: 2,
    lockedBackups: 1,
  });
  expect(protectionOf({ 120: written })).toMatchObject({ lastTestMs: null, lockedUntilMs: null });
});

test.for<[string, Story, number, object]>([
  ["a VM without one", {}, 0, exactly(100)],
  [
    "each exclusion and end",
    { 5: "copy-in-sync", 90: "copy-excluded", 110: "copy-in-sync", 195: "copy-ended" },
    0,
    exactly(15),
  ],
  ["a live migration", { 5: "copy-in-sync", 150: "moved" }, 0, exactly(0)],
  ["a move below level 9", { 5: "copy-in-sync", 150: "moved" }, Infinity, atLeast(0)],
  ["a change below level 9", { 5: "copy-in-sync", 50: "changed" }, 60_000, atLeast(0)],
  ["a gap", { 5: "copy-in-sync", 20: 30, 190: "copy-excluded" }, 0, atLeast(10)],
])("the time without a replica in sync: %s", ([, story, replicaEventsFromMs, wanted]) => {
  expect(protectionOf(story, replicaEventsFromMs).withoutReplica).toEqual(wanted);
});

test.for<[Story, readonly string[]]>([
  [{ 110: "stop-asked", 111: "stopped", 120: "start-asked pending", 121: "starting", 122: "running" }, []],
  [{ 110: "paused-asked", 111: "paused", 120: "start-asked", 121: "running", 130: "moved" }, []],
  [{ 50: "failed", 60: "running", 90: "failed", 91: "pending", 105: "running" }, ["failed 90-105"]],
  [{ 110: "worker:failed", 111: "moved pending", 115: "running" }, ["node-failed 110-115"]],
  [{ 110: "worker:failed", 120: "worker:returned" }, ["node-failed 110-120"]],
  [{ 110: "worker:failed", 120: "worker:returned", 121: "interrupted", 125: "running" }, ["node-failed 110-125"]],
  [{ 110: "stop-asked!", 112: "stopped", 115: "moved start-asked", 118: "running" }, ["moved 110-118"]],
  [{ 170: "frozen" }, ["frozen 110-170"]],
  [{ 105: "paused-asked", 106: "paused", 170: "frozen" }, []],
  [{ 110: "stopped", 150: "stop-asked" }, ["stopped 110-150"]],
  [{ 110: "stop-asked", 115: "worker:failed", 120: "start-asked", 130: "failed" }, ["failed 130-?"]],
  [{ 110: "interrupted", 120: 130, 140: "running" }, ["interrupted 110-?"]],
])("the outages of %j", ([story, wanted]) => {
  const { outages, outageCount } = protectionOf(story);
  const shown = outages.map(
    ({ cause, fromMs, toMs }) => `${cause} ${fromMs / 1_000}-${toMs === null ? "?" : toMs / 1_000}`,
  );
  expect([shown, outageCount]).toEqual([wanted, wanted.length]);
});

test("before level 10, a guest that should run may have been frozen without an event", () => {
  const isComplete = (story: Story, fromMs: number) =>
    protectionsOf({ 1: "created", 2: "running", ...story }, 0, fromMs)[0]!.hasAllOutages;
  expect([100_000, 100_001, Infinity].map((fromMs) => isComplete({}, fromMs))).toEqual([true, false, false]);
  expect(isComplete({ 3: "stop-asked" }, Infinity)).toBe(true);
});

test("below level 9, a stop before a move may have been an outage", () => {
  const story = { 110: "stop-asked", 115: "moved start-asked", 118: "running" };
  expect([0, Infinity].map((fromMs) => protectionOf(story, fromMs).hasAllOutages)).toEqual([true, false]);
});

const nothingIsExact = { withoutBackup: { isExact: false }, withoutReplica: { isExact: false }, hasAllOutages: false };

test("nothing is exact without the creation of a VM, or after a clock has gone back", () => {
  expect(protectionsOf({ 150: "running copy-in-sync backup:written" })).toMatchObject([nothingIsExact]);
  expect(
    protectionsOf([
      [1, "created running"],
      [180, written],
      [120, written],
    ]),
  ).toMatchObject([nothingIsExact]);
});

test("a VM that was deleted before the period has no record", () => {
  expect(protectionsOf({ 1: "created", 50: "deleted", 51: "backup:lock-not-renewed" })).toEqual([]);
});

test("each record fits the schema, and a gap in the period leaves nothing exact", async () => {
  const words = [
    "running",
    "failed",
    "stop-asked",
    "start-asked",
    "copy-in-sync",
    written,
    "worker:failed",
    "worker:returned",
  ];
  const steps = fc.dictionary(fc.integer({ min: 3, max: 220 }).map(String), fc.constantFrom(...words), {
    size: "medium",
  });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 100, max: 190 }), (story, second) => {
      const whole = protectionOf(story);
      expect(whole).toMatchObject({ withoutBackup: { isExact: true }, hasAllOutages: true });
      const cut = protectionOf({ ...story, [second]: second + 1 });
      expect(cut).toMatchObject(nothingIsExact);
      expect([bodyProblem("protection", whole), bodyProblem("protection", cut)]).toEqual([null, null]);
    }),
  );
});
