/** The receiver of a section learns exactly the sender's content (row D3). */

import { createHash } from "node:crypto";
import { fc, test as property } from "@fast-check/vitest";
import { expect, test } from "vitest";
import {
  type AskSection,
  hashBytes,
  partOf,
  SectionClient,
  sectionIn,
  type SectionRequest,
  type VolumePiece,
} from "../../../../src/base/os/disk-section.ts";
import type { ChunkSource } from "../../../../src/drivers/disks/volumes/chunk-reader.ts";
import { sectionOf } from "../../../../src/drivers/disks/volumes/volume-transfer.ts";

const chunks = 1_500;
/** The value of each chunk that is no hole. A value of 0 is a written chunk of zeros. */
type Disk = ReadonlyMap<number, number>;

const sha256Of = (data: Uint8Array): Uint8Array => new Uint8Array(createHash("sha256").update(data).digest());
const hashesOf = (disk: Disk): Map<number, Uint8Array> =>
  new Map(
    [...disk].filter(([, value]) => value > 0).map(([chunkIndex, value]) => [chunkIndex, sha256Of(Buffer.of(value))]),
  );

/** Its chunks have one byte, which the protocol does not notice. */
function senderOf(disk: Disk): AskSection {
  const source: ChunkSource = {
    read: async (chunkIndex) => Buffer.of(disk.get(chunkIndex) ?? 0),
    nextData: async (from) => Math.min(...[...disk.keys()].filter((chunkIndex) => chunkIndex >= from)),
  };
  return (request) => sectionOf(source, chunks * 2 ** 20, request);
}

async function receive(own: Disk, ask: AskSection): Promise<{ content: Disk; hashes: object; sent: number }> {
  const failures = { damaged: () => new Error("damaged"), brokenOff: () => new Error("broken off") };
  const client = new SectionClient(ask, failures);
  const known = { first: 0, until: chunks, hashes: hashesOf(own) };
  const content = new Map(own);
  const hashes = new Map<number, Uint8Array>();
  let sent = 0;
  for (let first = 0; first < chunks;) {
    const found = await client.fetch(partOf(known, first, chunks), async (piece) => {
      if (piece.kind !== "chunk") return;
      content.set(piece.place, piece.data[0] ?? 0);
      sent += 1;
    });
    for (const [chunkIndex, sha256] of found.hashes) hashes.set(chunkIndex, sha256);
    first = found.until;
  }
  return { content, hashes, sent };
}

const run = fc.tuple(fc.nat(chunks - 1), fc.oneof(fc.constantFrom(1, 255, 256, 257), fc.nat(20)), fc.nat(2));
const anyDisk = fc.array(run, { maxLength: 3 }).map((runs): Disk => {
  const disk = new Map<number, number>();
  for (const [first, count, value] of runs)
    for (let chunkIndex = first; chunkIndex < Math.min(chunks, first + count); chunkIndex += 1)
      disk.set(chunkIndex, value);
  return disk;
});

property.prop([anyDisk, anyDisk], { seed: 1, numRuns: 20 })(
  "exactly the chunks that differ are sent",
  async (disk, own) => {
    const { content, hashes, sent } = await receive(own, senderOf(disk));
    expect(hashesOf(content)).toEqual(hashesOf(disk));
    expect(hashes).toEqual(hashesOf(disk));
    const chunkIndexes = [...new Set([...disk.keys(), ...own.keys()])];
    expect(sent).toBe(
      chunkIndexes.filter((chunkIndex) => (disk.get(chunkIndex) ?? 0) !== (own.get(chunkIndex) ?? 0)).length,
    );
  },
);

test("a receiver of release 0.4.0 gets the hash of all hashes, also of those of holes", async () => {
  const pieces: VolumePiece[] = [];
  for await (const piece of senderOf(new Map([[11, 7]]))({ first: 10, hashes: new Uint8Array(3 * hashBytes) }))
    pieces.push(piece);
  const all = Buffer.concat([new Uint8Array(hashBytes), sha256Of(Buffer.of(7)), new Uint8Array(hashBytes)]);
  expect(pieces.map(({ kind }) => kind)).toEqual(["size", "chunk", "end"]);
  expect(pieces.at(-1)).toMatchObject({ sha256: Buffer.from(sha256Of(all)) });
});

test("an end that is changed in transit skips no data", async () => {
  const disk = new Map(Array.from({ length: 300 }, (_, chunkIndex) => [chunkIndex, 1]));
  const ask: AskSection = async function* (request) {
    for await (const piece of senderOf(disk)(request))
      yield piece.kind === "end" && piece.place === 256 ? { ...piece, place: 1_280 } : piece;
  };
  await expect(receive(new Map(), ask)).rejects.toThrow("damaged");
});

test.for([
  ["a hash is missing", { until: 9, places: [5, 6], hashes: new Uint8Array(hashBytes) }],
  ["a chunk is outside", { until: 9, places: [9], hashes: new Uint8Array(hashBytes) }],
  ["it is empty", { until: 5, places: [], hashes: new Uint8Array(0) }],
] as const)("a request is refused if %s", ([, sparse]) => {
  const request: SectionRequest = { first: 5, hashes: new Uint8Array(0), sparse };
  expect(() => sectionIn(request)).toThrow("malformed");
});
