import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";

import { withRawDisk } from "../../../../src/client/importers/disk-image.ts";
import { scratchParent } from "../../../../src/client/importers/scratch-directory.ts";
import { bootDisk, bootIso } from "../../../system/support/boot-disk.ts";
import { missingProgram, skipWithout } from "../../../optional-programs.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-disk-image-"));
const at = (name: string): string => join(scratch, name);
const raw = bootDisk("ready", 3 * 1024 * 1024);
afterAll(() => rmSync(scratch, { recursive: true }));

const qemuImg = (...args: readonly string[]): unknown => execFileSync("qemu-img", args, { cwd: scratch });
const convert = (format: string, name: string, ...options: readonly string[]): unknown =>
  qemuImg("convert", "-f", "raw", "-O", format, ...options, "boot.raw", name);

/** Imports a file, and returns the raw content and how it boots. */
function open(name: string): Promise<{ content: Buffer; firmware: string }> {
  return withRawDisk(at(name), async ({ path, boot }) => ({ content: readFileSync(path), firmware: boot.firmware }));
}

beforeAll(() => {
  writeFileSync(at("boot.raw"), raw);
  writeFileSync(at("secret"), "a file of the host");
});

describe("a disk image with a boot loader", () => {
  test.for(["qcow2", "vmdk", "vhdx", "vdi", "vpc"])(
    "in the format %s becomes the same raw disk",
    async (format, context) => {
      skipWithout(context, "qemu-img");
      convert(format, `disk.${format}`, ...(format === "vpc" ? ["-o", "subformat=fixed,force_size"] : []));
      const { content, firmware } = await open(`disk.${format}`);
      expect(content.subarray(0, raw.length).equals(raw)).toBe(true);
      expect(firmware).toBe("bios");
    },
  );

  test.for(["gzip", "xz", "zstd", "bzip2"])(
    "packed with %s is unpacked, also around a qcow2 disk",
    async (program, context) => {
      skipWithout(context, "qemu-img", program);
      convert("qcow2", "inner.qcow2");
      writeFileSync(at(`packed.${program}`), execFileSync(program, ["-c", at("inner.qcow2")]));
      expect((await open(`packed.${program}`)).content.equals(raw)).toBe(true);
    },
  );

  test("in an OVA archive is found beside its description", async (context) => {
    skipWithout(context, "qemu-img");
    convert("vmdk", "web-disk1.vmdk", "-o", "subformat=streamOptimized");
    writeFileSync(at("web.ovf"), "<Envelope/>");
    execFileSync("tar", ["--format=ustar", "-cf", "web.ova", "web.ovf", "web-disk1.vmdk"], { cwd: scratch });
    expect((await open("web.ova")).content.equals(raw)).toBe(true);
  });

  test("that only UEFI can start is recognized by its partition", async () => {
    const disk = Buffer.alloc(1024 * 1024);
    disk.writeUInt16BE(0x55aa, 510);
    disk.write("EFI PART", 512, "latin1");
    disk.write("28732ac11ff8d211ba4b00a0c93ec93b", 1_024 + 128, "hex");
    writeFileSync(at("uefi.raw"), disk);
    expect((await open("uefi.raw")).firmware).toBe("uefi");
  });
});

test("an ISO image is recognized with the firmware that can start it", async () => {
  const iso = bootIso("installer");
  // Those of installers can also be written to a disk.
  bootDisk("installer").copy(iso, 0, 0, 512);
  writeFileSync(at("bios.iso"), iso);
  iso.writeUInt8(0xef, 20 * 2_048 + 1);
  writeFileSync(at("uefi.iso"), iso);
  iso.fill(0, 17 * 2_048);
  writeFileSync(at("data.iso"), iso);
  iso.fill(0).write("\x00BEA01\x01", 16 * 2_048, "latin1");
  writeFileSync(at("udf.iso"), iso);
  const bootOf = (name: string) =>
    withRawDisk(at(name), async ({ boot, isIso, isBootable }) => [isBootable ? boot.firmware : null, isIso]);
  expect([await bootOf("bios.iso"), await bootOf("uefi.iso")]).toEqual([
    ["bios", true],
    ["uefi", true],
  ]);
  for (const name of ["data.iso", "udf.iso"]) expect(await bootOf(name)).toEqual([null, true]);
});

describe("files that are refused, with the reason", () => {
  beforeAll(() => {
    if (missingProgram("qemu-img") !== null) return;
    convert("qcow2", "base.qcow2");
    qemuImg("create", "-f", "qcow2", "-F", "raw", "-b", "secret", "backing.qcow2");
    qemuImg("create", "-f", "qcow2", "-o", "data_file=secret.data,data_file_raw=on", "data.qcow2", "1M");
    qemuImg("create", "-f", "vmdk", "-o", "subformat=monolithicFlat", "flat.vmdk", "1M");
    qemuImg(
      "create",
      "--object",
      "secret,id=key,data=1234",
      "-f",
      "qcow2",
      "-o",
      // With LUKS, qemu-img first measures the processor, and gives up when that is busy.
      "encrypt.format=aes,encrypt.key-secret=key",
      "encrypted.qcow2",
      "1M",
    );
    convert("qcow2", "cut.qcow2");
    truncateSync(at("cut.qcow2"), 70_000);
  });

  beforeAll(() => {
    writeFileSync(at("text"), "just a text\n");
    writeFileSync(at("a.img"), "a");
    writeFileSync(at("b.img"), "b");
    execFileSync("tar", ["-cf", "two.tar", "a.img", "b.img"], { cwd: scratch });
    execFileSync("tar", ["-cf", "none.tar", "text"], { cwd: scratch });
    writeFileSync(at("empty"), "");
    writeFileSync(at("no-loader"), Buffer.alloc(1024 * 1024, 1));
    writeFileSync(at("cut.gz"), execFileSync("gzip", ["-c", at("boot.raw")]).subarray(0, 1_000));
  });

  test.for([
    ["backing.qcow2", /backing\.qcow2 is a qcow2 disk that needs another file, its backing file/],
    ["data.qcow2", /has its data in another file/],
    ["flat.vmdk", /only describes other files/],
    ["encrypted.qcow2", /is encrypted/],
    ["cut.qcow2", /is incomplete|cannot be read/],
    ["text", /text is not a disk with a boot loader/],
    ["two.tar", /two\.tar is an archive with 2 disks, and an image has one/],
    ["none.tar", /none\.tar is an archive without a disk/],
    ["empty", /empty is empty/],
    ["no-loader", /not a disk with a boot loader/],
    ["cut.gz", /cut\.gz cannot be read: .*unexpected end of file/],
  ] as const)("%s", async ([name, message], context) => {
    if (/qcow2|vmdk/.test(name)) skipWithout(context, "qemu-img");
    await expect(open(name)).rejects.toThrow(message);
  });

  test("nothing remains of a conversion", async (context) => {
    skipWithout(context, "qemu-img");
    const left = () => readdirSync(scratchParent()).filter((name) => name.startsWith(`blixard-import-${process.pid}-`));
    await expect(open("cut.gz")).rejects.toThrow();
    await open("base.qcow2");
    expect(left()).toEqual([]);
  });
});

test("Ctrl-C deletes the converted disk, and ends the command", async (context) => {
  skipWithout(context, "qemu-img");
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  convert("qcow2", "stopped.qcow2");
  const left = await withRawDisk(at("stopped.qcow2"), async ({ path }) => {
    process.listeners("SIGINT").at(-1)?.("SIGINT");
    return existsSync(path);
  });
  expect(left).toBe(false);
  expect(kill).toHaveBeenCalledWith(process.pid, "SIGINT");
  kill.mockRestore();
});
