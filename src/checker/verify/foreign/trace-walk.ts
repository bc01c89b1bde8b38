/**
 * Finds out how far a specification for TLC gets in its trace.
 *
 * Such a specification reads the whole file, and keeps its position where it likes. It may filter, sort or copy lines,
 * and take steps without one, so the depth of the search says nothing. Therefore the evaluator reports each selection
 * such as `Log[l]` (`checker/tla/compile/data-use.ts`), with the sequence and the index. Selections with the same index
 * expression are one *cursor*. The one that is used most often is the position; others look back or ahead.
 *
 * An item is *passed* if a step that the constraints allow moves the cursor on from it. A run is *stuck* unless each
 * sequence was passed to its end.
 */

import { searchCounter, type Selection } from "../../tla/compile/data-use.ts";
import type { State } from "../../tla/specification.ts";
import { equal, FunctionValue, type Value } from "../../tla/values/values.ts";
import type { ReadLine } from "../disk-host.ts";
import type { WrittenLine } from "../verdict.ts";

/** A report examines no more states than this. */
const mostStates = 256;

/** A state with its level in the search, which a specification may use as its position. */
export interface ExpandedState {
  readonly state: State;
  readonly level: number;
}

/** An item of a sequence. `line` is undefined if the specification has copied the line. */
export interface Item {
  readonly index: number;
  readonly line: WrittenLine | undefined;
}

/** The first item that no behaviour passes, with the states that wait for it. */
export interface Stuck extends Item {
  readonly states: readonly ExpandedState[];
  /** True if another cursor has passed the end. Then the states may only look back at the item. */
  readonly isDoubtful?: boolean;
  /** True if it is the last item, and no state has selected it. */
  readonly isLastAndUntried?: boolean;
}

interface Cursor {
  readonly walk: Walk;
  readonly variables: readonly number[];
  uses: number;
  /** The furthest selection. A specification may drop what it has passed, so the distance to the end counts. */
  furthest: Selected;
  /** The states that make that selection, and those to which their steps move the cursor. */
  waiting: ExpandedState[];
  moved: ExpandedState[];
  /** The most items that one of these steps passes. */
  advance: number;
  /** Whether one of `moved` no longer makes that selection. */
  hasLeft: boolean;
  readonly lines: Set<WrittenLine>;
  /** The items that it has selected, by the hash of the expanded state. */
  readonly byState: Map<number, Item>;
}

interface Selected {
  readonly sequence: FunctionValue;
  readonly index: number;
}

/** The cursors of one sequence, by their text. */
type Walk = Map<string, Cursor>;

export class TraceWalk {
  /** The number of lines of each file that the specification has read. */
  readonly files = new Map<string, number>();
  readonly #lines = new Map<Value, WrittenLine>();
  readonly #wholeFiles = new Map<Value, readonly WrittenLine[]>();
  /** By the last item of the sequence, which all its tails have in common. */
  readonly #walks = new Map<Value, Walk>();
  readonly #lastItems = new WeakMap<FunctionValue, Value>();
  /** The furthest selection of each cursor in the present expansion. */
  #selected = new Map<Cursor, Selected>();
  #expanded: ExpandedState | undefined;
  #successors: State[] = [];

  /** Registers the `lines` of a file, which the specification gets as `sequence`. */
  addFile(file: string, sequence: Value, lines?: readonly ReadLine[]): void {
    this.files.set(file, sequence instanceof FunctionValue ? sequence.size : 1);
    if (lines !== undefined) this.#wholeFiles.set(sequence, lines);
    for (const line of lines ?? [])
      if (line.value instanceof FunctionValue && line.value.size > 0) this.#lines.set(line.value, line);
  }

  selects({ cursor: text, variables }: Selection, sequence: FunctionValue, index: Value): void {
    if (typeof index !== "number" || index < 1 || index > sequence.size) return;
    const last = this.#lastItems.get(sequence) ?? sequence.get(sequence.size);
    if (last === undefined) return;
    this.#lastItems.set(sequence, last);
    const walk = this.#walks.get(last) ?? new Map<string, Cursor>();
    const selected = { sequence, index };
    const cursor: Cursor = walk.get(text) ?? {
      walk,
      variables,
      uses: 0,
      furthest: selected,
      waiting: [],
      moved: [],
      advance: 0,
      hasLeft: false,
      lines: new Set(),
      byState: new Map(),
    };
    this.#walks.set(last, walk.set(text, cursor));
    const before = this.#selected.get(cursor);
    // A quantifier over many items counts once.
    if (before === undefined || remaining(before) === remaining(selected)) cursor.uses += 1;
    if (remaining(selected) < remaining(before)) this.#selected.set(cursor, selected);
  }

  expands(expanded: ExpandedState): void {
    if (this.#expanded === undefined) this.ends();
    this.#expanded = expanded;
  }

  finds(successor: State): void {
    this.#successors.push(successor);
  }

  /** Ends an expansion, or the search for the initial states. */
  ends(): void {
    const expanded = this.#expanded;
    for (const [cursor, selected] of this.#selected) this.#note(cursor, selected, expanded);
    if (this.#walks.size > 1 && expanded !== undefined)
      for (const cursor of [...this.#walks.values()].flatMap((walk) => [...walk.values()]))
        if (!cursor.hasLeft && remaining(this.#selected.get(cursor)) !== remaining(cursor.furthest))
          cursor.hasLeft = cursor.moved.some(({ state }) => state.equals(expanded.state));
    this.#selected = new Map();
    this.#successors = [];
  }

  /** False if no selection has shown where the specification is. */
  get isKnown(): boolean {
    return this.#positions().length > 0;
  }

  /** The lines at which the specification has been, in the order in which it has reached them. */
  get reached(): readonly WrittenLine[] {
    return this.#positions().flatMap(({ lines }) => [...lines]);
  }

  /** The number of items that are passed. */
  get passed(): number {
    const counts = this.#positions().map((cursor) => {
      const reached = cursor.lines.size || cursor.furthest.index;
      return this.#isPassed(cursor) ? reached : reached - 1;
    });
    return counts.reduce((total, count) => total + count, 0);
  }

  /** Returns the item that the expansion of `state` has selected. */
  itemAt(state: State): Item | undefined {
    return this.#positions().flatMap(({ byState }) => byState.get(state.hash) ?? [])[0];
  }

  /** Returns the first item that was not passed, or undefined if each sequence was passed to its end. */
  stuck(): Stuck | undefined {
    const all = this.#positions().flatMap((cursor): Stuck[] => {
      const { furthest, waiting, moved, advance } = cursor;
      const isAtEnd = [...cursor.walk.values()].some(
        (one) => this.#isPassed(one) && remaining(one.furthest) < one.advance,
      );
      if (!this.#isPassed(cursor)) return [{ ...this.#itemOf(furthest), states: waiting, isDoubtful: isAtEnd }];
      // The specification may test the state before it reads a line.
      const next = { ...furthest, index: furthest.index + advance };
      return isAtEnd ? [] : [{ ...this.#itemOf(next), states: moved, isLastAndUntried: remaining(next) === 0 }];
    });
    return all.sort((one, other) => (one.line?.line ?? 0) - (other.line?.line ?? 0))[0];
  }

  /** With several sequences, one variable may hold all positions, so its change does not say which has moved. */
  #isPassed({ advance, hasLeft }: Cursor): boolean {
    return advance > 0 && (hasLeft || this.#positions().length === 1);
  }

  /** Returns the main cursor of each sequence of lines. If there is none, the longest sequence is their copy. */
  #positions(): readonly Cursor[] {
    // In the first states, a look ahead is used as often as the position.
    const byUse = (one: Cursor, other: Cursor): number =>
      other.uses - one.uses || remaining(other.furthest) - remaining(one.furthest);
    const main = [...this.#walks.values()].flatMap((walk) => [...walk.values()].sort(byUse).slice(0, 1));
    const ofLines = main.filter(({ furthest }) => this.#itemOf(furthest).line !== undefined);
    if (ofLines.length > 0) return ofLines;
    return main.sort((one, other) => other.furthest.sequence.size - one.furthest.sequence.size).slice(0, 1);
  }

  #itemOf({ sequence, index }: Selected): Item {
    const item = sequence.get(index);
    return {
      index,
      line: this.#wholeFiles.get(sequence)?.[index - 1] ?? (item === undefined ? item : this.#lines.get(item)),
    };
  }

  #note(cursor: Cursor, selected: Selected, expanded: ExpandedState | undefined): void {
    const item = this.#itemOf(selected);
    if (item.line !== undefined) cursor.lines.add(item.line);
    if (expanded !== undefined) cursor.byState.set(expanded.state.hash, item);
    if (remaining(selected) > remaining(cursor.furthest)) return;
    // What the initial states have passed, their expansion may select again.
    if (remaining(selected) < remaining(cursor.furthest) || cursor.waiting.length === 0)
      Object.assign(cursor, { furthest: selected, waiting: [], moved: [], advance: 0, hasLeft: false });
    if (expanded !== undefined && cursor.waiting.length < mostStates) cursor.waiting.push(expanded);
    for (const state of this.#successors) {
      const advance = expanded === undefined ? 1 : advanceOf(cursor.variables, expanded.state, state);
      if (advance <= 0) continue;
      cursor.advance = Math.max(cursor.advance, advance);
      if (cursor.moved.length < mostStates) cursor.moved.push({ state, level: (expanded?.level ?? 0) + 1 });
    }
  }
}

function remaining(selected: Selected | undefined): number {
  return selected === undefined ? Number.POSITIVE_INFINITY : selected.sequence.size - selected.index;
}

/** Returns by how many items a step moves a cursor that depends on these variables. */
function advanceOf(variables: readonly number[], before: State, after: State): number {
  const advances = variables.map((index) => {
    const [from, to] = [before.values[index], after.values[index]];
    if (index === searchCounter || from === undefined || to === undefined) return 1;
    return typeof from === "number" && typeof to === "number" && variables.length === 1
      ? Math.abs(to - from)
      : Number(!equal(from, to));
  });
  return Math.max(0, ...advances);
}
