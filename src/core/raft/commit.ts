/**
 * Commitment of entries (Raft paper, 5.3 and 5.4.2), and the removal of members that follows from it.
 *
 * An entry may be applied only when every later leader is certain to have it. The leader finds the highest index that a
 * quorum of voters has on disk, and commits it if that entry is of its own term. Followers learn the commit index from
 * the leader. On every node, `commitTo` passes the newly committed entries to the state machine, in order.
 *
 * A committed configuration may remove or demote this node. A leader then sends its commit index once more and steps
 * down. A removed node that has missed the entry gets a `RemovedNotice` when it contacts a member.
 *
 * The commit index never falls while the process runs, but it is not stored. After a crash it begins at the index of
 * the rows on disk, and the later entries are applied again once the node learns that they are committed.
 */

import { isMember, isVoter, quorumValue } from "./configuration.ts";
import type { NodeId, PreVoteRequest, RequestVoteRequest } from "./message.ts";
import { broadcastAppend } from "./replicate.ts";
import { serveReads } from "./read.ts";
import { stepDown } from "./follower.ts";
import { committedConfiguration, configurationInForce, send, trace } from "./state.ts";
import type { RaftState } from "./state.ts";

/**
 * Advances the leader's commit index to the highest index that a quorum of voters has on disk, if that entry is of the
 * current term (5.4.2: older entries are committed only along with it). A leader that is not a voter does not count
 * itself (4.2.2).
 */
export function advanceCommitIndex(state: RaftState): void {
  // Most acknowledgements are for heartbeats, when every entry is already committed.
  if (state.role !== "Leader" || state.commitIndex >= state.log.lastIndex) return;
  const { configuration } = configurationInForce(state);
  const index = quorumValue(configuration, (id) => matchIndexOf(state, id));
  if (index <= state.commitIndex || state.log.termAt(index) !== state.currentTerm) return;
  commitTo(state, index, () => trace(state, { event: "AdvanceCommitIndex" }));
  afterLeaderCommit(state);
}

/**
 * Returns the highest index known to be on disk at a member. For the leader itself, this counts only after a write in
 * the current term.
 */
function matchIndexOf(state: RaftState, id: NodeId): number {
  if (id !== state.self) return state.progress.get(id)?.matchIndex ?? 0;
  return state.durableTerm === state.currentTerm ? state.durableIndex : 0;
}

/**
 * Advances the commit index to `index`, writes the trace line of the step, and passes the new committed entries to the
 * state machine.
 */
export function commitTo(state: RaftState, index: number, traceStep: () => void): void {
  const from = state.commitIndex + 1;
  const { index: before, configuration } = committedConfiguration(state);
  state.commitIndex = Math.max(state.commitIndex, index);
  traceStep();
  if (state.commitIndex < from) return;
  const entries = state.log.slice(from, state.commitIndex);
  if (entries.at(-1)?.term === state.currentTerm) state.elections.count = 0;
  if (state.role === "Leader") for (const entry of entries) state.uncommittedBytes -= entry.size;
  const configurations = state.configurations.filter((placed) => placed.index >= from && placed.index <= index);
  state.effects.push({ kind: "apply", entries, configurations });
  const committed = committedConfiguration(state);
  if (committed.index === before) return;
  state.configurations = state.configurations.filter((placed) => placed.index >= committed.index);
  const leaves = isMember(configuration, state.self) && !isMember(committed.configuration, state.self);
  if (leaves && state.role !== "Leader") noteRemoval(state, committed.index);
}

function afterLeaderCommit(state: RaftState): void {
  const committed = committedConfiguration(state);
  if (committed.index > 0 && !isVoter(committed.configuration, state.self)) {
    broadcastAppend(state, true);
    // A voter that is being demoted may win an election (`mayCampaign`). It stays a member.
    const isRemoved = !isMember(committed.configuration, state.self);
    stepDown(state, isRemoved ? "removed" : "demoted");
    if (isRemoved) noteRemoval(state, committed.index);
    return;
  }
  serveReads(state);
}

/** Reports that the committed configuration does not contain this node. */
export function noteRemoval(state: RaftState, configurationIndex: number): void {
  trace(state, { event: "Removed", configurationIndex });
  state.effects.push({ kind: "removed", configurationIndex });
}

/**
 * Returns true if the candidate was removed and its log is behind this one, and sends it a notice. A removed candidate
 * whose log is up to date is not rejected, because it may be the only node left that can lead.
 */
export function rejectsRemoved(state: RaftState, message: PreVoteRequest | RequestVoteRequest): boolean {
  return !state.log.isUpToDate(message.lastLogIndex, message.lastLogTerm) && sendRemovedNotice(state, message.from);
}

/**
 * Sends `to` a notice if it was removed (row M5). Returns whether it was sent. Other nodes that the configuration does
 * not contain may still join: a leader that died may have added them without a majority.
 */
export function sendRemovedNotice(state: RaftState, to: NodeId): boolean {
  if (!state.formerMembers.has(to)) return false;
  const { index: configurationIndex } = committedConfiguration(state);
  const { group, self: from, currentTerm: term } = state;
  send(state, { kind: "RemovedNotice", group, from, to, term, configurationIndex, wasMember: true });
  return true;
}
