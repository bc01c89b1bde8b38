/** Brings the traces of a running cluster into the directories that are followed. */

export interface TraceSource {
  /** Time from the beginning of one round to that of the next. */
  readonly roundMs: number;
  /** Asks the members for their new lines, except those for which `isWanted` is false. */
  fetch(isWanted: (node: string) => boolean, signal: AbortSignal): Promise<readonly MemberCopy[]>;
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
}
