/** Reads requests about keys from the entries that the log of a group still has in memory. */

import { keyRequestOf, type KeyRequest } from "../state-machine/key-requests.ts";
import type { GroupMember } from "./group-member.ts";

export interface RequestPage {
  readonly requests: readonly KeyRequest[];
  /** The page covers the entries up to this index. */
  readonly reached: number;
  /** Not 0: the log has dropped the entries up to this index, and some of them were asked for. */
  readonly missingUpTo: number;
}

const mostEntries = 1_024;
/** Size of the entries that are decoded for one page. One entry may be a batch of a thousand keys. */
const mostBytes = 64 * 1024;

/** Returns the first page of the entries after `after`, up to `end`. */
export function requestPage({ raft, state }: GroupMember, after: number, end: number): RequestPage {
  const { startIndex } = raft.log;
  const missingUpTo = after < startIndex ? startIndex : 0;
  const first = Math.max(after, startIndex) + 1;
  const last = Math.min(end, first + mostEntries - 1);
  const requests: KeyRequest[] = [];
  let bytes = 0;
  for (const entry of last < first ? [] : raft.log.slice(first, last)) {
    const request = keyRequestOf(state, entry);
    if (request !== null) requests.push(request);
    bytes += entry.end - entry.start;
    if (bytes >= mostBytes) return { requests, reached: entry.index, missingUpTo };
  }
  return { requests, reached: Math.max(after, last), missingUpTo };
}
