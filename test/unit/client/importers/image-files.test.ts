import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, expect, test } from "vitest";
import { checkImageFiles } from "../../../../src/client/importers/image-files.ts";
import { kernelOf } from "../../../system/support/kernel-file.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-image-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const contents = {
  vmlinuz: kernelOf(Buffer.alloc(4_096)),
  vmlinux: Buffer.from("\x7fELF\x02\x01\x01"),
  "initrd.cpio": Buffer.from("070701000000"),
  "initrd.gz": gzipSync("070701000000"),
  "root.raw": Buffer.alloc(4_096),
  "root.raw.gz": gzipSync(Buffer.alloc(4_096)),
  "root.qcow2": Buffer.from("QFI\xfb\x00\x00\x00\x03", "latin1"),
  "notes.txt": Buffer.from("hello world"),
  empty: Buffer.alloc(0),
};
type File = keyof typeof contents;
for (const [name, content] of Object.entries(contents)) writeFileSync(join(scratch, name), content);

const check = (...files: readonly File[]): Promise<readonly string[]> =>
  checkImageFiles(files.map((name) => join(scratch, name)));

test.each([
  ["vmlinuz", "initrd.cpio", "root.raw"],
  ["vmlinux", "initrd.gz", "notes.txt"],
] as const)("%s, %s and %s are taken", async (...files) => expect(await check(...files)).toEqual([]));

test("a compressed disk is accepted with a warning", async () => {
  expect(await check("vmlinuz", "initrd.gz", "root.raw.gz")).toEqual([
    expect.stringMatching(/root\.raw\.gz is a gzip file: .*unpack it first/),
  ]);
});

test.each([
  [["notes.txt", "initrd.gz"], /notes\.txt is not a kernel; QEMU boots a Linux kernel/, /KERNEL INITRD/],
  [["initrd.gz", "vmlinuz"], /initrd\.gz is a gzip file; QEMU boots a Linux kernel/, /unpack it. .*KERNEL INITRD/],
  [["vmlinuz", "vmlinuz"], /vmlinuz is a Linux kernel; it cannot be the initrd/, /KERNEL INITRD/],
  [["vmlinuz", "root.qcow2"], /root\.qcow2 is a qcow2 disk; it cannot be the initrd/, /KERNEL INITRD/],
  [
    ["vmlinuz", "initrd.gz", "root.qcow2"],
    /root\.qcow2 is a qcow2 disk; a VM gets a raw disk/,
    /qemu-img convert -O raw \S+root\.qcow2 \S+root\.qcow2\.raw/,
  ],
] as const)("%j are refused: it is said what the file is", async (files, message, next) => {
  const refusal = {
    code: "INVALID_ARGUMENT",
    message: expect.stringMatching(message),
    place: { next: expect.stringMatching(next) },
  };
  await expect(check(...files)).rejects.toThrow(expect.objectContaining(refusal));
});

test("an empty file is refused", async () => {
  await expect(check("vmlinuz", "empty")).rejects.toThrow(/empty is empty/);
});
