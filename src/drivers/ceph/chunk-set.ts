/** A set of the chunks of a volume, such as those that have data. It needs 128 KiB for each TiB. */

import { setImmediate as nextTurn } from "node:timers/promises";

import { Holes } from "../../base/os/holes.ts";
import { chunkBytes } from "../disks/volumes/chunk-reader.ts";

/** The list of a full disk is long, so yield to the event loop after this many extents. */
const extentsPerTurn = 4_096;

export class ChunkSet {
  #bits = new Uint8Array(0);

  /** Returns the chunks that the output of `rbd diff --format json` names, or null if it is not such a list. */
  static async ofDiff(output: string): Promise<ChunkSet | null> {
    const set = new ChunkSet();
    const text = output.trim();
    if (text === "[]") return set;
    const extent = /[[,]\{"offset":(\d+),"length":(\d+),"exists":"?(?:true|false)"?\}/y;
    for (let count = 1; extent.lastIndex === 0 || text.slice(extent.lastIndex) !== "]"; count += 1) {
      const found = extent.exec(text);
      if (found === null) return null;
      set.addBytes(Number(found[1]), Number(found[2]));
      if (count % extentsPerTurn === 0) await nextTurn();
    }
    return set;
  }

  has(chunkIndex: number): boolean {
    return ((this.#bits[Math.floor(chunkIndex / 8)] ?? 0) & (1 << (chunkIndex % 8))) !== 0;
  }

  /** Adds each chunk that has a part of this range. */
  addBytes(position: number, length: number): void {
    const end = Math.ceil((position + length) / chunkBytes);
    if (end > this.#bits.length * 8) {
      const larger = new Uint8Array(Math.max(Math.ceil(end / 8), this.#bits.length * 2));
      larger.set(this.#bits);
      this.#bits = larger;
    }
    for (let chunkIndex = Math.floor(position / chunkBytes); chunkIndex < end; chunkIndex += 1) {
      const at = Math.floor(chunkIndex / 8);
      this.#bits[at] = (this.#bits[at] ?? 0) | (1 << (chunkIndex % 8));
    }
  }

  /** Returns the first chunk of the set from `chunkIndex` on, or Infinity. */
  next(chunkIndex: number): number {
    for (let at = chunkIndex; at < this.#bits.length * 8;) {
      if (this.has(at)) return at;
      at += at % 8 === 0 && this.#bits[at / 8] === 0 ? 8 : 1;
    }
    return Infinity;
  }

  get size(): number {
    let count = 0;
    for (let chunkIndex = this.next(0); chunkIndex < Infinity; chunkIndex = this.next(chunkIndex + 1)) count += 1;
    return count;
  }

  /** Returns all other chunks as holes. */
  holes(): Holes {
    return new Holes(async (from) => {
      const chunkIndex = Math.floor(from / chunkBytes);
      const end = this.next(chunkIndex) * chunkBytes;
      return end > from ? { holes: [[from, end]], until: end } : { holes: [], until: (chunkIndex + 1) * chunkBytes };
    });
  }
}
