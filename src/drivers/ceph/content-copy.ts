/** Gives an image new content. It writes only the chunks that differ, so that snapshots keep sharing all others. */

import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";

import { chunkBytes, ChunkReader, nextDataIn, isZero } from "../disks/volumes/chunk-reader.ts";
import { damaged } from "../images/image-store.ts";
import type { CopyOptions } from "../disks/snapshots/volume-snapshots.ts";
import type { ImageDisk } from "../disks/volumes/volume-store.ts";
import { type ChunkSource, readChunk } from "../disks/volumes/volume-transfer.ts";
import type { ChunkSet } from "./chunk-set.ts";
import type { Segment } from "./content-plan.ts";
import type { ImageWriter } from "./image-writer.ts";

export interface ContentSource extends ChunkSource {
  readonly bytes: number;
  /** The chunks that may have data, if they are known. */
  readonly data?: ChunkSet;
  /** The chunks in which the source may differ from the image, if known. */
  readonly differing?: ChunkSet;
}

const noSource: ContentSource = { bytes: 0, read: () => Promise.resolve(Buffer.alloc(0)) };

/** Resolves when the segments are durable. */
export async function copySegments(
  source: ContentSource,
  target: ImageWriter,
  segments: readonly Segment[],
  { onBytes, signal }: CopyOptions,
): Promise<void> {
  const writer = new ChunkWriter(target);
  const total = await target.size();
  for (const segment of segments) {
    const { offsetMib, diskMib, fromMib } = segment;
    const next = candidatesOf(segment, source, target.data);
    for (
      let chunkIndex = await next(offsetMib);
      chunkIndex < offsetMib + diskMib;
      chunkIndex = await next(chunkIndex + 1)
    ) {
      signal?.throwIfAborted();
      const from = fromMib === null ? null : fromMib + chunkIndex - offsetMib;
      await writer.put(chunkIndex, from === null ? null : await readChunk(source, from, source.bytes));
      onBytes((chunkIndex + 1) * chunkBytes, total);
    }
  }
  await writer.flush();
  onBytes(total, total);
}

/** Copies the disk of an image to `offsetMib`. Throws `IMAGE_DAMAGED` if it does not have its hash. */
export async function copyImageDisk(
  { path, sha256 }: ImageDisk,
  target: ImageWriter,
  offsetMib: number,
): Promise<void> {
  const { size: bytes } = await stat(path);
  const hash = createHash("sha256");
  const reader = await ChunkReader.open(path);
  // Nothing is known about this source, so each chunk is read, in order.
  const read: ChunkSource["read"] = async (chunkIndex, total) => {
    const chunk = await reader.read(chunkIndex, total);
    hash.update(chunk);
    return chunk;
  };
  const segment = { offsetMib, diskMib: Math.ceil(bytes / chunkBytes), fromMib: 0 };
  await copySegments({ bytes, read }, target, [segment], { onBytes: () => undefined }).finally(() => reader.close());
  const found = hash.digest("hex");
  if (found !== sha256) throw damaged(sha256, `its content is sha256:${found}`);
}

export function clearSegments(target: ImageWriter, segments: readonly Segment[]): Promise<void> {
  return copySegments(noSource, target, segments, { onBytes: () => undefined });
}

/** Returns a function that finds the next chunk of the image that may need a change. So holes cost nothing. */
function candidatesOf(
  { offsetMib, diskMib, fromMib }: Segment,
  source: ContentSource,
  present: ChunkSet,
): (chunkIndex: number) => number | Promise<number> {
  const { data, differing } = source;
  // The sets are searched again only behind their last result, so that a long hole is searched once.
  const cached = (set: ChunkSet, shift = 0): ((chunkIndex: number) => number) => {
    let found = -1;
    return (chunkIndex) => (found >= chunkIndex ? found : (found = set.next(chunkIndex + shift) - shift));
  };
  const nextPresent = cached(present);
  if (fromMib === null) return nextPresent;
  if (fromMib === offsetMib && differing !== undefined) return cached(differing);
  const shift = fromMib - offsetMib;
  const nextData =
    data === undefined
      ? async (chunkIndex: number) => (await nextDataIn(source, chunkIndex + shift, fromMib + diskMib)) - shift
      : cached(data, shift);
  return async (chunkIndex) => Math.min(nextPresent(chunkIndex), await nextData(chunkIndex));
}

class ChunkWriter {
  readonly #target: ImageWriter;
  readonly #present = Buffer.alloc(chunkBytes);
  /** Ceph frees an object only if one request covers it. So neighbouring chunks of zeros are collected. */
  #zeros = { first: 0, end: 0 };

  constructor(target: ImageWriter) {
    this.#target = target;
  }

  /** `data` may be shorter than a chunk; the rest is zeros. */
  async put(chunkIndex: number, data: Buffer | null): Promise<void> {
    const hasData = this.#target.data.has(chunkIndex);
    if (data === null || isZero(data)) return hasData ? this.#clear(chunkIndex) : undefined;
    const chunk = data.length === chunkBytes ? data : Buffer.concat([data], chunkBytes);
    if (hasData) await this.#target.read(this.#present, chunkIndex * chunkBytes);
    if (!hasData || !chunk.equals(this.#present)) await this.#target.write(chunk, chunkIndex * chunkBytes);
  }

  async flush(): Promise<void> {
    await this.#writeZeros();
    await this.#target.flush();
  }

  async #clear(chunkIndex: number): Promise<void> {
    if (chunkIndex !== this.#zeros.end) {
      await this.#writeZeros();
      this.#zeros.first = chunkIndex;
    }
    this.#zeros.end = chunkIndex + 1;
  }

  async #writeZeros(): Promise<void> {
    const { first, end } = this.#zeros;
    await this.#target.writeZeros(first * chunkBytes, (end - first) * chunkBytes);
    this.#zeros = { first: end, end };
  }
}
