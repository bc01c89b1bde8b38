/** Compares the file of a disk with what the description of its VM says about the disk. All functions are pure. */

import { basename } from "node:path";
import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { formatBytes } from "../values/size.ts";
import type { ForeignDisk } from "./foreign-vm.ts";
import type { FileKind } from "./image-files.ts";

/** A disk of the description with the file that has its content. */
export interface FoundDisk {
  readonly disk: ForeignDisk;
  readonly path: string;
  /** `described`: it is where the description says. `guessed`: only its name is similar. */
  readonly how: "given" | "described" | "guessed";
}

export interface DiskFile {
  readonly bytes: number;
  readonly head: Buffer;
  readonly kind: FileKind | undefined;
}

const mib = 2 ** 20;
/** LVM rounds the size of a volume up to its extents. */
const extentBytes = 4 * mib;

/** Returns whether the file must be unpacked or converted. Throws if it contradicts the description. */
export function needsConversion(found: FoundDisk, { bytes, head, kind }: DiskFile): boolean {
  const { disk, path, how } = found;
  const isContainer = kind !== undefined && kind.is !== "kernel";
  if (how === "described" && bytes < (disk.fileBytes ?? 0))
    throw mismatch(found, `is incomplete: it has ${bytes} bytes, and the description says ${disk.fileBytes}`);
  const isNamedAlike = how === "described" || (how === "guessed" && disk.source.endsWith(basename(path)));
  if (isNamedAlike && disk.format !== undefined && !isContainer && bytes !== disk.bytes)
    throw mismatch(found, `cannot be read in the format ${disk.format}, which the description names`);
  if (!disk.isRaw || /\.(?:qcow2|vmdk|vhdx?|vdi|gz|xz|zst|bz2)$/i.test(path)) return true;
  if (!isContainer) return false;
  // Either the disk was exported in this format, or its guest has written these bytes. The size decides.
  if (disk.bytes === undefined) {
    if (how === "described" || /\.raw$/i.test(path)) return false;
  } else {
    const isRawSize = bytes === disk.bytes || (bytes % mib === 0 && fits(bytes, disk.bytes));
    const claimed = kind.format === "qcow2" && head.length >= 32 ? Number(head.readBigUInt64BE(24)) : 0;
    if (!isRawSize || claimed !== disk.bytes || /\.raw$/i.test(path)) return !isRawSize;
  }
  const message = `${path} begins like ${kind.name}, but the description says that disk ${disk.device} is raw`;
  throw new UserError("INVALID_ARGUMENT", message, {
    next: "Give the file the ending of its format, such as .qcow2, to convert it, or .raw to take it as it is.",
  });
}

export interface MatchedSize {
  readonly bytes: number;
  readonly warnings: readonly string[];
}

/** Returns the size of the new disk, whose content has `rawBytes`. Throws if the file is probably of another disk. */
export function matchSize(found: FoundDisk, file: DiskFile, rawBytes: number, isConverted: boolean): MatchedSize {
  const { disk, path, how } = found;
  const { bytes: described = rawBytes } = disk;
  const isTakenAsIs = !isConverted && file.kind !== undefined && disk.bytes === undefined;
  const warnings = isTakenAsIs ? [`${path} begins like ${file.kind?.name}; the guest gets it as it is`] : [];
  if (fits(rawBytes, described)) return { bytes: rawBytes, warnings };
  const sizes = `has a disk of ${formatBytes(rawBytes)}, and the description says ${formatBytes(described)}`;
  // An appliance may come with a disk that is smaller than its capacity.
  if (rawBytes < described && how === "described" && file.kind?.format !== undefined && !disk.isRaw)
    return { bytes: described, warnings: [`${path} ${sizes}; the rest is empty`] };
  const isFormatKnown = !disk.isRaw || file.kind === undefined || !/\.(?:raw|img)$/i.test(path);
  if (rawBytes < described || how === "guessed" || !isFormatKnown) throw mismatch(found, sizes);
  return { bytes: rawBytes, warnings: [`${path} ${sizes}`] };
}

function fits(bytes: number, described: number): boolean {
  return bytes > described - mib && bytes <= Math.ceil(described / extentBytes) * extentBytes;
}

function mismatch({ disk: { device }, path }: FoundDisk, what: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${path}, the disk ${device}, ${what}`, {
    next: withFlags`Give the right file with ${flag("disk")} ${device}=FILE, or correct the description.`,
  });
}
