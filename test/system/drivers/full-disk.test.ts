/** A microVM whose worker has no room for its disk. The file system of its directory is a small tmpfs. */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, describe, expect, test } from "vitest";

import { qemuDriver } from "../../../src/drivers/qemu/qemu-driver.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { adopt, bootMs, Fixture, forced, runInGuest, start, type TestVm, until } from "../../conformance/vm/fixture.ts";

/** Starts QEMU with the options for disks of version 0.1.0. */
const formerQemu = `#!/bin/sh
for word; do
  shift
  case "$word" in
    -blockdev) set -- "$@" -drive ;;
    '{'*) set -- "$@" file=disk.raw,if=none,id=d0,format=raw,discard=unmap ;;
    driver=virtio-blk-device,*) set -- "$@" virtio-blk-device,drive=d0,serial=root ;;
    *) set -- "$@" "$word" ;;
  esac
done
exec qemu-system-x86_64 "$@"
`;

const root = mkdtempSync(join(tmpdir(), "blixard-full-"));
const disk = join(root, "disk");
mkdirSync(disk);
const canMount = (): boolean => spawnSync("mount", ["-t", "tmpfs", "-o", "size=48m", "tmpfs", disk]).status === 0;
const isMounted = (await qemuDriver({ cacheDirectory: root }).probe()).available && canMount();
if (!isMounted) rmSync(root, { recursive: true });

const why = isMounted ? "" : " (skipped: it needs QEMU, and only root may mount a tmpfs)";
describe.skipIf(!isMounted)(`a worker without room for the disks of its VMs${why}`, () => {
  const fixture = new Fixture("qemu");

  afterAll(async () => {
    await fixture.end();
    execFileSync("umount", ["-l", disk]);
    rmSync(root, { recursive: true });
  });

  test("pauses VMs until there is space, also those of an older version, and none of their writes fails", async () => {
    const filler = join(disk, "filler");
    writeFileSync(filler, Buffer.alloc(44 * 2 ** 20, 1));
    const qemu = join(root, "former-qemu");
    writeFileSync(qemu, formerQemu, { mode: 0o700 });
    const vms = [{}, { qemu }].map((options) => ({ ...vmOn(fixture, disk), options }));
    const started = await Promise.all(
      vms.map(async ({ options, ...vm }) => {
        const handle = await start(qemuDriver({ cacheDirectory: root, ...options }), vm);
        await handle.ready(bootMs); // its console needs space, too
        return handle;
      }),
    );
    await Promise.all(
      started.map(async (handle) => {
        await runInGuest(
          handle,
          "(dd if=/dev/zero of=/dev/vda bs=1M count=8 conv=fsync; echo $? > /tmp/code) >/dev/null 2>&1 &",
        );
        await until(async () => (await handle.status(5_000)) === "blocked", bootMs, "it is paused");
        await handle.pause(5_000);
        handle.close();
      }),
    );
    const adopted = await Promise.all(vms.map((vm) => adopt(qemuDriver({ cacheDirectory: root }), vm)));
    for (const handle of adopted) {
      expect(await handle.status(5_000)).toBe("paused");
      await handle.resume(5_000);
      await until(() => handle.blocked === "the disk of its worker is full", 10_000, "it says why");
    }
    rmSync(filler);
    for (const handle of adopted) {
      await until(async () => (await handle.status(5_000)) === "running", 10_000, "it continues");
      expect(await runInGuest(handle, "while [ ! -s /tmp/code ]; do sleep 0.1; done; cat /tmp/code")).toBe("0\n");
      expect(handle.blocked).toBeNull();
      await handle.stop(forced);
    }
  });
});

/** A VM with its run directory in `parent`. */
function vmOn(fixture: Fixture, parent: string): TestVm {
  const vm = fixture.vm({ diskMib: 64 });
  return { ...vm, dir: runDirectory(parent, vm.uuid) };
}
