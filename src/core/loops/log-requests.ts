/** The port through which shells use the replicated log. */

import type { Envelope, Reply } from "../state-machine/model/commands.ts";
import type { NodeId } from "../raft/message.ts";
import type { Attempt } from "./attempts.ts";
import type { Pending } from "./ports.ts";

/** `submit` and `linearize` fail with a `UserError` if there is no final answer in time. */
export interface LogRequests {
  readonly appliedIndex: number;
  /** Gives the reply to a command. If the command was accepted, it first waits until this node has applied it. */
  submit(envelope: Envelope, timeoutMs: number): Pending<Reply>;
  /** Waits until this node has applied everything that was committed before the call. */
  linearize(timeoutMs: number): Pending<void>;
  /** Whether the leader has confirmed the renewal. */
  renewLease(node: NodeId, epoch: number, timeoutMs: number): Pending<boolean>;
  /** Makes one attempt at this node, which should be the leader. */
  attemptHere(
    question: { readonly kind: "submit"; readonly envelope: Envelope } | { readonly kind: "read-index" },
    timeoutMs: number,
  ): Pending<Attempt>;
  /** Waits for the next change of the leader or of the applied index, at most `ms`. */
  nextChange(ms: number): Pending<void>;
}
