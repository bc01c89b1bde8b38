/** Brings the traces of a running cluster into the directories that are followed. */

export interface TraceSource {
  /** Time from the beginning of one round to that of the next. */
  readonly roundMs: number;
  /** There is no room for more lines until a member that has failed returns or is removed. */
  readonly isFull?: boolean;
  /** Asks the members for their new lines, except those for which `isWanted` is false. */
  fetch(isWanted: (node: string) => boolean, signal: AbortSignal): Promise<readonly MemberCopy[]>;
  /** Brings what the cluster has kept of the traces of these nodes, which are no members. */
  fetchFormer?(nodes: readonly string[], signal: AbortSignal): Promise<void>;
}

export interface MemberCopy {
  readonly node: string;
  readonly name: string;
  /**
   * `complete`: the copy has all lines that the member wrote before this round. `partial`: the member answers, and may
   * have more. `silent`: it does not answer.
   */
  readonly state: "complete" | "partial" | "silent";
  /** Why the member is silent. */
  readonly reason?: string;
  /** It is silent, and the cluster counts it as failed. */
  readonly hasFailed?: boolean;
}
