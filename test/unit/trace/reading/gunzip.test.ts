/** Everything that `node:zlib` compresses can be read. Damaged data is detected. */

import { constants, crc32, gunzipSync, gzipSync } from "node:zlib";
import { fc, test } from "@fast-check/vitest";
import { expect } from "vitest";
import { CompressionFault, Gunzip } from "../../../../src/trace/reading/gunzip.ts";
import { sampleBytes } from "../../../seeds.ts";

/** Decompresses `file`, which is read in chunks of `chunk` bytes. */
function gunzip(file: Buffer, chunk = 1000): Buffer {
  let at = 0;
  const gunzip = new Gunzip(() => file.subarray(at, (at += chunk)));
  const pieces: Buffer[] = [];
  for (let piece = gunzip.next(); piece.length > 0; piece = gunzip.next()) pieces.push(Buffer.from(piece));
  return Buffer.concat(pieces);
}

/** Returns text with repetitions at short and long distances, longer than one piece. */
function text(bytes: number, seed: number): Buffer {
  const words = Array.from({ length: 300 }, (_, at) => `word-${(at * seed) % 7919}${"x".repeat(at % 40)} `);
  let result = "";
  for (let at = seed; result.length < bytes; at = (at * 48271) % 2147483647) result += words[at % words.length]!;
  return Buffer.from(result.slice(0, bytes));
}

const { Z_DEFAULT_STRATEGY, Z_FILTERED, Z_HUFFMAN_ONLY, Z_RLE, Z_FIXED } = constants;
const options = fc.record({
  level: fc.integer({ min: 0, max: 9 }),
  strategy: fc.constantFrom(Z_DEFAULT_STRATEGY, Z_FILTERED, Z_HUFFMAN_ONLY, Z_RLE, Z_FIXED),
  memLevel: fc.integer({ min: 1, max: 9 }),
  windowBits: fc.integer({ min: 9, max: 15 }),
});

test.prop([fc.uint8Array({ maxLength: 3000 }), options, fc.integer({ min: 1, max: 50 })])(
  "any data is decompressed, with any compression settings and chunk sizes",
  (bytes, how, chunk) => {
    expect(gunzip(gzipSync(bytes, how), chunk).equals(bytes)).toBe(true);
  },
);

test.prop([fc.integer({ min: 1, max: 400_000 }), fc.integer({ min: 1, max: 2 ** 30 }), options], { numRuns: 60 })(
  "text that is longer than the window",
  (length, seed, how) => {
    const bytes = text(length, seed);
    expect(gunzip(gzipSync(bytes, how)).equals(bytes)).toBe(true);
  },
);

test("bytes that cannot be compressed, and the longest repetition", () => {
  for (const bytes of [sampleBytes(300_000), Buffer.alloc(1_000_000, "a"), Buffer.alloc(0)])
    expect(gunzip(gzipSync(bytes)).equals(bytes)).toBe(true);
});

test("several streams in one file, also empty ones, and a header with a name, a comment and a checksum", () => {
  const one = gzipSync("one");
  const other = gzipSync("other");
  expect(gunzip(Buffer.concat([one, gzipSync(""), other]), 1).toString()).toBe("oneother");
  const header = Buffer.from(one.subarray(0, 10));
  header[3] = 2 + 4 + 8 + 16;
  const described = Buffer.concat([header, Buffer.from([2, 0, 7, 7]), Buffer.from("name\0comment\0")]);
  const checksum = Buffer.alloc(2);
  checksum.writeUInt16LE(crc32(described) & 0xffff);
  const named = Buffer.concat([described, checksum, one.subarray(10)]);
  expect(gunzip(named).toString()).toBe("one");
});

test("every truncated file is refused, and every flipped bit that the decompressor of Node.js notices", () => {
  const file = gzipSync(text(3000, 5));
  for (let length = 1; length < file.length; length++)
    expect(() => gunzip(file.subarray(0, length)), `${length}`).toThrow(CompressionFault);
  for (let bit = 0; bit < file.length * 8; bit++) {
    const flipped = Buffer.from(file);
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    let refused = false;
    try {
      gunzipSync(flipped);
    } catch {
      refused = true;
    }
    if (refused) expect(() => gunzip(flipped), `bit ${bit}`).toThrow(CompressionFault);
    else expect(gunzip(flipped).equals(text(3000, 5)), `bit ${bit}`).toBe(true);
  }
});
