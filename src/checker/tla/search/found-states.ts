import { cells } from "../compile/registers.ts";
import { Fingerprints, type Fingerprint } from "./fingerprint.ts";
import type { SharedStates } from "./shared-states.ts";
import { State } from "./state.ts";
import { renamingsOf, Symmetry } from "./symmetry.ts";
import { TupleTable } from "../values/tuple-table.ts";
import type { Value } from "../values/value-kinds.ts";
import { ValueTable } from "../values/value-table.ts";
import type { Configuration } from "../parse/configuration.ts";
import type { Specification } from "../specification.ts";

/**
 * The set of states that a search has found. Each state is a tuple of value numbers. Two states are the same if their
 * VIEW is equal and they differ only by a renaming of SYMMETRY. A single search compares tuples; parallel searches
 * compare fingerprints.
 */
export class FoundStates {
  readonly #specification: Specification;
  readonly #view: string | undefined;
  readonly #values = new ValueTable();
  readonly #fingerprints = new Fingerprints((number) => this.#values.at(number));
  readonly #symmetry: Symmetry;
  readonly #table: TupleTable;
  /** The keys that identify states, if these are not the tuples themselves. */
  readonly #keys: TupleTable | undefined;
  readonly #key: Int32Array;
  readonly #print: Fingerprint = { first: 0, second: 0 };
  readonly #parents: number[] = [];
  #shared: SharedStates | undefined;

  constructor(specification: Specification, { view, symmetry }: Configuration) {
    this.#specification = specification;
    this.#view = view;
    this.#symmetry = new Symmetry(renamingsOf(specification, symmetry), this.#values, this.#fingerprints);
    const width = specification.variables.length;
    this.#table = new TupleTable(width);
    const plain = view === undefined && this.#symmetry.trivial;
    this.#keys = plain ? undefined : new TupleTable(view === undefined ? width : 1);
    this.#key = new Int32Array(view === undefined ? width : 1);
  }

  get size(): number {
    return this.#table.size;
  }

  /**
   * Shares the found states with other searches and adds the present ones. From then on, a state is new only if no
   * search has found it.
   */
  share(states: SharedStates): void {
    const known = this.#keys ?? this.#table;
    for (let index = 0; index < known.size; index++) {
      known.read(index, this.#key);
      this.#fingerprints.of(this.#key, this.#print);
      states.add(this.#print);
    }
    this.#shared = states;
  }

  /**
   * Computes the value numbers of `state`. Variables with the same object as in `before` take their number from
   * `numbersBefore`.
   */
  numbers(state: State, before: State | undefined, numbersBefore: Int32Array, into: Int32Array): void {
    const { values } = state;
    for (let i = 0; i < values.length; i++) {
      into[i] =
        before !== undefined && values[i] === before.values[i] ? numbersBefore[i]! : this.#values.number(values[i]!);
    }
  }

  /** Returns the state with these value numbers. Equal values are the same object in all such states. */
  stateOf(numbers: Int32Array, like: State): State {
    const values = cells<Value>(numbers.length);
    for (let i = 0; i < numbers.length; i++) values[i] = this.#values.at(numbers[i]!);
    return new State(like.table, values);
  }

  read(index: number, into: Int32Array): void {
    this.#table.read(index, into);
  }

  parentOf(index: number): number {
    return this.#parents[index]!;
  }

  /** Whether VIEW or SYMMETRY make different states count as one. */
  get isReduced(): boolean {
    return this.#keys !== undefined;
  }

  /** Returns -1 if the state is new. Otherwise returns its index, or 0 if the states are shared. */
  find(numbers: Int32Array, state: State): number {
    const key = this.#keyOf(numbers, state);
    if (this.#shared === undefined) return (this.#keys ?? this.#table).find(key);
    this.#fingerprints.of(key, this.#print);
    return this.#shared.has(this.#print) ? 0 : -1;
  }

  /**
   * Adds the state of the last call of `find`, which must have returned -1. Returns false if another search was
   * faster.
   */
  add(numbers: Int32Array, parent: number): boolean {
    if (this.#shared === undefined) this.#keys?.append(this.#key);
    else if (!this.#shared.add(this.#print)) return false;
    this.#table.append(numbers);
    this.#parents.push(parent);
    return true;
  }

  #keyOf(numbers: Int32Array, state: State): Int32Array {
    const key = this.#key;
    const keys = this.#keys;
    const view = this.#view;
    const symmetry = this.#symmetry;
    if (keys === undefined) {
      return numbers;
    }
    if (view === undefined) for (let i = 0; i < key.length; i++) key[i] = numbers[i]!;
    else key[0] = this.#values.number(this.#specification.evaluate(view, [], state));
    if (!symmetry.trivial) symmetry.reduce(key);
    return key;
  }
}
