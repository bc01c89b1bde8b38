/**
 * Pool of buffers for pages that are released after they were sent. V8 would free such buffers only at the next garbage
 * collection, when they might contain most of a large state. The first access to new memory is the most expensive part
 * of a page.
 */

/** Sizes are rounded up to a multiple of this, so that a buffer also fits the next page, which has a similar size. */
const pieceBytes = 128 * 1024;
/** Largest number of unused buffers. */
const mostFree = 8;

export class PageMemory {
  readonly #free: SharedArrayBuffer[] = [];

  /** Returns a buffer of `bytes` bytes. Its content is undefined. */
  allocate(bytes: number): Buffer {
    const at = this.#free.findIndex(({ byteLength }) => byteLength >= bytes);
    const [piece = new SharedArrayBuffer(Math.ceil(bytes / pieceBytes) * pieceBytes)] =
      at < 0 ? [] : this.#free.splice(at, 1);
    return Buffer.from(piece, 0, bytes);
  }

  /** Returns a buffer of `allocate` to the pool. Call it once, when the buffer is no longer read. */
  free(memory: Buffer): void {
    if (this.#free.length < mostFree) this.#free.push(memory.buffer as unknown as SharedArrayBuffer);
  }
}
