/** Copies the traces of a running cluster into the directories that the check follows. */

export interface TraceSource {
  /** Time from the beginning of one round to that of the next. */
  readonly roundMs: number;
  /** The copies have reached their size limit, and cannot shrink until a failed member returns or is removed. */
  readonly isFull?: boolean;
  /** Asks the members for their new lines, except those for which `isWanted` is false. */
  fetch(isWanted: (node: string) => boolean, signal: AbortSignal): Promise<readonly MemberCopy[]>;
  /** Fetches what the members have stored of the traces of these former members. */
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
