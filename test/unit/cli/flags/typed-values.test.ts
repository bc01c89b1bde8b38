/** Values as people type them: clear ones are accepted, and ambiguous ones are refused. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parseTarget } from "../../../../src/client/settings/backup-flags.ts";
import { parseDayTimes, parseKeep } from "../../../../src/client/backups/schedule-values.ts";
import { formatPublishedPort, parsePublishedPort } from "../../../../src/client/values/published-port.ts";
import { diskBounds, parseMebibytes, sizeNote } from "../../../../src/client/values/size.ts";
import { zoneProblem } from "../../../../src/core/retention/time-zone.ts";
import { seed } from "../../../seeds.ts";

const size = (text: string): number => parseMebibytes(text, diskBounds);
const gap = fc.constantFrom("", " ");

test("sizes have decimal units and fractions", () => {
  expect(["10 GB", "512MB", "1.5GiB", "1.3g", "20"].map(size)).toEqual([10_240, 512, 1_536, 1_332, 20]);
  for (const text of ["1.5", "1.5MB", "1,5G", "1.024 GB", "10B", "10iB", ".5G"])
    expect(() => size(text), text).toThrow("is not a size");
  expect(sizeNote("memory", "512MB")).toBe("512MB is read as 512 MiB");
  expect(sizeNote("volume", "data=1.5GiB")).toBe("1.5GiB is read as 1536 MiB");
  expect([sizeNote("disk", "2GiB"), sizeNote("description", "1GB")]).toEqual([null, null]);
});

test(`every spelling of a size gives the same value (seed ${seed})`, async () => {
  const units = fc.mixedCase(fc.constantFrom("g", "gi", "gb", "gib"));
  const property = fc.property(fc.nat(100_000), gap, units, (quarters, blank, unit) => {
    expect(size(`${quarters / 4}${blank}${unit}`)).toBe(quarters * 256);
  });
  await fc.assert(property, { seed });
});

test(`a time with am or pm is that of the clock with 24 hours (seed ${seed})`, async () => {
  const clock = new Intl.DateTimeFormat("en-US", { timeStyle: "short", timeZone: "UTC" });
  const property = fc.property(fc.array(fc.nat(1_439), { minLength: 1 }), gap, (minutes, blank) => {
    const times = minutes.map((minute) => clock.format(minute * 60_000).replace(/\s/, blank));
    expect(parseDayTimes(times.join(`,${blank}`))).toEqual(minutes);
  });
  await fc.assert(property, { seed });
  expect(parseDayTimes("2am, 12am,12 PM")).toEqual([120, 0, 720]);
  for (const text of ["0am", "13pm", "14:00pm"]) expect(() => parseDayTimes(text), text).toThrow("is not a time");
});

test(`the protocol of a port stands before or behind it (seed ${seed})`, async () => {
  const port = fc.integer({ min: 1, max: 65_535 });
  const property = fc.property(port, port, fc.mixedCase(fc.constantFrom("tcp", "udp")), (host, guest, protocol) => {
    expect(parsePublishedPort(`${host}:${guest}/${protocol}`)).toEqual(
      parsePublishedPort(`${protocol}:${host}:${guest}`),
    );
  });
  await fc.assert(property, { seed });
  expect(formatPublishedPort(parsePublishedPort("8080:80/udp"))).toBe("udp:127.0.0.1:8080:80");
  expect(() => parsePublishedPort("tcp:8080:80/udp")).toThrow("does not say which port");
});

test.for([
  ["[::1]:8080:80", "has an IPv6 address"],
  [":::8080:80", "has an IPv6 address"],
  ["8000-8010:8000-8010/udp", "has a range of ports"],
  ["0.0.0.0:8080:80-81", "has a range of ports"],
  ["80", "has only one port"],
  ["127.0.0.1::80", "has only one port"],
])("the published port %s is refused with its cause", ([text, cause]) => {
  expect(() => parsePublishedPort(text!)).toThrow(cause);
});

test("a rule for keeping may have blanks", () => {
  expect(parseKeep("7d, 4w , 12 M")).toEqual({ days: 7, weeks: 4, months: 12 });
  expect(() => parseKeep("7 4")).toThrow("is not a rule");
});

test("a target is a path of this machine, or is in S3", () => {
  expect(["S3://backups/Site/", "/mnt/a:b", "./~"].map(parseTarget)).toEqual([
    "s3://backups/Site",
    "/mnt/a:b",
    `${process.cwd()}/~`,
  ]);
  for (const text of ["nas.example.org:/export", "me@nas:backups", "[fd00::1]:/a", "\\\\nas\\share", "//nas/share"])
    expect(() => parseTarget(text), text).toThrow("names a server");
  for (const text of ["~/backups", "$HOME/backups"]) expect(() => parseTarget(text), text).toThrow("not expanded");
});

test("an abbreviation with several meanings is no time zone", () => {
  expect(zoneProblem("BST")).toBe("the time zone BST is ambiguous: it would be read as Asia/Dhaka");
  for (const name of ["ist", "CST", "EST"]) expect(zoneProblem(name)).toContain("is ambiguous");
  for (const name of ["utc", "CET", "Japan", "Europe/London", "EST5EDT"]) expect(zoneProblem(name)).toBeNull();
  expect(zoneProblem("Mars/Olympus")).toContain("there is no time zone");
});
