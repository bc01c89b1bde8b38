/**
 * Reads the first bytes of disk images. A header may name other files, which `qemu-img` would copy into the result, so
 * it is checked before. All functions are pure.
 */

/** Number of bytes from the start of a file that the functions here need. */
export const headBytes = 64 * 1024;

const largestBytes = 64n << 40n;

/** Returns why a virtual disk must not be converted, or null. The text follows the name of the file. */
export function unsafeReason(head: Buffer, fileBytes: number): string | null {
  switch (head.toString("latin1", 0, 4)) {
    case "QFI\xfb":
      return qcowReason(head, fileBytes);
    case "KDMV":
      return vmdkReason(head);
    case "# Di":
      return "only describes other files: give the file with the data";
    default:
      return null;
  }
}

/**
 * Incompatible features of qcow2, by their bits: dirty, corrupt, external data file, compression type, extended L2
 * entries.
 */
const corrupt = 0b10n;
const external = 0b100n;
const known = 0b11111n;

function qcowReason(head: Buffer, fileBytes: number): string | null {
  const version = head.readUInt32BE(4);
  if (version !== 2 && version !== 3) return `has version ${version} of the qcow format, which is not supported`;
  if (head.readBigUInt64BE(8) !== 0n) return "needs another file, its backing file: merge them with `qemu-img convert`";
  if (head.readUInt32BE(32) !== 0) return "is encrypted";
  const features = version === 3 ? head.readBigUInt64BE(72) : 0n;
  if ((features & corrupt) !== 0n) return "is marked as damaged: repair it with `qemu-img check -r all`";
  if ((features & external) !== 0n) return "has its data in another file";
  if ((features & ~known) !== 0n) return "uses features that only newer versions of QEMU know";
  if (head.readBigUInt64BE(24) > largestBytes) return "claims to be larger than 64 TiB";
  const tableEnd = head.readBigUInt64BE(40) + BigInt(head.readUInt32BE(36)) * 8n;
  return tableEnd > BigInt(fileBytes) ? "is incomplete: its end is missing" : null;
}

const sectorBytes = 512;

function vmdkReason(head: Buffer): string | null {
  if (head.readBigUInt64LE(12) === 0n) return "only describes other files: give the file with the data";
  const start = Number(head.readBigUInt64LE(28)) * sectorBytes;
  const description = head.toString("latin1", start, start + 20 * sectorBytes);
  return /^parentCID=(?!ffffffff)/im.test(description) ? "needs another file, its parent" : null;
}

/** The type of an EFI system partition, as it is stored in a partition table. */
const efiPartition = Buffer.from("28732ac11ff8d211ba4b00a0c93ec93b", "hex");
const bootCodeBytes = 440;
const efiType = 0xef;
const mbrTypes = [450, 466, 482, 498] as const;

/** Returns the firmware that can start this raw disk; null if it has no boot loader. */
export function firmwareOf(head: Buffer): "bios" | "uefi" | null {
  if (head[510] !== 0x55 || head[511] !== 0xaa) return null;
  if (head.subarray(0, bootCodeBytes).some((byte) => byte !== 0)) return "bios";
  if (mbrTypes.some((at) => head[at] === efiType)) return "uefi";
  const hasTable = head.toString("latin1", 512, 520) === "EFI PART";
  const types = Array.from({ length: 128 }, (_, at) => head.subarray(1_024 + at * 128, 1_040 + at * 128));
  return hasTable && types.some((type) => type.equals(efiPartition)) ? "uefi" : null;
}

/** The volume descriptors of ISO 9660 begin in sector 16; the second one may be that of "El Torito". */
const descriptors = 16 * 2_048;
const bootRecord = 17 * 2_048;

/** Returns whether this is a CD or DVD. Those of installers have a boot loader for disks, too. */
export function isIsoImage(head: Buffer): boolean {
  return head.toString("latin1", descriptors + 1, descriptors + 6) === "CD001";
}

/** Returns whether this is a UDF file system without an ISO 9660 part. Disks can have one, too. */
export function isUdfImage(head: Buffer): boolean {
  return head.toString("latin1", descriptors + 1, descriptors + 6) === "BEA01";
}

/** Returns the number of the sector with the boot catalogue of an ISO image; null if nothing can boot from it. */
export function bootCatalogOf(head: Buffer): number | null {
  const signature = head.toString("latin1", bootRecord, bootRecord + 30);
  return signature === "\x00CD001\x01EL TORITO SPECIFICATION" ? head.readUInt32LE(bootRecord + 0x47) : null;
}

const entryBytes = 32;
const bootable = 0x88;
const efi = 0xef;

/**
 * Returns the firmware that can start an ISO image with this boot catalogue. Its first two entries are for one
 * platform. Then each section begins with a header that names another one.
 */
export function firmwareInCatalog(catalog: Buffer): "bios" | "uefi" | null {
  const found = new Set<number>();
  let platform = catalog[1] ?? 0;
  for (let at = entryBytes; at + entryBytes <= catalog.length; at += entryBytes) {
    const signature = catalog[at];
    if (signature === 0x90 || signature === 0x91) platform = catalog[at + 1] ?? 0;
    else if (signature === bootable) found.add(platform);
  }
  return found.has(0) ? "bios" : found.has(efi) ? "uefi" : null;
}
