/**
 * Takes the steps of one run of another system, with the `GroupChecker` that also checks the traces of blixard. It does
 * not know their order: a caller gives it the states before a line, and gets those after it, or an objection.
 */

import { UserError } from "../../../base/errors.ts";
import type { State } from "../../tla/specification.ts";
import { contextLines } from "../explanations/examination.ts";
import { mostCharactersOfMany, stateText, undecided } from "../explanations/finding.ts";
import { defaultBound, GroupChecker, type Objection, type StepRules, waysFor } from "../group-checker.ts";
import { type Breach, Invariants } from "../invariants.ts";
import type { Examined, ForeignSystem, Verdict, WrittenLine } from "../verdict.ts";
import { EvaluationError } from "./attempt.ts";
import { type Judgement, noState, nowhere, refusal, stepText, unevaluated, violation } from "./foreign-finding.ts";
import type { ForeignSpecification } from "./foreign-specification.ts";
import type { LinesRead, ReadingOptions } from "./json-lines.ts";
import { type Claim, plainFields } from "./line-claims.ts";
import type { JsonLine } from "./json-line.ts";
import { type Evidence, evidenceFields, nodeOf } from "./line-evidence.ts";
import { StepCoverage } from "./step-coverage.ts";
import { unloggedBreach } from "./unlogged-breach.ts";

export interface ForeignCheckOptions extends ReadingOptions {
  readonly bound?: number | undefined;
  /** Number of lines before the rejected one for which the verdict contains the state. Default: 0. */
  readonly states?: number | undefined;
  /** If present, the check searches for an order that this evidence allows. */
  readonly evidence?: Evidence | undefined;
  /** The names of `--require`. */
  readonly required?: readonly string[];
}

/** The caller's part in a long check. */
export interface CheckControl {
  /** Called every few lines. */
  progress(lines: number): void;
  /** Called when followed files have no next line. Waits a moment, and returns false if the check shall end. */
  wait(lines: number, waitingFor: readonly string[]): boolean;
}

/** Why a line cannot follow. `unevaluated`: the specification has no value for its step. */
export type Obstacle =
  | Objection
  | { readonly kind: "unevaluated"; readonly message: string; readonly states: readonly State[] };

export interface ClaimedLine {
  readonly line: JsonLine;
  readonly claim: Claim;
  readonly interval?: WrittenLine["interval"];
}

/** A line with the states before it. */
export interface TakenLine extends ClaimedLine {
  readonly before: readonly State[];
}

const mostIgnoredFields = 20;

/** Adds the temporal properties, and shows the check each explanation that the checker considers. */
class ObservedInvariants extends Invariants {
  observe: (before: State | undefined, after: State, breach: Breach | undefined) => void = () => {};
  readonly #specification: ForeignSpecification;

  constructor(specification: ForeignSpecification) {
    super(specification, specification.invariants, specification.properties);
    this.#specification = specification;
  }

  override breach(before: State | undefined, after: State): Breach | undefined {
    const breach = super.breach(before, after) ?? this.#specification.monitor.breach(after);
    this.observe(before, after, breach);
    return breach;
  }
}

export class RunSteps {
  /** The number of lines that were counted. */
  steps = 0;
  readonly specification: ForeignSpecification;
  /** The number of lines that a finding shows. */
  readonly shownLines: number;
  readonly #options: ForeignCheckOptions;
  readonly #invariants: ObservedInvariants;
  readonly #rules: StepRules<Claim>;
  readonly #checker: GroupChecker<Claim>;
  readonly #coverage: StepCoverage;
  readonly #events = new Map<string, number>();
  readonly #knownFields: ReadonlySet<string>;
  readonly #ignored = new Set<string>();
  /** For each invariant, the first line at which an explanation was given up because of it. */
  readonly #dropped = new Map<string, JsonLine>();
  /** The line that is being taken, if it counts. */
  #counted: JsonLine | undefined;
  #breaches = 0;
  /** The results of `try` beside which an explanation was given up. */
  readonly #withDropped = new WeakSet<readonly State[]>();
  #initial: readonly State[] = [];
  /** True if the first line had to be taken for the initial state. */
  #isFirstLineInitial = false;

  constructor(specification: ForeignSpecification, options: ForeignCheckOptions) {
    const { invariants, relation, hasPlainLines, monitor, unlogged } = specification;
    const properties = [...specification.properties, ...monitor.predicates];
    const coverage = new StepCoverage(
      specification.specification,
      { invariants, properties },
      relation,
      options.required,
    );
    this.specification = specification;
    this.shownLines = 1 + Math.max(contextLines, options.states ?? 0);
    this.#options = options;
    this.#coverage = coverage;
    this.#knownFields = new Set([...plainFields, ...evidenceFields(options)]);
    this.#invariants = new ObservedInvariants(specification);
    this.#invariants.observe = (before, after, breach) => {
      if (breach !== undefined) this.#breaches++;
      if (this.#counted === undefined) return;
      if (breach === undefined && before !== undefined) coverage.addChange(this.steps, before, after);
      if (breach !== undefined && !this.#dropped.has(breach.law)) this.#dropped.set(breach.law, this.#counted);
    };
    const successors = (state: State, claim: Claim, most?: number): Iterable<State> => {
      const found = specification.successors(state, claim, most, this.#counted === undefined);
      if (this.#counted !== undefined)
        for (const after of found) coverage.addStep(state, after, claim, hasPlainLines ? [] : claim.args);
      return found.map((after) => monitor.follow(state, after));
    };
    this.#rules = {
      initialStates: () => this.#initial.map((state) => monitor.follow(undefined, state)),
      successors,
      unlogged: unlogged && ((state, most) => [...unlogged(state, most)].map((after) => monitor.follow(state, after))),
    };
    this.#checker = new GroupChecker(this.#rules, this.#invariants, options.bound ?? defaultBound);
  }

  /** Whether an invariant has ruled out an explanation of any line, counted or not. */
  get hasMetBreach(): boolean {
    return this.#breaches > 0;
  }

  /** Returns the initial states, or why the run cannot begin with this line. */
  begin({ line, claim }: ClaimedLine): readonly State[] | Judgement {
    const { specification } = this;
    const bound = this.#options.bound ?? defaultBound;
    const most = waysFor(bound);
    const all =
      line.isInitial === true ? specification.initialStatesAt(claim, most) : specification.initialStates(most);
    const isFew = !(all instanceof UserError) && all.length <= bound;
    // If there are too many initial states to follow, a first line without an action may say which one it was.
    const given = isFew || line.isInitial === true ? [] : specification.initialStatesAt(claim, most);
    this.#isFirstLineInitial = !(given instanceof UserError) && given.length > 0;
    const initial = this.#isFirstLineInitial ? given : all;
    if (initial instanceof UserError) throw initial;
    if (initial.length === 0)
      return {
        kind: "rejected",
        code: "TRACE_REFUSED",
        what: `this is no initial state of ${specification.module}`,
        ...noState,
      };
    this.#initial = initial;
    this.#counted = line;
    const objection = this.#checker.begin();
    return objection === undefined ? this.#checker.frontier : this.judge(objection, claim);
  }

  /** Returns the states after a line, without counting it. */
  try(before: readonly State[], claim: Claim): readonly State[] | Obstacle {
    const breaches = this.#breaches;
    this.#counted = undefined;
    const after = this.#step(before, claim);
    if (this.#breaches > breaches && !("kind" in after)) this.#withDropped.add(after);
    return after;
  }

  /** Does the same for the next line of the run, and counts what it exercises. */
  take(before: readonly State[], { line, claim }: ClaimedLine): readonly State[] | Obstacle {
    this.#counted = line;
    const after = this.#step(before, claim);
    this.#noteIgnoredFields(line);
    if (!("kind" in after)) this.#countLine(claim);
    return after;
  }

  /** Counts a line that `try` has allowed. Only a step with several explanations is taken again for that. */
  count(before: readonly State[], taken: ClaimedLine, after: readonly State[]): void {
    const { hasPlainLines, unlogged } = this.specification;
    if (before.length > 1 || after.length > 1 || unlogged !== undefined || this.#withDropped.has(after))
      return void this.take(before, taken);
    const { line, claim } = taken;
    this.#coverage.addStep(before[0] as State, after[0] as State, claim, hasPlainLines ? [] : claim.args);
    this.#coverage.addChange(this.steps, before[0] as State, after[0] as State);
    this.#noteIgnoredFields(line);
    this.#countLine(claim);
  }

  #countLine({ action }: Claim): void {
    const name = action?.name ?? "Step";
    this.#events.set(name, (this.#events.get(name) ?? 0) + 1);
    this.steps++;
  }

  #step(before: readonly State[], claim: Claim): readonly State[] | Obstacle {
    try {
      return this.#checker.checkFrom(before, claim);
    } catch (error) {
      if (!(error instanceof EvaluationError)) throw error;
      return { kind: "unevaluated", message: error.message, states: before };
    }
  }

  /** Returns the verdict on a run that ends in these states. */
  acceptance(states: readonly State[], examined: Examined): Verdict {
    const { monitor, invariants, properties } = this.specification;
    const open = monitor.atEnd(states);
    // Of a property that is only about liveness, nothing has held while something of it is open.
    const withSafety = new Set([...monitor.safety, ...[...invariants, ...properties].map(({ name }) => name)]);
    const hasHeld = ([name]: readonly [string, number]): boolean =>
      withSafety.has(name) || !open.some(({ property }) => property === name);
    const exercised = Object.fromEntries(Object.entries(this.#coverage.exercised).filter(hasHeld));
    const warnings = [...examined.warnings, ...open.map(({ warning }) => warning)];
    return { kind: "accepted", ...examined, warnings, exercised };
  }

  /** `found` has the invariant and the line that the finding names. */
  examined(
    read: LinesRead,
    startedMs: number,
    found?: { readonly law?: string | undefined; readonly line: JsonLine },
  ): Examined {
    const { module, monitor, hasPlainLines, unlogged, constants } = this.specification;
    const { counts, skipped } = read;
    const { mapping, evidence } = this.#options;
    const ignored = [...this.#ignored].join(", ");
    const dropped = [...this.#dropped].filter(([name, line]) => name !== found?.law || line !== found.line);
    const foreign: ForeignSystem = {
      module,
      reading: hasPlainLines ? "plain" : "step",
      ...(unlogged && { hasUnlogged: true }),
      ...this.#coverage.actions,
      ...(evidence && { order: evidence.kind }),
      ...(mapping && { mapping: { file: mapping.file, skipped } }),
      ...(constants.length > 0 && { constants }),
    };
    return {
      runs: 1,
      lines: counts.reduce((total, { lines }) => total + lines, 0),
      steps: this.steps,
      nodes: counts.map(({ file, lines }) => ({ node: file, name: file, lines })),
      groups: { [module]: this.steps },
      events: Object.fromEntries(this.#events),
      invariants: this.#invariants.invariants,
      properties: [...new Set([...this.#invariants.properties, ...monitor.safety])],
      evaluations: this.#invariants.evaluations,
      widest: this.#checker.widest,
      warnings: [
        ...read.warnings,
        ...(ignored === "" ? [] : [`these fields of the lines were not checked: ${ignored}`]),
        ...this.specification.warnings,
        ...dropped.map(([name, { file, line }]) => `${file}:${line}: an explanation that breaks ${name} was given up`),
      ],
      seconds: (performance.now() - startedMs) / 1000,
      foreign,
    };
  }

  /** A misspelled `state` would silently weaken the check. */
  #noteIgnoredFields({ fields }: JsonLine): void {
    if (!this.specification.hasPlainLines || this.#options.mapping !== undefined) return;
    for (const field in fields)
      if (!this.#knownFields.has(field) && this.#ignored.size < mostIgnoredFields) this.#ignored.add(field);
  }

  /** Explains an obstacle. A rejection is certain only if all explanations were followed. */
  judge(obstacle: Obstacle, claim: Claim): Judgement {
    this.#counted = undefined;
    const judgement = this.#judge(obstacle, claim);
    if (judgement.kind !== "rejected" || !this.#isFirstLineInitial) return judgement;
    const { code: _code, ...reason } = judgement;
    const next =
      "The first line was taken for the initial state, because there are more initial states than --bound. If that is what it is, the run is wrong.";
    return { ...reason, kind: "undecided", next };
  }

  #judge(obstacle: Obstacle, claim: Claim): Judgement {
    const { specification } = this;
    switch (obstacle.kind) {
      case "unevaluated":
        return unevaluated(obstacle.message, obstacle.states[0]);
      case "undecided": {
        const next = "Put more arguments or variables into the lines, or follow more explanations with --bound.";
        return { kind: "undecided", ...undecided(obstacle.found), next, stateBefore: stateText(obstacle.states[0]) };
      }
      case "broken": {
        const temporal = specification.monitor.differences(obstacle.after);
        const reason = violation(obstacle, specification.specification, specification, temporal);
        return { kind: "rejected", code: "INVARIANT_VIOLATED", ...reason };
      }
      case "refused": {
        const broken = unloggedBreach(this.#rules, this.#invariants, obstacle.states, claim);
        if (broken !== undefined) {
          const what = `the line needs a step of Unlogged, after which ${broken.law} does not hold`;
          return { ...this.#judge(broken, claim), what };
        }
        const explain = (state: State) => specification.explain(state, claim);
        const reason = refusal(specification.module, stepText(claim), obstacle.states, explain);
        return { kind: "rejected", code: "TRACE_REFUSED", ...reason };
      }
    }
  }

  written({ line, claim, interval }: ClaimedLine): WrittenLine {
    const node = nodeOf(line, this.#options.nodeField);
    return { file: line.file, line: line.line, text: line.text, node, action: claim.action?.name, interval };
  }

  /** `recent` has the last lines, up to the one that `judgement` is about. */
  finding(recent: readonly TakenLine[], judgement: Judgement, examined: Examined): Verdict {
    const excerpt = recent.map((line) => this.written(line));
    const { file = "", line = 0 } = excerpt.at(-1) ?? {};
    const states = ((this.#options.states ?? 0) === 0 ? [] : recent).map((one) => ({
      file: one.line.file,
      line: one.line.line,
      state: stateText(one.before[0], undefined, mostCharactersOfMany),
    }));
    return { ...judgement, ...examined, ...nowhere, file, line, excerpt, states };
  }
}
