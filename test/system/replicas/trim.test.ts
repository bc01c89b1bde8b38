/** `fstrim` in a real Linux guest with SCSI disks frees the space of both copies (row D5). */

import { execFileSync } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { cpioArchive } from "../../../src/drivers/qemu/guests/cpio-archive.ts";
import { findGuestParts, initrdEntries } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { findModule } from "../../../src/drivers/qemu/guests/kernel-modules.ts";
import { lackingPackages } from "../../../src/drivers/qemu/qemu-description.ts";
import { connectIn } from "../../../src/drivers/run-directory.ts";
import { steadyVms } from "../support/cluster.ts";
import { efiPrograms, efiVolume } from "../support/efi-volume.ts";
import { eventually } from "../support/eventually.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const mib = 2 ** 20;
const waitMs = 240_000;
const waits = "--wait --timeout 4m";

const reason = missingForQemu("qemu-nbd", ...efiPrograms) ?? lackingPackages().map((it) => `${it} is not installed`)[0];
if (reason !== undefined) process.stdout.write(`no guest trims its disk: ${reason}\n`);

/** After each step, it prints its name, and waits for a line. */
const init = `#!/bin/sh
set -e
mount -t devtmpfs dev /dev; mount -t proc proc /proc; mount -t sysfs sys /sys
for module in $(cat /lib/modules/order); do insmod /lib/modules/$module.ko; done
step() { echo "STEP-$1"; read line; }
until disk=$(basename /sys/bus/scsi/devices/*:0:1:0/block/sd*) && [ -b /dev/$disk ]; do sleep 1; done
busybox mke2fs -b 4096 -i 4194304 /dev/$disk >/dev/null; mount -t ext4 /dev/$disk /mnt
busybox yes kept | busybox head -c 1048576 >/mnt/kept
busybox yes deleted | busybox dd of=/mnt/deleted bs=1M count=40 iflag=fullblock; busybox sync
step written
busybox rm /mnt/deleted; busybox sync; busybox fstrim /mnt
busybox umount /mnt; echo 3 >/proc/sys/vm/drop_caches; mount -r -t ext4 /dev/$disk /mnt
step "trimmed-$(busybox grep -c '^kept$' /mnt/kept)"
`;

async function linuxDisk(): Promise<Buffer> {
  const parts = await findGuestParts();
  const wanted = ["drivers/virtio/virtio_pci", "drivers/scsi/virtio_scsi", "drivers/scsi/sd_mod"];
  const modules = wanted.flatMap((name) => findModule(parts.modulesRoot, name) ?? []);
  const files = {
    linux: readFileSync(parts.kernel),
    initrd: cpioArchive(await initrdEntries({ ...parts, modules }, init)),
  };
  return efiVolume(run.directory, "linux /linux console=ttyS0 quiet\ninitrd /initrd\nboot", files);
}

test.skipIf(reason !== undefined)(
  "fstrim frees both copies, also after a live migration, and they stay in sync",
  async () => {
    const cluster = await run.cluster(2, steadyVms);
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "16384");
    const json = (line: string) => cluster.node("n1").json(line.split(" "));
    writeFileSync(join(run.directory, "linux.raw"), await linuxDisk());
    await json(`image import ${join(run.directory, "linux.raw")} --name linux --ready STEP-written`);
    const hardware = "--firmware uefi --memory 256 --offline --disk-bus scsi --volume data=8GiB --replicas 2";
    const { uuid } = (await json(`vm create db --image linux --node n1 ${hardware} ${waits}`)).vm;
    const directories = ["n1", "n2"].map((name) => join(cluster.node(name).dataDir, "vms", uuid));
    const files = directories.map((path) => join(path, "disk.raw"));
    const usedMib = (): number[] => files.map((file) => (statSync(file).blocks * 512) / mib);
    await eventually(
      async () => (await cluster.vm("db")).secondCopy.state === "in-sync",
      waitMs,
      "the copy is in sync",
    );
    await json(`vm migrate db --live ${waits}`);
    expect((await cluster.vm("db")).guest.extras).toContain("zero-trim");
    const before = usedMib();

    const serial = connectIn({ path: directories[1]! }, "serial.sock").resume();
    serial.on("error", () => undefined).write("\n");
    const output = (): string => readFileSync(join(directories[1]!, "console.log"), "latin1");
    await eventually(() => output().includes("STEP-trimmed-209715"), waitMs, "the guest has trimmed, and has its file");
    serial.destroy();
    for (const [at, used] of usedMib().entries()) expect(before[at]! - used).toBeGreaterThan(38);
    expect((await cluster.vm("db")).secondCopy.state).toBe("in-sync");
    expect(succeeded(await cluster.any.cli(["events"])).stdout).not.toContain("falls behind");
    await json(`vm pause db ${waits}`);
    execFileSync("qemu-img", ["compare", "-U", "-f", "raw", "-F", "raw", ...files]);
  },
);
