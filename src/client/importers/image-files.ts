/**
 * Recognizes the files of an image by their first bytes. Otherwise a wrong file would be noticed only when a VM does
 * not boot.
 */

import { UserError } from "../../base/errors.ts";
import { withFile } from "../../base/os/open-file.ts";

type Part = "kernel" | "initrd" | "disk";

export interface FileKind {
  readonly name: string;
  /** Program that unpacks it with the options `-d -c`. */
  readonly unpack?: string;
  /** For a format that is not read: how the user gets a disk out of it. */
  readonly advice?: string;
  /** Whether it is an archive with a disk in it. */
  readonly containsDisk?: true;
  /** Name of its format in QEMU. */
  readonly format?: string;
  /** Bytes that identify the file, at an offset, or anywhere in the head if the offset is null. */
  readonly signatures: readonly (readonly [at: number | null, bytes: string])[];
  readonly is: "kernel" | "packed" | "virtual disk";
}

/** A multiboot header is in the first 8 KiB. */
const headBytes = 8_192;

const toRaw = "qemu-img convert -O raw FILE disk.raw";

const kinds: readonly FileKind[] = [
  {
    name: "a Linux kernel",
    is: "kernel",
    signatures: [
      [0x1fe, "\x55\xaa"],
      [0x202, "HdrS"],
    ],
  },
  { name: "an ELF file", is: "kernel", signatures: [[0, "\x7fELF"]] },
  { name: "a gzip file", is: "packed", unpack: "gzip", signatures: [[0, "\x1f\x8b\x08"]] },
  { name: "an xz file", is: "packed", unpack: "xz", signatures: [[0, "\xfd7zXZ\x00"]] },
  { name: "a Zstandard file", is: "packed", unpack: "zstd", signatures: [[0, "\x28\xb5\x2f\xfd"]] },
  // pzstd begins with a skippable frame.
  { name: "a Zstandard file", is: "packed", unpack: "zstd", signatures: [[0, "\x50\x2a\x4d\x18"]] },
  {
    name: "an LZMA file",
    is: "packed",
    unpack: "xz",
    signatures: [
      [0, "\x5d\x00\x00"],
      [5, "\xff".repeat(8)],
    ],
  },
  { name: "a compress file", is: "packed", unpack: "gzip", signatures: [[0, "\x1f\x9d\x90"]] },
  { name: "an LZ4 file", is: "packed", advice: "lz4 -d FILE", signatures: [[0, "\x04\x22\x4d\x18"]] },
  { name: "an LZO file", is: "packed", advice: "lzop -d FILE", signatures: [[0, "\x89LZO\x00"]] },
  { name: "an lzip file", is: "packed", advice: "lzip -d FILE", signatures: [[0, "LZIP\x01"]] },
  { name: "a ZIP archive", is: "packed", advice: "unzip FILE", signatures: [[0, "PK\x03\x04"]] },
  { name: "a 7-Zip archive", is: "packed", advice: "7z x FILE", signatures: [[0, "7z\xbc\xaf\x27\x1c"]] },
  { name: "a backup of Proxmox", is: "packed", advice: "vma extract FILE DIR", signatures: [[0, "VMA\x00"]] },
  {
    name: "a bzip2 file",
    is: "packed",
    unpack: "bzip2",
    signatures: [
      [0, "BZh"],
      [4, "1AY&SY"],
    ],
  },
  { name: "an OVA or tar archive", is: "packed", containsDisk: true, signatures: [[257, "ustar"]] },
  { name: "a qcow2 disk", is: "virtual disk", format: "qcow2", signatures: [[0, "QFI\xfb"]] },
  { name: "a VMDK disk", is: "virtual disk", format: "vmdk", signatures: [[0, "KDMV"]] },
  { name: "a VMDK disk", is: "virtual disk", format: "vmdk", signatures: [[0, "# Disk DescriptorFile"]] },
  { name: "a VHDX disk", is: "virtual disk", format: "vhdx", signatures: [[0, "vhdxfile"]] },
  { name: "a VHD disk", is: "virtual disk", format: "vpc", signatures: [[0, "conectix"]] },
  { name: "a VDI disk", is: "virtual disk", format: "vdi", signatures: [[0x40, "\x7f\x10\xda\xbe"]] },
  { name: "a QED disk", is: "virtual disk", advice: toRaw, signatures: [[0, "QED\x00"]] },
  { name: "a Parallels disk", is: "virtual disk", advice: toRaw, signatures: [[0, "WithoutFreeSpace"]] },
  { name: "a Parallels disk", is: "virtual disk", advice: toRaw, signatures: [[0, "WithouFreSpacExt"]] },
  { name: "a multiboot kernel", is: "kernel", signatures: [[null, "\x02\xb0\xad\x1b"]] },
];

/**
 * Throws `INVALID_ARGUMENT` for the first file that cannot be the expected part of an image: a kernel, an initrd and
 * perhaps a disk. An initrd that the kernel does not need and a raw disk may contain anything. Returns warnings about
 * files that are probably wrong.
 */
export async function checkImageFiles(files: readonly string[]): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const [at, part] of (["kernel", "initrd", "disk"] as const).entries()) {
    const path = files[at];
    if (path === undefined) continue;
    const head = await headOf(path);
    if (head.length === 0) throw new UserError("INVALID_ARGUMENT", `${path} is empty`);
    const kind = kindOfFile(head);
    refuseWrong(part, path, kind);
    if (part === "disk" && kind?.is === "packed")
      warnings.push(`${path} is ${kind.name}: the guest gets it as it is, so unpack it first if it is a packed disk`);
  }
  return warnings;
}

/** Returns what a file is, by its first bytes; undefined if it may be anything. */
export function kindOfFile(head: Buffer): FileKind | undefined {
  return kinds.find(({ signatures }) => signatures.every(([offset, bytes]) => contains(head, offset, bytes)));
}

function refuseWrong(part: Part, path: string, kind: FileKind | undefined): void {
  const found = `${path} is ${kind?.name ?? "not a kernel"}`;
  if (kind?.is === "virtual disk") {
    const next = part === "disk" ? `Convert it: \`qemu-img convert -O raw ${path} ${path}.raw\`.` : order;
    throw new UserError(
      "INVALID_ARGUMENT",
      `${found}; ${part === "disk" ? "a VM gets a raw disk" : `it cannot be the ${part}`}`,
      { next },
    );
  }
  if (part === "kernel" && kind?.is !== "kernel") {
    throw new UserError("INVALID_ARGUMENT", `${found}; QEMU boots a Linux kernel for x86 (bzImage) or an ELF file`, {
      next: kind?.is === "packed" ? `If it is a packed kernel, unpack it. ${order}` : order,
    });
  }
  if (part === "initrd" && kind?.is === "kernel")
    throw new UserError("INVALID_ARGUMENT", `${found}; it cannot be the initrd`, { next: order });
}

const order = "The order of the files is: KERNEL INITRD [DISK].";

function contains(head: Buffer, offset: number | null, bytes: string): boolean {
  const signature = Buffer.from(bytes, "latin1");
  return offset === null
    ? head.includes(signature)
    : head.subarray(offset, offset + signature.length).equals(signature);
}

async function headOf(path: string): Promise<Buffer> {
  return withFile(path, "r", async (file) => {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(headBytes), 0, headBytes, 0);
    return buffer.subarray(0, bytesRead);
  });
}
