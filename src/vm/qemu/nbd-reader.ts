/**
 * Reads a block device that QEMU exports over a Unix socket, by the NBD protocol (doc/proto.md of its project). It
 * knows only what is needed for this: the handshake with an export name, and one read at a time.
 */

import { once } from "node:events";
import type { Socket } from "node:net";

import { UserError } from "../../base/errors.ts";

const optionMagic = Buffer.from("IHAVEOPT");
const requestMagic = 0x25609513;
const replyMagic = 0x67446698;
/** Client flags: fixed newstyle handshake, no zeros after it. */
const handshakeFlags = 3;
const exportNameOption = 1;
const headerBytes = 16;
/** Maximum time for one read. Nobody can release the volume while a read is in progress. */
const answerMs = 60_000;

export class NbdReader {
  readonly #socket: Socket;
  readonly #pieces: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);
  #size = 0;

  private constructor(socket: Socket) {
    this.#socket = socket;
    this.#pieces = socket[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  }

  /** `socket` is connecting or connected. */
  static async open(socket: Socket, name: string): Promise<NbdReader> {
    if (socket.connecting) await once(socket, "connect");
    const reader = new NbdReader(socket);
    const greeting = await reader.#readBytes(18);
    if (!greeting.subarray(8, 16).equals(optionMagic)) throw broken("it does not use NBD");
    const option = Buffer.alloc(4 + 16);
    option.writeUInt32BE(handshakeFlags, 0);
    optionMagic.copy(option, 4);
    option.writeUInt32BE(exportNameOption, 12);
    option.writeUInt32BE(name.length, 16);
    socket.write(Buffer.concat([option, Buffer.from(name)]));
    reader.#size = Number((await reader.#readBytes(10)).readBigUInt64BE(0));
    return reader;
  }

  /** Size of the device in bytes. */
  get size(): number {
    return this.#size;
  }

  /** Reads a range by requests of at most `partBytes`, which are sent at once. Their replies come in any order. */
  async read(position: number, length: number, partBytes: number): Promise<Buffer> {
    const offsets = Array.from({ length: Math.ceil(length / partBytes) }, (_, part) => part * partBytes);
    const lengthAt = (offset: number): number => Math.min(partBytes, length - offset);
    this.#socket.write(Buffer.concat(offsets.map((offset) => requestOf(offset, position + offset, lengthAt(offset)))));
    const timer = setTimeout(() => this.#socket.destroy(broken("it does not answer")), answerMs);
    const data = Buffer.allocUnsafe(length);
    try {
      for (const open = new Set(offsets); open.size > 0;) {
        const header = await this.#readBytes(headerBytes);
        const offset = Number(header.readBigUInt64BE(8));
        if (header.readUInt32BE(0) !== replyMagic || !open.delete(offset)) throw broken("its answer is malformed");
        const error = header.readUInt32BE(4);
        if (error !== 0) throw broken(`error ${error} at byte ${position + offset}`);
        await this.#readInto(data.subarray(offset, offset + lengthAt(offset)));
      }
      return data;
    } catch (error) {
      // A later read must not take the remaining replies for its own.
      this.#rest = Buffer.alloc(0);
      this.close();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  async #readBytes(length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    await this.#readInto(bytes);
    return bytes;
  }

  async #readInto(target: Buffer): Promise<void> {
    for (let done = 0; done < target.length;) {
      if (this.#rest.length === 0) {
        const next = await this.#pieces.next();
        if (next.done === true) throw broken("it closed the connection");
        this.#rest = next.value;
      }
      const copied = this.#rest.copy(target, done);
      this.#rest = this.#rest.subarray(copied);
      done += copied;
    }
  }
}

/** The reply to a request names its `cookie`. */
function requestOf(cookie: number, position: number, length: number): Buffer {
  const request = Buffer.alloc(28);
  request.writeUInt32BE(requestMagic, 0);
  request.writeBigUInt64BE(BigInt(cookie), 8);
  request.writeBigUInt64BE(BigInt(position), 16);
  request.writeUInt32BE(length, 24);
  return request;
}

function broken(why: string): UserError {
  return new UserError("DRIVER_FAILED", `QEMU does not send the disk: ${why}`);
}
