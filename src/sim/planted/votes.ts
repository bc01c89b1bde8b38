/** Planted bugs of elections: which votes are requested, granted and counted. */

import type { PreVoteRequest, RaftMessage } from "../../core/raft/message.ts";
import { configurationInForce, type RaftState } from "../../core/raft/state.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { aroundStep, changingMessage, received, withFewerVoters, withVoters } from "./planted-step.ts";

/**
 * Makes a candidate request votes from additional nodes. The requests wait for the write of its own vote, like the
 * others.
 */
function requestMoreVotes(raft: RaftState, ids: readonly string[]): void {
  const { messages } = raft.pending.at(-1) ?? { messages: [] as RaftMessage[] };
  const request = messages.find(
    (message) => message.kind === "RequestVoteRequest" && message.term === raft.currentTerm,
  );
  if (request === undefined) return;
  for (const to of ids) if (!messages.some((message) => message.to === to)) messages.push({ ...request, to });
}

type LogPosition = Pick<PreVoteRequest, "lastLogIndex" | "lastLogTerm">;

/** Decides requests for votes and pre-votes by a different log than that of the candidate. */
function changingVoteRequests(
  change: (asked: LogPosition, raft: RaftState) => Partial<LogPosition> | undefined,
): Required<Pick<PlantedBug, "before" | "changeEvent">> {
  const votes = changingMessage("RequestVoteRequest", change);
  const preVotes = changingMessage("PreVoteRequest", change);
  return {
    before: (raft, event, chance) => preVotes.before(raft, votes.before(raft, event, chance), chance),
    changeEvent: (event) => preVotes.changeEvent(votes.changeEvent(event)),
  };
}

const plantedGrants: readonly (() => PlantedBug)[] = [
  () => ({
    name: "vote-ignoring-last-term",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest"],
    ...changingVoteRequests((message, raft) => {
      const { lastIndex, lastTerm } = raft.log;
      return message.lastLogTerm < lastTerm && message.lastLogIndex >= lastIndex
        ? { lastLogTerm: lastTerm }
        : undefined;
    }),
  }),
  () => ({
    name: "vote-for-shorter-log",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest"],
    ...changingVoteRequests((message, raft) => {
      const isShorter = message.lastLogTerm === raft.log.lastTerm && message.lastLogIndex < raft.log.lastIndex;
      return isShorter ? { lastLogIndex: raft.log.lastIndex } : undefined;
    }),
  }),
  () => ({
    name: "pre-vote-raises-the-term",
    caughtBy: ["HandlePreVoteRequest"],
    before(raft, event) {
      const message = received(event, "PreVoteRequest");
      if (message !== undefined && message.term > raft.currentTerm) raft.currentTerm = message.term;
      return event;
    },
  }),
  () => ({
    name: "leader-ignores-a-newer-candidate",
    caughtBy: ["HandleRequestVoteRequest"],
    ...changingMessage("RequestVoteRequest", (message, raft) =>
      raft.role === "Leader" && message.term > raft.currentTerm ? { term: raft.currentTerm } : undefined,
    ),
  }),
  () => ({
    name: "leader-refuses-a-newer-leader",
    caughtBy: ["HandleAppendEntriesRequest"],
    ...changingMessage("AppendEntriesRequest", (message, raft) =>
      raft.role === "Leader" && message.term > raft.currentTerm ? { term: raft.currentTerm - 1 } : undefined,
    ),
  }),
  () => ({
    name: "transfer-of-an-older-term",
    caughtBy: ["HandleTimeoutNowRequest"],
    ...changingMessage("TimeoutNowRequest", (message, raft) =>
      message.term < raft.currentTerm && raft.role === "Follower" ? { term: raft.currentTerm } : undefined,
    ),
  }),
];

const plantedCounts: readonly (() => PlantedBug)[] = [
  () => {
    const transferred = new WeakSet<RaftState>();
    return {
      name: "leader-at-once-by-transfer",
      caughtBy: ["BecomeLeader"],
      ...aroundStep((raft, event) => {
        if (received(event, "TimeoutNowRequest") !== undefined) transferred.add(raft);
        if (event.kind !== "persisted" || raft.role !== "Candidate" || !transferred.delete(raft)) return undefined;
        return withFewerVoters(raft, [raft.self]);
      }),
    };
  },
  () => ({
    name: "duplicate-vote-counted",
    caughtBy: ["BecomeLeader"],
    before(raft, event) {
      const message = received(event, "RequestVoteResponse");
      if (
        message?.voteGranted !== true ||
        message.term !== raft.currentTerm ||
        raft.role !== "Candidate" ||
        !raft.votes.has(message.from)
      )
        return event;
      const missing = configurationInForce(raft).configuration.voters.find(({ id }) => !raft.votes.has(id));
      if (missing !== undefined) raft.votes.add(missing.id);
      return event;
    },
  }),
  () => ({
    name: "pre-vote-counted-as-vote",
    caughtBy: ["HandleRequestVoteResponse", "BecomeLeader"],
    before(raft, event) {
      const message = received(event, "PreVoteResponse");
      if (message?.voteGranted !== true || raft.role !== "Candidate" || message.term !== raft.currentTerm) return event;
      return { kind: "receive", message: { ...message, kind: "RequestVoteResponse" } };
    },
  }),
  () => ({
    name: "refused-vote-counted",
    caughtBy: ["HandleRequestVoteResponse", "BecomeLeader"],
    ...changingMessage("RequestVoteResponse", (message, raft) =>
      !message.voteGranted && message.term === raft.currentTerm ? { voteGranted: true } : undefined,
    ),
  }),
  () => {
    let votes: readonly string[] = [];
    return {
      name: "pre-votes-kept-as-votes",
      caughtBy: ["BecomeLeader"],
      before(raft, event) {
        const message = received(event, "PreVoteResponse");
        votes = raft.role === "PreCandidate" && message !== undefined ? [...raft.votes, message.from] : [];
        return event;
      },
      after(groupMember, outputs) {
        const { raft } = groupMember;
        if (raft.role === "Candidate") for (const voter of votes) if (voter !== raft.self) raft.votes.add(voter);
        return outputs;
      },
    };
  },
  () => {
    const counted = aroundStep((raft, event) => {
      const from = received(event, "RequestVoteResponse")?.from;
      const { voters, learners } = configurationInForce(raft).configuration;
      const learner = learners.find(({ id }) => id === from);
      return learner === undefined ? undefined : withVoters(raft, [...voters, learner]);
    });
    return {
      name: "learner-votes",
      caughtBy: ["HandleRequestVoteRequest", "BecomeLeader"],
      before: counted.before,
      after(groupMember, outputs, event, step) {
        const { raft } = groupMember;
        if (raft.role === "Candidate")
          requestMoreVotes(
            raft,
            configurationInForce(raft).configuration.learners.map(({ id }) => id),
          );
        return counted.after(groupMember, outputs, event, step);
      },
    };
  },
  () => ({
    name: "learner-campaigns",
    caughtBy: ["BecomePreCandidate"],
    ...aroundStep((raft, event) => {
      const { voters, learners } = configurationInForce(raft).configuration;
      const self = learners.find(({ id }) => id === raft.self);
      if (event.kind !== "tick" || self === undefined || raft.role === "Leader") return undefined;
      return withVoters(raft, [...voters, self]);
    }),
  }),
  () => {
    const former = new WeakMap<RaftState, Set<string>>();
    return {
      name: "removed-member-votes",
      caughtBy: ["HandleRequestVoteRequest"],
      before(raft, event) {
        const known = former.get(raft) ?? new Set();
        former.set(raft, known);
        for (const { id } of configurationInForce(raft).configuration.voters) known.add(id);
        return event;
      },
      after(groupMember, outputs) {
        const { raft } = groupMember;
        if (raft.role === "Candidate")
          requestMoreVotes(
            raft,
            [...(former.get(raft) ?? [])].filter((id) => id !== raft.self),
          );
        return outputs;
      },
    };
  },
];

export const plantedVotes = [...plantedGrants, ...plantedCounts];
