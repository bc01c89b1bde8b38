/**
 * The data that an HTML report contains as JSON, and that its script in `browser/` draws. This module imports nothing,
 * because the scripts are checked without the types of Node.js.
 */

/** The report about a finding in a trace. */
export interface FindingData {
  readonly nodes: readonly { readonly id: string; readonly name: string }[];
  readonly files: readonly string[];
  readonly lines: readonly ShownLine[];
  /** Index of the failing line in `lines`, or -1 if the finding is about none of them. */
  readonly failing: number;
  /** Number of lines of the run before `lines`. */
  readonly left: number;
  /** Whether the run has lines after `lines`. */
  readonly more: boolean;
  readonly finding: ShownFinding;
}

export interface ShownLine {
  /** Index in `nodes`. */
  readonly column: number;
  /** Index in `files`. */
  readonly file: number;
  /** Number of the line in its file. */
  readonly number: number;
  /** Index in `lines` of the line that sent the received message. */
  readonly sender?: number;
  /** The received message was sent before the first of `lines`. */
  readonly early?: boolean;
  /** The state of the node before this line, if the verdict has it. */
  readonly state?: readonly ShownVariable[] | undefined;
  readonly event: ShownEvent;
  /** The line of another system. Then `event` has only what the diagram shows, and the number of the line as clock. */
  readonly text?: string;
  /** The first and the last of `lines` during which its step may have taken place. */
  readonly span?: readonly [first: number, last: number] | undefined;
  /** For the next line of another node than the failing one: why it cannot follow. */
  readonly why?: string | undefined;
}

/** A line of the trace. It has all its fields; these are the ones that the script reads. */
export interface ShownEvent {
  readonly event: string;
  readonly node: string;
  readonly clock: number;
  readonly group?: unknown;
  readonly from?: unknown;
  readonly role?: unknown;
  readonly term?: unknown;
  readonly lastLogIndex?: unknown;
  readonly commitIndex?: unknown;
}

export interface ShownFinding {
  readonly what: string;
  readonly sentence: string | undefined;
  readonly next: string | undefined;
  readonly differences: readonly ShownDifference[];
  readonly stateBefore: readonly ShownVariable[];
  readonly stateAfter: readonly ShownVariable[];
}

/** A false conjunct, as in `Difference` of a verdict. */
export interface ShownDifference {
  readonly at: string;
  readonly conjunct: string;
  readonly within: readonly string[];
  readonly values: readonly { readonly expression: string; readonly value: string }[];
  readonly contrast?: readonly string[];
}

/** A variable of the specification, as in `VariableText` of a verdict. */
export interface ShownVariable {
  readonly name: string;
  readonly value: string;
  readonly atNode?: string;
}

/** The report about a history of operations. */
export interface HistoryData {
  readonly path: string;
  /** The objects with the worst verdicts come first. */
  readonly objects: readonly ShownObject[];
}

export interface ShownObject {
  readonly key: string;
  readonly kind: "violated" | "undecided" | "linearizable";
  /** The state of the object at the end of the order. */
  readonly after: string;
  /** Whether the culprit is known to be the first impossible result. Null without a violation. */
  readonly isFirst: boolean | null;
  /** Number of distinct times at which operations begin or end. Each time is one column. */
  readonly columns: number;
  /** Sorted by their start. */
  readonly operations: readonly ShownOperation[];
}

export interface ShownOperation {
  readonly client: string;
  readonly text: string;
  /** The columns of its start and its end. The end is null if the outcome is unknown. */
  readonly from: number;
  readonly to: number | null;
  readonly line: number;
  /** Its index in the longest order that was found, or null if that order does not contain it. */
  readonly orderIndex: number | null;
  /** Whether it returned before the impossible result, although that order does not contain it. */
  readonly isLeft: boolean;
  /** Whether its result is impossible. */
  readonly isCulprit: boolean;
}
