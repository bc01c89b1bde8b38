/**
 * Planted bugs of leader stickiness: a voter that has recently heard from a leader must not support other candidates
 * (dissertation, 4.2.3, 6.4.1).
 */

import type { RaftEvent } from "../../core/raft/event.ts";
import { type RaftOptions, type RaftState, resetElectionTimer } from "../../core/raft/state.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { aroundStep, changingMessage, received } from "./planted-step.ts";

/** Changes options of the node for one step. */
function withOptions(raft: RaftState, changed: Partial<RaftOptions>): () => void {
  const { options } = raft;
  const mutable = raft as { options: RaftOptions };
  mutable.options = { ...options, ...changed };
  return () => {
    mutable.options = options;
    if (raft.electionDeadlineMs <= raft.nowMs) resetElectionTimer(raft);
  };
}

function isVoteRequest(event: RaftEvent): boolean {
  return (received(event, "PreVoteRequest") ?? received(event, "RequestVoteRequest")) !== undefined;
}

export const plantedStickiness: readonly (() => PlantedBug)[] = [
  () => ({
    name: "stickiness-off",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest"],
    ...aroundStep((raft, event) => (isVoteRequest(event) ? withOptions(raft, { electionTimeoutMs: 0 }) : undefined)),
  }),
  () => ({
    name: "vote-against-a-promise",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest"],
    ...aroundStep((raft, event) =>
      isVoteRequest(event) && raft.leader === null ? withOptions(raft, { electionTimeoutMs: 0 }) : undefined,
    ),
  }),
  () => ({
    name: "promise-forgotten-when-a-leader-seems-gone",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest"],
    ...aroundStep((raft, event) => {
      if (event.kind === "gone") raft.promisedUntilMs = 0;
      return undefined;
    }),
  }),
  () => ({
    name: "every-election-taken-for-a-transfer",
    caughtBy: ["HandleRequestVoteRequest"],
    ...changingMessage("RequestVoteRequest", ({ transfer }) => (transfer ? undefined : { transfer: true })),
  }),
  () => {
    const seen = new WeakSet<RaftState>();
    return {
      name: "restart-forgets-that-a-leader-was-heard",
      caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest", "Resume"],
      before(raft, event) {
        if (!seen.has(raft)) raft.heardLeaderMs = 0;
        seen.add(raft);
        return event;
      },
    };
  },
  () => ({
    name: "heard-leader-not-noted",
    caughtBy: ["HandlePreVoteRequest", "HandleRequestVoteRequest", "Resume"],
    ...aroundStep((raft) => {
      const { heardLeaderMs } = raft;
      return () => void (raft.heardLeaderMs = heardLeaderMs);
    }),
  }),
  () => ({
    name: "promise-longer-than-it-is-kept",
    caughtBy: ["AcknowledgeRound"],
    ...aroundStep((raft, event) => {
      if (received(event, "AppendEntriesRequest") === undefined) return undefined;
      return withOptions(raft, { electionTimeoutMs: raft.options.electionTimeoutMs * 2 });
    }),
  }),
  () => ({
    name: "lease-kept-after-a-transfer",
    caughtBy: ["ServeLeaseRead"],
    ...aroundStep((raft, event) => {
      if (event.kind !== "read" || raft.role !== "Leader") return undefined;
      const { transfer } = raft;
      const { hasTransferred } = raft.reads;
      raft.transfer = null;
      raft.reads.hasTransferred = false;
      return () => {
        raft.transfer = transfer;
        raft.reads.hasTransferred = hasTransferred;
      };
    }),
  }),
];
