/** The runner and the probe, where no Ceph is needed. `test/system/ceph-pools.test.ts` has a real one. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";

import { hasInactiveGroups, missingPackage, spaceIn } from "../../../../src/vm/ceph/ceph-probe.ts";
import { complaintIn } from "../../../../src/vm/ceph/ceph-runner.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-ceph-probe-"));
afterAll(() => rmSync(scratch, { recursive: true }));

const mib = 2 ** 20;
const usage = (quotaMib: number) => ({
  pools: [{ name: "vms", id: 3, stats: { stored: 30 * mib, max_avail: 70 * mib, quota_bytes: quotaMib * mib } }],
});

test("the packages that a worker lacks are named", async () => {
  const missingWith = (...files: string[]) => {
    for (const file of files.map((name) => join(scratch, name))) {
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, "");
    }
    return missingPackage(join(scratch, "lib"), join(scratch, "bin"));
  };
  expect(await missingWith()).toContain("`apt install ceph-common qemu-block-extra`");
  expect(await missingWith("bin/rbd", "bin/rados", "bin/ceph")).toContain("`apt install qemu-block-extra`");
  expect(await missingWith("lib/x86_64-linux-gnu/qemu/block-rbd.so")).toBeNull();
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
