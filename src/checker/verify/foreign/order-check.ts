/**
 * Checks a run whose order is only partly known. It runs the searches of `order-search.ts`, the cheapest first, until
 * one finds an order or proves that there is none. If none does, the run is undecided.
 */

import { contextLines } from "../explanations/examination.ts";
import { brokenState } from "../explanations/finding.ts";
import { defaultBound } from "../group-checker.ts";
import type { BlockedLine, Examined, Race, Verdict } from "../verdict.ts";
import { type Judgement, noState } from "./foreign-finding.ts";
import type { ForeignSpecification } from "./foreign-specification.ts";
import { Lanes } from "./lanes.ts";
import type { Evidence } from "./line-evidence.ts";
import {
  beginning,
  type LaneLine,
  OrderSearch,
  type Point,
  type SearchEnd,
  type SearchOptions,
  wayTo,
} from "./order-search.ts";
import type { ForeignRun } from "./run-files.ts";
import { type CheckControl, type ForeignCheckOptions, type Obstacle, RunSteps, type TakenLine } from "./run-steps.ts";
import { RunSurvey } from "./run-survey.ts";

type Options = ForeignCheckOptions & { readonly evidence: Evidence };

const attempts = [
  { kind: "dive", isReduced: true },
  { kind: "dive", isReduced: false },
  { kind: "sweep", isReduced: true },
  { kind: "sweep", isReduced: false },
] as const;

/** The limits of the searches, for each unit of `--bound`. */
const limits = { stepsOfDive: 4096, stepsOfSweep: 32_768, stepsForEachLine: 4, widest: 1024, pointsForRaces: 2048 };
const mostBlocked = 32;

export class OrderCheck implements Disposable {
  readonly #startedMs = performance.now();
  readonly #specification: ForeignSpecification;
  readonly #run: ForeignRun;
  readonly #options: Options;
  readonly #control: CheckControl;
  readonly #bound: number;
  readonly #survey: RunSurvey;
  readonly #races = new Map<string, Race>();
  #steps: RunSteps;
  #lanes: Lanes | undefined;
  /** The verdict on the first line of the last search for which some order has no result. */
  #doubt: Verdict | undefined;

  constructor(specification: ForeignSpecification, run: ForeignRun, options: Options, control: CheckControl) {
    this.#specification = specification;
    this.#run = run;
    this.#options = options;
    this.#control = control;
    this.#bound = options.bound ?? defaultBound;
    this.#survey = new RunSurvey(options);
    this.#steps = new RunSteps(specification, options);
  }

  /** Returns undefined if there is no line. */
  verdict(): Verdict | undefined {
    this.#survey.read(this.#run);
    if (this.#survey.lanes.length === 0) return undefined;
    let furthest: Verdict | undefined;
    let hasMetBreach = false;
    for (const { kind, isReduced } of attempts) {
      // Unless an invariant is in the way, the whole search finds no more than the reduced one.
      if (!isReduced && !hasMetBreach) continue;
      const search = this.#newSearch({
        isReduced,
        mostSteps: this.#bound * (kind === "dive" ? limits.stepsOfDive : limits.stepsOfSweep),
        stepsForEachLine: this.#bound * limits.stepsForEachLine,
      });
      if (!(search instanceof OrderSearch)) return search;
      const end: SearchEnd = kind === "dive" ? search.dive() : search.sweep(this.#bound * limits.widest);
      if (end === "found") return this.#acceptance(search.furthest);
      hasMetBreach = this.#steps.hasMetBreach;
      const isProven = end === "exhausted" && !(isReduced && hasMetBreach);
      if (isProven && this.#doubt !== undefined) return this.#doubt;
      const stop = this.#stopAt(search, isProven);
      if (isProven) return stop;
      if (furthest === undefined || stop.steps > furthest.steps) furthest = stop;
    }
    return furthest;
  }

  examined(): Examined {
    return this.#steps.examined(this.#survey, this.#startedMs);
  }

  [Symbol.dispose](): void {
    this.#lanes?.[Symbol.dispose]();
  }

  /** Reads the files from their beginning again. Returns a verdict if there is no initial state. */
  #newSearch(options: SearchOptions): OrderSearch | Verdict {
    this[Symbol.dispose]();
    const hasClocks = this.#options.evidence.kind === "vector-clock";
    const lanes = (this.#lanes = new Lanes(this.#survey, this.#specification, this.#options, hasClocks));
    const steps = (this.#steps = new RunSteps(this.#specification, this.#options));
    this.#doubt = undefined;
    const { cut } = beginning(lanes, []);
    const first = lanes.at(lanes.earliest(cut), 0) as LaneLine;
    const states = steps.begin(first);
    if ("kind" in states) return steps.finding([{ ...first, before: [] }], states, this.examined());
    return new OrderSearch(lanes, steps, beginning(lanes, states), {
      settle: ({ parent, line, states }) => steps.count(parent.states, line, states),
      onObstacle: (at, line, obstacle) => this.#noteObstacle(at, line, obstacle),
      progress: (lines) => this.#control.progress(lines),
      ...options,
    });
  }

  #noteObstacle(at: Point, line: LaneLine, obstacle: Obstacle): void {
    if (obstacle.kind === "refused") return;
    if (obstacle.kind !== "broken") {
      this.#doubt ??= this.#finding(at, line, this.#steps.judge(obstacle, line.claim));
    } else if (line.clock !== undefined && !this.#races.has(obstacle.law)) {
      const excerpt = [...wayTo(at, contextLines).map((step) => step.line), line].map((one) =>
        this.#steps.written(one),
      );
      this.#races.set(obstacle.law, { law: obstacle.law, excerpt, stateAfter: brokenState(obstacle).stateAfter });
    }
  }

  /** Under vector clocks, each allowed order is a possible run. So a sweep looks for one that breaks an invariant. */
  #acceptance({ states, level }: Point): Verdict {
    const steps = this.#steps;
    const examined = this.examined();
    const { invariants, properties, foreign } = examined;
    if (foreign?.order !== "vector-clock" || invariants.length + properties.length === 0)
      return steps.acceptance(states, examined);
    const search = this.#newSearch({ isReduced: false, mostSteps: Number.POSITIVE_INFINITY, settle: () => {} });
    const widest = Math.max(2, Math.floor((this.#bound * limits.pointsForRaces) / level));
    const hasTriedAllOrders =
      search instanceof OrderSearch && search.sweep(widest, true) === "found" && this.#doubt === undefined;
    const races = this.#races.size === 0 ? {} : { races: [...this.#races.values()] };
    const { seconds } = this.examined();
    return steps.acceptance(states, { ...examined, seconds, foreign: { ...foreign, ...races, hasTriedAllOrders } });
  }

  /** Returns the verdict at the furthest point of a search that has found no order. */
  #stopAt(search: OrderSearch, isProven: boolean): Verdict {
    const lanes = this.#lanes as Lanes;
    const point = search.furthestOfAll();
    const heads = lanes.heads(point.cut).toSorted((one, other) => one.end - other.end);
    const reasons = heads.slice(0, mostBlocked).map((line) => ({ line, ...this.#reasonOf(search, point, line) }));
    const blocked = reasons.map(({ line, why }): BlockedLine => ({ ...this.#steps.written(line), why }));
    const [first] = reasons;
    // Only after a search that has given up, the last lines may all have followed.
    if (first === undefined) return this.#finding(point.parent as Point, point.line as LaneLine, gaveUp);
    const { differences, stateBefore } = first.judgement ?? noState;
    const found = isProven && first.judgement !== undefined ? first.judgement : { ...gaveUp, differences, stateBefore };
    const isOneThread = found.kind === "rejected" && this.#survey.threads === 1;
    return this.#finding(point, first.line, { ...found, ...(isOneThread && { next: oneThreadAdvice }), blocked });
  }

  #reasonOf(
    search: OrderSearch,
    { cut, states }: Point,
    line: LaneLine,
  ): { readonly why: string; readonly judgement?: Judgement } {
    const lane = search.blockerOf(line, cut);
    const blocker = lane < 0 ? undefined : this.#lanes?.at(lane, cut[lane] as number);
    if (blocker !== undefined) return { why: `it comes after ${blocker.line.file}:${blocker.line.line}` };
    const obstacle = this.#steps.try(states, line.claim);
    if (!("kind" in obstacle)) return { why: "it could follow" };
    const judgement = this.#steps.judge(obstacle, line.claim);
    const sentence = judgement.explanation?.sentence.replace(/\.$/, "");
    return { why: sentence === undefined ? judgement.what : `${judgement.what}. ${sentence}`, judgement };
  }

  #finding(at: Point, line: LaneLine, judgement: Judgement): Verdict {
    const way = wayTo(at, this.#steps.shownLines - 1).map((step): TakenLine => ({
      ...step.line,
      before: step.parent.states,
    }));
    const examined = { ...this.examined(), steps: at.level, groups: { [this.#specification.module]: at.level } };
    return this.#steps.finding([...way, { ...line, before: at.states }], judgement, examined);
  }
}

const gaveUp: Judgement = {
  kind: "undecided",
  what: "no order was found in which this line follows, but there are too many orders to try them all",
  next: "Put more arguments or variables into the lines, make the intervals or the skew smaller, or raise --bound.",
  ...noState,
};

const oneThreadAdvice =
  "All lines are of one node, so they keep their order. If threads share the file, name their field with --node-field.";
