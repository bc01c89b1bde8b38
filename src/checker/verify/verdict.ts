/** The verdict of the checker, as data. `report.ts` formats it for people. */

import type { ErrorCode } from "../../base/errors.ts";
import type { TraceLine } from "../../trace/event.ts";
import type { TraceGap } from "../../trace/transfer/trace-period.ts";

export type Verdict = AcceptedVerdict | RejectedVerdict | UndecidedVerdict;

/** Every line is a step that the specification allows, and all invariants and properties hold. */
export interface AcceptedVerdict extends Examined {
  readonly kind: "accepted";
  readonly exercised: Exercised;
  /** The checkpoint that was written. */
  readonly checkpoint?: CheckpointReference;
}

/** For each invariant, the number of steps that could have broken it. */
export type Exercised = Readonly<Record<string, number>>;

export interface CheckpointReference {
  readonly number: number;
  /** Number of lines that were checked before the checkpoint. */
  readonly lines: number;
  readonly hash: string;
}

/** Removes all other fields of a checkpoint. */
export function referenceTo({ number, lines, hash }: CheckpointReference): CheckpointReference {
  return { number, lines, hash };
}

/** A line is not allowed, or a file cannot be read. */
export interface RejectedVerdict extends Examined, Finding {
  readonly kind: "rejected";
  readonly code: RejectionCode;
}

/** The trace has more possible explanations than the checker follows. */
export interface UndecidedVerdict extends Examined, Finding {
  readonly kind: "undecided";
  /** Present if the check has reached the last line, and only missing lines leave it undecided. */
  readonly exercised?: Exercised;
}

export type RejectionCode = Extract<
  ErrorCode,
  "TRACE_REFUSED" | "INVARIANT_VIOLATED" | "TRACE_GAP" | "TRACE_INVALID" | "TRACE_TORN_TAIL" | "TRACE_EMPTY"
>;

/** Counters for everything that was checked before the verdict. */
export interface Examined {
  /** Number of cluster runs in the paths. Each is checked separately. */
  readonly runs: number;
  /** Number of lines that were read, including headers. */
  readonly lines: number;
  /** Number of lines that are steps and were checked against the specification. */
  readonly steps: number;
  /** Number of steps of shards that were checked over all groups together; absent if there are none. */
  readonly shardSteps?: number;
  readonly nodes: readonly NodeCount[];
  /** Number of steps of each group. */
  readonly groups: Readonly<Record<string, number>>;
  /** Number of steps of each kind. */
  readonly events: Readonly<Record<string, number>>;
  /** Names of the invariants and step properties that were checked. */
  readonly invariants: readonly string[];
  readonly properties: readonly string[];
  /** Number of evaluations of invariants and properties. An evaluation is skipped if its variables have not changed. */
  readonly evaluations: number;
  /** The largest number of simultaneous explanations. 1 means that the trace was unambiguous. */
  readonly widest: number;
  readonly warnings: readonly string[];
  /** Guests that have outlived their kill budget, by falling time; absent if there are none (`overdue-guests.ts`). */
  readonly overdue?: readonly OverdueGuest[];
  /** The lines that nodes have lost before a restart; absent if there are none. Each has a warning, too. */
  readonly gaps?: readonly TraceGap[];
  readonly seconds: number;
  /** The checkpoint at which the check began; absent if it began with the first line. */
  readonly from?: CheckpointReference;
  /** Present for the traces of another system. Then `nodes` are its files, and the only group is its module. */
  readonly foreign?: ForeignSystem;
}

export interface ForeignSystem {
  readonly module: string;
  /** What has given the lines their meaning: their fields `action`, `args` and `state`, `Step(line)`, or the module. */
  readonly reading: "plain" | "step" | "own-trace";
  /** True if steps of `Unlogged` may come between the lines. */
  readonly hasUnlogged?: boolean;
  /** The actions of the specification that some step has taken, and those that none has. */
  readonly taken: readonly string[];
  readonly untaken: readonly string[];
  /** The same for the arms of `IF` and `CASE`, and for the disjuncts of actions. */
  readonly untakenBranches: readonly UntakenBranch[];
  /** Present if an order of the lines was searched for. */
  readonly order?: "interval" | "skew" | "vector-clock";
  /** Under vector clocks: for each invariant that an allowed order breaks, the first such order. */
  readonly races?: readonly Race[];
  /** Under vector clocks: whether the search for races has tried every order. */
  readonly hasTriedAllOrders?: boolean;
  /** With a mapping: its file, and the lines that it has skipped. */
  readonly mapping?: { readonly file: string; readonly skipped: SkippedLines };
  /** The constants that the lines have given. With several runs, a name may occur with several values. */
  readonly constants?: readonly VariableText[];
}

export interface SkippedLines {
  readonly json: number;
  readonly text: number;
}

export interface UntakenBranch {
  /** `module:line:column` */
  readonly at: string;
  readonly kind: string;
  /** The definition that has it. */
  readonly within: string;
  /** Its beginning. */
  readonly text: string;
}

export interface Race {
  readonly law: string;
  /** The last lines of the order, up to the one that breaks the invariant. */
  readonly excerpt: readonly WrittenLine[];
  readonly stateAfter: readonly VariableText[];
}

/** The next line of a node at the point where a search for an order has stopped. */
export interface BlockedLine extends WrittenLine {
  /** Why it cannot follow, as a sentence without a full stop. */
  readonly why: string;
}

/** A line of another system. */
export interface WrittenLine {
  readonly file: string;
  readonly line: number;
  readonly text: string;
  /** In a finding: the node or thread of the line, and its action, if these are known. */
  readonly node?: string | undefined;
  readonly action?: string | undefined;
  /** The times between which its step may have taken place. Only their differences have a meaning. */
  readonly interval?: readonly [start: number, end: number] | undefined;
}

export interface OverdueGuest {
  /** Id and name of the node. */
  readonly node: string;
  readonly name: string;
  readonly vm: string;
  readonly uuid: string;
  /** How long after its deadline the process was still alive, at least, by the clock of the node. */
  readonly overdueMs: number;
  /** The part of that time before it is known to have got SIGKILL. Absent below level 10. */
  readonly mayRunMs?: number;
  readonly killBudgetMs: number;
}

export interface NodeCount {
  readonly node: string;
  readonly name: string;
  readonly lines: number;
}

/**
 * The point at which the checker stopped, and the reason. Fields about a line are absent if the error concerns a file.
 */
export interface Finding {
  readonly file: string;
  /** Number of the line from 1, or 0 if the error concerns the whole file. */
  readonly line: number;
  /** Description of the error in one sentence. */
  readonly what: string;
  /** Advice for the user. */
  readonly next?: string;
  readonly event?: TraceLine;
  /** For another system, in place of `event` and `context`: the last lines, up to that of the finding. */
  readonly excerpt?: readonly WrittenLine[];
  /** If no order of the lines was found: the next line of each node after `excerpt`, that of the finding first. */
  readonly blocked?: readonly BlockedLine[];
  /** The violated invariant or property. */
  readonly law?: string;
  /** The invariant or property that the line violates, with the facts, if the state shows them. */
  readonly breaks?: BrokenInvariant;
  /** For people. Every line that the specification rejects has one. */
  readonly explanation?: Explanation;
  /** The false conjuncts, beginning with those of the branches that got furthest. */
  readonly differences: readonly Difference[];
  /** The state of the group before the line: the variables in TLA+ syntax. */
  readonly stateBefore: readonly VariableText[];
  /** The variables that the step changed, with their new values. Only if an invariant or property is violated. */
  readonly stateAfter: readonly VariableText[];
  /** The lines before it, of all nodes and groups, the oldest first. */
  readonly context: readonly ContextLine[];
  /** Some lines after it. */
  readonly after: readonly ContextLine[];
  /** If requested: the states of the nodes before each of the last lines, the oldest first. */
  readonly states: readonly StateBefore[];
}

export interface BrokenInvariant {
  readonly law: string;
  /** Description in one sentence, with the ids of nodes. */
  readonly facts: string;
}

export interface Explanation {
  /** The invariant that is broken, or else the one that the false condition protects, or else the action. */
  readonly law: string;
  /** Id of the node that wrote the line. */
  readonly node: string;
  readonly vms: readonly string[];
  /** Begins with the invariant, and has the names of the node and the VMs. */
  readonly sentence: string;
}

/** The state of a node before one of its lines. */
export interface StateBefore {
  readonly file: string;
  readonly line: number;
  readonly state: readonly VariableText[];
}

/** A conjunct of the specification that is false for the line. */
export interface Difference {
  /** `module:line` */
  readonly at: string;
  readonly conjunct: string;
  /** The enclosing definitions, the outermost first. */
  readonly within: readonly string[];
  /** The values of its parts. */
  readonly values: readonly { readonly expression: string; readonly value: string }[];
  /** For an equation of large values: the places at which its sides differ. */
  readonly contrast?: readonly string[];
}

export interface VariableText {
  readonly name: string;
  readonly value: string;
  /** For a variable with a value for each node: the value for the node of the line. */
  readonly atNode?: string;
}

export interface ContextLine {
  readonly file: string;
  readonly line: number;
  readonly event: TraceLine;
}
