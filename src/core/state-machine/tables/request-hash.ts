/**
 * Hashes of requests without their ids. They distinguish a repeated request from a different one with the same id. For
 * some commands the daemon fills in new values at each attempt, so the hash covers what the client requested, not the
 * command.
 *
 * The hashes have 24 bits, so that a session can store one with each reply without additional memory. One in 16 million
 * reused ids is not detected.
 */

import { absorb } from "./hash.ts";
import { LastView } from "./packed-bytes.ts";

/** Number of possible hashes. 0 means that the hash is unknown, and matches every request. */
export const requestHashes = 2 ** 24;

const lanes = { low: 0, high: 0 };
const views = new LastView();

/** Returns the hash of a request that `text` describes. */
export function hashRequest(text: string): number {
  lanes.low = 0;
  lanes.high = 0;
  absorb(lanes, text);
  return hashFrom(lanes.low);
}

/**
 * Returns the hash of an operation on the tree, which is packed from `start` to `end`. It processes four bytes per
 * step, because all nodes calculate it for each write.
 */
export function hashPackedRequest(kind: number, run: Buffer, start: number, end: number): number {
  const view = views.of(run);
  let hash = Math.imul(kind ^ (end - start), 0x85ebca6b);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(hash ^ view.getInt32(at, true), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  for (; at < end; at += 1) {
    hash = Math.imul(hash ^ view.getInt8(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hashFrom(hash);
}

function hashFrom(lane: number): number {
  return lane >>> 8 || 1;
}
