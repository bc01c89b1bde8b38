/** Output of a replica, for the daemon or the simulator that runs it. */

import type { Reply } from "../machine/model/commands.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { Refusal } from "../raft/event.ts";
import type { NodeId, RaftMessage, Role } from "../raft/message.ts";

/** Actions that the caller must carry out, in this order. It must flush the trace before messages and replies. */
export type Output =
  | { readonly kind: "send"; readonly message: RaftMessage; readonly clock: number }
  /** The command of proposal `id` was applied. */
  | { readonly kind: "replied"; readonly id: number; readonly reply: Reply }
  /** A configuration change is committed. */
  | { readonly kind: "changed"; readonly id: number; readonly index: number }
  /** The proposal was never in the log, so the client can safely try again elsewhere. */
  | { readonly kind: "refused"; readonly id: number; readonly refusal: Refusal }
  /** The proposal was in the log, but another entry replaced it there, or a snapshot covered it. */
  | { readonly kind: "lost"; readonly id: number; readonly replaced: boolean }
  /** A linearizable read may be answered from the state. */
  | { readonly kind: "readable"; readonly id: number; readonly index: number }
  | { readonly kind: "transferred"; readonly id: number; readonly leader: NodeId }
  | { readonly kind: "role"; readonly role: Role; readonly term: number; readonly leader: NodeId | null }
  | { readonly kind: "configuration"; readonly configuration: Configuration; readonly index: number }
  | { readonly kind: "fetch-snapshot"; readonly from: NodeId; readonly atLeastIndex: number }
  | {
      readonly kind: "applied";
      readonly index: number;
      readonly vmsChanged: boolean;
      /** Keys of users, or their roles, may have changed. */
      readonly usersChanged: boolean;
    }
  | { readonly kind: "removed"; readonly configurationIndex: number };
