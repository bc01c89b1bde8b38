/**
 * Entry point of the consensus core (`spec/Raft.tla`).
 *
 * The daemon and the simulator must run the same Raft, and a seed must reproduce a failure. So the core reads no clock,
 * has no random numbers except from its seed, and uses neither disk nor network. `step` takes one event, changes the
 * state in place, and returns effects (`event.ts`). The same events at the same times give the same effects.
 *
 * The caller has three duties:
 *
 * 1. Carry out the effects in their order. The trace line of a step precedes its writes and messages.
 * 2. Report each completed write with the event `persisted`. The core holds back votes and acknowledgements until then.
 * 3. Send the event `tick`, because the core has no timers. `next-tick.ts` says when the next one is needed.
 *
 * Only the term, the vote, the log and the applied rows survive a crash. `restoreRaft` makes a follower from them.
 */

import { unreachable } from "../../base/assert.ts";
import { bootstrap, changeConfiguration, leaveJoint } from "./change-configuration.ts";
import { handleAppendEntriesRequest, handleAppendEntriesResponse } from "./append-entries.ts";
import { noteRemoval, sendRemovedNotice } from "./commit.ts";
import { committedConfiguration, type RaftState } from "./state.ts";
import type { Effect, RaftEvent } from "./event.ts";
import { handleInstallSnapshotRequest, installSnapshot } from "./install-snapshot.ts";
import { isMember } from "./configuration.ts";
import type { RaftMessage, RemovedNotice } from "./message.ts";
import { handlePreVoteRequest, handlePreVoteResponse } from "./pre-vote.ts";
import { propose } from "./propose.ts";
import { handleRelayRequest } from "./relay.ts";
import { sendCommitIndex } from "./replicate.ts";
import { handleReadIndexRequest, handleReadIndexResponse, readIndex } from "./read.ts";
import { handleRequestVoteRequest, handleRequestVoteResponse } from "./request-vote.ts";
import { persisted, rowsDurable } from "./durable.ts";
import { diskStalled, disconnected, gone, tick } from "./tick.ts";
import { handleTimeoutNowRequest, startTransfer } from "./transfer.ts";

const nothing: readonly Effect[] = Object.freeze([]);

/**
 * Processes one event. `nowMs` is the time of a monotonic clock. Changes `state` in place; the returned effects belong
 * to the caller.
 */
export function step(state: RaftState, event: RaftEvent, nowMs: number): readonly Effect[] {
  state.nowMs = Math.max(state.nowMs, nowMs);
  handle(state, event);
  leaveJoint(state);
  const { effects } = state;
  if (effects.length === 0) return nothing;
  state.effects = [];
  return effects;
}

function handle(state: RaftState, event: RaftEvent): void {
  switch (event.kind) {
    case "tick":
      return tick(state);
    case "receive":
      return receive(state, event.message);
    case "bootstrap":
      return bootstrap(state, event.member, event.timeMs);
    case "propose":
      return propose(state, event.proposals, event.timeMs);
    case "change":
      return changeConfiguration(state, event.id, event.change, event.timeMs);
    case "read":
      return readIndex(state, event.ids);
    case "roll-call":
      state.reads.rollCall = state.round + 1;
      return;
    case "transfer":
      return startTransfer(state, event.id, event.to);
    case "awaited":
      return sendCommitIndex(state, event.peer);
    case "disconnected":
      return disconnected(state, event.peer);
    case "gone":
      return gone(state, event.peer);
    case "disk-stalled":
      return diskStalled(state);
    case "persisted":
      return persisted(state, event.sequence);
    case "rows-durable":
      return rowsDurable(state, event.index);
    case "snapshot-fetched":
      return installSnapshot(state, event.snapshot);
    case "snapshot-failed":
      state.fetching = false;
      return;
    default:
      return unreachable(event);
  }
}

function receive(state: RaftState, message: RaftMessage): void {
  if (message.group !== state.group || message.to !== state.self) return;
  switch (message.kind) {
    case "PreVoteRequest":
      return handlePreVoteRequest(state, message);
    case "PreVoteResponse":
      return handlePreVoteResponse(state, message);
    case "RequestVoteRequest":
      return handleRequestVoteRequest(state, message);
    case "RequestVoteResponse":
      return handleRequestVoteResponse(state, message);
    case "AppendEntriesRequest":
      return handleAppendEntriesRequest(state, message);
    case "AppendEntriesResponse":
      return handleAppendEntriesResponse(state, message);
    case "RelayRequest":
      return handleRelayRequest(state, message);
    case "InstallSnapshotRequest":
      return handleInstallSnapshotRequest(state, message);
    case "ReadIndexRequest":
      return handleReadIndexRequest(state, message);
    case "ReadIndexResponse":
      return handleReadIndexResponse(state, message);
    case "TimeoutNowRequest":
      return handleTimeoutNowRequest(state, message);
    case "RemovedNotice":
      return handleRemovedNotice(state, message);
    default:
      return unreachable(message);
  }
}

/**
 * Handles a notice that a committed configuration does not contain this node. This is a removal only if an earlier
 * committed configuration contained the node, because ids are never used again (row M5). The sender knows that, or this
 * node does. Uncommitted configurations in its log do not matter: the leader that added or removed this node may have
 * had no majority.
 */
function handleRemovedNotice(state: RaftState, { configurationIndex, wasMember, from }: RemovedNotice): void {
  if (configurationIndex === 0) return void sendRemovedNotice(state, from);
  const { configuration, index } = committedConfiguration(state);
  if (wasMember || (index < configurationIndex && isMember(configuration, state.self)))
    noteRemoval(state, configurationIndex);
}
