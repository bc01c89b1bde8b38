import { subformulas } from "../compile/temporal-logic.ts";
import type { Configuration } from "../parse/configuration.ts";
import { TlaError } from "../values/fault.ts";
import { checkLiveness } from "./check-liveness.ts";
import type { TemporalCheck } from "./checks.ts";
import { Search, type ModelProgress, type SearchObserver, type Violation } from "./search.ts";
import type { SharedStates } from "./shared-states.ts";
import type { Specification } from "../specification.ts";

export interface ModelResult extends ModelProgress {
  /** Undefined if no check failed. */
  readonly violation: Violation | undefined;
  /** Whether all reachable states were explored. False after a violation, a limit or `TLCSet("exit", TRUE)`. */
  readonly complete: boolean;
  /** Whether the specification ended the search with `TLCSet("exit", TRUE)`, which is no error. */
  readonly ended: boolean;
  /** Fairness that the specification assumes, and temporal parts of properties, if they were not checked. */
  readonly unchecked: readonly string[];
  /** The properties to which those parts belong. */
  readonly partlyChecked: readonly string[];
}

export interface ModelOptions {
  /** The number of states to explore between two progress reports. */
  readonly batch?: number;
  /** The maximum number of distinct states. */
  readonly maxStates?: number;
  /** Whether to check liveness properties. */
  readonly liveness?: boolean;
  readonly observer?: SearchObserver;
}

/** From this number of states on, temporal properties are also checked during the search, which may never end. */
const firstEarlyCheck = 1000;

/**
 * Explores all reachable states breadth first, so that a counterexample has the minimum length. The caller drives the
 * generator: each `next()` explores about `batch` states and returns the progress; the last one returns the result.
 */
export function* checkModel(
  specification: Specification,
  configuration: Configuration,
  options: ModelOptions = {},
): Generator<ModelProgress, ModelResult> {
  const { batch = 1000, maxStates = Number.POSITIVE_INFINITY, liveness = false } = options;
  const search = new Search(specification, configuration, liveness);
  search.observer = options.observer;
  const assumption = specification.violatedAssumption();
  let violation: Violation | undefined =
    assumption === undefined ? search.begin() : { kind: "error", error: assumption, trace: [] };
  const { assumed, temporal } = search.checks;
  const isConstrained = configuration.constraints.length + configuration.actionConstraints.length > 0;
  let earlyCheckAt = temporal.every(({ isLiveness }) => isLiveness) ? Number.POSITIVE_INFINITY : firstEarlyCheck;
  let stopped = false;
  while (violation === undefined && search.waiting > 0 && !stopped) {
    if (search.levelDone) search.descend();
    violation = search.expand(batch);
    const progress = search.progress();
    stopped = specification.session.exit || (progress.distinct > maxStates && search.waiting > 0);
    yield progress;
    if (violation === undefined && search.waiting > 0 && progress.distinct >= earlyCheckAt) {
      earlyCheckAt = 8 * progress.distinct;
      violation = yield* checkLiveness(specification, search, { liveness, isConstrained, isEarly: true });
    }
  }
  // If the specification has ended the search, the states so far can still violate safety.
  const isChecked = search.hasGraph && violation === undefined && (!stopped || specification.session.exit);
  const isWhole = isChecked && liveness && !stopped;
  if (isChecked) violation = yield* checkLiveness(specification, search, { liveness: isWhole, isConstrained });
  // A limit on the number of states says nothing about the end of the search.
  if (!stopped || specification.session.exit)
    violation ??= impossibility(search) ?? failedPostcondition(specification, configuration);
  const left = isWhole ? [] : temporal.filter((part) => !isChecked || hasLiveness(specification, part));
  const unchecked = [...new Set([...(isWhole ? [] : assumed), ...left].map(({ text }) => text))];
  const partlyChecked = [...new Set(left.map(({ property }) => property))];
  const ended = violation === undefined && specification.session.exit;
  const complete = violation === undefined && !stopped;
  return { ...search.progress(), violation, complete, ended, unchecked, partlyChecked };
}

function impossibility({ possibilities }: Search): Violation | undefined {
  const name = possibilities.finish();
  return name === undefined ? undefined : { kind: "impossible", name, trace: [] };
}

function hasLiveness(specification: Specification, { name, isLiveness }: TemporalCheck): boolean {
  return isLiveness || subformulas(specification.temporal(name)).some(({ kind }) => kind === "eventually");
}

/** Evaluates POSTCONDITION, once and without a state, at the end of the search. */
export function failedPostcondition(
  specification: Specification,
  { postcondition }: Configuration,
): Violation | undefined {
  if (postcondition === undefined) return undefined;
  specification.session.level = 0;
  try {
    return specification.evaluate(postcondition) === true
      ? undefined
      : { kind: "postcondition", name: postcondition, trace: [] };
  } catch (error) {
    if (error instanceof TlaError) return { kind: "error", error, trace: [] };
    throw error;
  }
}

/**
 * One of several parallel searches that share the found states. All searches explore the same level; the caller waits
 * for all of them at the end of each level.
 */
export class SharedSearch {
  readonly #search: Search;
  readonly #specification: Specification;

  constructor(specification: Specification, configuration: Configuration) {
    this.#specification = specification;
    this.#search = new Search(specification, configuration);
  }

  /**
   * Explores the first levels until there are `enough` states to share. Every search does the same here. Returns the
   * violation, if any.
   */
  begin(states: SharedStates, index: number, count: number, enough: number): Violation | undefined {
    const search = this.#search;
    let violation = search.begin();
    while (violation === undefined && search.waiting > 0 && search.waiting < enough) {
      search.descend();
      violation = search.expand(Number.POSITIVE_INFINITY);
    }
    if (violation === undefined) search.share(states, index, count);
    return violation;
  }

  /** Explores one level. `pause` is called regularly and ends the level by returning true. */
  level(pause: (progress: ModelProgress) => boolean): Violation | undefined {
    const search = this.#search;
    search.descend();
    while (!search.levelDone) {
      const violation = search.expand(256);
      if (violation !== undefined) return violation;
      if (pause(search.progress()) || this.#specification.session.exit) return undefined;
    }
    return undefined;
  }

  get progress(): ModelProgress {
    return this.#search.progress();
  }
}
