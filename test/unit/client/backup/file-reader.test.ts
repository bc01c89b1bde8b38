/** The parsers of `backup files`. All their input comes from a guest, or from its QEMU (row A8). */

import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BackupFiles } from "../../../../src/client/backup/files/backup-files.ts";
import { entriesIn } from "../../../../src/client/backup/files/file-entries.ts";
import { GuestPort } from "../../../../src/client/backup/files/guest-port.ts";
import { volumesIn } from "../../../../src/client/backup/files/guest-volumes.ts";
import { mostReadBytes, type ReadableDisk, serveNbd } from "../../../../src/client/backup/files/nbd-server.ts";
import { readerImage } from "../../../../src/client/backup/files/reader-image.ts";
import { parseVolumePath } from "../../../../src/client/backup/files/volume-path.ts";
import { printable } from "../../../../src/client/values/printable.ts";
import { sampleBytes } from "../../../seeds.ts";

const bytes = (maxLength: number) => fc.uint8Array({ maxLength }).map((array) => Buffer.from(array));

function* inChunks(data: Buffer, size: number): Generator<Buffer> {
  for (let at = 0; at < data.length; at += size) yield data.subarray(at, at + size);
}

const greeting = Buffer.concat([
  Buffer.from("00000003", "hex"),
  Buffer.from("IHAVEOPT"),
  Buffer.from("0000000700000000", "hex"),
]);
/** The bytes of the server before its first reply. */
const handshakeBytes = 18 + 32 + 20;

function request(command: number, position: bigint, length: number): Buffer {
  const data = Buffer.from("25609513".padEnd(56, "0"), "hex");
  data.writeUInt16BE(command, 6);
  data.writeBigUInt64BE(position, 16);
  data.writeUInt32BE(length, 24);
  return data;
}

async function served(input: Buffer, disk: ReadableDisk, size = 7): Promise<Buffer> {
  return Buffer.concat(await Readable.from(serveNbd(Readable.from(inChunks(input, size)), disk)).toArray());
}

test("the NBD server returns each range of the disk, however the request is split, and refuses all others", async () => {
  const content = sampleBytes(1_000);
  const disk = { bytes: 1_000, read: async (at: number, length: number) => content.subarray(at, at + length) };
  const position = fc.oneof(fc.bigInt(0n, 1_100n), fc.bigInt(0n, 2n ** 64n - 1n));
  await fc.assert(
    fc.property(position, fc.nat(1_100), fc.integer({ min: 1, max: 64 }), async (at, length, size) => {
      const reply = (await served(Buffer.concat([greeting, request(0, at, length)]), disk, size)).subarray(
        handshakeBytes,
      );
      const isInside = at + BigInt(length) <= 1_000n;
      expect(reply.readUInt32BE(4)).toBe(isInside ? 0 : 22);
      expect(reply.subarray(16)).toEqual(
        isInside ? content.subarray(Number(at), Number(at) + length) : Buffer.alloc(0),
      );
    }),
  );
});

test("the NBD server reads nothing for a write, an oversized request or random bytes", async () => {
  const disk = { bytes: 2 ** 40, read: () => Promise.reject(new Error("the disk was read")) };
  expect(await served(Buffer.concat([greeting, request(1, 0n, 1), request(0, 0n, 1)]), disk)).toHaveLength(
    handshakeBytes,
  );
  expect(await served(Buffer.concat([greeting, request(0, 0n, mostReadBytes + 1)]), disk)).toHaveLength(
    handshakeBytes + 16,
  );
  await fc.assert(
    fc.property(fc.nat(greeting.length), bytes(200), async (length, noise) => {
      expect((await served(Buffer.concat([greeting.subarray(0, length), noise]), disk)).length).toBeLessThan(200);
    }),
  );
});

test("an answer of the guest has its whole output, and a cut one has no status", async () => {
  await fc.assert(
    fc.property(
      bytes(300),
      fc.nat(255),
      fc.integer({ min: 1, max: 99 }),
      fc.nat(400),
      async (output, status, size, cut) => {
        const outcomeOf = async (missing: number) => {
          let marker = "";
          const answer = async function* () {
            const whole = Buffer.concat([output, Buffer.from(`${marker}${status} one\n\u001btwo${marker}`)]);
            yield* inChunks(whole.subarray(0, Math.max(0, whole.length - missing)), size);
          };
          const parts: Buffer[] = [];
          const port = new GuestPort(answer(), (line) => (marker = line.split(" ")[0]!));
          return [await port.run("list", (data) => void parts.push(data)), Buffer.concat(parts)];
        };
        expect(await outcomeOf(0)).toEqual([{ status, message: String.raw`one; \u001btwo` }, output]);
        expect((await outcomeOf(cut + 1))[0]).toBe(null);
      },
    ),
  );
});

test("a list keeps any name, and a cut one is refused", async () => {
  const name = fc.string({ unit: "binary", minLength: 1, maxLength: 40 }).filter((text) => !text.includes("/"));
  await fc.assert(
    fc.property(fc.uniqueArray(name, { minLength: 1 }), (names) => {
      const listing = Buffer.from(names.map((one) => `81a4 1 2 3 -4 ./${one}/\n`).join(""));
      const facts = { type: "file", mode: "0644", uid: 1, gid: 2, bytes: 3, modifiedMs: -4_000 };
      expect(entriesIn(listing)).toEqual(names.toSorted().map((one) => ({ name: one, ...facts })));
      expect(entriesIn(listing.subarray(0, -1))).toBe(null);
    }),
  );
  expect(entriesIn(Buffer.from("41ed 0 0 0 0 ./caf\xe9/\n", "latin1"))).toMatchObject([
    { name: String.raw`caf\xe9`, type: "directory" },
  ]);
});

test("whatever the guest describes, each disk is listed, under distinct and printable names", async () => {
  const field = fc.oneof(
    fc.constantFrom("vda", "dm-0", "0", "1", "", "4096", "ext4", "btrfs", "constructor"),
    fc.string({ unit: "binary" }),
  );
  const line = fc
    .tuple(fc.constantFrom("device", "lv"), fc.array(field, { maxLength: 9 }))
    .map((parts) => parts.flat().join("/"));
  await fc.assert(
    fc.property(fc.array(line), (lines) => {
      const volumes = volumesIn(lines.join("\n"), ["root", "data"], []);
      const names = volumes.map(({ name }) => name);
      expect(new Set(names).size).toBe(names.length);
      for (const disk of ["root", "data"]) expect(names.some((one) => one.startsWith(disk))).toBe(true);
      for (const { name, type, label, access } of volumes)
        for (const text of [name, type, label, ...Object.values(access).flat()]) expect(printable(text)).toBe(text);
    }),
  );
});

test.for([
  ["device/vda/0//4096/BitLocker//", [], /BitLocker/],
  ["device/vda/0//4096/zfs_member//", [], /ZFS/],
  ["device/vda/0//4096/ReFS//", [], /ReFS is not supported/],
  ["device/vda/0//4096/linux_raid_member//", [], /RAID/],
  ["device/vda/0//4096///", [], /no file system/],
  ["device/vda/0//4096/ntfs//", ["ntfs-3g"], /install the package ntfs-3g/],
  ["device/vda/0//4096/LVM2_member//", ["lvm"], /install the package lvm2/],
  ["lv/vg/thin/thin/-1/4096", [], /type thin are not supported/],
  ["lv/vg/half/linear/-1/4096", [], /a disk of its group is missing/],
] as const)("%s is listed with its reason", ([description, lacks, why]) => {
  expect(volumesIn(description, ["root"], lacks).at(-1)?.access).toEqual({ problem: expect.stringMatching(why) });
});

test("a Btrfs is mounted at its top level, with all its devices, and without a copy of itself", () => {
  const lines = ["device/vda/0//4096/btrfs/u/1/", "device/vdb/1//4096/btrfs/u/2/", "device/vdc/2//4096/btrfs/u/1/"];
  const [volume] = volumesIn(lines.join("\n"), ["root", "data", "copy"], []);
  expect(volume?.access).toEqual({ mount: ["vda", "btrfs", "ro,subvolid=5,device=/dev/vdb"] });
});

test("a path cannot leave its volume, and needs one", () => {
  expect(parseVolumePath("vg-root:../a:b/./c/")).toEqual({ volume: "vg-root", path: "/a:b/c" });
  expect(() => parseVolumePath("/etc")).toThrow("is not a volume with a path");
});

test("a machine without QEMU is advised to use a worker", async () => {
  await expect(readerImage("/nonexistent")).rejects.toMatchObject({
    code: "DRIVER_UNAVAILABLE",
    place: { next: expect.stringContaining("run the command on a worker") },
  });
});

test("a guest that does not count the holes gets no archive packed", async () => {
  const commands: string[] = [];
  const silentGuest = async (command: string) => {
    commands.push(command);
    return { status: 0, message: "" };
  };
  const volume = { name: "root", type: "ext4", label: "", uuid: "", bytes: 1, access: { mount: [] } };
  const files = new BackupFiles([volume], silentGuest, null as never);
  await expect(files.pack(parseVolumePath("root:/srv"), null as never)).rejects.toThrow("malformed count of holes");
  expect(commands.filter((command) => command.includes("pack"))).toEqual([]);
});
