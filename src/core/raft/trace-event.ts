/**
 * Trace lines of the consensus core: one for each step of `spec/Raft.tla`, with the name of its action. The daemon adds
 * node, incarnation, sequence number and logical clock.
 */

import type { Entry } from "../../base/entry.ts";
import type { Configuration, PlacedConfiguration, ConfigurationChange } from "./configuration.ts";
import type { NodeId, Role } from "./message.ts";

/** State after the step, which each line contains. */
export interface TracedState {
  readonly term: number;
  readonly role: Role;
  readonly lastLogIndex: number;
  readonly commitIndex: number;
}

/** The configuration in force after the step. */
interface WithMembers {
  readonly members: PlacedConfiguration;
}

interface FromMessage {
  readonly from: NodeId;
  readonly messageTerm: number;
}

export type RaftStep =
  | { readonly event: "Bootstrap"; readonly voters: readonly NodeId[] }
  | ({
      readonly event: "Restart";
      readonly votedFor: NodeId | null;
      readonly lastLogTerm: number;
      readonly electionTimeoutMs: number;
      readonly localMs: number;
    } & WithMembers)
  | { readonly event: "BecomePreCandidate" }
  | { readonly event: "Timeout" }
  | ({ readonly event: "BecomeLeader" } & WithMembers)
  | { readonly event: "StepDown"; readonly reason: string }
  /** `localMs`: current time by this node's clock. `heardMs`: time of its last contact with a leader. */
  | ({
      readonly event: "HandlePreVoteRequest";
      readonly lastLogIndexAsked: number;
      readonly lastLogTermAsked: number;
      readonly localMs: number;
      readonly heardMs: number;
      /** The leader's address refuses connections. Absent if it does not. */
      readonly leaderGone?: true;
      readonly granted: boolean;
    } & FromMessage)
  | ({ readonly event: "HandlePreVoteResponse"; readonly granted: boolean } & FromMessage)
  | ({
      readonly event: "HandleRequestVoteRequest";
      readonly lastLogIndexAsked: number;
      readonly lastLogTermAsked: number;
      readonly transfer: boolean;
      readonly localMs: number;
      readonly heardMs: number;
      /** The leader's address refuses connections. Absent if it does not. */
      readonly leaderGone?: true;
      readonly granted: boolean;
    } & FromMessage)
  | ({ readonly event: "HandleRequestVoteResponse"; readonly granted: boolean } & FromMessage)
  | { readonly event: "ClientRequest"; readonly entries: readonly Entry[] }
  | {
      readonly event: "ChangeConfiguration" | "EnterJoint";
      readonly configuration: Configuration;
      readonly former: Configuration;
      readonly change: ConfigurationChange;
    }
  | ({ readonly event: "LeaveJoint" } & WithMembers)
  | {
      readonly event: "AppendEntries";
      readonly to: NodeId;
      readonly prevLogIndex: number;
      readonly prevLogTerm: number;
      readonly entries: readonly Entry[];
      readonly leaderCommit: number;
    }
  | ({
      readonly event: "HandleAppendEntriesRequest";
      readonly prevLogIndex: number;
      readonly prevLogTerm: number;
      readonly entries: readonly Entry[];
      readonly leaderCommit: number;
      readonly success: boolean;
      readonly matchIndex: number;
      /** The configuration in force, if the step has changed it. */
      readonly members?: PlacedConfiguration;
    } & FromMessage)
  | ({
      readonly event: "HandleAppendEntriesResponse";
      readonly success: boolean;
      readonly matchIndex: number;
    } & FromMessage)
  | { readonly event: "AdvanceCommitIndex" }
  | { readonly event: "Persist"; readonly count: number }
  /** `sentMs`: when the heartbeats of the round were sent, by this node's clock. */
  | { readonly event: "ReadIndex"; readonly round: number; readonly sentMs: number }
  | {
      readonly event: "AcknowledgeRound";
      readonly from: NodeId;
      readonly round: number;
      readonly promiseMs: number;
      readonly localMs: number;
    }
  | { readonly event: "ServeRead"; readonly round: number; readonly index: number }
  | { readonly event: "ServeLeaseRead"; readonly round: number; readonly localMs: number; readonly driftPpm: number }
  | { readonly event: "AskReadIndex"; readonly to: NodeId }
  | ({ readonly event: "ServeForwardedRead"; readonly round: number; readonly index: number } & FromMessage)
  | { readonly event: "TransferLeadership"; readonly to: NodeId }
  | ({ readonly event: "HandleTimeoutNowRequest" } & FromMessage)
  | { readonly event: "OfferSnapshot"; readonly to: NodeId }
  | ({
      readonly event: "InstallSnapshot";
      readonly index: number;
      readonly snapshotTerm: number;
      readonly leader: NodeId;
    } & WithMembers)
  | ({ readonly event: "HandleInstallSnapshotRequest" } & FromMessage)
  | { readonly event: "Removed"; readonly configurationIndex: number };

export type RaftTrace = RaftStep & TracedState;
