/**
 * Searches for an order of the operations on one key that agrees with real time and in which all results are correct.
 * Uses the algorithm of Wing and Gong (1993) with Lowe's cache of visited configurations (2017), as Porcupine does.
 */

import { InvariantViolation, present } from "../../../base/assert.ts";
import type { KeyHistory, KeyOperation } from "./linear-key-history.ts";
import { advance, initialState, type KeyState } from "./linear-model.ts";
import { Timeline } from "./linear-timeline.ts";
import { ValuesLeft } from "./linear-values.ts";
import { PlacedSet, Visited } from "./linear-visited.ts";

export interface SearchBounds {
  /** Maximum number of operations that are tried for one key or object, over all orders. */
  readonly stepsBound: number;
  /** Maximum size in bytes of the cache of visited configurations, for one key or object. */
  readonly memoryBound: number;
}

export interface SearchOutcome {
  readonly kind: "linearizable" | "violated" | "undecided";
  /**
   * The order that was found, or the longest partial one. Operations with an unknown outcome that are not in it had no
   * effect.
   */
  readonly order: readonly KeyOperation[];
  /** The state after that order. */
  readonly state: KeyState;
  readonly steps: number;
  /** The limit that was reached; only for `undecided`. */
  readonly bound?: "steps" | "memory";
}

interface Move {
  readonly operation: number;
  readonly state: KeyState;
}

/** A configuration of the search: the last operation of the order, and the operations that can follow. */
interface SearchNode {
  readonly before: SearchNode | null;
  /** -1 at the beginning. */
  readonly operation: number;
  readonly state: KeyState;
  readonly completed: number;
  /** Number of consecutive operations with an unknown outcome at the end of the order. */
  readonly run: number;
  moves: readonly Move[];
  tried: number;
  /** True if `moves` already includes the operations with an unknown outcome, or if none can follow. */
  isWhole: boolean;
}

/**
 * Rounds of the search. Each limits the number of consecutive operations with an unknown outcome, and the share of the
 * steps after which the next round begins. Without this limit, a search in a wrong direction would try all sets of
 * these operations before it goes back, although more than one is rarely needed.
 */
export const rounds = [
  { mostInRow: 1, share: 0.2 },
  { mostInRow: 3, share: 0.5 },
  { mostInRow: Number.POSITIVE_INFINITY, share: 1 },
] as const;

/** Decides whether the history of one key is linearizable, or gives up at a limit. */
export function searchOrder(history: KeyHistory, { stepsBound, memoryBound }: SearchBounds): SearchOutcome {
  let steps = 0;
  let best: SearchOutcome | undefined;
  for (const { mostInRow, share } of rounds) {
    const search = new Search(history, { mostInRow, looksAhead: true });
    const outcome = search.run({ stepsBound: stepsBound * share - steps, memoryBound });
    steps += outcome.steps;
    if (best === undefined || outcome.kind === "linearizable" || outcome.order.length > best.order.length)
      best = outcome;
    const isSettled = outcome.kind === "linearizable" || (outcome.kind === "violated" && !search.isCut);
    if (isSettled || mostInRow === Number.POSITIVE_INFINITY)
      return { ...outcome, order: best.order, state: best.state, steps };
  }
  throw new InvariantViolation("the last round has no bound on what comes in a row");
}

/**
 * Returns the longest partial order that can be found within the limits. It is needed only to explain histories that
 * are not linearizable.
 */
export function longestOrder(history: KeyHistory, bounds: SearchBounds): SearchOutcome {
  return new Search(history, { mostInRow: Number.POSITIVE_INFINITY, looksAhead: false }).run(bounds);
}

interface SearchOptions {
  readonly mostInRow: number;
  /**
   * Whether to go back as soon as the result of a later operation has become impossible, and not only when that
   * operation is reached.
   */
  readonly looksAhead: boolean;
}

class Search {
  /** True if operations were skipped because of the limit of consecutive operations with an unknown outcome. */
  isCut = false;
  #steps = 0;
  readonly #mostInRow: number;
  readonly #looksAhead: boolean;
  readonly #history: KeyHistory;
  readonly #timeline: Timeline;
  readonly #values: ValuesLeft;
  readonly #placed: PlacedSet;
  readonly #visited = new Visited();
  /** The completed writes with a known index, which must be placed in the order of the log. */
  readonly #byEntry: readonly KeyOperation[];
  #entriesPlaced = 0;

  constructor(history: KeyHistory, { mostInRow, looksAhead }: SearchOptions) {
    this.#history = history;
    this.#mostInRow = mostInRow;
    this.#looksAhead = looksAhead;
    this.#timeline = new Timeline(history.operations);
    this.#values = new ValuesLeft(history);
    this.#placed = new PlacedSet(history.completed, history.unknown);
    const indexed = history.operations.filter(({ entryIndex }) => entryIndex !== undefined);
    this.#byEntry = indexed.sort((a, b) => (a.entryIndex ?? 0) - (b.entryIndex ?? 0));
  }

  run({ stepsBound, memoryBound }: SearchBounds): SearchOutcome {
    let here = this.#nodeAt(null, -1, initialState, 0);
    let furthest = here;
    for (;;) {
      if (here.completed > furthest.completed) furthest = here;
      if (here.completed === this.#history.completed) return this.#outcome("linearizable", here);
      if (this.#steps > stepsBound) return { ...this.#outcome("undecided", furthest), bound: "steps" };
      if (this.#visited.bytes > memoryBound) return { ...this.#outcome("undecided", furthest), bound: "memory" };
      const move = here.moves[here.tried];
      if (move !== undefined) {
        here.tried += 1;
        here = this.#follow(here, move) ?? here;
      } else if (!here.isWhole) {
        here.moves = here.moves.concat(this.#unknownMoves(here));
        here.isWhole = true;
      } else {
        if (here.before === null) return this.#outcome("violated", furthest);
        this.#unplace(here.operation);
        here = here.before;
      }
    }
  }

  /** Returns null if the move leads to a known or impossible configuration. */
  #follow(here: SearchNode, { operation, state }: Move): SearchNode | null {
    const run = this.#operation(operation).result === null ? here.run + 1 : 0;
    this.#linearize(operation);
    const isLost = this.#looksAhead && state.value !== here.state.value && this.#values.isMissed(here.state.value);
    const simplified = this.#values.simplified(state);
    const counted = this.#mostInRow === Number.POSITIVE_INFINITY ? 0 : run;
    if (!isLost && this.#visited.add(this.#placed, counted, simplified))
      return this.#nodeAt(here, operation, simplified, run);
    this.#unplace(operation);
    return null;
  }

  #nodeAt(before: SearchNode | null, operation: number, state: KeyState, run: number): SearchNode {
    return {
      before,
      operation,
      state,
      completed: this.#placed.completed,
      run,
      tried: 0,
      ...this.#answeredMoves(state),
    };
  }

  /**
   * Returns the completed operations that can follow. If one of them is possible without changing the state, it is the
   * only move: every valid order remains valid with this operation here.
   */
  #answeredMoves(state: KeyState): Pick<SearchNode, "moves" | "isWhole"> {
    const moves: Move[] = [];
    let free: Move | undefined;
    let isDead = false;
    this.#timeline.available((number) => {
      this.#steps += 1;
      if (free !== undefined || isDead) return;
      const operation = this.#operation(number);
      isDead = this.#isTooLate(operation, state);
      if (isDead || !this.#isNextInLog(operation)) return;
      const after = advance(state, operation);
      if (after === state) free = { operation: number, state };
      else if (after !== null) moves.push({ operation: number, state: after });
    });
    if (free !== undefined) return { moves: [free], isWhole: true };
    return isDead ? { moves: [], isWhole: true } : { moves, isWhole: false };
  }

  /** Returns the operations with an unknown outcome that can follow, one for each class. */
  #unknownMoves({ state, run }: SearchNode): readonly Move[] {
    const moves: Move[] = [];
    const classes = new Set<number>();
    this.#timeline.underWay((number) => {
      this.#steps += 1;
      const operation = this.#operation(number);
      const valueClass = this.#values.isForgotten(operation.value) ? operation.forgottenClass : operation.unknownClass;
      if (classes.has(valueClass)) return;
      classes.add(valueClass);
      const after = advance(state, operation);
      if (after !== null && after !== state) moves.push({ operation: number, state: after });
    });
    if (run < this.#mostInRow) return moves;
    this.isCut ||= moves.length > 0;
    return [];
  }

  /**
   * Returns whether the version of a result has been exceeded, so that it can never be correct. Versions of keys that
   * are never deleted only increase.
   */
  #isTooLate({ result }: KeyOperation, { version }: KeyState): boolean {
    if (!this.#history.growsOnly || !this.#looksAhead) return false;
    switch (result?.kind) {
      case "written":
        return version >= result.version;
      case "found":
        return version > result.version;
      case "absent":
        return version > 0;
      default:
        return false;
    }
  }

  /**
   * Returns whether all earlier writes of the log are in the order, as a write requires. For a read, these are the
   * writes up to the index that the node had applied.
   */
  #isNextInLog({ entryIndex, kind, result }: KeyOperation): boolean {
    const next = this.#byEntry[this.#entriesPlaced]?.entryIndex;
    if (next === undefined) return true;
    if (entryIndex !== undefined) return entryIndex === next;
    return kind !== "get" || result?.index === undefined || result.index < next;
  }

  #operation(number: number): KeyOperation {
    return present(this.#history.operations[number], "the timeline names operations of its history");
  }

  #linearize(number: number): void {
    const operation = this.#operation(number);
    this.#timeline.lift(number, operation.result !== null);
    this.#values.lift(operation);
    this.#placed.add(operation.number, operation.result !== null);
    if (operation.entryIndex !== undefined) this.#entriesPlaced += 1;
  }

  #unplace(number: number): void {
    const operation = this.#operation(number);
    this.#timeline.putBack(number, operation.result !== null);
    this.#values.putBack(operation);
    this.#placed.remove(operation.number, operation.result !== null);
    if (operation.entryIndex !== undefined) this.#entriesPlaced -= 1;
  }

  #outcome(kind: SearchOutcome["kind"], last: SearchNode): SearchOutcome {
    const order: KeyOperation[] = [];
    for (let node: SearchNode = last; node.before !== null; node = node.before)
      order.push(this.#operation(node.operation));
    return { kind, order: order.reverse(), state: last.state, steps: this.#steps };
  }
}
