/** A disk is copied completely or not at all, whatever interrupts or damages the transfer (row D3). */

import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fc, test as property } from "@fast-check/vitest";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { chunkBytes } from "../../../src/drivers/disks/volumes/chunk-reader.ts";
import {
  type VolumePiece,
  type VolumeProgress,
  readSection,
  receiveVolume,
  sectionOf,
  type SectionRequest,
} from "../../../src/drivers/disks/volumes/volume-transfer.ts";

let root: string;
let source: string;
let target: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-disk-copy-"));
  source = join(root, "source.raw");
  target = join(root, "target.raw");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const ask = (request: SectionRequest) => readSection(source, request);
const receive = (from = ask): Promise<VolumeProgress> =>
  receiveVolume({ path: target, ask: from, install: (file) => rename(file, target) });

/** Makes a sparse disk of `mib` MiB with data at some places. */
async function makeVolume(path: string, mib: number, data: Readonly<Record<number, Buffer>>): Promise<void> {
  const file = await open(path, "w");
  await file.truncate(mib * chunkBytes);
  for (const [chunkIndex, bytes] of Object.entries(data))
    await file.write(bytes, 0, bytes.length, Number(chunkIndex) * chunkBytes);
  await file.close();
}

/** Breaks the connection after this number of chunks. */
function breaksAfter(chunks: number): typeof ask {
  let left = chunks;
  return async function* (request) {
    for await (const piece of readSection(source, request)) {
      if (piece.kind === "chunk" && left-- === 0) throw new Error("the connection is lost");
      yield piece;
    }
  };
}

/** Changes or drops pieces in transit. */
function changed(change: (piece: VolumePiece) => VolumePiece | null): typeof ask {
  return async function* (request) {
    for await (const piece of readSection(source, request)) {
      const other = change(piece);
      if (other !== null) yield other;
    }
  };
}

test("a copied disk equals its source, and chunks of zeros are neither sent nor stored", async () => {
  await makeVolume(source, 280, { 1: randomBytes(chunkBytes), 257: randomBytes(5_000), 279: randomBytes(chunkBytes) });
  const progress: VolumeProgress[] = [];
  const done = await receiveVolume({ path: target, ask, onProgress: (it) => progress.push(it) });
  expect(done).toEqual({ bytes: 280 * chunkBytes, total: 280 * chunkBytes, sent: 3 * chunkBytes });
  expect(progress.map(({ bytes }) => bytes / chunkBytes)).toEqual([280]);
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
  expect(statSync(target).blocks * 512).toBeLessThan(4 * chunkBytes);
  expect(existsSync(`${target}.part`)).toBe(false);
});

test("an interrupted copy does not count as a disk, and continues later", async () => {
  await makeVolume(source, 10, { 0: randomBytes(10 * chunkBytes) });
  await expect(receive(breaksAfter(6))).rejects.toThrow("the connection is lost");
  expect(existsSync(target)).toBe(false);
  expect(await receive()).toMatchObject({ sent: 4 * chunkBytes });
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
});

test("damaged chunks of an interrupted copy are sent again", async () => {
  await makeVolume(source, 4, { 0: randomBytes(4 * chunkBytes) });
  await expect(receive(breaksAfter(3))).rejects.toThrow();
  const part = await open(`${target}.part`, "r+");
  await part.write(Buffer.from("damage"), 0, 6, chunkBytes + 17);
  await part.close();
  expect(await receive()).toMatchObject({ sent: 2 * chunkBytes });
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
});

test("a copy over an older disk needs only the changed chunks, and the older disk stays until the copy is complete", async () => {
  const data = randomBytes(8 * chunkBytes);
  await makeVolume(target, 8, { 0: data });
  await makeVolume(source, 8, { 0: data, 3: randomBytes(10), 5: Buffer.alloc(chunkBytes) });
  await expect(receive(breaksAfter(1))).rejects.toThrow();
  expect(readFileSync(target).equals(data)).toBe(true);
  expect(await receive()).toMatchObject({ sent: 0 });
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
});

test("chunks that are damaged, missing or misplaced in transit are detected", async () => {
  await makeVolume(source, 3, { 0: randomBytes(3 * chunkBytes) });
  const damage: ((piece: VolumePiece) => VolumePiece | null)[] = [
    (piece) => (piece.kind === "chunk" ? { ...piece, data: Buffer.from(piece.data).fill(1, 9, 10) } : piece),
    (piece) => (piece.kind === "chunk" ? { ...piece, data: piece.data.subarray(1) } : piece),
    (piece) => (piece.kind === "chunk" && piece.place === 1 ? null : piece),
    (piece) => (piece.kind === "chunk" ? { ...piece, place: piece.place + 1 } : piece),
    (piece) => (piece.kind === "end" ? null : piece),
  ];
  for (const change of damage) {
    await expect(receive(changed(change))).rejects.toThrow(/damaged|stopped before the end/);
    expect(existsSync(target)).toBe(false);
  }
  await receive();
  expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
});

test("a copy that fails repeatedly at the same place reports no progress, and its error says where the intact disk is", async () => {
  // Zeros that were written count for the length of a section.
  const written = { 0: Buffer.alloc(256 * chunkBytes), 1: randomBytes(2 * chunkBytes) };
  await makeVolume(source, 260, { ...written, 257: randomBytes(3 * chunkBytes) });
  const damages = changed((piece) =>
    piece.kind === "chunk" && piece.place === 258 ? { ...piece, data: Buffer.alloc(chunkBytes, 1) } : piece,
  );
  const seen: VolumeProgress[] = [];
  const attempt = () => receiveVolume({ path: target, ask: damages, onProgress: (progress) => seen.push(progress) });
  const refusal = {
    message: "the disk arrived damaged at 258 MiB",
    place: { next: expect.stringContaining("The disk itself is unchanged") },
  };
  await expect(attempt()).rejects.toMatchObject(refusal);
  await expect(attempt()).rejects.toMatchObject(refusal);
  const whole = { bytes: 256 * chunkBytes, total: 260 * chunkBytes };
  expect(seen).toEqual([2, 4, 0, 0].map((sent) => ({ ...whole, sent: sent * chunkBytes })));
});

test("a read error of the source is reported as DISK_FAILED with its place", async () => {
  const read = async (chunkIndex: number): Promise<Buffer> => {
    if (chunkIndex === 1) throw new Error("EIO: i/o error, read");
    return Buffer.alloc(chunkBytes);
  };
  const broken = (request: SectionRequest) => sectionOf({ read }, 3 * chunkBytes, request);
  await expect(receive(broken)).rejects.toMatchObject({
    code: "DISK_FAILED",
    message: "the disk cannot be read at 1 MiB: EIO: i/o error, read",
    place: { next: expect.stringMatching(/stays on its worker.*older copy/) },
  });
});

test("a copy without enough free space leaves no file, and does not change the source", async () => {
  const data = randomBytes(3 * chunkBytes);
  await makeVolume(source, 300, { 0: data, 299: data.subarray(0, 10) });
  let free = 70 * chunkBytes;
  const freeBytes = async (): Promise<number> => (free -= 5 * chunkBytes);
  await expect(receiveVolume({ path: target, ask, freeBytes })).rejects.toMatchObject({ code: "DISK_FULL" });
  expect([target, `${target}.part`].filter((file) => existsSync(file))).toEqual([]);
  expect(readFileSync(source).subarray(0, data.length).equals(data)).toBe(true);
});

test("if the file system of the copy fails, the error says where, and that the disk itself is unchanged", async () => {
  const data = randomBytes(2 * chunkBytes);
  await makeVolume(source, 2, { 0: data });
  const handle = await open(source);
  const broken = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, "write").mockImplementation(() => {
    throw Object.assign(new Error("EIO: i/o error, write"), { code: "EIO", syscall: "write" });
  });
  await handle.close();
  await expect(receive().finally(() => broken.mockRestore())).rejects.toMatchObject({
    code: "DISK_FAILED",
    message: `the copy of the disk cannot be stored in ${dirname(root)}: EIO: i/o error, write`,
    place: { next: expect.stringMatching(/^The disk itself is unchanged.*move the VM to another worker/) },
  });
  expect([target, `${target}.part`].filter((file) => existsSync(file))).toEqual([]);
  expect(readFileSync(source).equals(data)).toBe(true);
});

test("a copy does not replace an older one if the source has come into use meanwhile", async () => {
  const older = randomBytes(chunkBytes);
  await makeVolume(target, 1, { 0: older });
  await makeVolume(source, 2, { 0: randomBytes(2 * chunkBytes) });
  let asked = 0;
  const from: typeof ask = (request) => {
    if (++asked > 2) throw new Error("the VM has started again");
    return readSection(source, request);
  };
  await expect(receive(from)).rejects.toThrow("the VM has started again");
  expect(readFileSync(target).equals(older)).toBe(true);
});

test("a missing source is an error, and creates no empty disk", async () => {
  await expect(receive()).rejects.toMatchObject({ code: "NOT_FOUND" });
  expect(existsSync(target)).toBe(false);
});

const content = fc.record({
  bytes: fc.integer({ min: 0, max: 5 * chunkBytes }),
  written: fc.array(
    fc.record({ at: fc.nat(5 * chunkBytes), length: fc.integer({ min: 1, max: 300_000 }), value: fc.nat(255) }),
    {
      maxLength: 4,
    },
  ),
});

function diskOf({ bytes, written }: typeof content extends fc.Arbitrary<infer T> ? T : never): Buffer {
  const disk = Buffer.alloc(bytes);
  for (const { at, length, value } of written) disk.fill(value, Math.min(at, bytes), Math.min(at + length, bytes));
  return disk;
}

property.prop([content, fc.option(content), fc.array(fc.nat(4), { maxLength: 3 })], { numRuns: 25 })(
  "a copy equals its source after any interruptions and over any older disk",
  async (disk, older, interruptions) => {
    writeFileSync(source, diskOf(disk));
    rmSync(target, { force: true });
    if (older !== null) writeFileSync(target, diskOf(older));
    for (const chunks of interruptions) await receive(breaksAfter(chunks)).catch(() => undefined);
    await receive();
    expect(readFileSync(target).equals(readFileSync(source))).toBe(true);
    truncateSync(source, 0);
  },
);
