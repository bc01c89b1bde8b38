/** What `--keep` deletes (row D10). */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { KeepRule } from "../../../../src/core/state-machine/model/disks/schedule-record.ts";
import { expiredFiles, type KnownFile } from "../../../../src/core/retention/retention.ts";
import { dayMs, TimeZone } from "../../../../src/core/retention/time-zone.ts";
import { seed } from "../../../seeds.ts";

const zone = new TimeZone("Europe/Berlin");
const nowMs = Date.parse("2030-01-01");
const file = (name: string, base: string | null = null): KnownFile => ({
  name,
  base,
  isOwn: true,
  takenMs: Date.parse(name),
});

test("7d,4w,12m after 400 nights", () => {
  let files: readonly KnownFile[] = [];
  for (let night = 0; night < 400; night += 1) {
    // 00:30 or 01:30 of the next day in Berlin.
    const latest = file(`${new Date(Date.parse("2025-11-20") + night * dayMs).toISOString().slice(0, 10)}T23:30Z`);
    const expired = expiredFiles([...files, latest], latest.name, { days: 7, weeks: 4, months: 12 }, zone, nowMs);
    files = [...files, latest].filter(({ name }) => !expired.includes(name));
  }
  expect(files.map(({ takenMs }) => new Date(takenMs + dayMs).toISOString().slice(5, 10)).join(" ")).toBe(
    "01-31 02-28 03-31 04-30 05-31 06-30 07-31 08-31 09-30 10-31 11-30 12-06 12-13 12-19 12-20 12-21 12-22 12-23 12-24 12-25",
  );
});

test("after a long failure, the older backups stay", () => {
  const files = ["2020-01-01", "2020-01-02", "2020-01-03", "2026-01-01"].map((name) => file(name));
  expect(expiredFiles(files, "2026-01-01", { days: 3 }, zone, nowMs)).toEqual(["2020-01-01"]);
  expect(expiredFiles(files, "2026-01-01", {}, zone, nowMs)).toEqual([]);
  expect(expiredFiles(files, "a file that the list lacks", { days: 1 }, zone, nowMs)).toEqual([]);
});

test("a file whose base is missing does not displace a usable one", () => {
  const files = [file("2026-01-01"), file("2026-01-02", "lost"), file("2026-01-03")];
  expect(expiredFiles(files, "2026-01-03", { latest: 2 }, zone, nowMs)).toEqual([]);
});

test("an archived file keeps the one before it, on which it may build", () => {
  const archived = { ...file("2026-01-04"), isOwn: false, isArchived: true };
  const files = [file("2026-01-01"), file("2026-01-02"), file("2026-01-03", "2026-01-02"), archived];
  const later = [file("2026-01-05"), file("2026-01-06")];
  expect(expiredFiles([...files, ...later], "2026-01-06", { latest: 1 }, zone, nowMs)).toEqual([
    "2026-01-05",
    "2026-01-01",
  ]);
});

const count = fc.integer({ min: 1, max: 4 });
const rules = fc.record(
  { latest: count, days: count, weeks: count, months: count, years: count },
  { requiredKeys: [] },
);
/** The times are in any order, as after a wrong clock. Bases may be missing, and form cycles. */
const folders = fc
  .array(fc.tuple(fc.nat(24 * 500), fc.option(fc.integer({ min: -1, max: 3 }), { freq: 3 }), fc.nat(7)), {
    minLength: 1,
    maxLength: 30,
    size: "max",
  })
  .map((drawn) =>
    drawn.map(([hours, back, owner], index): KnownFile => ({
      name: `f${index}`,
      takenMs: Date.parse("2026-01-01") + hours * 3_600_000,
      isOwn: owner > 0,
      base: back === null ? null : `f${index - back}`,
    })),
  );

test(`no interruption of a deletion loses the good file, a foreign one, or a base (seed ${seed})`, async () => {
  let deleted = 0;
  const property = fc.property(folders, rules, fc.nat(), (files, rule, drawn) => {
    const good = files[drawn % files.length]!.name;
    const expired = expiredFiles(files, good, rule, zone, nowMs);
    const left = new Map(files.map((one) => [one.name, one]));
    for (const name of expired) {
      expect([name === good, left.get(name)?.isOwn]).toEqual([false, true]);
      left.delete(name);
      expect([...left.values()].filter(({ base }) => base === name)).toEqual([]);
    }
    deleted += expired.length;
    expect(expiredFiles([...left.values()], good, rule, zone, nowMs)).toEqual([]);
  });
  await fc.assert(property, { seed, numRuns: 200 });
  expect(deleted).toBeGreaterThan(50);
});

test(`of full backups, exactly the newest of each of the latest days stays (seed ${seed})`, async () => {
  const dayOf = new Intl.DateTimeFormat("sv", { timeZone: "Europe/Berlin" });
  const property = fc.property(fc.uniqueArray(fc.nat(200), { minLength: 1 }), count, (hours, days) => {
    const times = hours.sort((one, other) => one - other).map((hour) => Date.parse("2026-03-25") + hour * 3_600_000);
    const names = times.map((ms) => new Date(ms).toISOString());
    const kept = [...new Map(names.map((name) => [dayOf.format(Date.parse(name)), name])).values()].slice(-days);
    const expired = expiredFiles(
      names.map((name) => file(name)),
      names.at(-1)!,
      { days },
      zone,
      nowMs,
    );
    expect(names.filter((name) => !expired.includes(name))).toEqual(kept);
  });
  await fc.assert(property, { seed });
});

/** Full backups in the order of their log entries. */
const written = (...dates: readonly string[]): readonly KnownFile[] =>
  dates.map((date, at) => ({ ...file(date), position: { clusterId: "c", epoch: 1, index: at + 1 } }));
const expiredOn = (today: string, files: readonly KnownFile[], rule: KeepRule): readonly string[] =>
  expiredFiles(files, files.at(-1)!.name, rule, zone, Date.parse(today)).toSorted();

test.for([{ latest: 2 }, { days: 2 }])("a file from the future stays, and does not count for %j", (rule) => {
  const dates = ["2026-01-01", "2027-01-02", "2026-01-03", "2026-01-04", "2026-01-05"];
  for (const files of [written(...dates), dates.map((date) => file(date))])
    expect(expiredOn("2026-01-05", files, rule)).toEqual(["2026-01-01", "2026-01-03"]);
});

test("once its date has passed, such a file is as old as the log says", () => {
  const files = written("2027-01-02T12:00Z", "2027-01-01", "2027-01-02", "2027-01-03");
  expect(expiredOn("2027-01-03", files, { latest: 3 })).toEqual(["2027-01-02T12:00Z"]);
});

test("a clock that is behind deletes nothing", () => {
  const files = written("2026-01-01", "2026-01-02", "2026-01-03", "2025-01-04");
  expect(expiredOn("2025-01-04", files, { latest: 1 })).toEqual([]);
});

test("a file that is dated too early counts as what it is, and displaces no period", () => {
  const files = written("2025-11-30", "2025-12-31", "2026-01-02", "2020-01-03", "2026-01-04");
  expect(expiredOn("2026-01-04", files, { latest: 2 })).toEqual(["2025-11-30", "2025-12-31", "2026-01-02"]);
  expect(expiredOn("2026-01-04", files, { months: 3 })).toEqual(["2026-01-02"]);
});

test("a file that is dated too early stays beside an archived one, which may build on it", () => {
  const archived = { ...file("2026-01-03"), isOwn: false, isArchived: true };
  const files = [archived, ...written("2026-01-01", "2020-01-02", "2026-01-04", "2026-01-05")];
  expect(expiredOn("2026-01-05", files, { latest: 1 })).toEqual(["2026-01-04"]);
});
