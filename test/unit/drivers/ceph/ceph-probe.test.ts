/** The runner and the probe, where no Ceph is needed. `test/system/ceph/ceph-pools.test.ts` has a real one. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";

import { hasInactiveGroups, missingPackage, spaceIn } from "../../../../src/drivers/ceph/ceph-probe.ts";
import { complaintIn, parseCephJson } from "../../../../src/drivers/ceph/ceph-runner.ts";
import { skipWithout } from "../../../optional-programs.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-ceph-probe-"));
afterAll(() => rmSync(scratch, { recursive: true }));

const mib = 2 ** 20;
const usage = (quotaMib: number) => ({
  pools: [{ name: "vms", id: 3, stats: { stored: 30 * mib, max_avail: 70 * mib, quota_bytes: quotaMib * mib } }],
});

/** Returns a directory with these shell scripts. */
function pathWith(name: string, programs: Readonly<Record<string, string>>): string {
  mkdirSync(join(scratch, name));
  for (const [program, line] of Object.entries(programs))
    writeFileSync(join(scratch, name, program), `#!/bin/sh\n${line}\n`, { mode: 0o755 });
  return join(scratch, name);
}

test("the packages that a worker lacks are named", async () => {
  expect(await missingPackage(pathWith("empty", {}))).toContain("`apt install ceph-common qemu-block-extra`");
});

test("QEMU says itself whether it has the driver, wherever that is", async (context) => {
  const qemu = "qemu-system-x86_64";
  skipWithout(context, qemu);
  const withQemu = (name: string, line: string) =>
    missingPackage(pathWith(name, { rbd: "", rados: "", ceph: "", [qemu]: `PATH='${process.env["PATH"]}'; ${line}` }));
  // A driver of another name stands for one that is missing, and one that every QEMU has for one that is built in.
  const asking = (driver: string): string => `exec ${qemu} $(echo "$@" | sed s/driver=rbd/driver=${driver}/)`;
  expect(await withQemu("missing", asking("absent"))).toContain("`apt install qemu-block-extra`");
  expect(await withQemu("built-in", asking("nbd"))).toBeNull();
});

test("numbers that are no JSON become null, and texts stay as they are", () => {
  const printed = String.raw`{"a":inf,"b":[-inf, nan,-nan],"info":"inf \" nan \\","c":1e3}`;
  expect(parseCephJson(printed)).toEqual({ a: null, b: [null, null, null], info: 'inf " nan \\', c: 1_000 });
  expect(() => parseCephJson('{"a":infinite}')).toThrow(SyntaxError);
});

test("the room of a pool ends at its quota, and is unknown without a manager", () => {
  const spaces = [0, 500, 40, 20].map((quotaMib) => spaceIn(usage(quotaMib), "vms"));
  expect(spaces.map((space) => `${space?.freeMib} of ${space?.totalMib}`)).toEqual([
    "70 of 100",
    "70 of 100",
    "10 of 40",
    "0 of 30",
  ]);
  expect(spaceIn({ pools: [] }, "vms")).toBeNull();
});

test("only the inactive placement groups of this pool count", () => {
  const withInactive = (group: string) => ({
    checks: { PG_AVAILABILITY: { detail: [{ message: `pg ${group} is stuck inactive for 2m` }] } },
  });
  expect(["3.1f", "33.1"].map((group) => hasInactiveGroups(withInactive(group), usage(0), "vms"))).toEqual([
    true,
    false,
  ]);
});

test("a complaint of Ceph is passed on without keys", () => {
  const key = "AQDvvTZrAAAAABAAq3+Xk0v/9mJ2cN7yLw4hTg==";
  const stderr = `2026-01-01T00:00:00.000+0000 7f00 -1 auth: type=key val=${key}\n`;
  expect([key, "another"].map((own) => complaintIn(stderr, own))).toEqual(Array(2).fill("auth: type=key val=(key)"));
});
