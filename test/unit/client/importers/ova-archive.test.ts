/** Archives and packed images as other programs write them. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { withRawDisk } from "../../../../src/client/importers/disk-image.ts";
import { withDescribedVm, withForeign } from "../../../../src/client/importers/foreign-import.ts";
import { withScratch } from "../../../../src/client/importers/scratch-directory.ts";
import { skipWithout } from "../../../optional-programs.ts";
import { sampleBytes } from "../../../seeds.ts";
import { bootDisk } from "../../../system/support/boot-disk.ts";

const scratch = mkdtempSync(join(tmpdir(), "blixard-ova-"));
afterAll(() => rmSync(scratch, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());
beforeEach((context) => skipWithout(context, "qemu-img"));

const raw = bootDisk("ready", 2 << 20);
sampleBytes(300_000).copy(raw, 1 << 20);

function converted(...options: readonly string[]): Buffer {
  writeFileSync(join(scratch, "os.raw"), raw);
  execFileSync("qemu-img", ["convert", "-f", "raw", ...options, "os.raw", "os.out"], { cwd: scratch });
  return readFileSync(join(scratch, "os.out"));
}

const vmdk = (): Buffer => converted("-O", "vmdk", "-o", "subformat=streamOptimized");
const qcow2 = (): Buffer => converted("-O", "qcow2");

const description = (file: string): string => `<?xml version="1.0"?>
<Envelope xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"><References><File ovf:id="f1" ${file}/></References>
  <DiskSection><Disk ovf:diskId="d1" ovf:fileRef="f1" ovf:capacity="${raw.length}"/></DiskSection>
  <VirtualSystem ovf:id="wiki"><VirtualHardwareSection>
    <Item><ResourceType>4</ResourceType><VirtualQuantity>512</VirtualQuantity></Item>
    <Item><HostResource>ovf:/disk/d1</HostResource><ResourceType>17</ResourceType></Item>
  </VirtualHardwareSection></VirtualSystem></Envelope>`;

type Files = Readonly<Record<string, string | Buffer>>;

function folderWith(files: Files): string {
  const folder = mkdtempSync(join(scratch, "files-"));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return folder;
}

function pack(files: Files): string {
  const folder = folderWith(files);
  execFileSync("tar", ["--no-unquote", "-cf", `${folder}.ova`, "--", ...Object.keys(files)], { cwd: folder });
  return `${folder}.ova`;
}

/** Returns whether `vm import` finds the content of `raw`. */
function importsWhole(path: string): Promise<boolean> {
  return withDescribedVm(path, async (described) => {
    const { vm, unpacked } = described!;
    const options = { files: new Map(), networks: new Map(), address: true, ...(unpacked && { unpacked }) };
    let isWhole = false;
    await withForeign(vm, path, options, async (_, [disk]) => void (isWhole = readFileSync(disk!.path!).equals(raw)));
    return isWhole;
  });
}

const imageIsWhole = (path: string): Promise<boolean> =>
  withRawDisk(path, async (disk) => readFileSync(disk.path).equals(raw));

function inChunks(content: Buffer, bytes = 100_000): Files {
  const count = Math.ceil(content.length / bytes);
  const chunks = Array.from({ length: count }, (_, at) => count - 1 - at).map((at) => [
    `os.vmdk.${String(at).padStart(9, "0")}`,
    content.subarray(at * bytes, (at + 1) * bytes),
  ]);
  const file = `ovf:href="os.vmdk" ovf:chunkSize="${bytes}" ovf:size="${content.length}"`;
  return { "vm.ovf": description(file), ...Object.fromEntries(chunks) };
}

const attributes = "\0\x05\x16\x07\0\x02\0\0Mac OS X        ";
const archives: Readonly<Record<string, () => Files>> = {
  "a disk that is named by its uuid": () => ({ "vm.ovf": description('ovf:href="7d3c-1b90"'), "7d3c-1b90": qcow2() }),
  "chunks in any order": () => inChunks(vmdk()),
  "%20 for a blank": () => ({ "vm.ovf": description('ovf:href="my%20wiki.vmdk"'), "my wiki.vmdk": vmdk() }),
  "a name with % and \\": () => ({ "vm.ovf": description('ovf:href="100% a\\n.vmdk"'), "100% a\\n.vmdk": vmdk() }),
  "the attributes of macOS": () => ({
    "._vm.ovf": attributes,
    "vm.ovf": description('ovf:href="os.vmdk"'),
    "._os.vmdk": attributes,
    "os.vmdk": vmdk(),
  }),
  "a folder": () => ({ "./wiki/vm.ovf": description('ovf:href="disks/os.vmdk"'), "./wiki/disks/os.vmdk": vmdk() }),
  "a packed disk": () => ({
    "vm.ovf": description('ovf:href="os.vmdk" ovf:compression="gzip"'),
    "os.vmdk": gzipSync(vmdk()),
  }),
};

test.for(Object.entries(archives))("an OVA with %s is read by both imports", async ([, files]) => {
  const path = pack(files());
  expect([await importsWhole(path), await imageIsWhole(path)]).toEqual([true, true]);
});

test("an OVF file finds its disk by a name with %20", async () => {
  expect(await importsWhole(join(folderWith(archives["%20 for a blank"]!()), "vm.ovf"))).toBe(true);
});

test("the description in an archive cannot name a file of this machine", async () => {
  const outside = join(folderWith({ "os.vmdk": vmdk() }), "os.vmdk");
  for (const name of [outside, `../../../../../..${outside}`, `..%2f..%2f..%2f..%2f..%2f..${outside}`])
    await expect(importsWhole(pack({ "vm.ovf": description(`ovf:href="${name}"`) }))).rejects.toThrow("was not found");
});

describe("a cut file is refused", () => {
  test.for(["os.vmdk.000000001", "os.vmdk.000000003"])("an archive without %s", async (chunk) => {
    const { [chunk]: missing, ...others } = inChunks(vmdk());
    expect(missing).toBeDefined();
    await expect(importsWhole(pack(others))).rejects.toThrow("is incomplete");
    await expect(imageIsWhole(pack(others))).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });

  test("an archive that ends within its disk", async () => {
    const path = pack({ "vm.ovf": description('ovf:href="os"'), os: qcow2() });
    truncateSync(path, 512_000);
    await expect(importsWhole(path)).rejects.toThrow("cannot be read");
  });

  test.for([
    ["qcow2", qcow2],
    ["VMDK", vmdk],
    ["sparse VMDK", () => converted("-O", "vmdk")],
    ["VDI", () => converted("-O", "vdi")],
    ["VHD", () => converted("-O", "vpc")],
    ["gzip", () => gzipSync(raw)],
  ] as const)("%s that lacks a part of its data", async ([name, make]) => {
    const whole = make();
    const data = whole.indexOf(raw.subarray((1 << 20) + 200_000, (1 << 20) + 200_016));
    const path = join(folderWith({ [name]: whole.subarray(0, data > 0 ? data : whole.length - 100_000) }), name);
    await expect(imageIsWhole(path)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });
});

test.for([
  ["qcow2", "-c"],
  ["qcow2", "-o", "preallocation=metadata"],
  ["qcow2", "-o", "cluster_size=2M,extended_l2=on"],
  ["vmdk"],
  ["vdi"],
  ["vhdx"],
  ["vpc", "-o", "force_size=on"],
])("a whole disk is not taken for a cut one: %s %s %s", async (options) => {
  expect(await imageIsWhole(join(folderWith({ os: converted("-O", ...options) }), "os"))).toBe(true);
});

test("padding behind the data of gzip is only a warning of that program", async () => {
  const path = join(folderWith({ "os.gz": gzipSync(raw) }), "os.gz");
  appendFileSync(path, "a signature");
  expect(await imageIsWhole(path)).toBe(true);
});

test("a packed raw disk takes only the space of its data", async () => {
  const path = join(folderWith({ "os.gz": gzipSync(Buffer.concat([raw, Buffer.alloc(60 << 20)])) }), "os.gz");
  const { size, blocks } = await withRawDisk(path, async (disk) => statSync(disk.path));
  expect(size).toBe(62 << 20);
  expect(blocks * 512).toBeLessThan(2 << 20);
});

test("a scratch directory without space is named, with the way out", async () => {
  vi.stubEnv("TMPDIR", scratch);
  await expect(withScratch(async () => writeFileSync("/dev/full", "data"))).rejects.toMatchObject({
    code: "DISK_FULL",
    message: expect.stringContaining(scratch),
    place: { next: expect.stringContaining("TMPDIR") },
  });
});

describe("a manifest", () => {
  const plain = (): Files => ({ "vm.ovf": description('ovf:href="os.vmdk"'), "os.vmdk": converted("-O", "vmdk") });
  const manifestOf = (files: Files, word = "SHA256", algorithm = "sha256"): string =>
    Object.entries(files)
      .map(([name, content]) => `${word}(${name})= ${createHash(algorithm).update(content).digest("hex")}\r\n`)
      .join("");
  const damaged = (files: Files, name: string): Files => {
    const content = Buffer.from(files[name]!);
    content[content.length - 1]! ^= 1;
    return { ...files, [name]: content };
  };

  test.for([
    ["SHA1", "sha1"],
    ["SHA2-256", "sha256"],
    ["SHA512 ", "sha512"],
  ] as const)("with %s lets an intact archive pass", async ([word, algorithm]) => {
    const files = plain();
    expect(await importsWhole(pack({ ...files, "vm.mf": `\ufeff${manifestOf(files, word, algorithm)}` }))).toBe(true);
  });

  test("shows a damaged disk, in an archive, in an image and beside a description", async () => {
    const intact = plain();
    const files = { ...damaged(intact, "os.vmdk"), "vm.mf": manifestOf(intact) };
    const refusal = { code: "IMAGE_DAMAGED", message: expect.stringMatching(/^os.vmdk of .* sha256/) };
    await expect(importsWhole(pack(files))).rejects.toMatchObject(refusal);
    await expect(imageIsWhole(pack(files))).rejects.toMatchObject(refusal);
    await expect(importsWhole(join(folderWith(files), "vm.ovf"))).rejects.toMatchObject(refusal);
  });

  test.for(["os%2Evmdk", "./OS.VMDK"])("shows a damaged disk that it calls %s", async (spelling) => {
    const intact = plain();
    const files = { ...damaged(intact, "os.vmdk"), "vm.mf": manifestOf({ [spelling]: intact["os.vmdk"]! }) };
    await expect(importsWhole(pack(files))).rejects.toMatchObject({ code: "IMAGE_DAMAGED" });
  });

  test("shows a damaged chunk, by its own checksum or by that of the whole", async () => {
    const disk = vmdk();
    const chunks = inChunks(disk);
    for (const manifest of [manifestOf(chunks), manifestOf({ "os.vmdk": disk })]) {
      expect(await importsWhole(pack({ ...chunks, "vm.mf": manifest }))).toBe(true);
      const files = { ...damaged(chunks, "os.vmdk.000000001"), "vm.mf": manifest };
      await expect(importsWhole(pack(files))).rejects.toMatchObject({ code: "IMAGE_DAMAGED" });
    }
  });

  test("with a line that is no checksum is refused", async () => {
    await expect(importsWhole(pack({ ...plain(), "vm.mf": "\nCRC(os.vmdk)= 12" }))).rejects.toThrow("line 2 of");
  });
});
