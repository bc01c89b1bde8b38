/**
 * Violations that a check has found in the traces. A report becomes an event. From level 6 on, an administrator can
 * acknowledge a violation, and continuous verification then gets past its line.
 */

import type { NodeId } from "../records.ts";

/** Line `seq` in the trace of `node`. `law` is the invariant that it violates, or the event that is not allowed. */
export interface ViolatingLine {
  readonly node: NodeId;
  readonly seq: number;
  readonly law: string;
}

export interface TraceViolation extends ViolatingLine {
  readonly kind: "trace-violation";
  /** For people. */
  readonly detail: string;
}

/** Acknowledges all violations that have events, and those in `lines`, whose events may be missing. */
export interface TraceAcknowledge {
  readonly kind: "trace-acknowledge";
  readonly lines?: readonly ViolatingLine[];
  /** Name of the user. */
  readonly by: string;
  readonly text: string;
}

export type ViolationCommand = TraceViolation | TraceAcknowledge;

/** `value` of an accepted `trace-violation`. `changed` is false if it was reported before. */
export interface ViolationAnswered {
  readonly changed: boolean;
}

/** A row, by the index of its entry, and the `value` of an accepted `trace-acknowledge`. */
export interface AcknowledgementRecord {
  readonly lines: readonly ViolatingLine[];
  readonly by: string;
  readonly text: string;
  readonly timeMs: number;
}

/** A check needs an acknowledgement until it has written a checkpoint after the line. Older ones are for people. */
export const keptAcknowledgements = 64;

/** Maximum number of lines in one acknowledgement. */
export const mostAcknowledgedLines = 100;
