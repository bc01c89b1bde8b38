/** Requests of clients and operators to nodes. They have the same names as in the daemon. */

import type { Envelope } from "../../core/state-machine/model/commands.ts";
import type { ConfigurationChange } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";

export type Question =
  | { readonly kind: "submit"; readonly envelope: Envelope }
  | { readonly kind: "read-index" }
  | { readonly kind: "change"; readonly change: ConfigurationChange }
  | { readonly kind: "transfer"; readonly to: NodeId | null }
  | { readonly kind: "renew-lease"; readonly node: NodeId; readonly epoch: number };
