/** Checks one run of another system, with the `GroupChecker` that also checks the traces of blixard. */

import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import type { State } from "../../tla/specification.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { contextLines, Ring } from "../explanations/examination.ts";
import { mostCharactersOfMany, type Reason, stateText, undecided } from "../explanations/finding.ts";
import { defaultBound, GroupChecker, type Objection, type StepRules, waysFor } from "../group-checker.ts";
import { type Breach, Invariants } from "../invariants.ts";
import type { Examined, Finding, RejectionCode, Verdict } from "../verdict.ts";
import { EvaluationError } from "./attempt.ts";
import { refusal, stepText, violation } from "./foreign-finding.ts";
import type { ForeignSpecification } from "./foreign-specification.ts";
import { type JsonLine, MergedLines, type ReadingOptions, UnknownOrder } from "./json-lines.ts";
import { type Claim, plainFields } from "./line-claims.ts";
import type { ForeignRun } from "./run-files.ts";
import { StepCoverage } from "./step-coverage.ts";
import { unloggedBreach } from "./unlogged-breach.ts";

export interface ForeignCheckOptions extends ReadingOptions {
  readonly bound?: number | undefined;
  /** Number of lines before the rejected one for which the verdict contains the state. Default: 0. */
  readonly states?: number | undefined;
}

/** The caller's part in a long check. */
export interface CheckControl {
  /** Called every few lines. */
  progress(lines: number): void;
  /** Called when followed files have no next line. Waits a moment, and returns false if the check shall end. */
  wait(lines: number, waitingFor: readonly string[]): boolean;
}

/** The reason of a verdict, without its line. */
export type Judgement = Reason & ({ readonly kind: "rejected"; readonly code: RejectionCode } | { kind: "undecided" });

const linesBetweenReports = 256;
const mostIgnoredFields = 20;

/** Throws `INVALID_ARGUMENT` for a line with a name that the specification does not have. */
export function checkForeignRun(
  specification: ForeignSpecification,
  run: ForeignRun,
  options: ForeignCheckOptions,
  control: CheckControl,
): Verdict {
  const lines = new MergedLines(run, options);
  const check = new RunCheck(specification, lines, options);
  try {
    for (let isFollowed = options.follow === true; ; lines.refresh()) {
      for (let line = lines.next(); line !== undefined; line = lines.next()) {
        const verdict = check.take(line);
        if (verdict?.kind === "rejected") lines.checkRest();
        if (verdict !== undefined) return verdict;
        if (check.steps % linesBetweenReports === 0) control.progress(check.steps);
      }
      if (!isFollowed) break;
      isFollowed = control.wait(check.steps, lines.waitingFor);
      if (!isFollowed) lines.stopFollowing();
    }
    lines.checkEnds();
    if (check.steps > 0) return check.acceptance();
    throw emptyTrace(run.root);
  } catch (error) {
    if (error instanceof TraceFault) return faultOf(error, check.examined());
    if (!(error instanceof UnknownOrder)) throw error;
    const { at, message: what, next } = error;
    return { kind: "undecided", ...check.examined(), ...nowhere, ...noState, file: at.file, line: at.line, what, next };
  } finally {
    lines.close();
  }
}

export function emptyTrace(path: string): TraceFault {
  const next =
    "Check that the program writes its trace there, and flushes it. In a directory, name it *.jsonl or *.ndjson.";
  return new TraceFault("TRACE_EMPTY", path, 0, "there is no line, so nothing was checked", next);
}

export function faultOf({ code, file, line, what, place: { next } }: TraceFault, examined: Examined): Verdict {
  const reason = { what, ...(next !== undefined && { next }), ...noState };
  return { kind: "rejected", code: code as RejectionCode, ...examined, ...nowhere, file, line, ...reason };
}

const noState = { differences: [], stateBefore: [], stateAfter: [] };

/** The parts of a finding that only the traces of blixard have, or that the caller adds. */
export const nowhere: Pick<Finding, "context" | "after" | "states"> = { context: [], after: [], states: [] };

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

class RunCheck {
  steps = 0;
  readonly #startedMs = performance.now();
  readonly #specification: ForeignSpecification;
  readonly #lines: MergedLines;
  readonly #options: ForeignCheckOptions;
  readonly #invariants: ObservedInvariants;
  readonly #rules: StepRules<Claim>;
  readonly #checker: GroupChecker<Claim>;
  readonly #coverage: StepCoverage;
  readonly #recent: Ring<{ readonly line: JsonLine; readonly before: State | undefined }>;
  readonly #events = new Map<string, number>();
  readonly #ignored = new Set<string>();
  /** For each invariant, the first line at which an explanation was given up because of it. */
  readonly #dropped = new Map<string, JsonLine>();
  #line: JsonLine | undefined;
  #initial: readonly State[] = [];
  /** True if the first line had to be taken for the initial state. */
  #isFirstLineInitial = false;

  constructor(specification: ForeignSpecification, lines: MergedLines, options: ForeignCheckOptions) {
    const { invariants, actions, hasPlainLines, monitor, unlogged } = specification;
    const properties = [...specification.properties, ...monitor.predicates];
    const coverage = new StepCoverage(specification.specification, { invariants, properties }, actions);
    this.#specification = specification;
    this.#lines = lines;
    this.#options = options;
    this.#coverage = coverage;
    this.#recent = new Ring(1 + Math.max(contextLines, options.states ?? 0));
    this.#invariants = new ObservedInvariants(specification);
    this.#invariants.observe = (before, after, breach) => {
      if (breach === undefined && before !== undefined) coverage.addChange(this.steps, before, after);
      if (breach !== undefined && !this.#dropped.has(breach.law))
        this.#dropped.set(breach.law, present(this.#line, "only a line begins the check"));
    };
    const successors = (state: State, claim: Claim, most?: number): Iterable<State> => {
      const found = specification.successors(state, claim, most);
      if (claim.action?.isMain === true) coverage.addAction(claim.action);
      else
        for (const after of found)
          if (after !== state) coverage.inferAction(state, after, hasPlainLines ? [] : claim.args);
      return found.map((after) => monitor.follow(state, after));
    };
    this.#rules = {
      initialStates: () => this.#initial.map((state) => monitor.follow(undefined, state)),
      successors,
      unlogged: unlogged && ((state, most) => [...unlogged(state, most)].map((after) => monitor.follow(state, after))),
    };
    this.#checker = new GroupChecker(this.#rules, this.#invariants, options.bound ?? defaultBound);
  }

  /** Checks the next line. Returns the verdict if it is not accepted. */
  take(line: JsonLine): Verdict | undefined {
    const claim = this.#specification.claimOf(line);
    this.#line = line;
    if (this.#specification.hasPlainLines) this.#noteIgnoredFields(line);
    if (this.steps === 0) this.#findInitialStates(claim);
    const ofBeginning = this.#checker.begin();
    this.#recent.add({ line, before: this.#checker.frontier[0] });
    try {
      const objection = ofBeginning ?? this.#checker.check(claim);
      if (objection !== undefined) return this.#verdict(line, this.#doubted(this.#judge(objection, claim)));
    } catch (error) {
      if (!(error instanceof EvaluationError)) throw error;
      return this.#verdict(line, unevaluated(error.message, this.#checker.frontier[0]));
    }
    const name = claim.action?.name ?? "Step";
    this.#events.set(name, (this.#events.get(name) ?? 0) + 1);
    this.steps++;
    return undefined;
  }

  acceptance(): Verdict {
    const { monitor, invariants, properties } = this.#specification;
    const open = monitor.atEnd(this.#checker.frontier);
    const examined = this.examined();
    // Of a property that is only about liveness, nothing has held while something of it is open.
    const withSafety = new Set([...monitor.safety, ...[...invariants, ...properties].map(({ name }) => name)]);
    const hasHeld = ([name]: readonly [string, number]): boolean =>
      withSafety.has(name) || !open.some(({ property }) => property === name);
    const exercised = Object.fromEntries(Object.entries(this.#coverage.exercised).filter(hasHeld));
    const warnings = [...examined.warnings, ...open.map(({ warning }) => warning)];
    return { kind: "accepted", ...examined, warnings, exercised };
  }

  /** `law` is the invariant that the finding names. */
  examined(law?: string): Examined {
    const { module, monitor, hasPlainLines, unlogged } = this.#specification;
    const { counts } = this.#lines;
    const ignored = [...this.#ignored].join(", ");
    const dropped = [...this.#dropped].filter(([name, line]) => name !== law || line !== this.#line);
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
        ...this.#lines.warnings,
        ...(ignored === "" ? [] : [`these fields of the lines were not checked: ${ignored}`]),
        ...this.#specification.warnings,
        ...dropped.map(([name, { file, line }]) => `${file}:${line}: an explanation that breaks ${name} was given up`),
      ],
      seconds: (performance.now() - this.#startedMs) / 1000,
      foreign: {
        module,
        reading: hasPlainLines ? "plain" : "step",
        ...(unlogged && { hasUnlogged: true }),
        untaken: this.#coverage.untaken,
      },
    };
  }

  /** If there are too many initial states to follow, a first line without an action may say which one it was. */
  #findInitialStates(first: Claim): void {
    const bound = this.#options.bound ?? defaultBound;
    const most = waysFor(bound);
    const all = this.#specification.initialStates(most);
    const isFew = !(all instanceof UserError) && all.length <= bound;
    const given = isFew ? [] : this.#specification.initialStatesAt(first, most);
    this.#isFirstLineInitial = given.length > 0;
    if (this.#isFirstLineInitial) this.#initial = given;
    else if (all instanceof UserError) throw all;
    else this.#initial = all;
  }

  /** A misspelled `state` would silently weaken the check. */
  #noteIgnoredFields({ fields }: JsonLine): void {
    for (const field in fields)
      if (!plainFields.has(field) && field !== this.#options.mergeBy && this.#ignored.size < mostIgnoredFields)
        this.#ignored.add(field);
  }

  #judge(objection: Objection, claim: Claim): Judgement {
    const specification = this.#specification;
    switch (objection.kind) {
      case "undecided": {
        const next = "Put more arguments or variables into the lines, or follow more explanations with --bound.";
        return { kind: "undecided", ...undecided(objection.found), next, stateBefore: stateText(objection.states[0]) };
      }
      case "broken": {
        const temporal = specification.monitor.differences(objection.after);
        const reason = violation(objection, specification.specification, specification, temporal);
        return { kind: "rejected", code: "INVARIANT_VIOLATED", ...reason };
      }
      case "refused": {
        const broken = unloggedBreach(this.#rules, this.#invariants, objection.states, claim);
        if (broken !== undefined) {
          const what = `the line needs a step of Unlogged, after which ${broken.law} does not hold`;
          return { ...this.#judge(broken, claim), what };
        }
        const explain = (state: State) => specification.explain(state, claim);
        const { tie } = this.#lines;
        const next = `A line of ${tie} has the same ${this.#options.mergeBy}. If their order matters, merge by a logical clock.`;
        const reason = refusal(specification.module, stepText(claim), objection.states, explain);
        const isTied = this.#options.mergeBy !== undefined && tie !== undefined;
        return { kind: "rejected", code: "TRACE_REFUSED", ...reason, ...(isTied && { next }) };
      }
    }
  }

  /** A rejection is certain only if all explanations were followed. */
  #doubted(judgement: Judgement): Judgement {
    if (judgement.kind !== "rejected" || !this.#isFirstLineInitial) return judgement;
    const { code: _code, ...reason } = judgement;
    const next =
      "The first line was taken for the initial state, because there are more initial states than --bound. If that is what it is, the run is wrong.";
    return { ...reason, kind: "undecided", next };
  }

  #verdict(at: JsonLine, judgement: Judgement): Verdict {
    const recent = this.#recent.items();
    const excerpt = recent.map(({ line: { file, line, text } }) => ({ file, line, text }));
    const states =
      (this.#options.states ?? 0) === 0
        ? []
        : recent.map(({ line: { file, line }, before }) => ({
            file,
            line,
            state: stateText(before, undefined, mostCharactersOfMany),
          }));
    return { ...judgement, ...this.examined(judgement.law), ...nowhere, file: at.file, line: at.line, excerpt, states };
  }
}

export function unevaluated(message: string, state: State | undefined): Judgement {
  return {
    kind: "undecided",
    what: `the specification gives this step no value: ${message}`,
    next: "Check that expression and the line. A value from an infinite set cannot be inferred, so the line must have it.",
    differences: [],
    stateBefore: stateText(state),
    stateAfter: [],
  };
}
