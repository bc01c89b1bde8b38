/** Draws the bytes that one connection sends: interleaved calls and frames of the connection, some of them damaged. */

import { gzipSync } from "node:zlib";
import type { Random } from "../../../src/core/raft/random.ts";
import {
  errorCode,
  flag,
  frameOf,
  frameType,
  headBytes,
  largestPayload,
  largestWindow,
  numberFrame,
  setting,
  settingsFrame,
} from "../../../src/transport/http2/frames.ts";
import { type Field, headerBlock } from "../../../src/transport/http2/header-block.ts";
import { clusterMethods, kvMethods, peerMethods, vmMethods } from "../../../src/transport/messages.generated.ts";
import { requestFields } from "../../unit/transport/http2/raw-client.ts";

interface Call {
  readonly path: string;
  readonly message: Buffer;
  /** grpc-js serves the call. It also serves the others if they are unary and compressed. */
  readonly isRelayed?: true;
}

const empty = Buffer.alloc(0);

const callsOfStrangers: readonly Call[] = [
  { path: "/grpc.health.v1.Health/Check", message: empty },
  { path: "/grpc.health.v1.Health/Watch", message: empty, isRelayed: true },
  { path: clusterMethods.identify.path, message: empty },
];

/** No request of these methods has an address or a program, so no damage can make the daemon dial or start one. */
const calls: readonly Call[] = [
  ...callsOfStrangers,
  { path: kvMethods.put.path, message: kvMethods.put.requestSerialize({ key: "/a", value: "v" }) },
  { path: kvMethods.get.path, message: kvMethods.get.requestSerialize({ key: "k".repeat(40_000) }) },
  { path: kvMethods.list.path, message: kvMethods.list.requestSerialize({ prefix: "/large/" }) },
  {
    path: kvMethods.session.path,
    message: kvMethods.session.requestSerialize({ operation: { kind: "open", value: "random" } }),
  },
  {
    path: kvMethods.watch.path,
    message: kvMethods.watch.requestSerialize({ prefix: "/large/", since: 0, follow: true }),
    isRelayed: true,
  },
  {
    path: clusterMethods.events.path,
    message: clusterMethods.events.requestSerialize({ follow: true }),
    isRelayed: true,
  },
  { path: vmMethods.logs.path, message: vmMethods.logs.requestSerialize({ name: "none" }), isRelayed: true },
  // ServerReflectionRequest { file_containing_symbol: "blixard.v1.Kv" }
  { path: "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", message: Buffer.from("\x22\x0dblixard.v1.Kv") },
  { path: peerMethods.connect.path, message: empty },
  { path: "/blixard.v1.Kv/FromTheFuture", message: empty },
];

const validFields: readonly Field[] = [
  { name: "te", value: "trailers" },
  { name: "grpc-timeout", value: "1m" },
  { name: "grpc-timeout", value: "0n" },
  { name: "grpc-timeout", value: "99999999H" },
  { name: "host", value: "test" },
  { name: "x-bin", value: "no base64, ä" },
  { name: "x", value: "v".repeat(5000) },
];

const wrongFields: readonly Field[] = [
  { name: ":path", value: "/" },
  { name: ":status", value: "200" },
  { name: "Upper", value: "v" },
  { name: "x", value: "a\r\nb" },
  { name: "connection", value: "close" },
  { name: "content-length", value: "7" },
  { name: "content-type", value: "text/html" },
  { name: "grpc-timeout", value: "soon" },
  { name: "grpc-encoding", value: "deflate" },
  { name: "blixard-caller", value: "%" },
  { name: "blixard-for", value: "%" },
  { name: "blixard-secret", value: "guess" },
  { name: "__proto__", value: "v" },
  { name: "x", value: "v".repeat(20_000) },
];

const edgeNumbers = [0, 1, 2, 100, 16_384, 65_535, 2 ** 24, largestWindow - 65_535, largestWindow, 2 ** 32 - 1];

export class RandomFrames {
  /** The streams with calls that grpc-js serves. */
  readonly relayed = new Set<number>();
  readonly #random: Random;
  readonly #isStranger: boolean;
  /** Most damage ends the connection, so some connections have little or none, and get further. */
  readonly #damageRate: number;
  #nextStream = 1;

  constructor(random: Random, isStranger: boolean) {
    this.#random = random;
    this.#isStranger = isStranger;
    this.#damageRate = this.one([0, 0.01, 0.03, 0.1, 0.3]);
  }

  chance(share: number): boolean {
    return this.#random.next() < share;
  }

  one<T>(of: readonly T[]): T {
    return of[this.#below(of.length)] as T;
  }

  /** Yields the frames after the preface and the first SETTINGS. */
  *frames(): Generator<Buffer> {
    const unfinished: Iterator<Buffer>[] = [];
    for (let left = this.one([10, 40, 150]); left > 0; left--) {
      const mayBegin = unfinished.length === 0 || this.chance(this.#isStranger ? 0.03 : 0.25);
      const call = mayBegin ? this.#call() : this.one(unfinished);
      if (mayBegin) unfinished.push(call);
      const next = call.next();
      if (next.done === true) unfinished.splice(unfinished.indexOf(call), 1);
      else yield this.#perhapsDamaged(next.value);
      if (this.chance(0.15)) yield this.#perhapsDamaged(this.#controlFrame());
    }
  }

  #below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #bytes(length: number): Buffer {
    return Buffer.from(Array.from({ length }, () => this.#below(256)));
  }

  /** Returns a stream that has been opened. */
  #usedStream(): number {
    return Math.max(1, this.#nextStream - 2 - 2 * this.#below(4));
  }

  *#call(): Generator<Buffer> {
    const stream = this.#nextStream;
    this.#nextStream += this.one([2, 2, 2, 4]);
    const { path, message, isRelayed } = this.one(this.#isStranger && this.chance(0.8) ? callsOfStrangers : calls);
    if (isRelayed) this.relayed.add(stream);
    const isCompressed = this.chance(0.25);
    const payload = isCompressed ? gzipSync(message) : message;
    const body = Buffer.concat([Buffer.from([Number(isCompressed), 0, 0, 0, 0]), payload]);
    body.writeUInt32BE(payload.length, 1);
    const fields = [...requestFields(path)];
    if (isCompressed) fields.push({ name: "grpc-encoding", value: "gzip" });
    if (this.chance(0.2)) fields.push({ name: "content-length", value: String(body.length) });
    if (this.chance(0.3)) fields.push(this.one(validFields));
    yield this.#headers(stream, fields, this.chance(0.05) ? flag.endStream : 0);
    const ending = this.one(["data", "data", "data", "trailers", "none"]);
    for (let at = 0; at < body.length;) {
      const piece = body.subarray(at, at + this.one([3, 1000, largestPayload - 4, largestPayload - 4]));
      at += piece.length;
      const flags = at === body.length && ending === "data" ? flag.endStream : 0;
      if (this.chance(0.8)) yield frameOf(frameType.data, flags, stream, piece);
      else yield frameOf(frameType.data, flags | flag.padded, stream, padded(piece));
    }
    if (ending === "trailers") yield this.#headers(stream, [{ name: "x", value: "y" }], flag.endStream);
    if (this.chance(0.5)) yield numberFrame(frameType.windowUpdate, stream, 1 + this.#below(100_000));
    if (this.chance(0.5)) yield numberFrame(frameType.reset, stream, this.one([...Object.values(errorCode), 999]));
  }

  /** Returns HEADERS, perhaps with CONTINUATION. Some fields enter the header table. */
  #headers(stream: number, valid: readonly Field[], flags: number): Buffer {
    const fields = [...valid];
    if (this.chance(2 * this.#damageRate)) fields.push(this.one(wrongFields));
    if (this.chance(this.#damageRate)) fields.splice(this.#below(fields.length), 1);
    const parts = fields.map((field) => headerBlock([field]).fill(this.one([0, 0x10, 0x40]), 0, 1));
    if (this.chance(0.05)) parts.unshift(Buffer.from([0x20, 0x3f, 0xe1, 0x1f]));
    if (this.chance(this.#damageRate)) parts.push(this.one([Buffer.from([0x80 | 62]), this.#bytes(3)]));
    const block = Buffer.concat(parts);
    const size = this.chance(0.2) ? 1 + Math.floor(block.length / 3) : largestPayload;
    const frames: Buffer[] = [];
    for (let at = 0; at === 0 || at < block.length; at += size) {
      const end = at + size >= block.length ? flag.endHeaders : 0;
      const piece = block.subarray(at, at + size);
      if (at === 0) frames.push(frameOf(frameType.headers, flags | end, stream, piece));
      else frames.push(frameOf(frameType.continuation, end, stream, piece));
    }
    return Buffer.concat(frames);
  }

  #controlFrame(): Buffer {
    const stream = this.#usedStream();
    return this.one([
      () => frameOf(frameType.ping, this.one([0, flag.ack]), 0, this.#bytes(8)),
      () => settingsFrame([[setting.initialWindowSize, this.one([0, 1, 1000, 65_535, 2 ** 24])]]),
      () => settingsFrame([[setting.headerTableSize, this.one(edgeNumbers)]]),
      () => settingsFrame([[setting.maxFrameSize, this.one([largestPayload, 2 ** 20])]]),
      () => numberFrame(frameType.windowUpdate, 0, 1 + this.#below(1_000_000)),
      () => numberFrame(frameType.windowUpdate, stream, this.one(edgeNumbers)),
      () => numberFrame(frameType.reset, stream, errorCode.cancel),
      () => frameOf(frameType.priority, 0, stream, Buffer.from([0, 0, 0, this.#below(8), 1])),
      () => frameOf(frameType.data, this.one([0, flag.endStream]), stream),
      () => frameOf(frameType.goAway, 0, 0, Buffer.alloc(8)),
      () => frameOf(10 + this.#below(246), this.#below(256), stream, this.#bytes(10)),
    ])();
  }

  #perhapsDamaged(frame: Buffer): Buffer {
    if (!this.chance(this.#damageRate)) return frame;
    const type = frame[3] as number;
    const flags = frame[4] as number;
    const stream = frame.readUInt32BE(5);
    const payload = frame.subarray(headBytes);
    const at = this.#below(frame.length);
    return this.one([
      () => empty,
      () => Buffer.concat([frame, frame]),
      () => Buffer.concat(Array<Buffer>(frame.length < 100 ? 300 : 3).fill(frame)),
      () => frame.subarray(0, at),
      () => Buffer.from(frame).fill(this.#below(256), at, at + 1),
      () => frameOf(this.#below(10), flags, stream, payload),
      () => frameOf(type, flags ^ this.one(Object.values(flag)), stream, payload),
      () => frameOf(type, flags, this.one([this.#usedStream(), this.one(edgeNumbers)]), payload),
      () => frameOf(type, flags, stream, payload.subarray(0, at)),
      () => frameOf(type, flags, stream, this.#bytes(Math.min(payload.length, 100))),
      () => settingsFrame([[this.#below(10), this.one(edgeNumbers)]]),
    ])();
  }
}

const padded = (piece: Buffer): Buffer => Buffer.concat([Buffer.from([3]), piece, Buffer.alloc(3)]);
