/** Turns the disk images that people have into raw disks: packed ones, and those of other programs for VMs. */

import { mkdtemp, rename, rm, stat } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import type { DiskBoot } from "../../core/state-machine/model/vms/image-record.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import {
  bootCatalogOf,
  firmwareInCatalog,
  firmwareOf,
  headBytes,
  isIsoImage,
  isUdfImage,
  unsafeReason,
} from "./disk-header.ts";
import { requireWholeDisk } from "./cut-disk.ts";
import type { DiskFile } from "./disk-match.ts";
import { type FileJob, runTool } from "./file-tool.ts";
import { describedVmIn } from "./foreign-description.ts";
import { Archive } from "./ova-archive.ts";
import { type FileKind, kindOfFile } from "./image-files.ts";
import { withScratch } from "./scratch-directory.ts";
import { phrase, phrasedError } from "../../core/state-machine/texts/wording.ts";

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

async function withRawContent<T>(
  path: string,
  signal: AbortSignal | undefined,
  use: (content: RawContent) => Promise<T>,
): Promise<T> {
  return withScratch(async (scratch) => {
    let current = path;
    for (let step = 0; ; step += 1) {
      const { head, bytes, kind } = await examineFile(current);
      if (kind?.advice !== undefined)
        throw new UserError(
          "INVALID_ARGUMENT",
          `${path} ${step === 0 ? "is" : "contains"} ${kind.name}, which cannot be imported`,
          {
            next: `Get the disk with \`${kind.advice}\`, and import that.`,
          },
        );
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

type Convert = (job: FileJob, from: string, to: string) => Promise<void>;

/** Returns how to unpack or convert a file of this kind; undefined if that is not necessary. */
function converterOf(kind: FileKind | undefined): Convert | undefined {
  const { unpack, format, containsDisk } = kind ?? {};
  if (containsDisk === true) return extractDisk;
  // zstd refuses what `zstd --long=31` has packed, unless it gets the same option.
  const options = unpack === "zstd" ? ["-d", "-c", "--long=31"] : ["-d", "-c"];
  if (unpack !== undefined) return (job, from, to) => runTool(job, unpack, options, { from, to });
  if (format === undefined) return undefined;
  return async (job, from, to) => {
    // The `json:` form keeps `qemu-img` from reading the name as an option or a URL, and from opening a backing file.
    const file = { driver: "file", filename: from };
    const source = `json:${JSON.stringify({ driver: format, ...(format === "qcow2" && { backing: null }), file })}`;
    await requireWholeDisk(job, { path: from, format, source }, `${to}.map`);
    return runTool(job, "qemu-img", ["convert", "-O", "raw", source, to]);
  };
}

/** Copies the only disk of an archive, such as an OVA with its description of a VM. */
async function extractDisk(job: FileJob, from: string, to: string): Promise<void> {
  const archive = await Archive.open(job, from, await mkdtemp(`${to}-`));
  const disks = await disksIn(archive);
  const [disk] = disks;
  const { original } = job;
  if (disk !== undefined && disks.length === 1) return rename(await archive.copy(disk, "disk"), to);
  throw new UserError(
    "INVALID_ARGUMENT",
    disk === undefined
      ? `${original} is an archive without a disk`
      : `${original} is an archive with ${disks.length} disks, and an image has one`,
    { next: "Use `blixard vm import`, or unpack it with `tar -xf`, and import the disk with the system." },
  );
}

/** Returns the parts of each disk: of those that a description names, or else of those that are named like disks. */
async function disksIn(archive: Archive): Promise<readonly (readonly string[])[]> {
  const named = archive.names.filter((name) => /\.(?:vmdk|vhdx?|vdi|qcow2|img|raw)(?:\.gz)?$/i.test(name));
  // An image needs no settings, so a description that `vm import` refuses does not matter.
  const described = await describedVmIn(archive).catch(fallBack(null, "INVALID_ARGUMENT"));
  const parts = described?.vm.disks.map((disk) => archive.partsOf(disk, described.name)) ?? [];
  const found = parts.filter((one) => one.length > 0);
  return found.length > 0 ? found : named.map((name) => [name]);
}
