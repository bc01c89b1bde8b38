/**
 * Checks the trace lines of one group against a specification.
 *
 * A line may not say everything about its step, so several states of the specification can explain the same lines. The
 * checker keeps all of them, as its *frontier*. For each line:
 *
 * 1. It adds the states that steps without a line can reach, if the specification has such steps.
 * 2. It computes the successors that the line allows from each state.
 * 3. It drops the successors that violate an invariant or a property. The others are the new frontier.
 *
 * Each state of the frontier explains all lines so far. If none is left, the line is `refused`, or `broken` if it had
 * only successors with a violation. If the states exceed a limit, the result is `undecided`: the checker never discards
 * an explanation to stay within it. The checker stores nothing, but a new one can continue from a saved frontier.
 */

import { groupBy } from "../../base/lists.ts";
import { TlaError } from "../tla/values/fault.ts";
import type { State } from "../tla/search/state.ts";
import type { Value } from "../tla/values/values.ts";
import type { Invariants } from "./invariants.ts";

/** The parts of a specification of traces that the checker uses. */
export interface StepRules<Line = Value> {
  initialStates(): Iterable<State>;
  /** Returns at most `most` states to which the step in `line` may lead. A state may occur more than once. */
  successors(state: State, line: Line, most?: number): Iterable<State>;
  /** Does the same for a step that has no line. Any number of them may come before a line. Absent if there are none. */
  readonly unlogged?: ((state: State, most: number) => Iterable<State>) | undefined;
  /** Returns `state` without history that no line can refer to. Absent if the specification keeps everything. */
  readonly dropHistory?: ((state: State) => Iterable<State>) | undefined;
}

/** The reason why a line is not allowed. `states` are the states before the line. */
export type Objection =
  | { readonly kind: "refused"; readonly states: readonly State[]; readonly error?: TlaError }
  | {
      readonly kind: "broken";
      readonly law: string;
      readonly before: State | undefined;
      readonly after: State;
      readonly error?: TlaError;
    }
  | { readonly kind: "undecided"; readonly states: readonly State[]; readonly found: number };

/** Default for the number of explanations that are followed at the same time. */
export const defaultBound = 64;
const fewestWays = 4096;
/** Number of lines after which history is dropped, so that the memory does not grow with the length of a trace. */
const linesBetweenDrops = 8192;

/** Returns the maximum number of ways to take one step, whether they lead to the same state or to different ones. */
export function waysFor(bound: number): number {
  return Math.max(fewestWays, bound * 64);
}

/** Follows the states that explain the lines of one group, at most `bound` at a time. */
export class GroupChecker<Line = Value> {
  widest = 1;
  readonly #rules: StepRules<Line>;
  readonly #invariants: Invariants;
  readonly #bound: number;
  readonly #ways: number;
  #frontier: readonly State[] = [];
  #begun = false;
  #lines = 0;

  /** `from` continues from the `frontier` of another checker. */
  constructor(rules: StepRules<Line>, invariants: Invariants, bound: number, from?: readonly State[]) {
    this.#rules = rules;
    this.#invariants = invariants;
    this.#bound = bound;
    this.#ways = waysFor(bound);
    if (from !== undefined) {
      this.#frontier = from;
      this.#begun = true;
    }
  }

  /** The states that explain the lines so far. Empty before the first line. */
  get frontier(): readonly State[] {
    return this.#frontier;
  }

  /** Computes the initial states, unless the check has begun. Returns undefined if they are allowed. */
  begin(): Objection | undefined {
    if (this.#begun) return undefined;
    const objection = this.#advance([undefined], () => this.#rules.initialStates());
    this.#begun = objection === undefined;
    return objection;
  }

  /** Checks the next line. Returns undefined if it is allowed. An objection leaves the states as they were. */
  check(line: Line): Objection | undefined {
    const ofBeginning = this.begin();
    if (ofBeginning !== undefined) return ofBeginning;
    const from = this.#withUnloggedSteps();
    if ("kind" in from) return from;
    const objection = this.#advance(from, (state) => this.#rules.successors(state as State, line, this.#ways));
    if (++this.#lines % linesBetweenDrops === 0 && objection === undefined) this.dropHistory();
    return objection;
  }

  /** Checks a line after any `frontier`, as a search for an order needs it. Returns the states after the line. */
  checkFrom(frontier: readonly State[], line: Line): readonly State[] | Objection {
    this.#frontier = frontier;
    return this.check(line) ?? this.#frontier;
  }

  /** Returns whether the line would be allowed after `change(next)`. The states stay as they are. */
  wouldAllow(line: Line, next: (state: State) => State): boolean {
    return (
      new GroupChecker(this.#rules, this.#invariants, this.#bound, this.#frontier.map(next)).check(line) === undefined
    );
  }

  /** Replaces each state by `next(state)`, for example to forget the state of a node after a gap. */
  change(next: (state: State) => State): void {
    this.#frontier = this.#frontier.map(next);
  }

  /** Drops history that no line can refer to. If this is impossible, returns the reason and changes nothing. */
  dropHistory(): Objection | undefined {
    const { dropHistory } = this.#rules;
    if (dropHistory === undefined || this.#frontier.length === 0) return undefined;
    return this.#advance(this.#frontier, (state) => dropHistory(state as State));
  }

  /** Returns the states so far, and all to which steps without a line lead from them while the invariants hold. */
  #withUnloggedSteps(): readonly State[] | Objection {
    const { unlogged } = this.#rules;
    if (unlogged === undefined) return this.#frontier;
    const reached = new DistinctStates();
    for (const state of this.#frontier) reached.add(state);
    for (const before of reached.all) {
      const next = [...unlogged(before, this.#ways)];
      if (next.length >= this.#ways) return { kind: "undecided", states: this.#frontier, found: next.length };
      for (const after of next)
        if (!reached.has(after) && this.#invariants.breach(before, after) === undefined) reached.add(after);
      if (reached.all.length > this.#bound)
        return { kind: "undecided", states: this.#frontier, found: this.#bound + 1 };
    }
    return reached.all;
  }

  #advance(
    from: readonly (State | undefined)[],
    next: (state: State | undefined) => Iterable<State>,
  ): Objection | undefined {
    const distinct = new DistinctStates();
    const reached = distinct.all;
    let broken: Objection | undefined;
    let error: TlaError | undefined;
    for (const before of from) {
      try {
        let ways = 0;
        for (const after of next(before)) {
          ways += 1;
          if (ways >= this.#ways) return { kind: "undecided", states: states(from), found: ways };
          if (distinct.has(after)) continue;
          const breach = this.#invariants.breach(before, after);
          if (breach !== undefined) {
            broken ??= { kind: "broken", law: breach.law, before, after, ...(breach.error && { error: breach.error }) };
            continue;
          }
          distinct.add(after);
          if (reached.length > this.#bound) return { kind: "undecided", states: states(from), found: reached.length };
        }
      } catch (thrown) {
        // In TLA+ the step has no value, for example because a function is applied to an unknown node.
        if (!(thrown instanceof TlaError)) throw thrown;
        error ??= thrown;
      }
    }
    if (reached.length === 0) return broken ?? { kind: "refused", states: states(from), ...(error && { error }) };
    this.#frontier = reached;
    this.widest = Math.max(this.widest, reached.length);
    return undefined;
  }
}

function states(from: readonly (State | undefined)[]): readonly State[] {
  return from.filter((state) => state !== undefined);
}

/** States without duplicates. Nearly always there is only one, which then needs no hash. */
class DistinctStates {
  readonly all: State[] = [];
  #byHash: Map<number, State[]> | undefined;

  has(state: State): boolean {
    const similar = this.#byHash === undefined ? this.all : (this.#byHash.get(state.hash) ?? []);
    for (const other of similar) if (other.equals(state)) return true;
    return false;
  }

  add(state: State): void {
    this.all.push(state);
    if (this.#byHash !== undefined) this.#byHash.set(state.hash, [...(this.#byHash.get(state.hash) ?? []), state]);
    else if (this.all.length > defaultBound) this.#byHash = groupBy(this.all, ({ hash }) => hash);
  }
}
