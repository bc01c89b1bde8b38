/** Makes two disks with all kinds of volumes. The host mounts none of them: a guest sets up LVM, and then dies. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { expect } from "vitest";
import { GuestPort } from "../../../src/client/backup/files/guest-port.ts";
import { readerArguments } from "../../../src/client/backup/files/reader-guest.ts";
import { readerImage } from "../../../src/client/backup/files/reader-image.ts";
import { sampleBytes } from "../../seeds.ts";

const mib = 2 ** 20;

export const fileSystemPrograms = [
  "sfdisk",
  "mkfs.ext4",
  "debugfs",
  "mkfs.xfs",
  "mkfs.btrfs",
  "mkfs.vfat",
  "mkntfs",
  "ntfs-3g",
  "lvm",
];
export const diskMib = { root: 400, data: 200 };
/** The content of `/large` on the first partition. It does not compress. */
export const largeFile = sampleBytes(24 * mib);
export const oddName = "a 'b'\n\u001b[2J$(reboot) ü";

/** In MiB: ext4, FAT, NTFS, Btrfs, LUKS, an ext4 with a feature that no kernel knows, and a part of LVM. */
const partitions = [64, 8, 8, 120, 2, 4, 180];

/** Returns the paths of the disks `root` and `data`. The volume group spans both, and a third one. */
export async function makeDisks(directory: string): Promise<Readonly<Record<keyof typeof diskMib, string>>> {
  const run = (program: string, ...args: readonly string[]) =>
    execFileSync(program, args, { cwd: directory, stdio: "pipe" });
  const blank = (name: string, sizeMib: number): string => {
    fs.writeFileSync(join(directory, name), "");
    fs.truncateSync(join(directory, name), sizeMib * mib);
    return join(directory, name);
  };
  const disks = { root: blank("root", diskMib.root), data: blank("data", diskMib.data) };
  execFileSync("sfdisk", ["-q", disks.root], {
    input: `label: gpt\n${partitions.map((size) => `,${size}M\n`).join("")}`,
  });
  const parts = partitions.map((size, at) => blank(`part${at + 1}`, size));
  fs.mkdirSync(join(directory, "tree/etc"), { recursive: true });
  fs.writeFileSync(join(directory, "tree/etc/name"), "on ext4\n", { mode: 0o640 });
  fs.writeFileSync(join(directory, "tree/etc", oddName), "odd");
  fs.writeFileSync(join(directory, "tree/large"), largeFile);
  fs.symlinkSync("/bin", join(directory, "tree/out"));
  for (const name of ["letters", "home", "holes"]) fs.mkdirSync(join(directory, "tree/var", name), { recursive: true });
  for (const name of ["one", "two"]) fs.writeFileSync(join(directory, "tree/var/letters", name), name);
  for (const [name, sizeMib] of [
    ["small", 2],
    ["vast", 2_048],
  ] as const)
    blank(`tree/var/holes/${name}`, sizeMib);
  fs.appendFileSync(join(directory, "tree/var/holes/small"), "end");
  fs.writeFileSync(join(directory, "tree/etc/fstab"), "/dev/mapper/vg-root /var/home xfs defaults 0 2\n");
  run("mkfs.ext4", "-L", "my root", "-d", "tree", "part1");
  run("debugfs", "-w", "-R", "clri /var/letters/two", "part1");
  run("mkfs.vfat", "part2");
  run("mkntfs", "--force", "--fast", "part3");
  run("mkfs.btrfs", "part4");
  fs.writeFileSync(parts[4]!, Buffer.from("LUKS\xba\xbe\0\x01", "latin1"), { flag: "r+" });
  run("mkfs.ext4", "part6");
  run("debugfs", "-w", "-R", "feature FEATURE_I30", "part6");
  run("mkfs.xfs", "-q", blank("xfs", 300));
  let offsetMib = 1;
  for (const [at, part] of parts.entries()) {
    run("dd", `if=${part}`, "of=root", "bs=1M", `seek=${offsetMib}`, "conv=notrunc,sparse");
    offsetMib += partitions[at]!;
  }
  blank("lost", 12);
  await inGuest(directory, ["root", "data", "lost", "xfs"], guestScript);
  return disks;
}

/** No file system is unmounted. The last file on XFS is synced, so it is only in the journal. */
const guestScript = `set -e
  for path in /sys/block/vd*; do eval "$(cat $path/serial)=/dev/\${path##*/}"; done
  /tools/lvm vgcreate vg \${root}7 $data
  /tools/lvm lvcreate -y -n root -L 300M vg
  /tools/lvm vgextend vg $lost
  /tools/lvm lvcreate -y -n lost -L 4M vg $lost
  dd if=$xfs of=/dev/vg/root bs=1M count=8
  dd if=$xfs of=/dev/vg/root bs=1M skip=75 seek=75 count=1
  dd if=$xfs of=/dev/vg/root bs=1M skip=150 seek=150 count=1
  dd if=$xfs of=/dev/vg/root bs=1M skip=225 seek=225 count=1
  mkdir /fat /ntfs /btrfs /xfs
  mount -t vfat \${root}2 /fat
  /tools/ntfs-3g \${root}3 /ntfs
  mount -t btrfs \${root}4 /btrfs
  mount -t xfs /dev/vg/root /xfs
  for type in fat ntfs btrfs xfs; do
    mkdir /$type/etc
    echo "on $type" | dd of=/$type/etc/name conv=fsync
  done
  mkdir /ntfs/OneDrive
  ln -s 'unsupported reparse tag 0x9000701a' /ntfs/OneDrive/thesis
  umount /fat /ntfs`;

async function inGuest(directory: string, disks: readonly string[], script: string): Promise<void> {
  const image = await readerImage();
  fs.copyFileSync(image.kernel, join(directory, "kernel"));
  fs.writeFileSync(join(directory, "initrd"), image.initrd);
  const drives = disks.flatMap((name) => [
    "-drive",
    `if=none,id=${name},format=raw,cache=unsafe,file=${name}`,
    "-device",
    `virtio-blk-device,drive=${name},serial=${name}`,
  ]);
  const args = [...(await readerArguments(false)), ...drives];
  const qemu = spawn(image.qemu, args, { cwd: directory, stdio: ["ignore", "ignore", "inherit", "pipe"] });
  const ended = once(qemu, "exit");
  const socket = qemu.stdio[3] as Duplex;
  try {
    const outcome = await new GuestPort(socket, (line) => socket.write(line)).run(script);
    expect(outcome?.status, outcome?.message).toBe(0);
  } finally {
    qemu.kill("SIGKILL");
    await ended;
  }
}
