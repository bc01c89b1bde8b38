import { TupleTable } from "../values/tuple-table.ts";

/** Records the steps between states while a search explores the states in the order of their indexes. */
export class StepLog {
  readonly starts: number[] = [0];
  readonly targets: number[] = [];
  readonly sources: number[] = [];
  /**
   * With VIEW or SYMMETRY, a step ends in a state that is only equivalent to its target. Predicates of steps need the
   * real one, which is in this table.
   */
  readonly #reached: TupleTable | undefined;
  /** For each step, the index of the state in which it ends. */
  readonly #ends: number[];
  /** For each such state, the last source of a step to it. */
  readonly #lastSource: number[] = [];

  constructor(width: number, isReduced: boolean) {
    this.#reached = isReduced ? new TupleTable(width) : undefined;
    this.#ends = isReduced ? [] : this.targets;
  }

  /** Adds a step to the state with these value numbers, unless it is known. */
  add(source: number, target: number, numbers: Int32Array): void {
    const reached = this.#reached;
    let end = reached?.find(numbers) ?? target;
    if (end < 0) end = reached!.append(numbers);
    const last = this.#lastSource;
    while (last.length <= end) last.push(-1);
    if (last[end] === source) return;
    last[end] = source;
    if (reached !== undefined) this.#ends.push(end);
    this.sources.push(source);
    this.starts[source + 1] = this.targets.push(target);
  }

  /** Copies the value numbers of the state in which `step` ends. Returns false if that state is its target. */
  readEnd(step: number, into: Int32Array): boolean {
    this.#reached?.read(this.#ends[step]!, into);
    return this.#reached !== undefined;
  }
}
