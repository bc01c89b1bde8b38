/** Turns the disk images that people have into raw disks: packed ones, and those of other programs for VMs. */

import { spawn } from "node:child_process";
import { createReadStream, createWriteStream } from "node:fs";
import { readFile, rm, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";

import { UserError } from "../base/errors.ts";
import type { DiskBoot } from "../machine/model/vms/image-record.ts";
import { ignore, reportedElsewhere } from "../system/expected-errors.ts";
import { withFile } from "../system/open-file.ts";
import {
  bootCatalogOf,
  firmwareInCatalog,
  firmwareOf,
  headBytes,
  isIsoImage,
  isUdfImage,
  unsafeReason,
} from "./disk-header.ts";
import type { DiskFile } from "./disk-match.ts";
import { type FileKind, kindOfFile } from "./image-files.ts";
import { withScratch } from "./scratch-directory.ts";
import { phrase, phrasedError } from "../machine/texts/wording.ts";

export interface RawDisk {
  readonly path: string;
  readonly boot: DiskBoot;
  /** Whether it is a CD or DVD. */
  readonly isIso: boolean;
  /** False for a CD with only data, such as drivers. */
  readonly isBootable: boolean;
}

/** The content of a file, unpacked and converted. */
interface RawContent {
  readonly path: string;
  readonly head: Buffer;
  readonly kind: FileKind | undefined;
}

/** Number of leading bytes that identify any format. Later bytes of a boot loader may look like a multiboot header. */
const kindBytes = 520;

/** Maximum nesting of formats: a compressed archive that contains a disk which is not raw. */
const deepest = 3;

/** The machine type of Debian 12's QEMU. Newer versions still have it. */
export const machine = "pc-q35-7.2";

/**
 * Calls `use` with a raw disk or an ISO image that has the content of this file. A converted disk exists only for this
 * call. Throws `INVALID_ARGUMENT` for a disk without a boot loader. `signal` ends the conversion.
 */
export async function withRawDisk<T>(
  path: string,
  use: (disk: RawDisk) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  return withRawContent(path, signal, async ({ path: raw, head, kind }) => {
    const isIso = isIsoImage(head) || (isUdfImage(head) && firmwareOf(head) === null);
    if (!isIso) return use({ path: raw, boot: bootOf(path, head, kind), isIso, isBootable: true });
    const firmware = await firmwareOfIso(raw, head);
    // The manifest of every ISO image names a firmware. The drive of `--cdrom` ignores it.
    return use({ path: raw, boot: { firmware: firmware ?? "bios", machine }, isIso, isBootable: firmware !== null });
  });
}

/**
 * Calls `use` with a raw disk, which may have no boot loader, and with the firmware that can start it. With `isRaw` the
 * file is used as it is: a guest may have written the magic bytes of another format.
 */
export async function withRawData<T>(
  path: string,
  isRaw: boolean,
  use: (disk: { readonly path: string; readonly firmware: DiskBoot["firmware"] | null }) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  if (isRaw) return use({ path, firmware: firmwareOf((await headOf(path)).head) });
  return withRawContent(path, signal, ({ path: raw, head, kind }) => {
    const other = isIsoImage(head) ? "an ISO image" : kind?.is === "kernel" ? kind.name : undefined;
    if (other !== undefined) throw notDisk(path, other);
    return use({ path: raw, firmware: firmwareOf(head) });
  });
}

/** Returns the size and the first bytes of a file, and what these make it look like. */
export async function examineFile(path: string): Promise<DiskFile> {
  const { head, bytes } = await headOf(path);
  return { head, bytes, kind: kindOfFile(head.subarray(0, kindBytes)) };
}

/**
 * Unpacks the description of a VM and its disks for a call of `use`, which gets the path of the description; null if
 * the file is no archive. Links in the archive are not followed.
 */
export async function withUnpackedVm<T>(
  path: string,
  use: (description: string | null) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  if (kindOfFile((await headOf(path)).head.subarray(0, kindBytes))?.containsDisk !== true) return use(null);
  return withScratch(async (scratch) => {
    const names = (await namesIn({ original: path, signal }, path, join(scratch, "list"))).filter(
      (name) => /\.ovf$/i.test(name) || isDisk(name),
    );
    const description = names.find((name) => /\.ovf$/i.test(name));
    if (description === undefined)
      throw new UserError("INVALID_ARGUMENT", `${path} is an archive without the description of a VM (.ovf)`, {
        next: "Import its disk with `blixard image import`.",
      });
    for (const name of names)
      await run({ original: path, signal }, "tar", ["-xOf", "-", "--", name], {
        from: path,
        to: join(scratch, basename(name)),
      });
    return use(join(scratch, basename(description)));
  });
}

async function withRawContent<T>(
  path: string,
  signal: AbortSignal | undefined,
  use: (content: RawContent) => Promise<T>,
): Promise<T> {
  return withScratch(async (scratch) => {
    let current = path;
    for (let step = 0; ; step += 1) {
      const { head, bytes, kind } = await examineFile(current);
      const program = step < deepest ? converterOf(kind) : undefined;
      if (program === undefined) return await use({ path: current, head, kind });
      const reason = unsafeReason(head, bytes);
      if (reason !== null)
        throw new UserError("INVALID_ARGUMENT", `${path} is ${kind?.name ?? "a disk"} that ${reason}`);
      const next = join(scratch, `${step}.raw`);
      await program({ original: path, signal }, current, next);
      if (current !== path) await rm(current);
      current = next;
    }
  });
}

function bootOf(path: string, head: Buffer, kind: FileKind | undefined): DiskBoot {
  const firmware = firmwareOf(head);
  if (firmware !== null && kind?.is !== "kernel") return { firmware, machine };
  throw notDisk(path, kind?.name);
}

function notDisk(path: string, kind: string | undefined): UserError {
  return phrasedError("INVALID_ARGUMENT", phrase("not-a-disk", path, kind ?? null), {
    next: "Give one disk image, such as a cloud image in qcow2 format, or: KERNEL INITRD [DISK].",
  });
}

const sectorBytes = 2_048;

/** Returns null if nothing can boot from the image. */
async function firmwareOfIso(raw: string, head: Buffer): Promise<DiskBoot["firmware"] | null> {
  const sector = bootCatalogOf(head);
  if (sector === null) return null;
  return withFile(raw, "r", async (file) => {
    const { buffer } = await file.read(Buffer.alloc(sectorBytes), 0, sectorBytes, sector * sectorBytes);
    return firmwareInCatalog(buffer);
  });
}

async function headOf(path: string): Promise<{ readonly head: Buffer; readonly bytes: number }> {
  return withFile(path, "r", async (file) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(headBytes), 0, headBytes, 0);
    if (bytesRead === 0) throw new UserError("INVALID_ARGUMENT", `${path} is empty`);
    return { head: buffer.subarray(0, bytesRead), bytes: (await stat(path)).size };
  });
}

/** The work on a file. `original` is the file that the user gave; `signal` ends the work. */
interface Job {
  readonly original: string;
  readonly signal: AbortSignal | undefined;
}

type Convert = (job: Job, from: string, to: string) => Promise<void>;

/** Returns how to unpack or convert a file of this kind; undefined if that is not necessary. */
function converterOf(kind: FileKind | undefined): Convert | undefined {
  const { unpack, format, containsDisk } = kind ?? {};
  if (containsDisk === true) return extractDisk;
  if (unpack !== undefined) return (job, from, to) => run(job, unpack, [...unpackArguments], { from, to });
  if (format === undefined) return undefined;
  return (job, from, to) => {
    // The `json:` form keeps `qemu-img` from reading the name as an option or a URL, and from opening a backing file.
    const file = { driver: "file", filename: from };
    const source = `json:${JSON.stringify({ driver: format, ...(format === "qcow2" && { backing: null }), file })}`;
    return run(job, "qemu-img", ["convert", "-O", "raw", source, to]);
  };
}

/** Copies the only disk of an archive, such as an OVA with its description of a VM. */
async function extractDisk(job: Job, from: string, to: string): Promise<void> {
  const disks = (await namesIn(job, from, `${to}.list`)).filter(isDisk);
  const [disk] = disks;
  const { original } = job;
  if (disk !== undefined && disks.length === 1) return run(job, "tar", ["-xOf", "-", "--", disk], { from, to });
  throw new UserError(
    "INVALID_ARGUMENT",
    disk === undefined
      ? `${original} is an archive without a disk`
      : `${original} is an archive with ${disks.length} disks, and an image has one`,
    { next: "Use `blixard vm import`, or unpack it with `tar -xf`, and import the disk with the system." },
  );
}

const isDisk = (name: string): boolean => /\.(?:vmdk|vhdx?|vdi|qcow2|img|raw)(?:\.gz)?$/i.test(name);

/** Returns the names of all files in an archive. `list` is the path of a temporary file. */
async function namesIn(job: Job, from: string, list: string): Promise<readonly string[]> {
  await run(job, "tar", ["--quoting-style=literal", "-tf", "-"], { from, to: list });
  const names = (await readFile(list, "utf8")).split("\n");
  await rm(list);
  return names;
}

const unpackArguments = ["-d", "-c"] as const;
const packages: Readonly<Record<string, string>> = { "qemu-img": "qemu-utils", xz: "xz-utils", zstd: "zstd" };

/** Runs a program, from one file to another if they are given. Throws a `UserError` if it fails. */
async function run(
  { original, signal }: Job,
  program: string,
  args: readonly string[],
  files?: { readonly from: string; readonly to: string },
): Promise<void> {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"], signal });
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (errors = (errors + text).slice(-2_000)));
  const ended = new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  const moved =
    files === undefined
      ? child.stdin.end()
      : Promise.all([
          pipeline(createReadStream(files.from), child.stdin).catch(ignore("EPIPE", "ERR_STREAM_PREMATURE_CLOSE")), // the exit status tells why
          pipeline(child.stdout, createWriteStream(files.to, { mode: 0o600 })),
        ]);
  Promise.resolve(moved).catch(reportedElsewhere); // it is awaited when the program has ended
  const status = await ended.catch((error: NodeJS.ErrnoException) => {
    signal?.throwIfAborted();
    if (error.code !== "ENOENT") throw error;
    const name = packages[program] ?? program;
    throw new UserError("DRIVER_UNAVAILABLE", `${original} cannot be read without the program ${program}`, {
      next: `Install it (Debian: \`apt install ${name}\`), then try again.`,
    });
  });
  await moved;
  if (status === 0) return;
  const last = errors.trim().split("\n").at(-1) ?? "";
  throw new UserError("INVALID_ARGUMENT", `${original} cannot be read: ${last || `${program} ended with ${status}`}`);
}
