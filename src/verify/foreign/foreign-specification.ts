/** A user's specification, as the rules for `GroupChecker`. */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { Failure } from "../../tla/compile/watch.ts";
import type { NamedActions } from "../../tla/named-actions.ts";
import { type Checks, checksOf } from "../../tla/search/checks.ts";
import { type Outcome, type Specification, type State, TlaError } from "../../tla/specification.ts";
import { FunctionValue, printValue, type Value } from "../../tla/values/values.ts";
import { fits, imageAt } from "../../tla/values/written-value.ts";
import { CheckedFormulas, remembered } from "../checked-formulas.ts";
import type { StepRules } from "../group-checker.ts";
import type { Formula } from "../invariants.ts";
import { mistakeText, type ModelSource, openModel, type OpenModel, saidWhere } from "../model-source.ts";
import type { JsonLine } from "./json-lines.ts";
import { JsonValues } from "./json-values.ts";
import { type Claim, LineClaims, type StateClaim } from "./line-claims.ts";

/** The definitions with which a user says what a line means, and which steps have no line. */
const step = "Step";
const unlogged = "Unlogged";
/** The number of steps among which a rejection searches for the one that is closest to the line. */
const mostCompared = 4096;

/** The specification cannot be evaluated for a line. The trace may be right, so this is no rejection. */
export class EvaluationError extends Error {
  override readonly name = "EvaluationError";
}

/** Throws `SPEC_INVALID`. Unlike in a model, integers have 53 bits, and the configuration's bounds do not count. */
export async function loadForeignSpecification(
  source: ModelSource,
  interpret: boolean,
  print: (text: string) => void,
): Promise<ForeignSpecification> {
  const model = await openModel(source, print, { texts: undefined });
  return saidWhere(source, () => new ForeignSpecification(source, model, interpret));
}

export class ForeignSpecification extends CheckedFormulas implements StepRules<Claim> {
  readonly module: string;
  readonly specification: Specification;
  readonly invariants: readonly Formula[];
  readonly properties: readonly Formula[];
  readonly actions: NamedActions;
  /** False if `Step(line)` says what a line means. */
  readonly hasPlainLines: boolean;
  /** The properties that a finite trace cannot violate. */
  readonly unchecked: readonly string[];
  readonly unlogged: StepRules["unlogged"];
  readonly claimOf: (line: JsonLine) => Claim;
  readonly #directory: string;
  readonly #initial: readonly State[];
  readonly #step = remembered((name) => this.generated.step(name, this.specification.arityOf(name)));

  constructor(source: ModelSource, { specification, configuration }: OpenModel, interpret: boolean) {
    super(specification, interpret);
    const checks = checksOf(specification, configuration);
    const ofNext = checks.next === undefined ? undefined : specification.namedActions(checks.next);
    const values = new JsonValues(configuration);
    this.module = source.root;
    this.specification = specification;
    this.invariants = checks.invariants;
    this.properties = checks.steps;
    this.unchecked = [...new Set(checks.temporal.map(({ property }) => property))];
    this.#directory = source.directory;
    this.#initial = initialStatesOf(specification, checks);
    // An ordinary specification may have an action with the name `Step`.
    this.hasPlainLines = !specification.defines(step, 1) || ofNext?.all.has(step) === true;
    if (!this.hasPlainLines) {
      refuseUnsupported(specification, step);
      this.actions = specification.namedActions(step);
      this.claimOf = (line) => ({ definition: step, args: [values.valueOf(line.fields, line)], state: [] });
    } else if (ofNext !== undefined && checks.next !== undefined) {
      const claims = new LineClaims(ofNext, checks.next, specification.variables, values);
      this.actions = ofNext;
      this.claimOf = (line) => claims.of(line);
    } else
      throw new UserError("SPEC_INVALID", `${source.configurationFile} names no next-state action`, {
        next: "Name one with NEXT or SPECIFICATION, or define Step(line) in the specification.",
      });
    if (!specification.defines(unlogged)) return;
    refuseUnsupported(specification, unlogged);
    this.unlogged = (state, most) => this.successors(state, { definition: unlogged, args: [], state: [] }, most);
  }

  initialStates(): Iterable<State> {
    return this.#initial;
  }

  /** Throws `EvaluationError`. */
  successors(state: State, claim: Claim, most?: number): Iterable<State> {
    const { definition, args } = claim;
    const accepts = (after: State): boolean => claim.state.every((part) => isTrue(part, after));
    const only = this.#step(definition)(state, args);
    if (only !== undefined) return accepts(only) ? [only] : [];
    const search = (outcome: Outcome) =>
      attempt(() => this.specification.successors(state, definition, args, most, outcome));
    const values = knownValues(claim, state);
    // A known value may be of another kind than the one that the action assigns. Then their comparison is an error.
    const quick = values === undefined ? undefined : search({ values, accepts });
    const found = quick === undefined || quick instanceof TlaError ? search({ accepts }) : quick;
    if (found instanceof TlaError) throw new EvaluationError(mistakeText(found, this.#directory));
    return found;
  }

  /** Returns why the claim is false in `state`: conditions of the action, or else what the action makes differently. */
  explain(state: State, claim: Claim): readonly Failure[] {
    const { definition, args } = claim;
    const possible = attempt(() => this.specification.successors(state, definition, args, mostCompared));
    const values = knownValues(claim, state);
    const isKnownNeeded = possible instanceof TlaError || possible.length >= mostCompared;
    if (isKnownNeeded && values !== undefined) {
      const failures = falseConditions(this.specification, state, definition, args, values);
      if (failures.length > 0) return failures;
    }
    const steps =
      possible instanceof TlaError
        ? attempt(() => this.specification.successors(state, definition, args, mostCompared, values && { values }))
        : possible;
    if (steps instanceof TlaError || steps.length === 0)
      return falseConditions(this.specification, state, definition, args);
    const { after, wrong } = steps
      .map((one) => ({ after: one, wrong: claim.state.filter((part) => !isTrue(part, one)) }))
      .reduce((best, one) => (one.wrong.length < best.wrong.length ? one : best));
    return wrong.map((part) => this.#mismatch(part, after, claim, wrong.length));
  }

  #mismatch({ place, written }: StateClaim, after: State, { action, definition }: Claim, count: number): Failure {
    const { source, line, column } = present(
      action?.at ?? this.specification.locationOf(definition),
      "it was evaluated",
    );
    const expression = place.text.replace(/^\w+/, "$&'");
    const value = valueAt(place, after);
    return {
      path: action === undefined ? [] : [action.name],
      conjunct: `${expression} = ${printValue(written)}`,
      module: source.module,
      line,
      column,
      // The whole action is true, so this is further than any false condition of it.
      progress: Number.MAX_SAFE_INTEGER - count,
      values: [{ expression, value, ...(value === undefined && { error: "the variable has no such part" }) }],
    };
  }
}

/** Returns the false conditions of an action or a predicate, as deep inside of it as they can be found. */
export function falseConditions(
  specification: Specification,
  state: State,
  definition: string,
  args: readonly Value[] = [],
  values?: Outcome["values"],
): readonly Failure[] {
  const explain = (isThorough: boolean) =>
    specification.explain(state, definition, args, { isThorough, ...(values && { values }) });
  const thorough = explain(true);
  // A `\A` over thousands of elements is too deep for the thorough search.
  return thorough.error === undefined ? thorough.failures : explain(false).failures;
}

function initialStatesOf(specification: Specification, { init, initials }: Checks): readonly State[] {
  const assumption = specification.violatedAssumption();
  if (assumption !== undefined) throw assumption;
  const states = init === undefined ? [] : specification.initialStates(init);
  if (states.length === 0)
    throw new TlaError(
      "the specification has no initial state",
      init === undefined ? init : specification.locationOf(init),
    );
  const broken = initials.find(({ definition }) => !states.every((state) => specification.holds(definition, state)));
  if (broken === undefined) return states;
  throw new TlaError(
    `the property ${broken.name} is false in an initial state`,
    specification.locationOf(broken.definition),
  );
}

function refuseUnsupported(specification: Specification, definition: string): void {
  const [refusal] = specification.refusals(definition);
  if (refusal !== undefined) throw refusal;
}

/** Returns the result of an evaluation, or its error. */
export function attempt<T>(evaluate: () => T): T | TlaError {
  try {
    return evaluate();
  } catch (error) {
    if (error instanceof TlaError) return error;
    throw error;
  }
}

/** Returns the variables after the step that the line gives whole, and in the only spelling of their kind. */
function knownValues({ state: parts }: Claim, before: State): Outcome["values"] {
  const known = parts.filter(
    ({ place, written }) =>
      place.keys.length === 0 && typeof written !== "object" && typeof written === typeof before.values[place.variable],
  );
  if (known.length === 0) return undefined;
  return before.values.map((_, index) => known.find(({ place }) => place.variable === index)?.written);
}

function valueAt({ variable, keys }: StateClaim["place"], state: State): Value | undefined {
  let value = state.values[variable];
  for (const key of keys) value = value instanceof FunctionValue ? imageAt(value, key) : undefined;
  return value;
}

function isTrue({ place, written }: StateClaim, state: State): boolean {
  const value = valueAt(place, state);
  return value !== undefined && fits(written, value);
}
