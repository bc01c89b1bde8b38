import { createHash } from "node:crypto";
import {
  existsSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { bytesOf } from "../../../../src/base/zero-runs.ts";
import type { ImageBlob } from "../../../../src/core/state-machine/model/vms/image-record.ts";
import { manifestDigest } from "../../../../src/drivers/images/image-manifest.ts";
import { copyDisk, ImageStore, pieceBytes } from "../../../../src/drivers/images/image-store.ts";
import { imageParts } from "../../../../src/core/state-machine/model/vms/image-record.ts";
import { sampleBytes } from "../../../seeds.ts";

let root: string;
let store: ImageStore;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-images-"));
  store = new ImageStore(join(root, "images"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const content = sampleBytes(3 * pieceBytes + 7);
const blobOf = (bytes: Buffer): ImageBlob => ({
  sha256: createHash("sha256").update(bytes).digest("hex"),
  bytes: bytes.length,
});
const blob = blobOf(content);

async function* pieces(bytes: Buffer, offset: number, size = 100_000): AsyncGenerator<Buffer> {
  for (let at = offset; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function fill(target = store, bytes = content): Promise<void> {
  for (let here = 0; here < bytes.length;)
    here = await target.append(blobOf(bytes), here, bytes.subarray(here, here + 100_000));
}

const files = (folder: string): readonly string[] =>
  existsSync(join(root, "images", folder)) ? readdirSync(join(root, "images", folder)) : [];
const failure = (work: Promise<unknown>): Promise<UserError> =>
  work.then(
    () => Promise.reject(new Error("nothing was refused")),
    (error: unknown) => error as UserError,
  );

describe("an uploaded file", () => {
  test("exists only when it is complete, and only its owner can read it", async () => {
    expect(await store.check(blob)).toBe("absent");
    expect(await store.append(blob, 0, content.subarray(0, 1000))).toBe(1000);
    expect([await store.check(blob), await store.received(blob), files("blobs")]).toEqual(["absent", 1000, []]);
    await fill();
    expect([await store.check(blob), files("partial")]).toEqual(["whole", []]);
    expect(readFileSync(store.pathOf(blob.sha256)).equals(content)).toBe(true);
    expect([
      statSync(store.pathOf(blob.sha256)).mode & 0o777,
      statSync(join(root, "images/blobs")).mode & 0o777,
    ]).toEqual([0o600, 0o700]);
    expect(await store.append(blob, 0, content.subarray(0, 10))).toBe(blob.bytes); // the file is already complete
  });

  test("continues after its last byte, also after a restart, and pieces at other offsets are ignored", async () => {
    await store.append(blob, 0, content.subarray(0, 1000));
    const again = new ImageStore(join(root, "images"));
    expect(await again.received(blob)).toBe(1000);
    expect(await again.append(blob, 500, content.subarray(500, 2000))).toBe(1000);
    expect(await again.append(blob, 2000, content.subarray(2000, 3000))).toBe(1000);
    expect(await again.append(blob, 1000, content.subarray(1000))).toBe(blob.bytes);
    expect(await again.check(blob)).toBe("whole");
  });

  test("is written again if it has its full length but was not completed", async () => {
    await store.append(blob, 0, content.subarray(0, 1000));
    const partial = join(root, "images/partial", blob.sha256);
    for (const send of [
      fill,
      () =>
        store.fetch(
          blob,
          (offset) => pieces(content, offset),
          () => undefined,
        ),
    ]) {
      writeFileSync(partial, Buffer.alloc(blob.bytes));
      expect(await store.received(blob)).toBe(0);
      await send();
      expect([await store.check(blob), files("partial")]).toEqual(["whole", []]);
      await store.remove(blob.sha256);
    }
  });

  test("has holes where the client only counts zeros", async () => {
    const bytes = Buffer.concat([
      Buffer.from("head"),
      Buffer.alloc(20_000_000),
      Buffer.from("tail"),
      Buffer.alloc(4096),
    ]);
    const blob = blobOf(bytes);
    expect(await store.append(blob, 0, bytes.subarray(0, 4), 20_000_000)).toBe(20_000_004);
    expect(await store.append(blob, 20_000_004, bytes.subarray(20_000_004, 20_000_008))).toBe(20_000_008);
    expect(await store.append(blob, 20_000_008, Buffer.alloc(0), 4096)).toBe(bytes.length);
    expect(readFileSync(store.pathOf(blob.sha256)).equals(bytes)).toBe(true);
    expect(statSync(store.pathOf(blob.sha256)).blocks * 512).toBeLessThan(100_000);
  });

  test("can be sent by several clients at the same time", async () => {
    await Promise.all([fill(), fill(), fill()]);
    expect(await store.check(blob)).toBe("whole");
  });

  test("is refused and deleted if it does not match its hash or its length", async () => {
    const wrong = Buffer.from(content);
    wrong[wrong.length - 1]! ^= 1;
    const last = store.append(blob, 0, wrong);
    expect(await failure(last)).toMatchObject({ code: "IMAGE_DAMAGED", message: expect.stringContaining(blob.sha256) });
    expect([files("blobs"), files("partial")]).toEqual([[], []]);
    expect(await failure(store.append(blob, 0, Buffer.concat([content, content])))).toMatchObject({
      code: "INVALID_ARGUMENT",
    });
    expect(await failure(store.append({ sha256: "../../x", bytes: 3 }, 0, Buffer.from("abc")))).toMatchObject({
      code: "INVALID_ARGUMENT",
    });
  });
});

describe("a fetched file", () => {
  test("reports its progress, and is not fetched twice", async () => {
    const counted: number[] = [];
    await store.fetch(
      blob,
      (offset) => pieces(content, offset),
      (bytes) => counted.push(bytes),
    );
    expect([counted.at(0), counted.at(-1)]).toEqual([0, blob.bytes]);
    expect(await store.check(blob)).toBe("whole");
    await store.fetch(
      blob,
      () => {
        throw new Error("no node must be asked");
      },
      () => undefined,
    );
  });

  test("continues from the next node after an interruption", async () => {
    const breaks = async function* (): AsyncGenerator<Buffer> {
      yield content.subarray(0, 5000);
      throw new UserError("UNREACHABLE", "gone");
    };
    expect(await failure(store.fetch(blob, breaks, () => undefined))).toMatchObject({ code: "UNREACHABLE" });
    const ends = async function* (offset: number): AsyncGenerator<Buffer> {
      yield content.subarray(offset, 9000);
    };
    expect(await failure(store.fetch(blob, ends, () => undefined))).toMatchObject({
      code: "UNREACHABLE",
      message: expect.stringMatching(/9000 of/),
    });
    const asked: number[] = [];
    await store.fetch(
      blob,
      (offset) => (asked.push(offset), pieces(content, offset)),
      () => undefined,
    );
    expect(asked).toEqual([9000]);
    expect(await store.check(blob)).toBe("whole");
  });

  test("is deleted if the source is damaged, and then fetched from its beginning", async () => {
    const wrong = Buffer.from(content);
    wrong[12]! ^= 4;
    expect(
      await failure(
        store.fetch(
          blob,
          (offset) => pieces(wrong, offset),
          () => undefined,
        ),
      ),
    ).toMatchObject({ code: "IMAGE_DAMAGED" });
    expect(
      await failure(
        store.fetch(
          blob,
          () => pieces(Buffer.concat([content, content]), 0),
          () => undefined,
        ),
      ),
    ).toMatchObject({ code: "IMAGE_DAMAGED" });
    expect(files("blobs")).toEqual([]);
    await store.remove(blob.sha256);
    await store.fetch(
      blob,
      (offset) => pieces(content, offset),
      () => undefined,
    );
    expect(await store.check(blob)).toBe("whole");
  });

  test.each([0, 1, 1000, content.length - 1])(
    "with a changed bit in byte %i on disk counts as damaged, and is replaced",
    async (at) => {
      await fill();
      const turned = Buffer.from(content);
      turned[at]! ^= 1;
      writeFileSync(store.pathOf(blob.sha256), turned);
      expect(await store.check(blob)).toBe("damaged");
      await store.fetch(
        blob,
        (offset) => pieces(content, offset),
        () => undefined,
        true,
      );
      expect(await store.check(blob)).toBe("whole");
    },
  );

  test("that is truncated on disk counts as damaged", async () => {
    await fill();
    writeFileSync(store.pathOf(blob.sha256), content.subarray(1));
    expect(await store.check(blob)).toBe("damaged");
  });
});

test("a file is read from any offset in pieces of limited size, and a missing one is NOT_FOUND", async () => {
  await fill();
  for (const offset of [0, 1, pieceBytes, content.length]) {
    const read: Buffer[] = [];
    for await (const { data } of store.read(blob.sha256, offset)) read.push(data as Buffer);
    expect(Buffer.concat(read).equals(content.subarray(offset))).toBe(true);
    expect(Math.max(0, ...read.map(({ length }) => length))).toBeLessThanOrEqual(pieceBytes);
  }
  expect(await failure(store.read("0".repeat(64), 0).next())).toMatchObject({ code: "NOT_FOUND" });
});

test("complete and incomplete files are listed with their age until they are removed", async () => {
  await fill();
  await store.append(blobOf(Buffer.from("abc")), 0, Buffer.from("a"));
  utimesSync(store.pathOf(blob.sha256), 5, 5);
  writeFileSync(join(root, "images", "blobs", "strange"), "x");
  const listed = await store.list();
  expect(listed.map(({ sha256 }) => sha256).sort()).toEqual([blob.sha256, blobOf(Buffer.from("abc")).sha256].sort());
  expect(listed.find(({ sha256 }) => sha256 === blob.sha256)?.changedMs).toBe(5000);
  for (const { sha256 } of listed) await store.remove(sha256);
  expect(await store.list()).toEqual([]);
});

describe("the disk of a VM", () => {
  const disk = Buffer.concat([sampleBytes(10), Buffer.alloc(8 * pieceBytes), sampleBytes(10)]);

  test("is a sparse copy of the image", async () => {
    const from = join(root, "disk");
    writeFileSync(from, disk);
    await copyDisk(from, join(root, "own"), blobOf(disk).sha256);
    expect(readFileSync(join(root, "own")).equals(disk)).toBe(true);
    expect(statSync(join(root, "own")).blocks * 512).toBeLessThan(disk.length / 2);
  });

  test("is not created from a damaged image", async () => {
    const from = join(root, "disk");
    writeFileSync(from, disk);
    expect(await failure(copyDisk(from, join(root, "own"), "0".repeat(64)))).toMatchObject({ code: "IMAGE_DAMAGED" });
    expect(readdirSync(root).sort()).toEqual(["disk"]);
  });
});

test("the digest of a manifest does not depend on the order of its fields", () => {
  const one = { kernel: { sha256: "1", bytes: 1 }, initrd: { sha256: "2", bytes: 2 }, cmdline: "a" };
  const other = { cmdline: "a", initrd: { bytes: 2, sha256: "2" }, kernel: { bytes: 1, sha256: "1" } };
  expect(manifestDigest(one)).toBe(manifestDigest(other));
  expect(manifestDigest(one)).toBe(
    createHash("sha256")
      .update('{"kernel":{"sha256":"1","bytes":1},"initrd":{"sha256":"2","bytes":2},"cmdline":"a"}')
      .digest("hex"),
  );
  expect(manifestDigest({ ...one, ready: "x" })).not.toBe(manifestDigest(one));
});

test.each(imageParts)("the digest of a manifest depends on its %s", (part) => {
  const [one, other] = ["1", "2"].map((sha256) => manifestDigest({ [part]: { sha256, bytes: 1 } }));
  expect(one).not.toBe(other);
});

test("runs of zeros are counted, become holes, and a transfer continues in the middle of one", async () => {
  const sparse = Buffer.concat([content, Buffer.alloc(70 * 2 ** 20), content, Buffer.alloc(2 ** 20 + 5)]);
  const wanted = blobOf(sparse);
  await store.fetch(
    wanted,
    (offset) => pieces(sparse, offset, pieceBytes),
    () => {},
  );
  const sent = await Array.fromAsync(store.read(wanted.sha256, 0, true));
  expect(sent.filter(({ data }) => data !== undefined).length).toBeLessThan(10);

  const other = new ImageStore(join(root, "other"));
  const offsets: number[] = [];
  async function* source(offset: number): AsyncGenerator<Uint8Array> {
    offsets.push(offset);
    let count = 0;
    for await (const piece of bytesOf(store.read(wanted.sha256, offset, true))) {
      if (offset === 0 && ++count > 8) throw new Error("cut");
      yield piece;
    }
  }
  await expect(other.fetch(wanted, source, () => {})).rejects.toThrow("cut");
  await other.fetch(wanted, source, () => {});
  expect(offsets).toEqual([0, 5 * 2 ** 20]);
  expect(await other.check(wanted)).toBe("whole");
  expect(statSync(other.pathOf(wanted.sha256)).blocks * 512).toBeLessThan(8 * 2 ** 20);
});
