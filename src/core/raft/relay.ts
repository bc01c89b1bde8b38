/**
 * Relayed entries. If learners are served round-robin, a voter sends them the entries for the leader. The leader sends
 * that voter one small request for each learner, so the size of the writes does not multiply with the number of
 * learners.
 *
 * The learner gets exactly the message that the leader would have sent, and answers the leader. In the specification,
 * the leader has sent it. A lost request or message is a lost message of the leader, who sends the entries itself when
 * it next serves that learner.
 */

import { allVoters, isVoter } from "./configuration.ts";
import type { AppendEntriesRequest, NodeId, RelayRequest } from "./message.ts";
import { configurationInForce, send, type RaftState } from "./state.ts";

/**
 * Returns a voter that the leader has sent its whole log, or null if there is none. Voters outside the quorum come
 * first, because no client waits for them.
 */
export function chooseRelay(state: RaftState): NodeId | null {
  if (!state.relaysEntries) return null;
  const since = state.nowMs - state.options.electionTimeoutMs;
  const fit = allVoters(configurationInForce(state).configuration).filter(({ id }) => {
    const { mode, nextIndex = 0, heardMs = 0 } = state.progress.get(id) ?? {};
    return mode === "replicate" && nextIndex > state.log.lastIndex && heardMs >= since;
  });
  const spared = fit.filter(({ id }) => state.progress.get(id)?.isSpared);
  const relays = spared.length > 0 ? spared : fit;
  // Choose at random, so that no learner always gets its entries over the same broken connection.
  return relays[Math.floor(state.random.next() * relays.length)]?.id ?? null;
}

/** Returns the request to `relay` to send `message`, which has entries. */
export function relayRequest(message: AppendEntriesRequest, relay: NodeId): RelayRequest {
  const { group, from, to: learner, term, prevLogIndex, prevLogTerm, entries, leaderCommit, round } = message;
  return {
    kind: "RelayRequest",
    group,
    from,
    to: relay,
    term,
    learner,
    prevLogIndex,
    lastLogIndex: prevLogIndex + entries.length,
    lastLogTerm: entries.at(-1)?.term ?? prevLogTerm,
    leaderCommit,
    round,
  };
}

/**
 * Sends the learner the entries if this node has them. With the same last entry, all entries before it are the same,
 * too (Log Matching, 5.3).
 */
export function handleRelayRequest(state: RaftState, message: RelayRequest): void {
  const { group, from, term, learner: to, prevLogIndex, lastLogIndex, lastLogTerm, leaderCommit, round } = message;
  const { log, self: relay } = state;
  if (term !== state.currentTerm || from !== state.leader) return;
  const prevLogTerm = log.termAt(prevLogIndex);
  if (prevLogTerm === undefined || log.termAt(lastLogIndex) !== lastLogTerm) return;
  const entries = log.sliceBytes(prevLogIndex + 1, Infinity, lastLogIndex - prevLogIndex);
  const kind = "AppendEntriesRequest";
  send(state, { kind, group, from, to, term, prevLogIndex, prevLogTerm, entries, leaderCommit, round, relay });
}

/**
 * Returns whether this node accepts entries that `relay` sends for the leader: only a learner does, and only from a
 * voter. This needs no additional trust, because a voter could become the leader anyway.
 */
export function acceptsFrom(state: RaftState, relay: NodeId): boolean {
  const { configuration } = configurationInForce(state);
  return isVoter(configuration, relay) && !isVoter(configuration, state.self);
}
