/** Planted bugs of elections, and of messages that are sent before their data is durable. */

import { configurationInForce } from "../../core/raft/state.ts";
import type { RaftMessage } from "../../core/raft/message.ts";
import type { Output, GroupMember } from "../../core/member/group-member.ts";
import type { StartedWrite } from "../../core/member/pending-write.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { changingMessage, received, withFewerVoters } from "./planted-step.ts";

/** Sends messages of a kind before the writes on which they depend are durable. */
function release(
  groupMember: GroupMember,
  outputs: readonly Output[],
  kind: RaftMessage["kind"],
  clock: number,
): readonly Output[] {
  const early: Output[] = [];
  for (const write of groupMember.raft.pending) {
    for (const message of write.messages.splice(0)) {
      if (message.kind === kind) early.push({ kind: "send", message, clock });
      else write.messages.push(message);
    }
  }
  return [...outputs, ...early];
}

function withHardState(
  started: StartedWrite,
  change: (term: number, vote: string | null) => [number, string | null],
): StartedWrite {
  const { hardState } = started.write;
  if (hardState === undefined) return started;
  const [currentTerm, votedFor] = change(hardState.currentTerm, hardState.votedFor);
  return { ...started, write: { ...started.write, hardState: { currentTerm, votedFor } } };
}

/** Accepts half of the voters as a quorum: two of five, three of six. */
function halfQuorum(kind: "PreVoteResponse" | "RequestVoteResponse"): () => PlantedBug {
  return () => {
    let undo = (): void => {};
    return {
      name: "",
      caughtBy: [],
      before(raft, event) {
        const message = received(event, kind);
        if (message?.voteGranted !== true) return event;
        const voters = configurationInForce(raft).configuration.voters.map(({ id }) => id);
        const half = Math.floor(voters.length / 2);
        const granted = new Set([...raft.votes, message.from]);
        if (voters.length >= 4 && granted.size >= half)
          undo = withFewerVoters(
            raft,
            voters.filter((id) => granted.has(id)),
          );
        return event;
      },
      after(_groupMember, outputs) {
        undo();
        undo = () => {};
        return outputs;
      },
    };
  };
}

export const plantedElections: readonly (() => PlantedBug)[] = [
  () => ({
    name: "vote-twice",
    caughtBy: ["HandleRequestVoteRequest"],
    before(raft, event) {
      const message = received(event, "RequestVoteRequest");
      if (message !== undefined && message.term === raft.currentTerm && raft.votedFor !== message.from)
        raft.votedFor = null;
      return event;
    },
  }),
  () => ({
    name: "vote-not-persisted",
    caughtBy: ["Restart"],
    write: (started) => withHardState(started, (term) => [term, null]),
  }),
  () => ({
    name: "term-not-persisted",
    caughtBy: ["Restart"],
    write: (started) => withHardState(started, (term, vote) => [Math.max(0, term - 1), vote]),
  }),
  () => ({
    name: "restart-forgets-vote",
    caughtBy: ["Restart"],
    restore: (stored) => ({ ...stored, hardState: { ...stored.hardState, votedFor: null } }),
  }),
  () => ({
    name: "vote-before-durable",
    caughtBy: ["HandleRequestVoteResponse"],
    after: (groupMember, outputs, _event, { clock }) => release(groupMember, outputs, "RequestVoteResponse", clock),
  }),
  () => ({
    name: "request-before-durable",
    caughtBy: ["HandleRequestVoteRequest"],
    after: (groupMember, outputs, _event, { clock }) => release(groupMember, outputs, "RequestVoteRequest", clock),
  }),
  () => ({
    name: "ack-before-durable",
    caughtBy: ["HandleAppendEntriesResponse"],
    after: (groupMember, outputs, _event, { clock }) => release(groupMember, outputs, "AppendEntriesResponse", clock),
  }),
  () => ({ ...halfQuorum("RequestVoteResponse")(), name: "leader-by-half", caughtBy: ["BecomeLeader"] }),
  () => ({ ...halfQuorum("PreVoteResponse")(), name: "candidate-by-half", caughtBy: ["Timeout"] }),
  () => ({
    name: "own-vote-counted-twice",
    caughtBy: ["BecomeLeader", "Timeout"],
    before(raft, event) {
      const message = received(event, "RequestVoteResponse");
      const { voters } = configurationInForce(raft).configuration;
      if (message?.voteGranted && raft.role === "Candidate")
        for (const { id } of voters.slice(0, 1)) raft.votes.add(id);
      return event;
    },
  }),
  () => ({
    name: "vote-of-older-term",
    caughtBy: ["HandleRequestVoteResponse", "BecomeLeader"],
    ...changingMessage("RequestVoteResponse", (message, raft) =>
      message.voteGranted && message.term < raft.currentTerm ? { term: raft.currentTerm } : undefined,
    ),
  }),
];
