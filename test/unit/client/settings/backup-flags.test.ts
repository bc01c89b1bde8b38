/** Times, rules and targets of schedules, and the names of their files. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TimeZone } from "../../../../src/core/retention/time-zone.ts";
import { parseTarget } from "../../../../src/client/settings/backup-flags.ts";
import { newFileName, parseFileName } from "../../../../src/client/backup/schedule-folder.ts";
import { UserError } from "../../../../src/base/errors.ts";
import { accessOf } from "../../../../src/client/backup/target-access.ts";
import {
  formatBackupTime,
  formatDayTimes,
  formatKeep,
  parseBackupTime,
  parseDayTimes,
  parseKeep,
} from "../../../../src/client/backups/schedule-values.ts";
import { seed } from "../../../seeds.ts";

const berlin = new TimeZone("Europe/Berlin");

test(`what is printed is parsed to the same value (seed ${seed})`, async () => {
  const count = fc.integer({ min: 1, max: 999 });
  const rules = fc.record(
    { latest: count, days: count, weeks: count, months: count, years: count },
    { requiredKeys: [] },
  );
  const seconds = fc.integer({ min: 1e9, max: 3e9 }).map((second) => second * 1_000);
  const vms = fc.stringMatching(/^[a-z0-9-]{0,63}$/);
  const minutes = fc.array(fc.nat(1_439), { minLength: 1 });
  const property = fc.property(rules, minutes, seconds, vms, (rule, times, takenMs, vm) => {
    expect(parseKeep(formatKeep(rule))).toEqual(rule);
    expect(parseDayTimes(formatDayTimes(times))).toEqual(times);
    expect(parseFileName(newFileName({ vm, takenMs, tag: "0123abcd" }))).toEqual({ vm, takenMs, tag: "0123abcd" });
    const zone = new TimeZone("Asia/Kathmandu");
    expect(parseBackupTime(formatBackupTime(takenMs, zone)).lastMs(zone, 0)).toBe(takenMs + 999);
  });
  await fc.assert(property, { seed });
});

test(`any text is parsed or refused (seed ${seed})`, async () => {
  const words = fc.constantFrom("2026-", "02-", "30", "1", "T", ":", ",", "d", "Z", "s3://", "/", " ", "00", "all");
  const property = fc.property(fc.oneof(fc.string(), fc.string({ unit: words })), (text) => {
    for (const parse of [parseKeep, parseDayTimes, parseBackupTime, parseTarget, parseFileName])
      try {
        parse(text);
      } catch (error) {
        expect(error).toBeInstanceOf(UserError);
      }
  });
  await fc.assert(property, { seed, numRuns: 500 });
});

test.each([
  ["yesterday", "2026-03-29T21:59:59.999Z"],
  ["2026-03-28", "2026-03-28T22:59:59.999Z"],
  ["2026-03-28T07:30", "2026-03-28T06:30:59.999Z"],
  ["2026-03-28T07:30Z", "2026-03-28T07:30:59.999Z"],
])("--at %s in Berlin, shortly after midnight of 30 March, ends at %s", (text, last) => {
  expect(parseBackupTime(text).lastMs(berlin, Date.parse("2026-03-29T22:10Z"))).toBe(Date.parse(last));
});

test("wrong values are refused", () => {
  for (const text of ["", "0d", "7d,3d", "7h", "7d,"]) expect(() => parseKeep(text)).toThrow("is not a rule");
  for (const text of ["", "24:00", "2", "02:60"]) expect(() => parseDayTimes(text)).toThrow("is not a time");
  for (const text of ["2026-02-30", "monday"]) expect(() => parseBackupTime(text)).toThrow("is not a time");
  for (const text of ["", "nfs://a/b", "s3://key:secret@b"]) expect(() => parseTarget(text)).toThrow("neither");
  expect(() => accessOf("s3://bucket", {})).toThrow("needs an endpoint");
});
