/**
 * Searches for an order of lines that the evidence allows, and that is a behaviour of the specification.
 *
 * The lines of each lane keep their order, so a *cut* says with one number for each lane which lines are placed. A
 * *point* is a cut with the states that explain one order of its lines. Equal points have the same future, and are
 * visited once. The *level* of a point is its number of lines. There are two ways through the points:
 *
 * - A *dive* goes depth first, and tries the line with the earliest end first. That is nearly always right, so a
 * correct
 *   run costs about one step for each line. A dive returns only some hundred lines, and forgets what lies before.
 * - A *sweep* computes all points of one level after the other. No order returns to an earlier level, so it forgets
 *   these, and still proves that there is no order.
 *
 * With eight overlapping lines, each of their 256 subsets is a cut. A *reduced* search avoids most of them, by stubborn
 * sets (Valmari, 1990). The line with the earliest end must come before all that starts later. Of the other lines, the
 * search tries first only those that may conflict with it, or with another one that it tries. Any order can be
 * rearranged into one that is left, with the same steps and the same last state. The states in between differ, so a
 * reduced search that has met a broken invariant proves nothing by its failure.
 */

import { groupBy } from "../../../base/lists.ts";
import { conflict, type Footprint } from "../../tla/footprint.ts";
import type { State } from "../../tla/specification.ts";
import { hashPair } from "../../tla/values/hashing.ts";
import { type Moment, precedes } from "./line-evidence.ts";
import type { ClaimedLine, Obstacle, RunSteps } from "./run-steps.ts";

export type Cut = readonly number[];

export interface LaneLine extends ClaimedLine, Moment {
  /** No later than that of the next line of the lane. */
  end: number;
  /** Null until it is needed. */
  footprint: Footprint<string> | null;
}

export interface LineOrder {
  /** The number of lines of each lane. */
  readonly sizes: readonly number[];
  /**
   * Returns the lane whose next line ends first, or -1. Afterwards `at` has all lines that may come before that one.
   */
  earliest(cut: Cut): number;
  at(lane: number, index: number): LaneLine | undefined;
  /** No line before this cut is needed again. */
  forget(cut: Cut): void;
}

export interface Point {
  /** Undefined at the beginning, and where the search has forgotten the way. */
  parent: Point | undefined;
  readonly line: LaneLine | undefined;
  readonly cut: Cut;
  readonly level: number;
  readonly states: readonly State[];
  /** The lanes to try, if they are known, and how many of them a dive has tried. */
  moves: readonly number[] | undefined;
  tried: number;
  isDeadEnd: boolean;
}

/** A point to which a line has led. */
export type Step = Point & { readonly parent: Point; readonly line: LaneLine };

export interface SearchOptions {
  readonly isReduced: boolean;
  /** The number of steps that a dive may try without real progress. For a sweep, also that for each line. */
  readonly mostSteps: number;
  readonly stepsForEachLine?: number;
  /** Default: all lines are placed. */
  readonly isGoal?: (cut: Cut) => boolean;
  /** Gets the lines of one order, each once and in that order. Without it, the search forgets nothing. */
  readonly settle?: (step: Step) => void;
  readonly onObstacle?: (at: Point, line: LaneLine, obstacle: Obstacle) => void;
  readonly progress?: (lines: number) => void;
}

/** `exhausted`: there is no order. `abandoned`: the search has left some orders untried. */
export type SearchEnd = "found" | "exhausted" | "abandoned";

/** A dive can return by at least this number of lines. */
const keptLevels = 512;
const levelsBetweenForgetting = 128;
const mostDeadEnds = 256;
/** After this many lines of a lane that may come before a line, one of them is assumed to conflict with it. */
const mostCompared = 512;

export function beginning(order: LineOrder, states: readonly State[]): Point {
  const cut = order.sizes.map(() => 0);
  return { parent: undefined, line: undefined, cut, level: 0, states, moves: undefined, tried: 0, isDeadEnd: true };
}

export class OrderSearch {
  /** A point of the highest level so far. */
  furthest: Point;
  readonly #order: LineOrder;
  readonly #steps: RunSteps;
  readonly #options: SearchOptions;
  readonly #total: number;
  #deadEnds: Point[] = [];
  /** The points of the last levels, in a ring. The old tables of a `Map` would keep forgotten points alive. */
  readonly #visited = new Array<DistinctPoints | undefined>(4 * keptLevels);
  #settled = 0;
  #tried = 0;

  constructor(order: LineOrder, steps: RunSteps, start: Point, options: SearchOptions) {
    this.furthest = start;
    this.#order = order;
    this.#steps = steps;
    this.#options = options;
    this.#total = order.sizes.reduce((total, size) => total + size, 0);
  }

  dive(start = this.furthest): SearchEnd {
    for (let here = start; ;) {
      if (this.#isGoal(here)) return this.#finish(here);
      if (this.#tried > this.#options.mostSteps) return "abandoned";
      if (here.tried === 1) here.moves ??= this.#moves(here.cut);
      const lane = here.tried++ === 0 ? this.#order.earliest(here.cut) : here.moves?.[here.tried - 1];
      const next = lane === undefined ? undefined : this.#follow(here, lane);
      if (next !== undefined) {
        here = next;
        if (next === this.furthest && this.#forget([next], keptLevels)) this.#tried = 0;
      } else if (lane === undefined) {
        this.#noteDeadEnd(here);
        if (here === start || here.parent === undefined) return here === start ? "exhausted" : "abandoned";
        here = here.parent;
      }
    }
  }

  /** Follows at most `widest` points of each level. Without `goesOn`, it gives up if there are more. */
  sweep(widest: number, goesOn = false): SearchEnd {
    const { mostSteps, stepsForEachLine = 0 } = this.#options;
    let isComplete = true;
    for (let points = [this.furthest]; points.length > 0;) {
      const [first] = points as [Point];
      if (this.#isGoal(first)) return isComplete ? this.#finish(first) : "abandoned";
      const next: Point[] = [];
      for (const [index, here] of points.entries()) {
        // Neighbours often differ only in their states.
        const before = points[index - 1];
        here.moves = before !== undefined && isSameCut(before, here) ? before.moves : this.#moves(here.cut);
        for (const lane of here.moves ?? []) {
          const point = this.#follow(here, lane);
          if (point !== undefined) next.push(point);
        }
        this.#noteDeadEnd(here);
        if (!goesOn && (next.length > widest || this.#tried > mostSteps + stepsForEachLine * first.level))
          return "abandoned";
      }
      this.#visited[(first.level + 1) % this.#visited.length] = undefined;
      isComplete &&= next.length <= widest;
      points = next.slice(0, widest);
      this.#forget(points, this.#steps.shownLines);
    }
    return isComplete ? "exhausted" : "abandoned";
  }

  /** Returns the furthest point of any order. A reduced search has left out lines that could still have come. */
  furthestOfAll(): Point {
    const starts = [this.furthest, ...this.#deadEnds.toSorted((one, other) => other.level - one.level)];
    const search = new OrderSearch(this.#order, this.#steps, this.furthest, { isReduced: false, mostSteps: 50_000 });
    for (const start of starts) if (search.dive({ ...start, moves: undefined, tried: 0 }) !== "exhausted") break;
    return search.furthest;
  }

  /** Returns the lane of a next line that must come before `line`, or -1. */
  blockerOf(line: LaneLine, cut: Cut): number {
    return cut.findIndex((index, lane) => {
      const head = this.#order.at(lane, index);
      return head !== undefined && precedes(head, line);
    });
  }

  #isGoal({ level, cut }: Point): boolean {
    return level === this.#total || this.#options.isGoal?.(cut) === true;
  }

  #finish(goal: Point): SearchEnd {
    this.furthest = goal;
    this.#settle(goal);
    return "found";
  }

  /** Returns the lanes whose next lines are to be tried, by their ends. The first is that of `earliest`. */
  #moves(cut: Cut): readonly number[] {
    const order = this.#order;
    const earliest = order.earliest(cut);
    const headOf = (lane: number): LaneLine => order.at(lane, cut[lane] as number) as LaneLine;
    const first = headOf(earliest);
    const chosen = [earliest];
    const others: number[] = [];
    for (let lane = 0; lane < cut.length; lane++) {
      const head = order.at(lane, cut[lane] as number);
      if (lane !== earliest && head !== undefined && !precedes(first, head))
        (this.#options.isReduced ? others : chosen).push(lane);
    }
    const moves: number[] = [];
    for (const lane of chosen) {
      const head = headOf(lane);
      // With intervals, only the line that ends first could block another one.
      const blocker = head.clock === undefined ? -1 : this.blockerOf(head, cut);
      if (blocker < 0) {
        let place = moves.push(lane) - 1;
        for (; place > 0 && headOf(moves[place - 1] as number).end > head.end; place--)
          moves[place] = moves[place - 1] as number;
        moves[place] = lane;
      }
      let kept = 0;
      for (const other of others)
        if (blocker < 0 ? this.#mayConflict(head, first, other, cut) : other === blocker) chosen.push(other);
        else others[kept++] = other;
      while (others.length > kept) others.pop();
    }
    return moves;
  }

  /** Whether a line of `lane` conflicts with `line`, and may come before it and before `first`. */
  #mayConflict(line: LaneLine, first: LaneLine, lane: number, cut: Cut): boolean {
    for (let index = cut[lane] as number, end = index + mostCompared; index < end; index++) {
      const other = this.#order.at(lane, index);
      if (other === undefined || precedes(first, other) || precedes(line, other)) return false;
      if (conflict(this.#footprintOf(line), this.#footprintOf(other))) return true;
    }
    return true;
  }

  #footprintOf(line: LaneLine): Footprint<string> {
    if (line.footprint === null) line.footprint = this.#steps.specification.footprintOf(line.claim);
    return line.footprint;
  }

  /** Returns undefined if the next line of `lane` cannot follow, or leads to a known point. */
  #follow(here: Point, lane: number): Point | undefined {
    const index = here.cut[lane] as number;
    const line = this.#order.at(lane, index) as LaneLine;
    const states = this.#steps.try(here.states, line.claim);
    if (++this.#tried % 4096 === 0) this.#options.progress?.(this.furthest.level);
    if ("kind" in states) return void this.#options.onObstacle?.(here, line, states);
    here.isDeadEnd = false;
    const cut = here.cut.slice();
    cut[lane] = index + 1;
    const level = here.level + 1;
    const point = { parent: here, line, cut, level, states, moves: undefined, tried: 0, isDeadEnd: true };
    const known = this.#visited[level % this.#visited.length];
    if (known?.first.level !== level) this.#visited[level % this.#visited.length] = new DistinctPoints(point);
    else if (!known.add(point)) return undefined;
    if (level > this.furthest.level) this.furthest = point;
    return point;
  }

  #noteDeadEnd(point: Point): void {
    if (!point.isDeadEnd || !this.#options.isReduced || this.#deadEnds.push(point) < 2 * mostDeadEnds) return;
    this.#deadEnds = this.#deadEnds.sort((one, other) => other.level - one.level).slice(0, mostDeadEnds);
  }

  /** Now and then, forgets what lies more than `kept` levels before these points. Returns whether it has. */
  #forget(points: readonly Point[], kept: number): boolean {
    const level = (points[0]?.level ?? 0) - kept;
    if (this.#options.settle === undefined || level < this.#settled + levelsBetweenForgetting) return false;
    let roots = points;
    for (let step = 0; step < kept; step++) {
      const parents = roots.map(({ parent }) => parent as Point);
      roots = parents.length === 1 ? parents : [...new Set(parents)];
    }
    const [first] = roots as [Point];
    for (let old = this.#settled; old <= level; old++) this.#visited[old % this.#visited.length] = undefined;
    this.#settle(first);
    for (const root of roots) root.parent = undefined;
    const floor = first.cut.map((index, lane) =>
      roots.reduce((least, { cut }) => Math.min(least, cut[lane] as number), index),
    );
    this.#order.forget(floor);
    this.#deadEnds = this.#deadEnds.filter(({ cut }) => cut.every((index, lane) => index >= (floor[lane] as number)));
    return true;
  }

  #settle(last: Point): void {
    for (const step of wayTo(last, last.level - this.#settled)) this.#options.settle?.(step);
    this.#settled = last.level;
  }
}

/** Returns up to `most` of the last steps before `last`, the oldest first. */
export function wayTo(last: Point, most: number): readonly Step[] {
  const way: Point[] = [];
  for (let point = last; point.parent !== undefined && way.length < most; point = point.parent) way.push(point);
  return way.reverse() as Step[];
}

/** The points of one level. Mostly there are only few, which need no hash. */
class DistinctPoints {
  readonly first: Point;
  readonly #few: Point[];
  #byHash: Map<number, Point[]> | undefined;

  constructor(first: Point) {
    this.first = first;
    this.#few = [first];
  }

  /** Returns false if an equal point is known. */
  add(point: Point): boolean {
    if (this.#byHash === undefined) {
      for (const other of this.#few) if (isSame(point, other)) return false;
      if (this.#few.push(point) > 16) this.#byHash = groupBy(this.#few, hashOf);
      return true;
    }
    const hash = hashOf(point);
    const similar = this.#byHash.get(hash);
    if (similar?.some((other) => isSame(point, other)) === true) return false;
    if (similar === undefined) this.#byHash.set(hash, [point]);
    else similar.push(point);
    return true;
  }
}

function hashOf({ cut, states }: Point): number {
  const ofStates = states.reduce((sum, state) => (sum + state.hash) | 0, 0);
  return cut.reduce((hash, index) => hashPair(hash, index), ofStates) >> 1;
}

function isSameCut({ cut }: Point, other: Point): boolean {
  for (let lane = 0; lane < cut.length; lane++) if (cut[lane] !== other.cut[lane]) return false;
  return true;
}

function isSame(one: Point, other: Point): boolean {
  if (one.states.length !== other.states.length || !isSameCut(one, other)) return false;
  return one.states.every((state) => other.states.some((known) => known.equals(state)));
}
