/**
 * Values that standard tools read, too, mean the same here, or are refused with the cause (docs/reference/inputs.md).
 */

import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { parseBackupTime } from "../../../src/client/backups/schedule-values.ts";
import { parseMebibytesPerSecond, parseTransferBandwidth } from "../../../src/client/values/bandwidth.ts";
import { formatDuration, parseDuration } from "../../../src/client/values/duration.ts";
import { parsePeriod } from "../../../src/client/values/period.ts";
import { diskBounds, parseMebibytes } from "../../../src/client/values/size.ts";
import { parseTime } from "../../../src/client/values/time.ts";
import { registry } from "../../../src/cli/program/registry.ts";
import { TimeZone } from "../../../src/core/retention/time-zone.ts";
import { skipWithout } from "../../optional-programs.ts";

const output = (program: string, args: readonly string[], env = {}): string =>
  execFileSync(program, args, { encoding: "utf8", env: { ...process.env, LC_ALL: "C", ...env } }).trim();
const anyLength = Number.MAX_SAFE_INTEGER;

test("durations mean what they mean to systemd", (context) => {
  skipWithout(context, "systemd-analyze");
  const microseconds = (text: string) => Number(/us: (\d+)/.exec(output("systemd-analyze", ["timespan", text]))![1]);
  const units = "msec ms seconds second sec s minutes minute min m hours hour hr h days day d weeks week w".split(" ");
  const sums = ["2 h", "2hours", "48hr", "55s500ms", "300ms20s 5day", "1h 30min", "1.5h", formatDuration(200_000)];
  for (const text of [...units.map((unit) => `3${unit}`), ...sums])
    expect(parseDuration(text, anyLength) * 1_000, text).toBe(microseconds(text));
  const causes = { "1y 12month": "no fixed length", "1M": "no fixed length", "30": "with a unit", "5us": "unit" };
  for (const [text, cause] of Object.entries(causes)) {
    expect(microseconds(text)).toBeGreaterThan(0);
    expect(() => parseDuration(text, anyLength), text).toThrow(cause);
  }
});

test("sizes mean what they mean to qemu-img, except that a bare number is MiB", (context) => {
  skipWithout(context, "qemu-img");
  const bytes = (text: string): number =>
    JSON.parse(output("qemu-img", ["measure", "--output=json", "-O", "raw", "--size", text])).required;
  for (const text of ["524288k", "524288K", "512M", "512m", "10G", "1.5g", "2T", "0.25T", "1073741824b", "1048576B"])
    expect(parseMebibytes(text, diskBounds) * 2 ** 20, text).toBe(bytes(text));
  const causes = { "1536K": "whole number of MiB", "1.5M": "whole number of MiB", "1P": "MiB, GiB or TiB" };
  for (const [text, cause] of Object.entries(causes)) {
    expect(bytes(text)).toBeGreaterThan(0);
    expect(() => parseMebibytes(text, diskBounds), text).toThrow(cause);
  }
  expect(() => parseMebibytes("+10G", diskBounds)).toThrow("not a difference");
  expect(parseMebibytes("512", diskBounds)).toBe(512);
});

test.for(["UTC", "Europe/Berlin", "America/St_Johns"])("times mean what they mean to date, in %s", (zone, context) => {
  skipWithout(context, "date");
  const date = (...args: readonly string[]): string => output("date", args, { TZ: zone });
  // A machine without the data of time zones knows only UTC.
  if (zone !== "UTC" && date("-d", "@0", "+%z") === "+0000") context.skip("tzdata is not installed");
  const formats = ["-I", "-Iminutes", "-Iseconds", "-Ins", "--rfc-3339=seconds", "--rfc-3339=ns", "+@%s", "+%F %T"];
  const printed = formats.flatMap((format) => ["@1767268800.25", "@1782907384.5"].map((at) => date("-d", at, format)));
  for (const text of [...printed, "2026-7-1 9:05", "2026-07-01T14:30Z", "2026-07-01 14:30 UTC", "2026-07-01T14:30-03"])
    expect(parseTime(text, "a time")(new TimeZone(zone), 0).fromMs, text).toBe(Number(date("-d", text, "+%s%3N")));
  for (const text of ["07/01/2026", "1 Jul 2026", "last friday"]) {
    expect(date("-d", text)).not.toBe("");
    expect(() => parseTime(text, "a time"), text).toThrow("its form is not known");
  }
});

test("a time of a backup and the end of a period are read alike", () => {
  const nowMs = Date.UTC(2026, 6, 20, 12);
  for (const text of ["2026-07", "2026-7-1", "yesterday", "today"])
    expect(parseBackupTime(text).lastMs(new TimeZone("UTC"), nowMs) + 1).toBe(parsePeriod(undefined, text, nowMs).toMs);
  for (const text of ["now", "3 days ago", "2026-07-01T14:30:00.000+02:00"])
    expect(parseBackupTime(text).lastMs(new TimeZone("UTC"), nowMs)).toBe(parsePeriod(undefined, text, nowMs).toMs);
});

test("the bandwidth of a schedule and that of transfers are read alike", () => {
  for (const text of ["50", "50MiB", "50MB/s", "1.3GiB/s", "800Mbit", "1Gbps", "800Mb/s"])
    expect(parseMebibytesPerSecond(text, 10_000), text).toBe(Math.floor(parseTransferBandwidth(text) / 2 ** 20));
});

test("all flags for a size or a duration take every spelling of it", async () => {
  const spellings = [
    ["1GiB", "1 GB", "1048576K"],
    ["120s", "2 min", "120sec"],
  ];
  let tried = 0;
  for (const [name, load] of Object.entries(registry))
    for (const [flag, definition] of Object.entries((await load()).default.flags ?? {})) {
      if (definition.type !== "option") continue;
      const parse = (text: string): Promise<string> =>
        Promise.resolve()
          .then(() => definition.parse(text, {} as never, definition as never))
          .then(JSON.stringify, () => "refused");
      for (const [first = "", ...others] of spellings) {
        const value = await parse(first);
        if (!/^\d+$/.test(value)) continue;
        tried++;
        for (const other of others) expect(await parse(other), `${name} --${flag} ${other}`).toBe(value);
      }
    }
  expect(tried).toBeGreaterThan(50);
}, 120_000);
