/**
 * Builds the trace line with the state of a node. A check can begin there if the earlier lines were removed. The line
 * is written when nothing is in progress, so that it needs no details about messages and writes.
 */

import { digest, type ReplicatedState } from "../state-machine/state/state.ts";
import { committedConfiguration, type RaftState } from "../raft/state.ts";
import type { TraceEvent } from "../../trace/event.ts";
import { tracedTerms } from "./cause-lines.ts";
import { tracedLevel } from "./level-lines.ts";
import { tracedShard } from "./shard-lines.ts";
import { recoveredVms, tracedEntries, tracedLeases, tracedMembers, tracedOffers } from "./traced.ts";

/** Returns whether no write, read, election or transfer is in progress, and everything committed is applied. */
export function isCalm(raft: RaftState, appliedIndex: number): boolean {
  const { role, pending, transfer, fetching, reads } = raft;
  if (pending.length > 0 || transfer !== null || fetching || appliedIndex !== raft.commitIndex) return false;
  if (reads.open !== null || reads.queue.length > 0 || reads.asked !== null) return false;
  return role === "Follower" || role === "Leader";
}

/** Returns the line. Everything that is committed must be applied to `machine`. */
export function resumption(raft: RaftState, state: ReplicatedState): TraceEvent {
  const { log, commitIndex, role } = raft;
  return {
    event: "Resume",
    term: raft.currentTerm,
    role,
    lastLogIndex: log.lastIndex,
    commitIndex,
    votedFor: raft.votedFor ?? "",
    leader: raft.leader ?? "",
    commitTerm: log.termAt(commitIndex) ?? 0,
    entries: log.lastIndex === commitIndex ? [] : tracedEntries(log.slice(commitIndex + 1, log.lastIndex)),
    configuration: tracedMembers(committedConfiguration(raft)),
    electionTimeoutMs: raft.options.electionTimeoutMs,
    heardMs: Math.ceil(raft.heardLeaderMs),
    promisedMs: Math.ceil(raft.promisedUntilMs),
    round: role === "Leader" ? raft.round : 0,
    digest: digest(state),
    vms: recoveredVms(state),
    ...tracedLeases(state),
    ...tracedTerms(state),
    ...tracedLevel(state),
    ...tracedOffers(state),
    ...tracedShard(state),
  };
}
