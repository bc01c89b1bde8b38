/** Whole chains are read once a week, on different nights (row D10). */

import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { reportable } from "../../../../src/core/retention/job.ts";
import { dayMs } from "../../../../src/core/retention/time-zone.ts";
import { continuesChain, isWeeklyDue, readsWholeChain } from "../../../../src/core/retention/weekly-work.ts";

const startMs = Date.parse("2026-03-02T02:00:00Z");
const uuids = Array.from({ length: 700 }, (_, at) => createHash("md5").update(String(at)).digest("hex"));

test("VMs that began in the same night are due once in every week, about equally many in each night", () => {
  const doneMs = new Map(uuids.map((uuid) => [uuid, startMs]));
  for (const week of [0, 1, 2]) {
    const nights = [1, 2, 3, 4, 5, 6, 7].map((day) => {
      const nowMs = startMs + (7 * week + day) * dayMs;
      const due = uuids.filter((uuid) => isWeeklyDue(uuid, doneMs.get(uuid), nowMs));
      for (const uuid of due) doneMs.set(uuid, nowMs);
      return due;
    });
    expect(nights.flat().toSorted()).toEqual(uuids.toSorted());
    for (const { length } of nights) expect(Math.abs(length - 100)).toBeLessThan(30);
  }
});

test("large VMs that began in the same night get their full backups in different nights, one in each week", () => {
  const fullNights = (uuid: string, bytes: number): readonly number[] => {
    let chain = { file: "f", bytes, length: 1, beganMs: startMs };
    return Array.from({ length: 14 }, (_, night) => night + 1).filter((night) => {
      const nowMs = startMs + night * dayMs;
      const isFull = !continuesChain(uuid, chain, nowMs);
      chain = isFull ? { ...chain, length: 1, beganMs: nowMs } : { ...chain, length: chain.length + 1 };
      return isFull;
    });
  };
  const large = uuids.map((uuid) => fullNights(uuid, 2 ** 30).join());
  const counts = [1, 2, 3, 4, 5, 6, 7].map(
    (night) => large.filter((nights) => nights === `${night},${night + 7}`).length,
  );
  expect(counts.reduce((sum, count) => sum + count)).toBe(uuids.length);
  expect(Math.max(...counts)).toBeLessThan(130);
  expect(new Set(uuids.map((uuid) => fullNights(uuid, 1).join()))).toEqual(new Set(["7,14"]));
});

test("only a large chain that was verified this week, up to a reported file, is left unread", () => {
  const chain = { file: "f", bytes: 2 ** 30 };
  const last = { file: "f", takenMs: startMs, bytes: 1, verifiedMs: startMs };
  const { verifiedMs: _, ...unverified } = last;
  expect(readsWholeChain("u", chain, last, startMs)).toBe(false);
  expect([
    readsWholeChain("u", null, last, startMs),
    readsWholeChain("u", { ...chain, bytes: 2 ** 20 }, last, startMs),
    readsWholeChain("u", { ...chain, file: "g" }, last, startMs),
    readsWholeChain("u", chain, undefined, startMs),
    readsWholeChain("u", chain, unverified, startMs),
    readsWholeChain("u", chain, last, startMs + 7 * dayMs),
    readsWholeChain("u", chain, last, startMs - 7 * dayMs),
  ]).not.toContain(false);
});

test("a report has no field that the level of its cluster lacks", () => {
  const outcome = { failure: "no", failedTest: "f" };
  expect([9, 10].map((level) => reportable(outcome, { level }))).toEqual([{ failure: "no" }, outcome]);
});
