/** Functions for planted bugs that change one step of the core, while the trace still contains the original input. */

import type { RaftEvent } from "../../core/raft/event.ts";
import type { NodeId, RaftMessage } from "../../core/raft/message.ts";
import { configurationInForce, type RaftState } from "../../core/raft/state.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { TraceEvent } from "../../trace/event.ts";
import type { PlantedBug } from "./planted-bug.ts";

type MessageOf<K extends RaftMessage["kind"]> = Extract<RaftMessage, { kind: K }>;

/** Returns the received message if it has this kind. */
export function received<K extends RaftMessage["kind"]>(event: RaftEvent, kind: K): MessageOf<K> | undefined {
  if (event.kind !== "receive" || event.message.kind !== kind) return undefined;
  return event.message as MessageOf<K>;
}

/**
 * Makes the core handle a changed message. If `change` returns undefined, the message stays. The trace line has the
 * original message and the result of the changed one.
 */
export function changingMessage<K extends RaftMessage["kind"]>(
  kind: K,
  change: (message: MessageOf<K>, raft: RaftState) => Partial<MessageOf<K>> | undefined,
): Required<Pick<PlantedBug, "before" | "changeEvent">> {
  let original: RaftMessage | null = null;
  return {
    before(raft, event) {
      original = null;
      const message = received(event, kind);
      const changed = message === undefined ? undefined : change(message, raft);
      if (message === undefined || changed === undefined) return event;
      original = message;
      return { kind: "receive", message: { ...message, ...changed } };
    },
    changeEvent: (event) =>
      original !== null && event.event === `Handle${kind}` ? withOriginalMessage(event, original) : event,
  };
}

function withOriginalMessage(event: TraceEvent, message: RaftMessage): TraceEvent {
  const { from, term: messageTerm } = message;
  switch (message.kind) {
    case "RequestVoteRequest":
    case "PreVoteRequest": {
      const { lastLogIndex: lastLogIndexAsked, lastLogTerm: lastLogTermAsked } = message;
      const asked = { ...event, from, messageTerm, lastLogIndexAsked, lastLogTermAsked };
      return (message.kind === "PreVoteRequest" ? asked : { ...asked, transfer: message.transfer }) as TraceEvent;
    }
    case "RequestVoteResponse":
    case "PreVoteResponse":
      return { ...event, from, messageTerm, granted: message.voteGranted } as TraceEvent;
    case "AppendEntriesRequest": {
      const { prevLogIndex, prevLogTerm, leaderCommit } = message;
      return { ...event, from, messageTerm, prevLogIndex, prevLogTerm, leaderCommit } as TraceEvent;
    }
    case "AppendEntriesResponse":
      return { ...event, from, messageTerm, success: message.success, matchIndex: message.matchIndex } as TraceEvent;
    default:
      return { ...event, from, messageTerm } as TraceEvent;
  }
}

/** Changes the state for one step. `prepare` may return a function that restores it. */
export function aroundStep(
  prepare: (raft: RaftState, event: RaftEvent) => (() => void) | undefined,
): Required<Pick<PlantedBug, "before" | "after">> {
  let undo: (() => void) | undefined;
  return {
    before(raft, event) {
      undo = prepare(raft, event);
      return event;
    },
    after(_groupMember, outputs) {
      undo?.();
      undo = undefined;
      return outputs;
    },
  };
}

/** Replaces the voters of the current configuration for one step. Returns a function that restores them. */
export function withVoters(raft: RaftState, voters: readonly Member[]): () => void {
  const placed = configurationInForce(raft);
  const { configuration, index } = placed;
  const learners = configuration.learners.filter(({ id }) => !voters.some((voter) => voter.id === id));
  raft.configurations[raft.configurations.length - 1] = {
    index,
    configuration: { ...configuration, voters, learners },
  };
  return () => {
    const at = raft.configurations.findIndex((other) => other.index === index);
    if (at >= 0) raft.configurations[at] = placed;
  };
}

/** Does the same with those voters and learners whose ids are in `kept`. */
export function withFewerVoters(raft: RaftState, kept: readonly NodeId[]): () => void {
  const { configuration } = configurationInForce(raft);
  const everybody = [...configuration.voters, ...configuration.learners];
  return withVoters(
    raft,
    everybody.filter((member) => kept.includes(member.id)),
  );
}

/** Returns the ids of the other voters. Those with the longest matching log come first. */
export function byMatch(raft: RaftState): NodeId[] {
  const voters = configurationInForce(raft)
    .configuration.voters.map(({ id }) => id)
    .filter((id) => id !== raft.self);
  return voters.sort((a, b) => (raft.progress.get(b)?.matchIndex ?? 0) - (raft.progress.get(a)?.matchIndex ?? 0));
}
