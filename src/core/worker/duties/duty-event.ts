/** Events and effects of the leader's duties for workers. */

import type { Command, Reply } from "../../state-machine/model/commands.ts";
import type { ReturnCommand } from "../../state-machine/decisions/disks/brought-disk.ts";
import type { MigrationCommand } from "../../state-machine/decisions/migrations/migration.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { Refusal } from "../../raft/event.ts";
import type { RaftState } from "../../raft/state.ts";
import type { RecordEffect } from "../record-effect.ts";
import type { CleanupCommand } from "./validation-duty.ts";

/** The state of this node's group member at the time of an event. */
export interface GroupMemberView {
  readonly raft: Pick<RaftState, "role" | "leader" | "currentTerm" | "termStartIndex">;
  readonly appliedIndex: number;
  readonly state: ReplicatedState;
}

export type DutyCommand =
  | MigrationCommand
  | ReturnCommand
  | CleanupCommand
  | Extract<Command, { kind: "lease-expire" | "vm-rollback" | "vm-reassign" | "vm-stop" | "shutdown-step" }>;

/** A command that the leader submits. `request` is the id of a request that waits for the reply, or null. */
export interface Submission {
  readonly command: DutyCommand;
  readonly request: number | null;
}

/** A renewal of a lease. It counts if this node was still the leader after it arrived. */
export interface PendingRenewal {
  readonly request: number;
  readonly node: NodeId;
  readonly epoch: number;
  readonly term: number;
  readonly receivedMs: number;
}

export type DutyEvent =
  /** Time has passed, or the applied state has changed. */
  | { readonly kind: "time" }
  /** A worker asks for a renewal of its lease. */
  | { readonly kind: "renewal-requested"; readonly request: number; readonly node: NodeId; readonly epoch: number }
  /** Answer to `confirm-leadership`: a quorum has confirmed that this node led. */
  | { readonly kind: "leadership-confirmed"; readonly renewal: PendingRenewal }
  /** A fencing confirmation: the machine of a worker is off (row W8). `asserted` is the text of the operator. */
  | { readonly kind: "off-asserted"; readonly request: number; readonly node: NodeId; readonly asserted: string }
  /** Answer to `submit`. */
  | { readonly kind: "submit-answered"; readonly submission: Submission; readonly answer: CommandAnswer };

export type CommandAnswer =
  | { readonly kind: "replied"; readonly reply: Reply }
  /** The command was not applied, or its outcome is unknown. */
  | { readonly kind: "refused"; readonly refusal: Refusal };

export type DutyAnswer = CommandAnswer | { readonly kind: "renewed"; readonly granted: boolean };

export type DutyEffect =
  | RecordEffect
  /** Submit the command; `lease-expire` only in this term. After a failure, the leader decides again. */
  | { readonly kind: "submit"; readonly submission: Submission }
  /** Ask a quorum to confirm that this node is the leader, with a round of heartbeats that begins now. */
  | { readonly kind: "confirm-leadership"; readonly renewal: PendingRenewal }
  | { readonly kind: "answer"; readonly request: number; readonly answer: DutyAnswer };
