/** Direct I/O with io_uring, and its fallback (row X9). The file systems are on loop devices, in a tmpfs. */

import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, describe, expect, test } from "vitest";

import { qemuDriver } from "../../../src/drivers/qemu/qemu-driver.ts";
import { runDirectory, volumePath } from "../../../src/drivers/run-directory.ts";
import { bootMs, Fixture, forced, runInGuest, start, type TestVm, until } from "../../conformance/vm/fixture.ts";
import { hasDirectVolume } from "../support/direct-files.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const succeeds = (script: string): boolean => spawnSync("sh", ["-c", script]).status === 0;
const canMount =
  process.getuid?.() === 0 && succeeds("losetup --find && command -v mkfs.ext4 && command -v mkfs.btrfs");
const hasUring = succeeds("qemu-io -r -f raw -i io_uring -c 'read 0 512' /bin/sh");
const missing = missingForQemu() ?? (canMount && hasUring ? null : "it needs root, loop devices, mkfs and io_uring");

describe.skipIf(missing !== null)(`the disk of a guest${missing === null ? "" : ` (skipped: ${missing})`}`, () => {
  let root: string;
  let fixture: Fixture;
  const shell = (script: string) => execFileSync("sh", ["-ec", script], { cwd: root, stdio: "pipe" });

  /** Returns a VM in a new file system. `name` is its mount point, and `name.device` the tmpfs below it. */
  function vmOn(name: string, make: string, options = "defaults", settings = {}): TestVm {
    shell(`mkdir ${name} ${name}.device; mount -t tmpfs tmpfs ${name}.device; truncate -s 256M ${name}.device/file
      ${make} ${name}.device/file; mount -o loop,${options} ${name}.device/file ${name}`);
    const vm = fixture.vm({ diskMib: 64, ...settings });
    return { ...vm, dir: runDirectory(join(root, name), vm.uuid) };
  }

  const started = (vm: TestVm, options = {}) => start(qemuDriver({ cacheDirectory: root, ...options }), vm);

  async function isDirect(vm: TestVm, options = {}): Promise<boolean> {
    const handle = await started(vm, options);
    await handle.ready(bootMs);
    const found = hasDirectVolume(fixture.running(vm)!);
    await handle.stop(forced);
    return found;
  }

  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), "blixard-direct-"));
    fixture = new Fixture("qemu");
    execFileSync("mount", ["-t", "tmpfs", "tmpfs", root]);
  });

  afterAll(async () => {
    await fixture.end();
    execFileSync("umount", ["-l", root]);
    rmSync(root, { recursive: true });
  });

  test("bypasses the page cache on ext4, and loses no write while the device fails", async () => {
    // Without a journal, ext4 stays writable after an error of its device.
    const vm = vmOn("failing", "mkfs.ext4 -b 4096 -O ^has_journal", "errors=continue,noinit_itable");
    const handle = await started(vm);
    await handle.ready(bootMs);
    expect(hasDirectVolume(fixture.running(vm)!)).toBe(true);
    await runInGuest(handle, "yes | head -c 8388608 >/tmp/data; dd if=/tmp/data of=/dev/vda bs=1M conv=fsync 2>&1");
    // Leave no free page: the loop device of Linux 6.18 reports success for a write of which only a part fits.
    shell("sync -f failing; mount -o remount,size=32m failing.device; ! cat /dev/zero >failing.device/filler");
    const writing = runInGuest(handle, "dd if=/tmp/data of=/dev/vda bs=1M seek=8 conv=fsync 2>/dev/null; echo $?");
    await until(async () => (await handle.status(5_000)) === "blocked", bootMs, "it is paused");
    shell("mount -o remount,size=300m failing.device");
    expect(await writing).toBe("0\n");
    await handle.stop(forced);
    const written = readFileSync(volumePath(vm.dir)).subarray(0, 2 ** 24);
    expect(written.equals(Buffer.alloc(2 ** 24, "y\n"))).toBe(true);
  });

  test.for([
    ["where ext4 ignores O_DIRECT", () => vmOn("journal", "mkfs.ext4", "data=journal")],
    ["on Btrfs", () => vmOn("btrfs", "mkfs.btrfs")],
    ["with a replica", () => vmOn("copied", "mkfs.ext4", "defaults", { replicas: 2 })],
  ] as const)("uses the page cache %s", async ([, make]) => {
    expect(await isDirect(make())).toBe(false);
  });

  test("uses the page cache if QEMU cannot use io_uring", async () => {
    const qemu = join(root, "qemu");
    const script = '#!/bin/sh\ncase "$*" in *io_uring*) exit 1 ;; esac\nexec qemu-system-x86_64 "$@"\n';
    writeFileSync(qemu, script, { mode: 0o700 });
    expect(await isDirect(vmOn("plain", "mkfs.ext4"), { qemu })).toBe(false);
  });

  test("is opened when a former writer has released its lock", async () => {
    const vm = vmOn("locked", "mkfs.ext4");
    mkdirSync(vm.dir.path, { recursive: true });
    shell(`truncate -s 64M ${volumePath(vm.dir)}`);
    const commands = ["-c", "write 0 512", "-c", "sleep 5000"];
    const writer = fixture.child("stdbuf", ["-oL", "qemu-io", "-f", "raw", ...commands, volumePath(vm.dir)]);
    await once(writer.stdout!, "data");
    expect(await isDirect(vm)).toBe(true);
  });
});
