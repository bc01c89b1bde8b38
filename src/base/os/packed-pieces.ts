/**
 * Packs and unpacks the pieces of a disk, as archives store them and as a restore sends them. The work is done in the
 * thread pool. A result has memory of its own, which the caller can free (`chunk-memory.ts`).
 */

import type { Transform } from "node:stream";
import { constants, createDeflateRaw, createInflateRaw, createZstdCompress, createZstdDecompress } from "node:zlib";
import { fallBack } from "./expected-errors.ts";

export const packings = ["none", "deflate", "zstd"] as const;
export type Packing = (typeof packings)[number];

const pieceLog = 20;
/** The most bytes that a piece has, packed or not. */
export const pieceBytes = 2 ** pieceLog;

/** The output buffer is larger than a piece, so a result lies in one buffer. */
const chunkSize = pieceBytes + 1;
/** Level 3 with smaller tables, which fit into the cache of a processor. */
const zstdParams = {
  [constants.ZSTD_c_compressionLevel]: 3,
  [constants.ZSTD_c_windowLog]: pieceLog,
  [constants.ZSTD_c_hashLog]: 16,
  [constants.ZSTD_c_chainLog]: 15,
};
/** A frame states the size of its window, which the library would otherwise allocate. */
const zstdLimits = { [constants.ZSTD_d_windowLogMax]: pieceLog };

/** Returns null unless the packed form is shorter. */
export async function pack(packing: "deflate" | "zstd", content: Buffer): Promise<Buffer | null> {
  const engine =
    packing === "zstd"
      ? createZstdCompress({ params: zstdParams, pledgedSrcSize: content.length, chunkSize })
      : createDeflateRaw({ level: 1, memLevel: 9, chunkSize });
  return outputOf(engine, content, content.length - 1);
}

/** Returns no bytes if `stored` is malformed, or has more than a piece. The caller must check the hash. */
export async function unpack(packing: Packing, stored: Uint8Array): Promise<Buffer> {
  if (packing === "none") return Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const engine =
    packing === "zstd" ? createZstdDecompress({ params: zstdLimits, chunkSize }) : createInflateRaw({ chunkSize });
  return (await outputOf(engine, stored, pieceBytes).catch(fallBack(null))) ?? Buffer.alloc(0);
}

/**
 * Returns null for an empty output, and for one of more than `mostBytes`. The functions of zlib for whole buffers would
 * copy a result, and leave their buffer to the garbage collector.
 */
function outputOf(engine: Transform, input: Uint8Array, mostBytes: number): Promise<Buffer | null> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer | null>();
  let first: Buffer | undefined;
  let bytes = 0;
  engine.on("data", (part: Buffer) => {
    first ??= part;
    bytes += part.length;
    if (bytes > mostBytes) engine.destroy();
  });
  engine.on("error", reject).on("close", () => {
    resolve(first === undefined || bytes > mostBytes ? null : Buffer.from(first.buffer, first.byteOffset, bytes));
  });
  engine.end(input);
  return promise;
}
