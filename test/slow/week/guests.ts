/**
 * The guests of the week. `db` is a Linux with a web server that keeps a diary on its disks. `pc` is only a boot
 * loader, so it starts at little cost; it is there for what only VMs with a disk image can do. The VM in
 * Ceph has the Linux of `db`.
 */

import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { cpioArchive } from "../../../src/drivers/qemu/guests/cpio-archive.ts";
import { defaultGuestImage } from "../../../src/drivers/qemu/guests/guest-image.ts";
import { guestInit } from "../../../src/drivers/qemu/guests/guest-init.ts";
import { echoDisk } from "../../system/support/boot-disk.ts";
import { processesIn } from "../../system/support/own-processes.ts";
import { isFrozen } from "../../system/support/freezer-here.ts";

/** Starts the web server, and then the init of the built-in guest. */
const init = `#!/bin/sh
mount -t devtmpfs dev /dev; httpd -p 80 -h /www; umount -l /dev
exec /init
`;

/**
 * With a number as its query, it flushes an entry to this sector of both disks. It answers with the id of the boot,
 * the address, and the entries of each disk, which it reads past the page cache.
 */
const diary = `#!/bin/sh
read boot </proc/sys/kernel/random/boot_id
set -- $(ip -o -4 address show eth0)
printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\n%s\\n' $boot $4
for disk in /dev/vda /dev/vdb; do
  [ -z "$QUERY_STRING" ] || printf 'entry-%s;' $QUERY_STRING | dd of=$disk seek=$QUERY_STRING conv=sync,fsync
  dd if=$disk bs=32k count=1 iflag=direct | tr -d '\\0'; echo
done 2>/dev/null
`;

interface Guest {
  readonly vm: string;
  readonly machine: string;
  readonly pid: number;
}

export const cephVm = "vault";

export const pcDisk = echoDisk("\r\npc login: ");
/** Its place in the volume, behind the state of the TPM. */
export const pcDiskOffset = 4 * 2 ** 20;

/** Returns the guests whose QEMU runs and is not frozen, by the order of their names. */
export function guestsOf({ directory }: { readonly directory: string }): readonly Guest[] {
  const guests = processesIn(directory).flatMap(({ pid, commandLine: [program, , name = ""], directory: own }) =>
    program?.includes("qemu-system") === true && !isFrozen(pid)
      ? [{ vm: name.replace("guest=", ""), machine: relative(directory, own).split("/")[0]!, pid }]
      : [],
  );
  return guests.sort((one, other) => one.vm.localeCompare(other.vm));
}

/** Writes the images and the other files that the commands of the week name. */
export async function writeGuestFiles(directory: string): Promise<void> {
  const { kernel, initrd } = await defaultGuestImage(join(directory, "built-in"));
  const file = (path: string, text: string) =>
    ({ kind: "file", path, executable: true, content: Buffer.from(text) }) as const;
  const folders = ["www", "www/cgi-bin"].map((path) => ({ kind: "directory", path }) as const);
  const pages = [file("www/index.html", "well\n"), file("www/cgi-bin/diary", diary)];
  // An emulated guest that starts a process every second takes as much processor time as a daemon.
  const quiet = guestInit.replace("sleep 1 & wait", "sleep 600 & wait");
  const own = [...folders, ...pages, file("week", init), file("init", quiet)];
  const files = {
    initrd: Buffer.concat([readFileSync(initrd), cpioArchive(own)]),
    "pc.raw": pcDisk,
    "key.pub": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna@laptop\n",
    password: "of the week\n",
    "user-data": "#cloud-config\npackages: [nginx]\n",
    "meta-data": "rack: r1\n",
    "network-config": "version: 2\nethernets: {}\n",
    "batch.jsonl": '{"op":"put","key":"/week/c","value":"3"}\n{"op":"delete","key":"/week/b"}\n',
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  copyFileSync(kernel, join(directory, "kernel"));
  for (const name of ["shared", "nightly", "by-hand"]) mkdirSync(join(directory, name));
}

/** Returns why a guest cannot have a shared folder here, or null. The paths are those of Debian 13 and 12. */
export function missingForShares(): string | null {
  return ["/usr/libexec/virtiofsd", "/usr/lib/qemu/virtiofsd"].some(existsSync) ? null : "virtiofsd is not installed";
}
