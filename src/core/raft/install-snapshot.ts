/**
 * Snapshots for a follower that lacks entries which the leader has trimmed (Raft paper, section 7). Unlike in the
 * paper, the leader does not push the snapshot: the follower fetches the applied rows, outside the core.
 *
 * 1. The leader offers a snapshot in place of each heartbeat. The follower answers every offer.
 * 2. The follower emits the effect `fetch-snapshot`, unless a fetch is in progress or it has committed that far.
 * 3. When the rows have arrived, `installSnapshot` replaces the state and the log.
 * 4. The follower acknowledges the index of the snapshot when that is durable, and replication continues from there.
 *
 * A snapshot never lowers the commit index, and never removes entries that follow its last entry in a matching log. The
 * rows and the new start of the log become durable together, so a crash leaves the former state or the new one.
 */

import { present } from "../../base/assert.ts";
import { commitTo, noteRemoval } from "./commit.ts";
import { isMember } from "./configuration.ts";
import type { Snapshot } from "./event.ts";
import { keepAlive } from "./keep-alive.ts";
import type { InstallSnapshotRequest, NodeId } from "./message.ts";
import { follow } from "./follower.ts";
import { acknowledgeRound, promiseMs, serveAsked } from "./read.ts";
import {
  committedConfiguration,
  configurationInForce,
  persist,
  recordLeaderContact,
  sendWhenDurable,
  trace,
} from "./state.ts";
import type { RaftState } from "./state.ts";

export function handleInstallSnapshotRequest(state: RaftState, message: InstallSnapshotRequest): void {
  const { group, self, currentTerm } = state;
  if (message.term < currentTerm) {
    const { from: to } = message;
    const event = "HandleInstallSnapshotRequest";
    trace(state, { event, from: to, messageTerm: message.term });
    sendWhenDurable(state, {
      kind: "AppendEntriesResponse",
      group,
      from: self,
      to,
      term: currentTerm,
      success: false,
      matchIndex: 0,
      round: 0,
    });
    return;
  }
  const hardState = follow(state, message.term, message.from);
  recordLeaderContact(state);
  trace(state, { event: "HandleInstallSnapshotRequest", from: message.from, messageTerm: message.term });
  if (hardState) persist(state, { hardState });
  acknowledgeRound(state, message.from, message.round);
  keepAlive(state, message.round);
  acknowledge(state, message.from, state.commitIndex, message.round);
  if (state.fetching || state.commitIndex >= message.lastIncludedIndex) return;
  state.fetching = true;
  state.effects.push({ kind: "fetch-snapshot", from: message.from, atLeastIndex: message.lastIncludedIndex });
}

/**
 * Confirms to the leader that the logs are equal up to `matchIndex`, which is committed. This also answers heartbeats:
 * without it, a leader whose followers all fetch snapshots would lose its quorum, and if the answer to an installed
 * snapshot was lost, the leader would offer that snapshot for ever.
 */
function acknowledge(state: RaftState, leader: NodeId, matchIndex: number, round: number): void {
  const { group, self: from, currentTerm: term } = state;
  const answer = {
    kind: "AppendEntriesResponse",
    group,
    from,
    to: leader,
    term,
    success: true,
    matchIndex,
    round,
  } as const;
  sendWhenDurable(state, { ...answer, promiseMs: promiseMs(state) });
}

/**
 * Replaces the log by the fetched snapshot. If the log already contains the last entry of the snapshot, only the commit
 * index changes: the entries after it may have been acknowledged, so they stay. An older snapshot changes nothing
 * (section 7, receiver's steps 5 and 6).
 */
export function installSnapshot(state: RaftState, snapshot: Snapshot): void {
  state.fetching = false;
  const { index, term: snapshotTerm } = snapshot;
  if (state.role !== "Follower" || state.leader === null) return;
  if (index <= state.commitIndex) return;
  const { leader } = state;
  if (state.log.termAt(index) === snapshotTerm) {
    commitTo(state, index, () => traceInstallation(state, leader));
    acknowledge(state, leader, index, 0);
    return serveAsked(state);
  }
  const wasMember = isMember(committedConfiguration(state).configuration, state.self);
  state.log.reset(index, snapshotTerm);
  state.commitIndex = index;
  state.rowsDurable = index;
  state.trimmedTo = index;
  state.configurations = [{ index: snapshot.configurationIndex, configuration: snapshot.configuration }];
  traceInstallation(state, leader);
  persist(state, { hardState: false, snapshot });
  state.effects.push({
    kind: "configuration",
    configuration: snapshot.configuration,
    index: snapshot.configurationIndex,
  });
  acknowledge(state, leader, index, 0);
  serveAsked(state);
  if (wasMember && !isMember(snapshot.configuration, state.self)) noteRemoval(state, snapshot.configurationIndex);
}

function traceInstallation(state: RaftState, leader: NodeId): void {
  const { commitIndex: index, log } = state;
  const snapshotTerm = present(log.termAt(index), "the log has the term of the last committed entry");
  trace(state, { event: "InstallSnapshot", index, snapshotTerm, leader, members: configurationInForce(state) });
}
