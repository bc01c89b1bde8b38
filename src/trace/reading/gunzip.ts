/**
 * Synchronous decompression of gzip in pieces. Traces are read synchronously, and `node:zlib` has no synchronous
 * stream. A file may contain several gzip streams.
 */

import {
  Z_BUF_ERROR,
  Z_NO_FLUSH,
  Z_OK,
  Z_STREAM_END,
  ZStream,
  zlibInflate,
  zlibInflateInit2,
  zlibInflateReset,
} from "pako";

/** Thrown if the compressed data is damaged or incomplete. */
export class CompressionFault extends Error {}

/** The message of the fault of a file that was cut off. */
export const missingEnd = "its end is missing";

/** Returns the next bytes of the compressed file, or none at its end. */
export type NextBytes = () => Uint8Array;

/** The largest window size. Adding 16 selects gzip with checksums as the only format. */
const windowBits = 15 + 16;
const pieceBytes = 64 * 1024;

/**
 * Returns whether a file with these first two bytes is compressed. A file that was cut off after the first byte of gzip
 * counts as compressed.
 */
export function isGzip(first: number | undefined, second: number | undefined): boolean {
  return first === 0x1f && (second === 0x8b || second === undefined);
}

export class Gunzip {
  readonly #nextBytes: NextBytes;
  readonly #stream = new ZStream();
  readonly #piece = new Uint8Array(pieceBytes);
  #isInStream = false;

  constructor(nextBytes: NextBytes) {
    this.#nextBytes = nextBytes;
    zlibInflateInit2(this.#stream, windowBits);
    this.#stream.output = this.#piece;
  }

  /**
   * Returns the next piece, which is valid until the next call, or an empty buffer at the end of the file. Throws
   * `CompressionFault` if the file is damaged.
   */
  next(): Buffer {
    const stream = this.#stream;
    stream.next_out = 0;
    stream.avail_out = pieceBytes;
    while (stream.avail_out > 0 && this.#hasInput()) {
      this.#isInStream = true;
      const status = zlibInflate(stream, Z_NO_FLUSH);
      if (status === Z_STREAM_END) {
        this.#isInStream = false;
        zlibInflateReset(stream);
      } else if (status !== Z_OK && status !== Z_BUF_ERROR)
        throw new CompressionFault(stream.msg || "it cannot be read");
    }
    return Buffer.from(this.#piece.buffer, 0, stream.next_out);
  }

  #hasInput(): boolean {
    const stream = this.#stream;
    if (stream.avail_in > 0) return true;
    stream.input = this.#nextBytes();
    stream.next_in = 0;
    stream.avail_in = stream.input.length;
    if (stream.avail_in === 0 && this.#isInStream) throw new CompressionFault(missingEnd);
    return stream.avail_in > 0;
  }
}
