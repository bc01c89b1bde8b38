import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

import { fc, test as property } from "@fast-check/vitest";
import { afterEach, beforeEach, describe, expect, test } from "vitest";

import { type CpioEntry, cpioArchive } from "../../../../../src/drivers/qemu/guests/cpio-archive.ts";
import {
  defaultGuestImage,
  findGuestParts,
  findKernel,
  type GuestParts,
} from "../../../../../src/drivers/qemu/guests/guest-image.ts";
import { guestInit } from "../../../../../src/drivers/qemu/guests/guest-init.ts";
import { installAdvice, kernelAdvice } from "../../../../../src/drivers/qemu/install-advice.ts";

/** Reads a newc archive like the kernel (init/initramfs.c). Returns path, mode and content of each record. */
function readArchive(bytes: Buffer): { path: string; mode: number; content: Buffer }[] {
  const records = [];
  for (let at = 0; ;) {
    const field = (index: number) =>
      Number.parseInt(bytes.toString("latin1", at + 6 + index * 8, at + 14 + index * 8), 16);
    expect(bytes.toString("latin1", at, at + 6)).toBe("070701");
    expect(at % 4).toBe(0);
    const mode = field(1);
    const size = field(6);
    const nameSize = field(11);
    const path = bytes.toString("utf8", at + 110, at + 110 + nameSize - 1);
    const start = (at + 110 + nameSize + 3) & ~3;
    if (path === "TRAILER!!!") return records;
    records.push({ path, mode, content: bytes.subarray(start, start + size) });
    at = (start + size + 3) & ~3;
  }
}

describe("the cpio archive", () => {
  const entry = fc.record({
    kind: fc.constant("file" as const),
    path: fc.stringMatching(/^[a-z/]{1,20}$/),
    executable: fc.boolean(),
    content: fc.uint8Array({ maxLength: 40 }).map((it) => Buffer.from(it)),
  });

  property.prop([fc.array(entry, { maxLength: 5 })])("contains every file with its path and content", (entries) => {
    const read = readArchive(cpioArchive(entries));
    expect(read.map((it) => [it.path, it.content.toString("hex")])).toEqual(
      entries.map((it) => [it.path, it.content.toString("hex")]),
    );
  });

  test("stores the modes of directories, programs and links", () => {
    const entries: CpioEntry[] = [
      { kind: "directory", path: "bin" },
      { kind: "file", path: "bin/sh", executable: true, content: Buffer.from("x") },
      { kind: "link", path: "bin/ls", target: "sh" },
    ];
    expect(readArchive(cpioArchive(entries)).map((it) => it.mode.toString(8))).toEqual(["40755", "100755", "120777"]);
  });
});

describe("the built-in guest image", () => {
  let root: string;
  let parts: Required<GuestParts>;

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "blixard-image-"));
    parts = {
      bootDirectory: join(root, "boot"),
      modulesDirectory: join(root, "modules"),
      unpackedDirectory: join(root, "unpacked"),
      busybox: join(root, "busybox"),
    };
    mkdirSync(parts.bootDirectory);
    for (const version of ["6.1.0-9-cloud-amd64", "6.1.0-10-cloud-amd64", "6.2.0-amd64"]) {
      writeFileSync(join(parts.bootDirectory, `vmlinuz-${version}`), "kernel");
    }
    writeFileSync(parts.busybox, "busybox");
    put("modules.builtin", "kernel/drivers/virtio/virtio_mmio.ko\n");
    for (const it of wanted) put(`kernel/${it}.ko`, it);
  });
  afterEach(() => rmSync(root, { recursive: true }));

  const wanted = [
    "drivers/virtio/virtio_ring",
    "drivers/virtio/virtio",
    "net/core/failover",
    "drivers/net/net_failover",
    "drivers/net/virtio_net",
    "drivers/block/virtio_blk",
    "drivers/char/virtio_console",
    "drivers/char/hw_random/virtio-rng",
    "net/vmw_vsock/vsock",
    "net/vmw_vsock/vmw_vsock_virtio_transport_common",
    "net/vmw_vsock/vmw_vsock_virtio_transport",
    "drivers/virtio/virtio_balloon",
    "drivers/input/evdev",
    "drivers/acpi/button",
  ];

  function put(path: string, content: string | Buffer): void {
    const file = join(parts.modulesDirectory, "6.1.0-10-cloud-amd64", path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }

  test("takes the newest cloud kernel", async () => {
    expect(await findKernel(parts.bootDirectory)).toBe(join(parts.bootDirectory, "vmlinuz-6.1.0-10-cloud-amd64"));
  });

  test("is reproducible, is built once, and has a name that depends on its content", async () => {
    const cache = join(root, "cache");
    const [first, again] = await Promise.all([defaultGuestImage(cache, parts), defaultGuestImage(cache, parts)]);
    const elsewhere = await defaultGuestImage(join(root, "elsewhere"), parts);
    expect(again).toEqual(first);
    expect(readFileSync(elsewhere.initrd)).toEqual(readFileSync(first.initrd));
    expect(readdirSync(cache)).toHaveLength(1);
    writeFileSync(parts.busybox, "another busybox");
    expect((await defaultGuestImage(cache, parts)).initrd).not.toBe(first.initrd);
  });

  test("lists the modules in loading order, without those that are built into the kernel", async () => {
    const { initrd } = await defaultGuestImage(join(root, "cache"), parts);
    const files = new Map(readArchive(readFileSync(initrd)).map((it) => [it.path, it.content.toString()]));
    expect(files.get("lib/modules/order")?.trim().split("\n")).toEqual(
      wanted.map((it) => it.slice(it.lastIndexOf("/") + 1)),
    );
    expect(files.get("lib/modules/button.ko")).toBe("drivers/acpi/button");
    expect(files.get("init")).toBe(guestInit);
    expect(files.get("bin/sh")).toBe("busybox");
  });

  const inKernel = (path: string): string => join(parts.modulesDirectory, "6.1.0-10-cloud-amd64", path);
  const button = "kernel/drivers/acpi/button.ko";

  async function filesOfImage(): Promise<ReadonlyMap<string, string>> {
    const { initrd } = await defaultGuestImage(join(root, "cache"), parts);
    return new Map(readArchive(readFileSync(initrd)).map((it) => [it.path, it.content.toString()]));
  }

  /** Made by the programs xz, zstd and gzip, with the options that the build of the kernel uses. */
  const packed = Object.entries({
    xz: "/Td6WFoAAAFpIt42AgAhARAAAACocI6G4AHBABJdADCICaczqUKMWvYVbBJkpuAAAAAAAEp+J20AASrCAwAAANjmAuQ+MA2LAgAAAAABWVo=",
    zst: "KLUv/QRYhQAASGEgbW9kdWxlIAEAtlTLEfTFB4k=",
    gz: "H4sIAAAAAAAAA0tUyM1PKc1JVUgcZQxNBgBKfidtwgEAAA==",
  }).map(([ending, base64]) => [ending, Buffer.from(base64, "base64")] as const);

  test.each(packed)("contains a module .ko.%s unpacked", async (ending, content) => {
    rmSync(inKernel(button));
    put(`${button}.${ending}`, content);
    const files = await filesOfImage();
    expect(files.get("lib/modules/button.ko")).toBe("a module ".repeat(50));
    expect(files.get("lib/modules/order")).toMatch(/\nbutton\n$/);
  });

  test.each(packed)("is not made of a damaged module .ko.%s", async (ending, content) => {
    rmSync(inKernel(button));
    for (const damaged of [content.subarray(0, content.length >> 1), "no archive", ""]) {
      put(`${button}.${ending}`, damaged);
      await expect(filesOfImage()).rejects.toMatchObject({
        code: "DRIVER_UNAVAILABLE",
        message: expect.stringContaining(`button.ko.${ending} cannot be read`),
        place: { next: expect.stringContaining("--reinstall linux-image-6.1.0-10-cloud-amd64") },
      });
    }
  });

  test("contains further modules that this kernel needs, before those that need them", async () => {
    put("kernel/lib/dim/dimlib.ko", "dimlib");
    put("kernel/lib/base.ko", "base");
    const needed = "kernel/lib/dim/dimlib.ko kernel/net/core/failover.ko kernel/lib/base.ko";
    put("modules.dep", `kernel/lib/base.ko:\nkernel/drivers/net/virtio_net.ko: ${needed}\n`);
    const files = await filesOfImage();
    expect(files.get("lib/modules/order")).toContain("\nfailover\nnet_failover\nbase\ndimlib\nvirtio_net\n");
    expect(files.get("lib/modules/dimlib.ko")).toBe("dimlib");
  });

  const kernelInUse = async (): Promise<string> => (await defaultGuestImage(join(root, "cache"), parts)).kernel;

  test("takes the usual kernel of the machine if the preferred one lacks modules", async () => {
    renameSync(inKernel(""), join(parts.modulesDirectory, "6.2.0-amd64"));
    expect(await kernelInUse()).toBe(join(parts.bootDirectory, "vmlinuz-6.2.0-amd64"));
  });

  test.each(["lib", "usr/lib"])("takes an unpacked package with its modules in %s, and no modules.dep", async (lib) => {
    put("kernel/lib/dim/dim-lib.ko", "\0depends=base\0");
    put("kernel/lib/base.ko", "\0depends=\0");
    put("kernel/drivers/net/virtio_net.ko", "\0license=GPL\0depends=virtio,dim_lib\0");
    mkdirSync(join(parts.unpackedDirectory, lib), { recursive: true });
    renameSync(parts.modulesDirectory, join(parts.unpackedDirectory, lib, "modules"));
    renameSync(parts.bootDirectory, join(parts.unpackedDirectory, "boot"));
    expect(await kernelInUse()).toBe(join(parts.unpackedDirectory, "boot/vmlinuz-6.1.0-10-cloud-amd64"));
    expect((await filesOfImage()).get("lib/modules/order")).toContain("\nnet_failover\nbase\ndim-lib\nvirtio_net\n");
  });

  const busyboxAdvice = installAdvice("busybox-static", "a static busybox as /bin/busybox");

  test.each([
    ["kernel", () => rmSync(parts.bootDirectory, { recursive: true }), kernelAdvice()],
    ["busybox", () => rmSync(parts.busybox), busyboxAdvice],
    ["static", () => writeFileSync(parts.busybox, "ELF /lib64/ld-linux-x86-64.so.2"), busyboxAdvice],
    [
      "drivers/acpi/button",
      () => rmSync(inKernel(button)),
      "Install the modules of this kernel again (Debian: apt-get install --reinstall linux-image-6.1.0-10-cloud-amd64).",
    ],
  ])("names the missing part %s and the command that installs it", async (what, breakIt, next) => {
    await findGuestParts(parts);
    breakIt();
    for (const ask of [findGuestParts, (of: GuestParts) => defaultGuestImage(join(root, "cache"), of)]) {
      await expect(ask(parts)).rejects.toMatchObject({
        code: "DRIVER_UNAVAILABLE",
        message: expect.stringContaining(what),
        place: { next },
      });
    }
  });

  test("says how to make a kernel readable, instead of installing it again", async ({ skip }) => {
    skip(process.getuid?.() === 0, "root can read every file");
    for (const name of readdirSync(parts.bootDirectory)) chmodSync(join(parts.bootDirectory, name), 0);
    await expect(findGuestParts(parts)).rejects.toMatchObject({
      place: { next: `Run as root: chmod a+r ${parts.bootDirectory}/vmlinuz-6.1.0-10-cloud-amd64` },
    });
  });
});
