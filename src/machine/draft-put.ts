/**
 * Fast path for puts from a client's message to the log: copies the bytes to the memory of the entry without decoding
 * them. `transport/put-frame.ts` explains why there are two paths. The result is the same as that of `encodeEnvelope`,
 * which `test/unit/machine/draft-put.test.ts` checks.
 */

import { type Draft, draftEntry } from "../base/entry.ts";
import { packedPutHead } from "./envelope.ts";
import { LastView, putNumber } from "./tables/packed-bytes.ts";

/** A put whose key and value are in `bytes`. */
export interface PutInBytes {
  readonly sequence: number;
  readonly acknowledged: number;
  readonly bytes: Buffer;
  readonly keyAt: number;
  readonly keyEnd: number;
  readonly valueAt: number;
  readonly valueEnd: number;
}

/** Upper limit for the size of all numbers of a put. */
const numbersRoom = 64;

/** The client of the put that is being written. A module variable is sufficient, because `draftPut` is synchronous. */
let writer: Buffer = Buffer.alloc(0);

const frames = new LastView();
const runs = new LastView();

/**
 * Drafts the entry of a put by `client`, whose id is in ASCII. Returns undefined if the put must take the usual path,
 * because it is large or contains other characters than ASCII.
 */
export function draftPut(client: Buffer, put: PutInBytes): Draft | undefined {
  writer = client;
  return draftEntry(numbersRoom + client.length + put.valueEnd - put.keyAt, put, writePut);
}

function writePut(
  run: Buffer,
  start: number,
  { sequence, acknowledged, bytes, keyAt, keyEnd, valueAt, valueEnd }: PutInBytes,
): number {
  let at = start;
  for (const byte of packedPutHead) run[at++] = byte;
  at = putNumber(run, at, sequence);
  at = putNumber(run, at, Math.max(1, acknowledged));
  at = putNumber(run, at, writer.length);
  for (const byte of writer) run[at++] = byte;
  const from = frames.of(bytes);
  const to = runs.of(run);
  at = putNumber(run, at, keyEnd - keyAt);
  const isAscii = copyAscii(from, keyAt, keyEnd, to, at);
  at += keyEnd - keyAt;
  return isAscii && copyAscii(from, valueAt, valueEnd, to, at) ? at + valueEnd - valueAt : 0;
}

/** Copies the bytes from `start` to `end`, four per step. Returns false if not all of them are ASCII. */
function copyAscii(from: DataView, start: number, end: number, to: DataView, place: number): boolean {
  const shift = place - start;
  let seen = 0;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const word = from.getInt32(at, true);
    to.setInt32(at + shift, word, true);
    seen |= word;
  }
  for (; at < end; at += 1) {
    const byte = from.getInt8(at);
    to.setInt8(at + shift, byte);
    seen |= byte;
  }
  return (seen & 0x80808080) === 0;
}
