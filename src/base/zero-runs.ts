/** Streams of bytes in which a run of zeros is only counted. Most of a raw disk image is zeros. */

/** Either bytes, or a number of zero bytes. */
export interface SparsePiece {
  readonly data?: Uint8Array | undefined;
  readonly zeros?: number | undefined;
}

const zeroBlock = Buffer.alloc(1024 * 1024);

export function isAllZero(data: Uint8Array): boolean {
  for (let start = 0; start < data.length; start += zeroBlock.length) {
    const part = data.subarray(start, start + zeroBlock.length);
    if (Buffer.compare(part, zeroBlock.subarray(0, part.length)) !== 0) return false;
  }
  return true;
}

/** Yields the bytes of the pieces. The caller must not write to them, because all zeros share one buffer. */
export async function* bytesOf(pieces: AsyncIterable<SparsePiece>): AsyncGenerator<Uint8Array> {
  for await (const { data, zeros = 0 } of pieces) {
    if (data !== undefined && data.length > 0) yield data;
    for (let left = zeros; left > 0; left -= zeroBlock.length) yield zeroBlock.subarray(0, left);
  }
}
