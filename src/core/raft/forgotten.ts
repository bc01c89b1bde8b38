/**
 * Detects a member that has lost entries which it had acknowledged, as after a rollback of its machine. Raft assumes
 * that this never happens.
 *
 * A refused AppendEntries proves nothing: it may be late, and its hint skips whole terms. So the leader tells the
 * member what the member has acknowledged in this term, and the member compares that with its log. This query always
 * follows the acknowledgement, and only the leader of a later term can have truncated those entries.
 */

import type { NodeId } from "./message.ts";
import type { RaftState } from "./state.ts";

export interface Acknowledged {
  /** The term of the leader. */
  readonly term: number;
  readonly index: number;
  /** Null if the leader has trimmed this entry. */
  readonly entryTerm: number | null;
}

/** Returns null unless this node leads, and the member has acknowledged entries in this term. */
export function acknowledgedBy({ role, progress, currentTerm, log }: RaftState, member: NodeId): Acknowledged | null {
  const index = role === "Leader" ? (progress.get(member)?.matchIndex ?? 0) : 0;
  if (index === 0) return null;
  return { term: currentTerm, index, entryTerm: index > log.startIndex ? (log.termAt(index) ?? null) : null };
}

export function hasForgotten({ currentTerm, log }: RaftState, { term, index, entryTerm }: Acknowledged): boolean {
  if (currentTerm !== term) return currentTerm < term;
  return index > log.lastIndex || (entryTerm !== null && index > log.startIndex && log.termAt(index) !== entryTerm);
}

/** Returns an index that the log of this node has after every restart, unless its disk goes back in time. */
export function lastingIndex({ commitIndex, durableIndex, durableTerm, currentTerm }: RaftState): number {
  // The leader of a new term may have replaced durable entries.
  return durableTerm === currentTerm ? Math.min(commitIndex, durableIndex) : 0;
}
