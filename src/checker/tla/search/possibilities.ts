import type { Specification, State } from "../specification.ts";
import { recordOf } from "../values/mapping.ts";

/** Counts the states and steps that satisfy the predicates of `_POSSIBLE`. A state counts each time it is found. */
export class Possibilities {
  readonly #specification: Specification;
  readonly #predicates: readonly { readonly name: string; readonly isAction: boolean; count: number }[];

  constructor(specification: Specification, names: readonly string[]) {
    this.#specification = specification;
    this.#predicates = names.map((name) => ({ name, isAction: specification.isAction(name), count: 0 }));
  }

  /** Evaluates the predicates for a state that satisfies the constraints, and for the step to it. */
  count(before: State | undefined, after: State, level: number): void {
    const specification = this.#specification;
    for (const predicate of this.#predicates) {
      const { name, isAction } = predicate;
      specification.session.level = isAction ? level - 1 : level;
      const holds = isAction
        ? before !== undefined && specification.holdsAction(name, before, after)
        : specification.holds(name, after);
      if (holds) predicate.count += 1;
    }
  }

  /** Returns the first predicate that was never true. Gives the counts to the postcondition, in the register of TLC. */
  finish(): string | undefined {
    if (this.#predicates.length === 0) return undefined;
    const counts = Object.fromEntries(this.#predicates.map(({ name, count }) => [name, count]));
    this.#specification.session.set("s:_possible", recordOf(counts));
    return this.#predicates.find(({ count }) => count === 0)?.name;
  }
}
