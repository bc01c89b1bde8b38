import type { Specification, State } from "../specification.ts";
import { TupleTable } from "../values/tuple-table.ts";

/** From this many cached results on, the cache is dropped if it has had fewer hits than it has entries. */
const trial = 4096;
const mostKept = 1 << 18;

/**
 * A predicate on states or on steps, with its results so far. Most predicates read few variables, whose values recur in
 * many states.
 */
export class Verdicts {
  readonly #specification: Specification;
  readonly #definition: string;
  readonly #ofStep: boolean;
  /** The indexes of the variables that the predicate reads. */
  readonly reads: readonly number[];
  readonly #key: Int32Array;
  #table: TupleTable | undefined;
  readonly #results: boolean[] = [];
  #answered = 0;
  /** False after an evaluation that had an effect, or read something else than variables, such as the level. */
  isPure = true;

  constructor(specification: Specification, definition: string, kind: "state" | "step") {
    this.#specification = specification;
    this.#definition = definition;
    this.#ofStep = kind === "step";
    this.reads = [...specification.readSet(definition)].map((variable) => specification.variables.indexOf(variable));
    this.#key = new Int32Array(this.reads.length * (this.#ofStep ? 2 : 1));
    this.#table = new TupleTable(this.#key.length);
  }

  /** Evaluates the predicate in `state`, or for the step to `next`. The numbers are those of their values. */
  holds(state: State, numbers: Int32Array, next = state, nextNumbers = numbers): boolean {
    const table = this.#table;
    if (table === undefined) return this.#evaluate(state, next);
    const { reads } = this;
    const key = this.#key;
    for (let i = 0; i < reads.length; i++) key[i] = numbers[reads[i]!]!;
    if (this.#ofStep) for (let i = 0; i < reads.length; i++) key[reads.length + i] = nextNumbers[reads[i]!]!;
    const known = table.find(key);
    if (known >= 0) {
      this.#answered += 1;
      return this.#results[known]!;
    }
    const result = this.#evaluate(state, next);
    if (!this.isPure || (table.size >= trial && this.#answered < table.size)) this.#table = undefined;
    else if (table.size < mostKept) this.#results[table.append(key)] = result;
    return result;
  }

  #evaluate(state: State, next: State): boolean {
    const { session } = this.#specification;
    const { effects } = session;
    const result = this.#ofStep
      ? this.#specification.holdsAction(this.#definition, state, next)
      : this.#specification.holds(this.#definition, state);
    if (session.effects !== effects) this.isPure = false;
    return result;
  }
}
