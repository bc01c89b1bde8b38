/** The kernels of test machines have no md and no DRBD, so the tests write the files that sysfs has for them. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";

import type { VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import { prepareDirectIo } from "../../../../../src/drivers/qemu/disks/direct-io.ts";
import { isOnSoftwareRaid } from "../../../../../src/drivers/qemu/disks/software-raid.ts";
import { runDirectory } from "../../../../../src/drivers/run-directory.ts";

const root = mkdtempSync(join(tmpdir(), "blixard-raid-"));
afterAll(() => rmSync(root, { recursive: true }));

function device(name: string, attributes: Readonly<Record<string, string>>, ...below: readonly string[]): void {
  mkdirSync(join(root, name, "slaves"), { recursive: true });
  for (const [attribute, value] of Object.entries(attributes)) {
    mkdirSync(dirname(join(root, name, attribute)), { recursive: true });
    writeFileSync(join(root, name, attribute), `${value}\n`);
  }
  for (const [at, lower] of below.entries()) symlinkSync(join(root, lower), join(root, name, "slaves", String(at)));
}

device("sda/sda1", { partition: "1" });
device("sdb/sdb1", { partition: "1" });
device("md0", { "md/level": "raid0" }, "sda/sda1", "sdb/sdb1");
device("md1", { "md/level": "raid1" }, "sda/sda1", "sdb/sdb1");
device("md1/md1p2", { partition: "2" });
device("md2", { "md/level": "raid0" }, "sda/sda1", "md1");
device("md5", { "md/level": "raid5" });
device("drbd0", {});
device("dm-0", { "dm/name": "vg-data" }, "sda/sda1");
device("dm-1", { "dm/name": "crypt" }, "md1/md1p2");
device("dm-2", { "dm/name": "vg-data" }, "dm-1");
device("dm-3", { "dm/name": "vg-safe_rimage_0" }, "sda/sda1");
device("dm-4", { "dm/name": "vg-safe" }, "dm-3");

test.for([
  ["a partition of a disk", "sda/sda1", false],
  ["RAID 0", "md0", false],
  ["LVM on a disk", "dm-0", false],
  ["a device that sysfs lacks", "absent", false],
  ["RAID 1", "md1", true],
  ["a partition of RAID 1", "md1/md1p2", true],
  ["RAID 0 above RAID 1", "md2", true],
  ["RAID 5", "md5", true],
  ["DRBD", "drbd0", true],
  ["LVM on encryption on RAID 1", "dm-2", true],
  ["a RAID volume of LVM", "dm-4", true],
] as const)("%s", async ([, name, expected]) => {
  expect(await isOnSoftwareRaid(join(root, name))).toBe(expected);
});

test("a disk on software RAID gets the page cache", async ({ skip }) => {
  const dir = runDirectory(root, "00000000-0000-4000-8000-000000000000");
  mkdirSync(dir.path, { recursive: true });
  const isDirect = () => prepareDirectIo("qemu-system-x86_64", { diskMib: 1 } as VmSpec, dir, "none", root);
  if (!(await isDirect())) skip("the temporary directory has no direct I/O with io_uring");
  const number = execFileSync("stat", ["--format=%Hd:%Ld", root], { encoding: "utf8" }).trim();
  symlinkSync(join(root, "dm-2"), join(root, number));
  expect(await isDirect()).toBe(false);
});
