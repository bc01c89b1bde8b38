/** What a check of a running cluster is given, and what it reports. */

import type { RunCheckOptions } from "../check-options.ts";
import type { Continuation } from "../checkpoints/continuation.ts";
import type { NodeCount, OverdueGuest, RejectedVerdict, Verdict } from "../verdict.ts";
import type { SkippedRange } from "./skipped-lines.ts";
import type { TraceSource } from "./trace-source.ts";

export interface FollowOptions extends Omit<RunCheckOptions, "share" | "onProgress" | "signal"> {
  /** Directories and files. They need not exist yet, and the caller may add more. */
  readonly paths: Iterable<string>;
  /** Copies the traces to `paths` before each pass. Without it, other programs write the files. */
  readonly source?: TraceSource;
  /** End when the lines that exist at the beginning are checked, or when they wait for a member that is silent. */
  readonly once?: boolean;
  /** Ends the check. */
  readonly signal: AbortSignal;
  /** Called after each pass over the files, and during a long one. */
  readonly onState?: (state: FollowState) => void;
  /**
   * Time for which a line waits for lines of other nodes. Then they count as missing, which ends the check. With a
   * `source`, it waits for members without a limit; the lines of other nodes count as lost, and the check goes on.
   */
  readonly silenceTimeoutMs?: number;
  /** Time in which lines may arrive that explain why a line was not allowed, before its cause is looked for. */
  readonly settlingMs?: number;
  /** Called regularly, and at the end if all lines were accepted, when `continuation` contains the next checkpoint. */
  readonly onCheckpoint?: (skipped: readonly SkippedRange[]) => void;
  /**
   * If set, the check continues without the last lines of failed members, and makes no checkpoint meanwhile. It
   * restarts when such a member answers or is removed, or when a node that counted as lost appears as a member. Returns
   * where the check restarts; undefined means line 1.
   */
  readonly beginAgain?: () => Continuation | undefined;
  /** Returns whether the check must get past this violation; see `skipped-lines.ts`. */
  readonly passes?: (verdict: RejectedVerdict, state: FollowState) => boolean;
  readonly checkpointEveryMs?: number;
  /** Returns the part of a processor that the check may take now. With too little, it falls behind. Default: 1. */
  readonly workShare?: () => number;
}

export interface FollowState {
  readonly lines: number;
  readonly steps: number;
  readonly nodes: readonly NodeCount[];
  /** The number of the last line of each node that is accepted. */
  readonly checked: readonly { readonly node: string; readonly seq: number }[];
  /** Age of the oldest line without a verdict: how long ago it was read, or could have been read. */
  readonly behindMs: number;
  /** Lines from before the start of the check have no verdict yet. They may be much older than `behindMs`. */
  readonly isCatchingUp: boolean;
  /** The id of the cluster, or `""` if it is unknown. */
  readonly cluster: string;
  /** Paths that do not exist. */
  readonly absent: readonly string[];
  /** The node without traces that the next line names. */
  readonly missing: string | null;
  /** Names of the nodes whose missing lines the next line needs. */
  readonly waitingFor: readonly string[];
  /** Names of the failed members without whose last lines the check goes on. With any, the verdict is provisional. */
  readonly without: readonly string[];
  /** See `TraceSource.isFull`. */
  readonly isFull: boolean;
  /** The lines that follow acknowledged violations, and the names of the members whose lines are still skipped. */
  readonly skipped: readonly SkippedRange[];
  readonly resuming: readonly string[];
  /** The guests that have outlived their kill budget, also before the checkpoint, and the same in words. */
  readonly overdue?: readonly OverdueGuest[];
  readonly reservations: readonly string[];
  /** The members that do not answer. */
  readonly silent: readonly { readonly name: string; readonly reason: string }[];
  /** Lines that are lost for good, in words. */
  readonly gaps: readonly string[];
  /** Those of `gaps` whose nodes are no members any more. A new member may have the same name. */
  readonly formerGaps: readonly { readonly node: string; readonly text: string }[];
}

export interface Followed {
  readonly verdict: Verdict;
  readonly state: FollowState;
}
