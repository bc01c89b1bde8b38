/** A user's specification, as the rules for `GroupChecker`. */

import { present } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import type { Failure } from "../../tla/compile/watch.ts";
import type { NamedActions } from "../../tla/named-actions.ts";
import { checksOf } from "../../tla/search/checks.ts";
import { type Outcome, type Specification, type State, TlaError } from "../../tla/specification.ts";
import type { Footprint } from "../../tla/footprint.ts";
import { parseConfiguration } from "../../tla/parse/configuration.ts";
import { digitsOf } from "../../tla/values/value-kinds.ts";
import { printShort } from "../../tla/values/value-print.ts";
import { FunctionValue, ModelValue, printValue, type Value } from "../../tla/values/values.ts";
import { parseExactly } from "../exact-numbers.ts";
import type { VariableText } from "../verdict.ts";
import { fits, imageAt, writtenNull } from "../../tla/values/written-value.ts";
import { CheckedFormulas, remembered } from "../checked-formulas.ts";
import type { StepRules } from "../group-checker.ts";
import type { Formula } from "../invariants.ts";
import { mistakeText, type ModelSource, openModel, type OpenModel, saidWhere } from "../model-source.ts";
import { uncheckedEntries } from "../unchecked-entries.ts";
import { attempt, EvaluationError } from "./attempt.ts";
import type { JsonLine } from "./json-line.ts";
import type { LoggedConstant } from "./log-mapping.ts";
import { type JsonObject, JsonValues, RoundedNumber } from "./json-values.ts";
import { type Claim, LineClaims, type StateClaim } from "./line-claims.ts";
import { PropertyMonitor } from "./property-monitor.ts";

/** The definitions with which a user says what a line means, and which steps have no line. */
const step = "Step";
const unlogged = "Unlogged";
/** The number of steps among which a rejection searches for the one that is closest to the line. */
const mostCompared = 4096;
/** The number of steps that are tried for one line and one state. The search could otherwise take years. */
const mostTried = 2_000_000;

/**
 * Throws `SPEC_INVALID`. Unlike in a model, integers have 53 bits, and the configuration's bounds do not count. The
 * constants from a trace replace those of the configuration.
 */
export async function loadForeignSpecification(
  source: ModelSource,
  interpret: boolean,
  print: (text: string) => void,
  logged: readonly LoggedConstant[] = [],
): Promise<ForeignSpecification> {
  const configuration = saidWhere(source, () => parseConfiguration(source.configuration));
  const values = new JsonValues(configuration);
  const given = new Map(logged.map((one) => [one.name, values.constantOf(one.value, { ...one, text: "" })]));
  const constants = new Map([...configuration.constants, ...given]);
  const overrides = new Map([...configuration.overrides].filter(([name]) => !given.has(name)));
  const model = await openModel(source, print, { texts: undefined, tracksBranches: true, constants, overrides });
  const unknown = logged.find(({ name }) => model.specification.unusedValues.includes(name));
  if (unknown !== undefined)
    throw new UserError(
      "INVALID_ARGUMENT",
      `${unknown.file}:${unknown.line} gives ${unknown.name}, which is no constant of ${source.root}`,
      {
        next: "Use the name that the specification declares.",
      },
    );
  const texts = [...given].map(([name, value]) => ({ name, value: printValue(value) }));
  return saidWhere(source, () => new ForeignSpecification(source, model, interpret, texts));
}

export class ForeignSpecification extends CheckedFormulas {
  readonly module: string;
  readonly specification: Specification;
  readonly invariants: readonly Formula[];
  readonly properties: readonly Formula[];
  readonly actions: NamedActions;
  /** False if `Step(line)` says what a line means. */
  readonly hasPlainLines: boolean;
  readonly monitor: PropertyMonitor;
  /** Names what the configuration has, and no trace is checked for. */
  readonly warnings: readonly string[];
  readonly unlogged: StepRules["unlogged"];
  /** Those that a trace has given. */
  readonly constants: readonly VariableText[];
  /** The definition that says which steps a line may be. */
  readonly relation: string;
  readonly #claimOf: (line: JsonLine) => Claim;
  readonly #footprint = remembered((name) => ({ accesses: this.specification.footprint(name) }));
  readonly #source: ModelSource;
  readonly #init: string;
  readonly #step = remembered((name) => this.generated.step(name, this.specification.arityOf(name), false as const));
  #initial: readonly State[] | TlaError = [];
  /** The limit of the search for `#initial`. */
  #mostInitial = 0;

  constructor(source: ModelSource, model: OpenModel, interpret: boolean, constants: readonly VariableText[]) {
    const { specification, configuration } = model;
    super(specification, interpret);
    const checks = checksOf(specification, configuration);
    const ofNext = checks.next === undefined ? undefined : specification.namedActions(checks.next);
    const values = new JsonValues(configuration);
    const assumption = specification.violatedAssumption();
    if (assumption !== undefined) throw assumption;
    if (checks.init === undefined) throw new TlaError("the specification has no initial state", undefined);
    this.module = source.root;
    this.constants = constants;
    this.specification = specification;
    this.invariants = checks.invariants;
    this.properties = checks.steps;
    this.monitor = new PropertyMonitor(specification, this, checks);
    this.warnings = uncheckedEntries(model, checks, [
      ...checks.invariants,
      ...checks.steps,
      ...this.monitor.predicates,
    ]);
    this.#source = source;
    this.#init = checks.init;
    this.hasPlainLines = !definesStep(specification, checks.next);
    if (!this.hasPlainLines) {
      refuseUnsupported(specification, step);
      this.actions = specification.namedActions(step);
      this.relation = step;
      this.#claimOf = (line) => ({ definition: step, args: [values.valueOf(line.fields, line)], state: [] });
    } else if (ofNext !== undefined && checks.next !== undefined) {
      const claims = new LineClaims(ofNext, checks.next, specification.variables, values);
      this.actions = ofNext;
      this.relation = checks.next;
      this.#claimOf = (line) => claims.of(line);
    } else
      throw new UserError("SPEC_INVALID", `${source.configurationFile} names no next-state action`, {
        next: "Name one with NEXT or SPECIFICATION, or define Step(line) in the specification.",
      });
    if (!specification.defines(unlogged)) return;
    refuseUnsupported(specification, unlogged);
    this.unlogged = (state, most) => this.successors(state, { definition: unlogged, args: [], state: [] }, most);
  }

  claimOf(line: JsonLine): Claim {
    try {
      return this.#claimOf(line);
    } catch (error) {
      if (!(error instanceof RoundedNumber) || line.fields !== line.logged) throw error;
      return this.#claimOf({ ...line, fields: parseExactly(line.text) as JsonObject });
    }
  }

  /** Returns what the step of a line may read and change. Its claims about the state read it, too. */
  footprintOf({ definition, args, state }: Claim): Footprint<string> {
    const { accesses } = this.#footprint(definition);
    if (accesses === undefined || this.unlogged !== undefined) return undefined;
    return [
      ...accesses.map(({ variable, key, mode }) => ({
        variable,
        key: key === undefined ? key : keyText(args[key]),
        mode,
      })),
      ...state.map(({ place: { variable, keys } }) => ({ variable, key: keyText(keys[0]), mode: "read" as const })),
    ];
  }

  /** Returns up to `most` initial states, or the error of their search. Throws `SPEC_INVALID` if there is none. */
  initialStates(most: number): readonly State[] | UserError {
    if (this.#mostInitial !== most) this.#initial = attempt(() => this.specification.initialStates(this.#init, most));
    this.#mostInitial = most;
    const none = new TlaError("the specification has no initial state", this.specification.locationOf(this.#init));
    if (this.#initial instanceof TlaError) return this.#invalid(this.#initial);
    if (this.#initial.length === 0) throw this.#invalid(none);
    return this.#initial;
  }

  /** Returns the initial states that a line without an action gives, or the error of their search. */
  initialStatesAt(claim: Claim, most: number): readonly State[] | UserError {
    const outcome = { logged: loggedValues(claim, this.variables), accepts: acceptance(claim) };
    const found =
      claim.mayStutter === true ? attempt(() => this.specification.initialStates(this.#init, most, outcome)) : [];
    return found instanceof TlaError ? this.#invalid(found) : found;
  }

  /**
   * Throws `EvaluationError`. The interpreter confirms that there is no step, except `inSearch`: a search tries many
   * lines that cannot follow.
   */
  successors(state: State, claim: Claim, most?: number, inSearch = false): readonly State[] {
    const steps = this.#steps(state, claim, most, inSearch);
    return claim.mayStutter === true && claim.state.every((part) => isTrue(part, state)) ? [state, ...steps] : steps;
  }

  #steps(state: State, claim: Claim, most: number | undefined, inSearch: boolean): readonly State[] {
    const { definition, args } = claim;
    const only = this.#step(definition)(state, args);
    if (only === false && inSearch) return [];
    if (only) return claim.state.every((part) => isTrue(part, only)) ? [only] : [];
    const logged = loggedValues(claim, this.variables);
    const search = (outcome: Outcome) =>
      attempt(() =>
        this.specification.successors(state, definition, args, most, { ...outcome, accepts: acceptance(claim) }),
      );
    const values = knownValues(claim, state);
    // A known value may be of another kind than the one that the action assigns. Then their comparison is an error.
    const quick = values === undefined ? undefined : search({ values, logged });
    const found = quick === undefined || quick instanceof TlaError ? search({ logged }) : quick;
    if (found instanceof TlaError) throw new EvaluationError(mistakeText(found, this.#source.directory));
    return found;
  }

  /** Returns why the claim is false in `state`: conditions of the action, or else what the action makes differently. */
  explain(state: State, claim: Claim): readonly Failure[] {
    const { definition, args } = claim;
    const logged = loggedValues(claim, this.variables);
    const stepsWith = (outcome: Outcome) =>
      attempt(() => this.specification.successors(state, definition, args, mostCompared, outcome));
    const possible = stepsWith({ logged });
    const values = knownValues(claim, state);
    const isKnownNeeded = possible instanceof TlaError || possible.length === 0 || possible.length >= mostCompared;
    if (isKnownNeeded && values !== undefined) {
      const failures = falseConditions(this.specification, state, definition, args, { values, logged });
      if (failures.length > 0) return failures;
    }
    const steps = possible instanceof TlaError && values !== undefined ? stepsWith({ values, logged }) : possible;
    if (steps instanceof TlaError || steps.length === 0)
      return falseConditions(this.specification, state, definition, args, { logged });
    const { after, wrong } = steps
      .map((one) => ({ after: one, wrong: claim.state.filter((part) => !isTrue(part, one)) }))
      .reduce((best, one) => (one.wrong.length < best.wrong.length ? one : best));
    return wrong.map((part) => this.#mismatch(part, after, claim, wrong.length));
  }

  #invalid(error: TlaError): UserError {
    return new UserError("SPEC_INVALID", mistakeText(error, this.#source.directory));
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
      conjunct: `${expression} = ${printShort(written)}`,
      module: source.module,
      line,
      column,
      // The whole action is true, so this is further than any false condition of it.
      progress: Number.MAX_SAFE_INTEGER - count,
      values: [{ expression, value, ...(value === undefined && { error: "the variable has no such part" }) }],
      sides: value === undefined ? undefined : { left: value, right: written, isWritten: true },
    };
  }
}

/** Returns the false conditions of an action or a predicate, as deep inside of it as they can be found. */
export function falseConditions(
  specification: Specification,
  state: State,
  definition: string,
  args: readonly Value[] = [],
  outcome: Outcome = {},
): readonly Failure[] {
  const explain = (isThorough: boolean) => specification.explain(state, definition, args, { isThorough, ...outcome });
  const thorough = explain(true);
  // A `\A` over thousands of elements is too deep for the thorough search.
  return thorough.error === undefined ? thorough.failures : explain(false).failures;
}

/** Whether `Step(line)` says what a line means. An ordinary specification may have an operator of that name, too. */
export function definesStep(specification: Specification, next: string | undefined): boolean {
  if (!specification.defines(step, 1) || !specification.isAction(step)) return false;
  return next === undefined || !specification.uses(next, step);
}

function refuseUnsupported(specification: Specification, definition: string): void {
  const [refusal] = specification.refusals(definition);
  if (refusal !== undefined) throw refusal;
}

/** Returns the test for the states that a search finds. It throws if the search does not end. */
function acceptance({ state: parts }: Claim): (after: State) => boolean {
  let tried = 0;
  return (after) => {
    if (++tried > mostTried) throw new TlaError(`it has more than ${mostTried} outcomes`, undefined);
    return parts.every((part) => isTrue(part, after));
  };
}

/** Returns the variables after the step that the line gives whole. */
function loggedValues({ state: parts }: Claim, variables: readonly string[]): readonly (Value | undefined)[] {
  return variables.map(
    (_, index) => parts.find(({ place }) => place.variable === index && place.keys.length === 0)?.written,
  );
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

/** Returns the same text for all spellings of a simple value. Other values may be any key. */
function keyText(value: Value | undefined): string | undefined {
  if (value === undefined || value === writtenNull) return undefined;
  if (value instanceof ModelValue) return digitsOf(value) ?? value.name;
  return typeof value === "object" ? undefined : String(value);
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
