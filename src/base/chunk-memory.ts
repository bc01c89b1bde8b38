/**
 * Memory for chunks of disks, which is used again. New memory of this size would cost more than all other steps of a
 * copy together, because the kernel provides it page by page and clears it. Buffers that wait for the garbage
 * collector cost even more: V8 collects its whole heap for about each 64 MiB of them.
 */

/** A chunk of 1 MiB together with the other fields of its message. */
const blockBytes = 1024 * 1024 + 4096;
/** A smaller buffer is not worth a block. */
const leastBytes = 32 * 1024;
/** Number of free blocks that are kept. A backup or a restore has fewer in use at once. */
const mostFree = 16;

const free: ArrayBuffer[] = [];
const taken = new WeakSet<ArrayBufferLike>();

/** Returns a buffer with any content. */
export function takeMemory(bytes: number): Buffer<ArrayBuffer> {
  if (bytes < leastBytes || bytes > blockBytes) return Buffer.allocUnsafe(bytes);
  const block = free.pop() ?? (Buffer.allocUnsafeSlow(blockBytes).buffer as ArrayBuffer);
  taken.add(block);
  return Buffer.from(block, 0, bytes);
}

/**
 * Returns the underlying memory of this buffer to the pool. The caller must ensure that nothing else uses it. Has no
 * effect on memory that is not from the pool, that was returned already, or after `keepMemory`.
 */
export function returnMemory({ buffer }: Uint8Array): void {
  if (taken.delete(buffer) && free.length < mostFree) free.push(buffer as ArrayBuffer);
}

/** Makes sure that the memory of this buffer is not used again, because several users have parts of it. */
export function keepMemory({ buffer }: Uint8Array): void {
  taken.delete(buffer);
}

/**
 * Frees a buffer that zlib, a cipher or a socket has allocated, without waiting for the garbage collector. Nothing may
 * use its memory any more; all views of it become empty. Has no effect on a part of the pool of Node.js.
 */
export function freeMemory({ buffer, length }: Uint8Array): void {
  const isAlone = length === buffer.byteLength || buffer.byteLength > 2 * Buffer.poolSize;
  if (isAlone && length > 0) (buffer as ArrayBuffer).transfer(0);
}
