/**
 * Blocks that a guest numbers, writes and flushes one after another, and the check that a disk has all of them. Each
 * writer has its own area of the disk, in which it writes in turns. So a writer that continues after its connection has
 * broken does not disturb the next one.
 */

const blockBytes = 512;
const areaBlocks = 8;
/** Size of the part of the disk that has the areas. */
export const areasMib = 4;
const areaBytes = blockBytes * areaBlocks;
const mostAreas = (areasMib * 1024 * 1024) / areaBytes;
/** A block contains the number of its area multiplied by this, plus its own number. */
const perArea = 1_000_000;
/** Separates the blocks that a writer finds from those that it writes. */
export const foundAll = "all";

export class FlushedBlocks {
  /** The last block of each area that is known to be flushed. */
  readonly #last: number[] = [];

  /** Makes an area for a new writer, and returns its number. */
  newArea(): number {
    if (this.#last.length === mostAreas) throw new Error(`a disk has room for ${mostAreas} writers`);
    return this.#last.push(0) - 1;
  }

  /** Removes the latest area, because its writer has never begun. */
  removeArea(): void {
    this.#last.pop();
  }

  get areas(): number {
    return this.#last.length;
  }

  get total(): number {
    return this.#last.reduce((sum, last) => sum + last, 0);
  }

  /** Adds a block. The writer flushes them in the order of their numbers. */
  add(area: number, block: number): void {
    this.#last[area] = Math.max(this.#last[area] ?? 0, block);
  }

  /** Returns the present state, for a later check. */
  copy(): FlushedBlocks {
    const copy = new FlushedBlocks();
    copy.#last.push(...this.#last);
    return copy;
  }

  /** Returns which flushed block is missing in the content of a disk, or null. */
  missingIn(content: string): string | null {
    const found = new Map<number, number>();
    for (const word of content.split(/[\s\0]+/)) {
      const area = Math.floor(Number(word) / perArea);
      const block = Number(word) % perArea;
      const index = area * areaBlocks + (block % areaBlocks);
      if (word !== "") found.set(index, Math.max(block, found.get(index) ?? 0));
    }
    for (const [area, last] of this.#last.entries()) {
      for (let block = Math.max(1, last - areaBlocks + 1); block <= last; block += 1) {
        const there = found.get(area * areaBlocks + (block % areaBlocks)) ?? 0;
        if (there < block) return `block ${block} of writer ${area} was flushed, and block ${there} is in its place`;
      }
    }
    return null;
  }
}

/** Returns the size of the areas before `area`. */
export function bytesBefore(area: number): number {
  return area * areaBytes;
}

/**
 * Returns a shell script for the guest. It prints the blocks that it finds on the disk, then `foundAll`, then the
 * number of each block that it has written and flushed. It ends when the next writer begins.
 */
export function writerScript(disk: string, area: number): string {
  return `echo ${area} >writer
dd if=${disk} bs=${areaBytes} count=${area} 2>/dev/null | tr -d ' \\000'
echo ${foundAll}
n=0
while read -r last <writer && [ "$last" = ${area} ]; do
  n=$((n + 1))
  printf '%${blockBytes - 1}d\\n' $((${area * perArea} + n)) |
    dd of=${disk} bs=${blockBytes} seek=$((${area * areaBlocks} + n % ${areaBlocks})) conv=notrunc,fsync 2>/dev/null || exit 1
  echo $n
  sleep 0.05
done`;
}
