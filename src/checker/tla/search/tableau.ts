/** What temporal formulas demand of the rest of a behaviour after each step. */

import type { Temporal } from "../compile/temporal.ts";

export type Predicate = Extract<Temporal, { kind: "predicate" }>;

/** Tells whether something is true of a step of the graph, or of its first state. */
export type StepTest = (step: number) => boolean;

/** One way to fulfil demands at a step: the demands on the next step, and what was put off. */
export interface Way {
  readonly next: Demands;
  readonly postponed: readonly Temporal[];
}

/** A set of formulas. Equal sets are the same object. */
export interface Demands {
  readonly formulas: readonly Temporal[];
  decision: Decision | undefined;
}

/** The ways depend only on the values of some predicates. This tree has the cases that have occurred so far. */
type Decision =
  | { readonly test: undefined; readonly ways: readonly Way[] }
  | { readonly test: StepTest; readonly yes: Decision | undefined; readonly no: Decision | undefined };

/** Whether `formula` has no temporal operator. */
export function isPredicate(formula: Temporal): boolean {
  if (formula.kind === "predicate") return true;
  return (formula.kind === "and" || formula.kind === "or") && formula.parts.every(isPredicate);
}

export class Tableau {
  readonly #testOf: (predicate: Predicate) => StepTest;
  readonly #tests = new Map<Temporal, StepTest>();
  readonly #numbers = new Map<Temporal, number>();
  readonly #sets = new Map<string, Demands>();

  constructor(testOf: (predicate: Predicate) => StepTest) {
    this.#testOf = testOf;
  }

  demands(formulas: readonly Temporal[]): Demands {
    const distinct = [...new Set(formulas)];
    for (const formula of distinct) if (!this.#numbers.has(formula)) this.#numbers.set(formula, this.#numbers.size);
    const key = distinct.map((formula) => this.#numbers.get(formula)!).sort((a, b) => a - b);
    let demands = this.#sets.get(key.join());
    if (demands === undefined) this.#sets.set(key.join(), (demands = { formulas: distinct, decision: undefined }));
    return demands;
  }

  /** Returns the test for a formula without temporal operators. */
  test(formula: Temporal): StepTest {
    let test = this.#tests.get(formula);
    if (test === undefined) this.#tests.set(formula, (test = this.#compile(formula)));
    return test;
  }

  /** Returns the ways to fulfil `demands` at `step`. */
  ways(demands: Demands, step: number): readonly Way[] {
    let decision = demands.decision;
    while (decision?.test !== undefined) decision = decision.test(step) ? decision.yes : decision.no;
    if (decision !== undefined) return decision.ways;
    const answers = new Map<StepTest, boolean>();
    const isTrue = (formula: Temporal): boolean => {
      const test = this.test(formula);
      answers.set(test, test(step));
      return answers.get(test)!;
    };
    const ways = [...this.#unfold(demands.formulas, [], [], isTrue)];
    demands.decision = withCase(demands.decision, [...answers], ways);
    return ways;
  }

  #compile(formula: Temporal): StepTest {
    if (formula.kind === "predicate") {
      const test = this.#testOf(formula);
      return formula.negated ? (step) => !test(step) : test;
    }
    const tests = "parts" in formula ? formula.parts.map((part) => this.test(part)) : [];
    const decisive = formula.kind === "or";
    return (step) => {
      for (const test of tests) if (test(step) === decisive) return decisive;
      return !decisive;
    };
  }

  /** Generates the ways to fulfil `now`. `next` and `postponed` come from the demands before these. */
  *#unfold(
    now: readonly Temporal[],
    next: readonly Temporal[],
    postponed: readonly Temporal[],
    isTrue: (formula: Temporal) => boolean,
  ): Iterable<Way> {
    const [first, ...rest] = now;
    if (first === undefined) {
      yield { next: this.demands(next), postponed };
      return;
    }
    if (isPredicate(first)) {
      if (isTrue(first)) yield* this.#unfold(rest, next, postponed, isTrue);
      return;
    }
    switch (first.kind) {
      case "and":
        yield* this.#unfold([...first.parts, ...rest], next, postponed, isTrue);
        return;
      case "or":
        // A predicate that is true demands nothing more, so the other alternatives add nothing.
        if (first.parts.some((part) => isPredicate(part) && isTrue(part)))
          yield* this.#unfold(rest, next, postponed, isTrue);
        else for (const part of first.parts) yield* this.#unfold([part, ...rest], next, postponed, isTrue);
        return;
      case "always":
        yield* this.#unfold([first.body, ...rest], [...next, first], postponed, isTrue);
        return;
      case "eventually": {
        const isSimple = isPredicate(first.body);
        if (!isSimple) yield* this.#unfold([first.body, ...rest], next, postponed, isTrue);
        if (isSimple && isTrue(first.body)) yield* this.#unfold(rest, next, postponed, isTrue);
        else yield* this.#unfold(rest, [...next, first], [...postponed, first], isTrue);
        return;
      }
      default:
    }
  }
}

/** Adds the case with these answers to the tree. After equal answers, the same test is always the next one. */
function withCase(
  tree: Decision | undefined,
  [first, ...rest]: readonly (readonly [StepTest, boolean])[],
  ways: readonly Way[],
): Decision {
  if (first === undefined) return { test: undefined, ways };
  const [test, answer] = first;
  const fork = tree?.test === undefined ? { test, yes: undefined, no: undefined } : tree;
  return answer ? { ...fork, yes: withCase(fork.yes, rest, ways) } : { ...fork, no: withCase(fork.no, rest, ways) };
}
