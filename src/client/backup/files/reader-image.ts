/** The image of the guest that reads a backup: the built-in one, with drivers and programs for file systems. */

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { UserError } from "../../../base/errors.ts";
import { vmEnvironment } from "../../../drivers/supervision/guard.ts";
import { cpioArchive, type CpioEntry } from "../../../drivers/qemu/guests/cpio-archive.ts";
import { findGuestParts, initrdEntries } from "../../../drivers/qemu/guests/guest-image.ts";
import { findModule, modulesWithAlias } from "../../../drivers/qemu/guests/kernel-modules.ts";
import { installAdvice } from "../../../drivers/qemu/install-advice.ts";
import { readerInit } from "./reader-init.ts";

export interface ReaderImage {
  readonly qemu: string;
  readonly kernel: string;
  readonly initrd: Buffer;
  /** The optional programs that this machine lacks. */
  readonly lacks: readonly string[];
}

/** A kernel may have a driver built in, or lack it. Then the guest reports the volumes that it cannot mount. */
const modules = [
  "drivers/md/dm-mod",
  "drivers/md/dm-snapshot",
  "fs/ext4/ext4",
  "fs/xfs/xfs",
  "fs/btrfs/btrfs",
  "fs/fat/vfat",
  "fs/nls/nls_cp437",
  "fs/nls/nls_ascii",
  "fs/nls/nls_iso8859-1",
  "fs/fuse/fuse",
];

/** File systems ask the kernel for these at a mount, so they are no dependencies. Their modules differ by release. */
const checksums = ["crc32c", "xxhash64", "blake2b-256", "sha256"];

/** Debian's cloud kernel has no driver for NTFS. */
const optionalPrograms = ["lvm", "ntfs-3g"];

const onWorker = "Or run the command on a worker.";

/** `searchPath` has the directories of the programs, as `PATH` does. */
export async function readerImage(searchPath = `${process.env["PATH"]}:${vmEnvironment.PATH}`): Promise<ReaderImage> {
  const find = (name: string): string | undefined =>
    searchPath
      .split(":")
      .map((directory) => join(directory, name))
      .find((path) => path.startsWith("/") && existsSync(path));
  const need = (name: string, packageName: string): string => {
    const path = find(name);
    if (path !== undefined) return path;
    throw new UserError("DRIVER_UNAVAILABLE", `this machine lacks ${name}, so it cannot read the files of a backup`, {
      next: `${installAdvice(packageName, name).replace(/\.?$/, ".")} ${onWorker}`,
    });
  };
  const qemu = need("qemu-system-x86_64", "qemu-system-x86");
  const programs = new Map([
    ["tar", need("tar", "tar")],
    ["find", need("find", "findutils")],
    ["blkid", need("blkid", "util-linux")],
    ...optionalPrograms.flatMap((name) => (find(name) === undefined ? [] : [[name, need(name, name)] as const])),
  ]);
  const parts = await findGuestParts();
  const drivers = modules.flatMap((name) => findModule(parts.modulesRoot, name) ?? []);
  const hashes = await modulesWithAlias(parts.modulesRoot, checksums);
  const base = await initrdEntries({ ...parts, modules: [...parts.modules, ...hashes, ...drivers] }, readerInit);
  const initrd = cpioArchive([...base, ...(await programEntries(programs, need("ldd", "libc-bin")))]);
  return { qemu, kernel: parts.kernel, initrd, lacks: optionalPrograms.filter((name) => !programs.has(name)) };
}

/** Puts the programs into `/tools`, and their libraries where this machine has them. */
async function programEntries(programs: ReadonlyMap<string, string>, ldd: string): Promise<readonly CpioEntry[]> {
  const { stdout } = await promisify(execFile)(ldd, [...programs.values()], { env: vmEnvironment });
  const libraries = stdout.match(/\/\S+(?= \(0x)/g) ?? [];
  const sources = new Map([
    ...[...programs].map(([name, path]) => [`tools/${name}`, path] as const),
    ...libraries.map((path) => [path.slice(1), path] as const),
  ]);
  const directories = new Set([...sources.keys()].flatMap(parentsOf));
  const files = [...sources].map(async ([path, source]): Promise<CpioEntry> => {
    return { kind: "file", path, executable: true, content: await readFile(source) };
  });
  return [...[...directories].map((path): CpioEntry => ({ kind: "directory", path })), ...(await Promise.all(files))];
}

/** The outermost directory comes first. */
function parentsOf(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === "." ? [] : [...parentsOf(parent), parent];
}
