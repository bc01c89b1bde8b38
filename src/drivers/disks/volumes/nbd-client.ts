/**
 * Uses a block device that QEMU exports over a Unix socket, by the NBD protocol (doc/proto.md of its project). It
 * implements only the handshake with an export name, reads, writes, and the block status of a dirty bitmap. One call
 * runs at a time.
 */

import { once } from "node:events";
import type { Socket } from "node:net";

import { freeMemory } from "../../../base/chunk-memory.ts";
import { UserError } from "../../../base/errors.ts";
import { hangMs } from "../../../base/time-limits.ts";

const optionMagic = Buffer.from("IHAVEOPT");
const requestMagic = 0x25609513;
const replyMagic = 0x67446698;
/** Client flags: fixed newstyle handshake, no zeros after it. */
const handshakeFlags = 3;
const options = { exportName: 1, structuredReplies: 8, metaContext: 10 } as const;
const optionReplies = { done: 1, metaContext: 4 } as const;
const commands = { read: 0, write: 1, flush: 3, writeZeros: 6, blockStatus: 7 } as const;
const structuredMagic = 0x668e33ef;
const lastChunkFlag = 1;
const blockStatusChunk = 5;
/** Maximum bytes that one block status request covers, and maximum size of its reply. */
const statusRangeBytes = 2 ** 31;
const statusAnswerBytes = 1024 * 1024;
/** Number of block status requests in flight: on a busy machine, each round trip waits for a processor. */
const mostOpenStatuses = 256;
const headerBytes = 16;
/** So many writes may wait for their replies, so that the latency of a remote storage does not limit a copy. */
const mostOpenWrites = 8;
const mostZeroBytes = 64 * 1024 * 1024;

interface Range {
  readonly position: number;
  readonly length: number;
}

export interface NbdOptions {
  /** With a metadata context, the client serves only `flaggedRanges`. */
  readonly context?: string;
  /** The longest silence of the server. */
  readonly timeoutMs?: number;
  /** Makes the error for a reason such as "it does not answer". */
  readonly failure?: (why: string) => Error;
}

export class NbdClient {
  readonly #socket: Socket;
  readonly #pieces: AsyncIterator<Buffer>;
  /** The latest bytes from the socket, and the part of them that is still unread. */
  #piece: Buffer = Buffer.alloc(0);
  #rest = this.#piece;
  #size = 0;
  readonly #timeoutMs: number;
  readonly #failure: (why: string) => Error;
  #openWrites = 0;

  private constructor(socket: Socket, { timeoutMs = hangMs, failure = broken }: NbdOptions) {
    this.#timeoutMs = timeoutMs;
    this.#failure = failure;
    this.#socket = socket;
    this.#pieces = socket[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  }

  /** `socket` is connecting or connected. */
  static async open(socket: Socket, name: string, settings: NbdOptions = {}): Promise<NbdClient> {
    if (socket.connecting) await once(socket, "connect");
    const client = new NbdClient(socket, settings);
    const greeting = await client.#readBytes(18);
    if (!greeting.subarray(8, 16).equals(optionMagic)) throw client.#failure("it does not use NBD");
    socket.write(wordOf(handshakeFlags));
    if (settings.context !== undefined) await client.#chooseContext(name, settings.context);
    socket.write(optionOf(options.exportName, Buffer.from(name)));
    client.#size = Number((await client.#readBytes(10)).readBigUInt64BE(0));
    return client;
  }

  async #chooseContext(name: string, context: string): Promise<void> {
    const counted = (text: string): Buffer => Buffer.concat([wordOf(text.length), Buffer.from(text)]);
    this.#socket.write(optionOf(options.structuredReplies, Buffer.alloc(0)));
    await this.#expectReply(optionReplies.done);
    this.#socket.write(optionOf(options.metaContext, Buffer.concat([counted(name), wordOf(1), counted(context)])));
    await this.#expectReply(optionReplies.metaContext);
    await this.#expectReply(optionReplies.done);
  }

  async #expectReply(type: number): Promise<void> {
    const header = await this.#readBytes(20);
    if (header.readUInt32BE(12) !== type) throw this.#failure("it refuses an option");
    await this.#readBytes(header.readUInt32BE(16));
  }

  /** Returns the ranges of the whole device whose lowest flag is set in the context, in any order. */
  async *flaggedRanges(): AsyncGenerator<Range> {
    const rests: Range[] = [];
    for (let next = 0; next < this.#size || rests.length > 0;) {
      const asked = rests.splice(0);
      for (; next < this.#size && asked.length < mostOpenStatuses; next += statusRangeBytes)
        asked.push({ position: next, length: Math.min(statusRangeBytes, this.#size - next) });
      const requests = asked.map(({ position, length }, at) => requestOf(at, position, length, commands.blockStatus));
      this.#socket.write(Buffer.concat(requests));
      for (const open = new Map(asked.entries()); open.size > 0;) {
        const rest = yield* this.#readStatus(open);
        if (rest.length > 0) rests.push(rest);
      }
    }
  }

  /**
   * Yields the flagged ranges of one reply, and removes its request from `open`, whose keys are the cookies. A reply
   * may cover more or less than was asked. Returns the requested range that the reply does not cover.
   */
  async *#readStatus(open: Map<number, Range>): AsyncGenerator<Range, Range> {
    const header = await this.#readBytes(20);
    const cookie = Number(header.readBigUInt64BE(8));
    const bytes = header.readUInt32BE(16);
    const asked = open.get(cookie);
    const isStatus = header.readUInt32BE(0) === structuredMagic && header.readUInt16BE(6) === blockStatusChunk;
    const hasExtents = bytes % 8 === 4 && bytes >= 12 && bytes <= statusAnswerBytes;
    if (asked === undefined || !isStatus || !hasExtents || header.readUInt16BE(4) !== lastChunkFlag)
      throw this.#failure("its answer is malformed");
    open.delete(cookie);
    // The id of the context, then length and flags of each extent.
    const extents = await this.#readBytes(bytes);
    const end = asked.position + asked.length;
    let { position } = asked;
    for (let at = 4; at < bytes && position < end; at += 8) {
      const length = Math.min(extents.readUInt32BE(at), end - position);
      if (length === 0) throw this.#failure("its answer is malformed");
      if ((extents.readUInt32BE(at + 4) & 1) === 1) yield { position, length };
      position += length;
    }
    return { position, length: end - position };
  }

  /** Size of the device in bytes. */
  get size(): number {
    return this.#size;
  }

  /**
   * Fills `data` from `position`, and returns it. The requests have at most `partBytes`, and are sent at once. Their
   * replies come in any order.
   */
  async read(data: Buffer, position: number, partBytes: number): Promise<Buffer> {
    const { length } = data;
    await this.#awaitWrites(0);
    const offsets = Array.from({ length: Math.ceil(length / partBytes) }, (_, part) => part * partBytes);
    const lengthAt = (offset: number): number => Math.min(partBytes, length - offset);
    this.#socket.write(Buffer.concat(offsets.map((offset) => requestOf(offset, position + offset, lengthAt(offset)))));
    try {
      for (const open = new Set(offsets); open.size > 0;) {
        const header = await this.#readBytes(headerBytes);
        const offset = Number(header.readBigUInt64BE(8));
        if (header.readUInt32BE(0) !== replyMagic || !open.delete(offset))
          throw this.#failure("its answer is malformed");
        const error = header.readUInt32BE(4);
        if (error !== 0) throw this.#failure(`error ${error} at byte ${position + offset}`);
        await this.#readInto(data.subarray(offset, offset + lengthAt(offset)));
      }
      return data;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * May resolve before the write is done; a later call then reports its failure. Writes that overlap need a flush
   * between them.
   */
  write(data: Uint8Array, position: number): Promise<void> {
    return this.#send(Buffer.concat([requestOf(position, position, data.length, commands.write), data]));
  }

  /** Like `write`. The server frees the range if it can. */
  async writeZeros(position: number, length: number): Promise<void> {
    for (let at = position; at < position + length; at += mostZeroBytes)
      await this.#send(requestOf(at, at, Math.min(mostZeroBytes, position + length - at), commands.writeZeros));
  }

  /** Makes all earlier writes durable. The protocol promises that only for those that the server has answered. */
  async flush(): Promise<void> {
    await this.#awaitWrites(0);
    await this.#send(requestOf(0, 0, 0, commands.flush));
    await this.#awaitWrites(0);
  }

  #send(request: Buffer): Promise<void> {
    if (this.#socket.destroyed) return Promise.reject(this.#failure("the connection is closed"));
    this.#socket.write(request);
    this.#openWrites += 1;
    return this.#awaitWrites(mostOpenWrites - 1);
  }

  /** The cookie of a write is its position. */
  async #awaitWrites(mostOpen: number): Promise<void> {
    try {
      for (; this.#openWrites > mostOpen; this.#openWrites -= 1) {
        const header = await this.#readBytes(headerBytes);
        if (header.readUInt32BE(0) !== replyMagic) throw this.#failure("its answer is malformed");
        const error = header.readUInt32BE(4);
        if (error !== 0) throw this.#failure(`error ${error} at byte ${header.readBigUInt64BE(8)}`);
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    // A later call must not take the remaining replies for its own.
    this.#rest = Buffer.alloc(0);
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
        // Reads need a timeout, because the volume cannot be released while one is in progress.
        const timer = setTimeout(() => this.#socket.destroy(this.#failure("it does not answer")), this.#timeoutMs);
        const next = await this.#pieces.next().finally(() => clearTimeout(timer));
        if (next.done === true) throw this.#failure("it closed the connection");
        // Nothing else refers to what the socket has read.
        if (this.#piece.length === this.#piece.buffer.byteLength) freeMemory(this.#piece);
        this.#rest = this.#piece = next.value;
      }
      const copied = this.#rest.copy(target, done);
      this.#rest = this.#rest.subarray(copied);
      done += copied;
    }
  }
}

function wordOf(value: number): Buffer {
  const word = Buffer.alloc(4);
  word.writeUInt32BE(value);
  return word;
}

function optionOf(option: number, data: Buffer): Buffer {
  return Buffer.concat([optionMagic, wordOf(option), wordOf(data.length), data]);
}

/** The reply to a request names its `cookie`. */
function requestOf(cookie: number, position: number, length: number, command: number = commands.read): Buffer {
  const request = Buffer.alloc(28);
  request.writeUInt32BE(requestMagic, 0);
  request.writeUInt16BE(command, 6);
  request.writeBigUInt64BE(BigInt(cookie), 8);
  request.writeBigUInt64BE(BigInt(position), 16);
  request.writeUInt32BE(length, 24);
  return request;
}

function broken(why: string): UserError {
  return new UserError("DRIVER_FAILED", `QEMU does not send the disk: ${why}`);
}
