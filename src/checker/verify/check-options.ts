/** The options of a check of traces. */

import type { Continuation } from "./checkpoints/continuation.ts";

export interface RunCheckOptions {
  /** Directory of the `.tla` files. */
  readonly specDirectory: string;
  /** The module with `Init` and `Step(e)`. Its `.cfg` lists the invariants and properties. Default: `BlixardTrace`. */
  readonly module?: string;
  /** Use the interpreter alone, and no generated code. */
  readonly interpret?: boolean;
  /** Check only the steps of this group. */
  readonly group?: string;
  /** Maximum number of explanations that are followed at the same time. */
  readonly bound?: number;
  /** Number of lines before the rejected one for which the verdict contains the state. Default: 0. */
  readonly states?: number;
  /** Nodes whose traces are lost, by name or id. */
  readonly lost?: readonly string[];
  /** Begins at a checkpoint, and collects the next one. */
  readonly continuation?: Continuation;
  /** No later check will continue from `continuation`, so this check must not defer any line. */
  readonly isLast?: boolean;
  /** Begin with the first line, although the traces of a period come with a checkpoint. */
  readonly fromStart?: boolean;
  /** Check only this share of the groups. All lines are read and counted nevertheless. */
  readonly share?: Share;
  readonly onProgress?: (progress: VerifyProgress) => void;
  /** Stops the check. Its reason is thrown. */
  readonly signal?: AbortSignal;
}

/**
 * Groups are distributed in the order in which they appear: this share contains every `of`-th group, beginning with
 * number `part`.
 */
export interface Share {
  readonly part: number;
  readonly of: number;
}

export interface VerifyProgress {
  readonly lines: number;
  readonly seconds: number;
}

export interface VerifyOptions extends RunCheckOptions {
  /** Directories and files. Each cluster in them is a separate run. */
  readonly paths: readonly string[];
  /** Whether to ignore a last line that was cut off. */
  readonly allowTorn?: boolean;
  /** Number of threads. Default: 1. The verdict does not depend on it. */
  readonly jobs?: number;
  /** Whether to use a thread even if `jobs` is 1, so that an endless evaluation can be stopped. */
  readonly apart?: boolean;
  /** Whether to continue with the next runs after a rejected one. */
  readonly keepGoing?: boolean;
}
