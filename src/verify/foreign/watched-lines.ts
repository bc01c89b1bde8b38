/**
 * Finds out which line of its trace a specification for TLC is at.
 *
 * Such a specification reads the whole file, and keeps its position in a variable of its own choice. It may skip,
 * filter or sort lines, and take steps without one, so the depth of the search does not say which line has failed.
 * Therefore each line is a record that notices when it is read. The *current* line of a state is the one that the
 * search for its successors reads most often. A line is *explained* if a step leads from a state with this line to one
 * without it.
 */

import type { State } from "../../tla/specification.ts";
import { Sequence } from "../../tla/values/sequence.ts";
import { FunctionValue, type SetValue, type Value } from "../../tla/values/values.ts";
import type { ReadLine } from "../disk-host.ts";
import type { WrittenLine } from "../verdict.ts";

/** A report examines no more states than this. */
const mostStates = 256;

/** A state with its level in the search, which a specification may use as its position. */
export interface ExpandedState {
  readonly state: State;
  readonly level: number;
}

class WatchedRecord extends FunctionValue {
  readonly #record: FunctionValue;
  readonly #onRead: () => void;

  constructor(record: FunctionValue, onRead: () => void) {
    super();
    this.#record = record;
    this.#onRead = onRead;
  }

  override get size(): number {
    return this.#record.size;
  }

  override get hash(): number {
    return this.#record.hash;
  }

  override get(key: Value): Value | undefined {
    this.#onRead();
    return this.#record.get(key);
  }

  override with(key: Value, value: Value): FunctionValue {
    return new WatchedRecord(this.#record.with(key, value), this.#onRead);
  }

  override matches(other: FunctionValue): boolean {
    return this.#record.matches(other);
  }

  override domain(): SetValue {
    this.#onRead();
    return this.#record.domain();
  }

  override keys(): readonly Value[] {
    return this.#record.keys();
  }
}

export class WatchedLines {
  /** The number of lines of each file that the specification has read. */
  readonly files = new Map<string, number>();
  /** The lines that have been current, in the order in which the search has reached them. */
  readonly reached = new Set<WrittenLine>();
  /** The line that the search has reached last. */
  last: WrittenLine | undefined;
  /** States in which `last` is current. */
  states: ExpandedState[] = [];
  /** The current line of the state that was expanded last. */
  current: WrittenLine | undefined;
  /** The hashes of their successors. */
  #successors = new Set<number>();
  #isExplained = false;
  #reads = new Map<WrittenLine, number>();

  /** Whether no step has got past `last`. */
  get isStuck(): boolean {
    return this.last !== undefined && !this.#isExplained;
  }

  /** Returns the lines of a file as the specification gets them. */
  watch(file: string, lines: readonly ReadLine[]): Value {
    this.files.set(file, lines.length);
    const watched = lines.map(({ value, ...line }) => {
      const onRead = (): void => void this.#reads.set(line, (this.#reads.get(line) ?? 0) + 1);
      return value instanceof FunctionValue && !(value instanceof Sequence) ? new WatchedRecord(value, onRead) : value;
    });
    return Sequence.of(watched);
  }

  /** Begins the expansion of `state`. Returns the function that ends it. */
  expand(state: ExpandedState): (successors: readonly State[]) => void {
    this.#reads = new Map();
    return (successors) => this.#note(state, mostRead(this.#reads), successors);
  }

  #note(expanded: ExpandedState, line: WrittenLine | undefined, successors: readonly State[]): void {
    this.current = line;
    if (line !== undefined && !this.reached.has(line)) {
      this.reached.add(line);
      this.last = line;
      this.states = [];
      this.#successors = new Set();
      this.#isExplained = false;
    }
    if (line !== this.last) this.#isExplained ||= this.#successors.has(expanded.state.hash);
    else if (line !== undefined) {
      if (this.states.length < mostStates) this.states.push(expanded);
      for (const successor of successors) this.#successors.add(successor.hash);
    }
  }
}

/** Returns undefined if no single line is read most, as when a constant is computed from all of them. */
function mostRead(reads: ReadonlyMap<WrittenLine, number>): WrittenLine | undefined {
  const [first, second] = [...reads].sort((one, other) => other[1] - one[1]);
  return first === undefined || first[1] === second?.[1] ? undefined : first[0];
}
