/** The result of the check of a history, as data. `linear-report.ts` formats it for people. */

import type { HistoryOperation } from "./history-operation.ts";

export type LinearizabilityVerdict = Linearizable | NotLinearizable | LinearizabilityUndecided;

/** Each key has an order that agrees with real time and in which all results are correct. */
export interface Linearizable extends HistoryCounts {
  readonly kind: "linearizable";
}

/** At least one key has no such order. */
export interface NotLinearizable extends HistoryCounts {
  readonly kind: "violated";
  /** The violation of the key whose first impossible result was returned earliest. */
  readonly violation: KeyViolation;
  /** The other keys without an order. */
  readonly otherKeys: readonly string[];
  readonly undecidedKeys: readonly UndecidedKey[];
}

/** No violation was found, but for these keys the search reached a limit. */
export interface LinearizabilityUndecided extends HistoryCounts {
  readonly kind: "undecided";
  readonly undecidedKeys: readonly UndecidedKey[];
}

export interface HistoryCounts {
  readonly operations: number;
  /** Number of operations with an unknown outcome. */
  readonly unknown: number;
  readonly keys: number;
  /** Number of operations that were tried, over all orders. */
  readonly steps: number;
}

export interface UndecidedKey {
  readonly key: string;
  readonly bound: "steps" | "memory";
  readonly operations: number;
  readonly unknown: number;
}

/**
 * Explanation of why a key has no order. It refers to the history up to the return of `culprit`; the results of all
 * operations that returned later count as unknown.
 */
export interface KeyViolation {
  readonly key: string;
  /** Number of operations on the key in the whole history. */
  readonly operations: number;
  /** The first operation with an impossible result. All earlier results can be explained, if `certain` is true. */
  readonly culprit: HistoryOperation;
  /** False if a limit prevented the check from confirming that the earlier results can be explained. */
  readonly certain: boolean;
  /**
   * The longest order that was found. For a difficult history there may be a longer one. An operation with an unknown
   * outcome is in it only if the next one requires its effect.
   */
  readonly prefix: readonly HistoryOperation[];
  /** The key after this order: `absent`, or `"a" at version 2`. */
  readonly holds: string;
  /** The completed operations that cannot follow this order. */
  readonly unplaced: readonly UnplacedOperation[];
}

export interface UnplacedOperation {
  readonly operation: HistoryOperation;
  readonly why: string;
}
