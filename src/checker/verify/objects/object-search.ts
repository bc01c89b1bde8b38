/**
 * Searches for an order of the operations on one object that agrees with real time and in which all results are
 * possible. Uses the algorithm of Wing and Gong (1993) with Lowe's cache of visited configurations (2017), as Porcupine
 * does. `../history/linear-search.ts` does the same for the tree of blixard, whose versions allow more shortcuts.
 */

import { present } from "../../../base/assert.ts";
import { rounds, type SearchBounds } from "../history/linear-search.ts";
import { Timeline } from "../history/linear-timeline.ts";
import { PlacedSet } from "../history/linear-visited.ts";
import { dataText } from "./data.ts";
import type { ObjectModel, ObjectState, ObjectStep } from "./object-models.ts";
import type { ObjectOperation } from "./object-operation.ts";

export interface ObjectOutcome {
  readonly kind: "linearizable" | "violated" | "undecided";
  /** The order that was found, or the longest partial one. */
  readonly order: readonly ObjectOperation[];
  /** The state after that order. */
  readonly state: ObjectState;
  readonly steps: number;
}

/** Called now and then. Its promise may be rejected to stop the search. */
export type Pause = () => Promise<void>;

const stepsBetweenPauses = 20_000;

/** Decides whether the operations on one object are linearizable, or gives up at a limit. */
export async function searchObject(
  operations: readonly ObjectOperation[],
  model: ObjectModel,
  { stepsBound, memoryBound }: SearchBounds,
  pause: Pause,
): Promise<ObjectOutcome> {
  let steps = 0;
  let best: ObjectOutcome | undefined;
  for (const { mostInRow, share } of rounds) {
    const search = new Search(operations, model, mostInRow);
    const bounds = { stepsBound: stepsBound * share - steps, memoryBound };
    let outcome = search.run(bounds);
    for (; outcome === undefined; outcome = search.run(bounds)) await pause();
    steps += outcome.steps;
    if (best === undefined || outcome.kind === "linearizable" || outcome.order.length > best.order.length)
      best = outcome;
    best = { ...best, kind: outcome.kind, steps };
    if (outcome.kind === "linearizable" || (outcome.kind === "violated" && !search.isCut)) break;
  }
  return present(best, "there is at least one round");
}

interface Candidate {
  readonly source: ObjectOperation;
  readonly step: ObjectStep;
  /** Number among the completed operations, or among those with an unknown outcome. */
  readonly number: number;
  /** True if the operation has only looked at the state, also if it is a comparison that has failed. */
  readonly isRead: boolean;
  /** Equal for operations that do the same. Only those with an unknown outcome are compared. */
  readonly effect: string;
}

interface Move {
  readonly operation: number;
  readonly state: ObjectState;
}

/** A configuration of the search: the last operation of the order, and the operations that can follow. */
interface SearchNode {
  readonly before: SearchNode | null;
  /** -1 at the beginning. */
  readonly operation: number;
  readonly state: ObjectState;
  readonly completed: number;
  /** Number of consecutive operations with an unknown outcome at the end of the order. */
  readonly run: number;
  readonly moves: readonly Move[];
  tried: number;
}

class Search {
  /** True if operations were left out because of the limit of consecutive operations with an unknown outcome. */
  isCut = false;
  readonly #mostInRow: number;
  readonly #candidates: readonly Candidate[];
  readonly #timeline: Timeline;
  readonly #placed: PlacedSet;
  readonly #completed: number;
  readonly #visited = new Set<string>();
  /** Numbers of the states, which are shorter than their texts. */
  readonly #states = new Map<ObjectState, number>();
  #bytes = 0;
  #steps = 0;
  #here: SearchNode;
  #furthest: SearchNode;

  constructor(operations: readonly ObjectOperation[], model: ObjectModel, mostInRow: number) {
    this.#mostInRow = mostInRow;
    this.#candidates = candidatesOf(operations, model);
    this.#completed = this.#candidates.filter(({ source }) => source.returnedAt !== null).length;
    this.#timeline = new Timeline(this.#candidates);
    this.#placed = new PlacedSet(this.#completed, this.#candidates.length - this.#completed);
    this.#here = this.#nodeAt(null, { operation: -1, state: model.initial }, 0);
    this.#furthest = this.#here;
  }

  /** Continues the search. Returns undefined if it needs more time. */
  run({ stepsBound, memoryBound }: SearchBounds): ObjectOutcome | undefined {
    const pauseAt = this.#steps + stepsBetweenPauses;
    while (this.#steps < pauseAt) {
      const here = this.#here;
      if (here.completed > this.#furthest.completed) this.#furthest = here;
      if (here.completed === this.#completed) return this.#outcome("linearizable", here);
      if (this.#steps > stepsBound || this.#bytes > memoryBound) return this.#outcome("undecided", this.#furthest);
      const move = here.moves[here.tried++];
      if (move !== undefined) this.#follow(here, move);
      else if (here.before === null) return this.#outcome("violated", this.#furthest);
      else {
        this.#lift(here.operation, false);
        this.#here = here.before;
      }
    }
    return undefined;
  }

  #follow(here: SearchNode, move: Move): void {
    const run = this.#isUnknown(move.operation) ? here.run + 1 : 0;
    this.#lift(move.operation, true);
    if (this.#isNew(move.state, this.#mostInRow === Number.POSITIVE_INFINITY ? 0 : run))
      this.#here = this.#nodeAt(here, move, run);
    else this.#lift(move.operation, false);
  }

  #nodeAt(before: SearchNode | null, { operation, state }: Move, run: number): SearchNode {
    const moves = this.#moves(state, run);
    return { before, operation, state, completed: this.#placed.completed, run, moves, tried: 0 };
  }

  /**
   * Returns the operations that can follow. If a completed one is possible that never changes the state, it is the only
   * move: every valid order remains valid with this operation here. This does not hold for a write of the present
   * value, which may be needed later.
   */
  #moves(state: ObjectState, run: number): readonly Move[] {
    const moves: Move[] = [];
    let free: Move | undefined;
    this.#timeline.available((operation) => {
      this.#steps++;
      if (free !== undefined) return;
      const after = this.#after(state, operation);
      if (after === state && this.#candidate(operation).isRead) free = { operation, state };
      else if (after !== null) moves.push({ operation, state: after });
    });
    return free === undefined ? [...moves, ...this.#unknownMoves(state, run)] : [free];
  }

  /** Returns the operations with an unknown outcome that can follow: of those that do the same, the earliest. */
  #unknownMoves(state: ObjectState, run: number): readonly Move[] {
    const moves: Move[] = [];
    const effects = new Set<string>();
    this.#timeline.underWay((operation) => {
      this.#steps++;
      const { effect } = this.#candidate(operation);
      if (effects.has(effect)) return;
      effects.add(effect);
      const after = this.#after(state, operation);
      if (after !== null && after !== state) moves.push({ operation, state: after });
    });
    if (run < this.#mostInRow) return moves;
    this.isCut ||= moves.length > 0;
    return [];
  }

  #after(state: ObjectState, operation: number): ObjectState | null {
    const { step, source } = this.#candidate(operation);
    return step.next(state, source);
  }

  #candidate(operation: number): Candidate {
    return present(this.#candidates[operation], "the timeline names operations of its history");
  }

  #isUnknown(operation: number): boolean {
    return this.#candidate(operation).source.returnedAt === null;
  }

  /** Adds the operation to the order, or takes back the last one. */
  #lift(operation: number, isAdded: boolean): void {
    const { number } = this.#candidate(operation);
    const isCompleted = !this.#isUnknown(operation);
    if (isAdded) {
      this.#timeline.lift(operation, isCompleted);
      this.#placed.add(number, isCompleted);
    } else {
      this.#timeline.putBack(operation, isCompleted);
      this.#placed.remove(number, isCompleted);
    }
  }

  /** Returns false if the search was here before: the same operations with the same state. */
  #isNew(state: ObjectState, run: number): boolean {
    let number = this.#states.get(state);
    if (number === undefined) {
      this.#states.set(state, (number = this.#states.size));
      this.#bytes += state.length * 2;
    }
    const text = `${run},${number};${this.#placed.text()}`;
    if (this.#visited.has(text)) return false;
    this.#visited.add(text);
    this.#bytes += text.length * 2;
    return true;
  }

  #outcome(kind: ObjectOutcome["kind"], last: SearchNode): ObjectOutcome {
    const order: ObjectOperation[] = [];
    for (let node: SearchNode = last; node.before !== null; node = node.before)
      order.push(this.#candidate(node.operation).source);
    return { kind, order: order.reverse(), state: last.state, steps: this.#steps };
  }
}

/** Leaves out reads without a result, which say nothing. */
function candidatesOf(operations: readonly ObjectOperation[], model: ObjectModel): readonly Candidate[] {
  const next = { completed: 0, unknown: 0 };
  return [...operations]
    .sort((a, b) => a.invokedAt - b.invokedAt)
    .flatMap((source) => {
      const step = present(model.operations[source.f], "the model has the operations of its history");
      const isUnknown = source.returnedAt === null;
      if (isUnknown && step.isRead === true) return [];
      const number = isUnknown ? next.unknown++ : next.completed++;
      const isRead = step.isRead === true || source.output === false;
      return [{ source, step, number, isRead, effect: isUnknown ? `${source.f} ${dataText(source.input)}` : "" }];
    });
}
