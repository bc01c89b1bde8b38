/**
 * Follows the temporal properties of a specification along a finite trace.
 *
 * A property such as `[](P => []Q)` has a memory: what it demands of the rest depends on the steps so far. The tableau
 * of the model checker computes these demands, step by step. A formula with a choice has several ways to go on, and the
 * property is broken when no way remains. Two explanations with equal variables may owe different things, so the
 * demands are a part of each explanation. Only those of liveness are no part of its identity: they reject nothing.
 *
 * The last state has no next step. A predicate on that step is unknown, so it neither breaks nor fulfils anything, and
 * the trace is never extended by stuttering. An eventuality that is still put off then is *open*.
 */

import { present } from "../../../base/assert.ts";
import type { Temporal } from "../../tla/compile/temporal.ts";
import { isAboutInfinity, subformulas, weakened } from "../../tla/compile/temporal-logic.ts";
import type { Checks } from "../../tla/search/checks.ts";
import { type Demands, type Predicate, Tableau } from "../../tla/search/tableau.ts";
import { type Specification, State, TlaError } from "../../tla/specification.ts";
import { type SourceLocation, textAt } from "../../tla/values/fault.ts";
import type { Breach, Formula, InvariantRules } from "../invariants.ts";
import type { Difference } from "../verdict.ts";
import { attempt } from "./attempt.ts";

/** A conjunct of a property. */
interface Part {
  readonly property: string;
  readonly at: SourceLocation;
  readonly formula: Temporal;
  readonly isLiveness: boolean;
}

/** For each part, the ways that remain. None for liveness that has no value in some state. */
type Owed = readonly (readonly Demands[])[];

/** The two steps about which the tableau is asked: the one that was just taken, and the unknown one after it. */
const taken = 0;
const ahead = 1;
/** Liveness with more conjuncts is not followed, because it would only slow the check down. */
const mostFollowed = 1000;

class MonitoredState extends State {
  owed: Owed = [];
  broken: { readonly part: Part; readonly error?: TlaError } | undefined;
  /** The values of the predicates on this state that were needed so far. */
  readonly truths = new Map<string, boolean>();
  readonly #parts: readonly Part[];

  constructor({ table, values }: State, parts: readonly Part[]) {
    super(table, values);
    this.#parts = parts;
  }

  override equals(other: State): boolean {
    if (!(other instanceof MonitoredState) || this.broken !== other.broken) return false;
    const isSame = (ways: readonly Demands[], index: number): boolean => {
      const others = other.owed[index] ?? [];
      return ways === others || (ways.length === others.length && ways.every((way) => others.includes(way)));
    };
    return (
      this.owed.every((ways, index) => this.#parts[index]?.isLiveness === true || isSame(ways, index)) &&
      super.equals(other)
    );
  }
}

export class PropertyMonitor {
  /** The predicates of the properties. */
  readonly predicates: readonly Formula[];
  readonly #specification: Specification;
  readonly #rules: Pick<InvariantRules, "holds" | "holdsAction">;
  readonly #parts: Part[] = [];
  /** The properties with liveness that is not followed. */
  readonly #unfollowed = new Set<string>();
  readonly #awaited: ReadonlySet<Temporal>;
  readonly #tableau = new Tableau((predicate) => (step) => this.#truth(predicate, step));
  #before: MonitoredState | undefined;
  #after: MonitoredState | undefined;

  constructor(specification: Specification, rules: Pick<InvariantRules, "holds" | "holdsAction">, checks: Checks) {
    this.#specification = specification;
    this.#rules = rules;
    for (const { name: property, definition } of checks.initials) {
      const formula = { kind: "predicate", name: definition, negated: false, ofStep: false } as const;
      const at = specification.locationOf(definition);
      if (at !== undefined) this.#parts.push({ property, at, formula, isLiveness: false });
    }
    for (const { name, property, at, isLiveness } of checks.temporal) {
      const whole = isLiveness ? attempt(() => specification.temporal(name)) : specification.temporal(name);
      const formulas = whole instanceof TlaError ? [] : conjunctsOf(weakened(whole, isAboutInfinity));
      const isTooLarge = isLiveness && formulas.length > mostFollowed;
      if (whole instanceof TlaError || isTooLarge || subformulas(whole).some(isAboutInfinity))
        this.#unfollowed.add(property);
      if (!isTooLarge) for (const formula of formulas) this.#parts.push({ property, at, formula, isLiveness });
    }
    const eventualities = this.#parts.flatMap(({ formula }) =>
      subformulas(formula).filter(({ kind }) => kind === "eventually"),
    );
    this.#awaited = new Set(eventualities.flatMap(subformulas));
    this.predicates = this.#parts.flatMap(({ property, formula }) =>
      predicatesOf(formula).map(({ name }) => ({ name: property, definition: name })),
    );
  }

  /** The properties that a finite trace can break in a part that is followed here. */
  get safety(): readonly string[] {
    return this.#parts.filter(({ isLiveness }) => !isLiveness).map(({ property }) => property);
  }

  /** Returns `after` with what the properties demand from there on. `before` is a result of this method, if any. */
  follow(before: State | undefined, after: State): State {
    if (this.#parts.length === 0) return after;
    const from = (this.#before = before instanceof MonitoredState ? before : undefined);
    const state = (this.#after = new MonitoredState(after, this.#parts));
    state.owed = this.#parts.map((part, index) => {
      const ways = state.broken === undefined ? attempt(() => this.#remaining(part, from?.owed[index])) : [];
      if (!part.isLiveness && (ways instanceof TlaError || ways.length === 0))
        state.broken ??= { part, ...(ways instanceof TlaError && { error: ways }) };
      return ways instanceof TlaError ? [] : ways;
    });
    return state;
  }

  /** Returns the property that the step to `state` has broken. */
  breach(state: State): Breach | undefined {
    const broken = state instanceof MonitoredState ? state.broken : undefined;
    return broken && { law: broken.part.property, ...(broken.error && { error: broken.error }) };
  }

  /** Returns the broken conjunct, with the predicates that have decided it. */
  differences(state: State): readonly Difference[] {
    if (!(state instanceof MonitoredState) || state.broken === undefined) return [];
    const { at, formula, property } = state.broken.part;
    const values = predicatesOf(formula).flatMap(({ name }) => {
      const truth = state.truths.get(name);
      const location = this.#specification.locationOf(name);
      if (truth === undefined || location === undefined || location === at) return [];
      return [{ expression: textAt(location), value: truth ? "TRUE" : "FALSE" }];
    });
    return [{ at: `${at.source.module}:${at.line}`, conjunct: textAt(at), within: [property], values }];
  }

  /** Returns what a trace leaves open if it ends in one of `states`: the least that one of its explanations owes. */
  atEnd(states: readonly State[]): readonly { readonly property: string; readonly warning: string }[] {
    const unchecked = (property: string) => ({
      property,
      warning: `the liveness in ${property} was not checked, because a trace is finite`,
    });
    const openIn = (state: MonitoredState) =>
      this.#parts.flatMap(({ property, at }, index) => {
        this.#after = state;
        const ways = attempt(() => (state.owed[index] ?? []).flatMap((owed) => this.#tableau.ways(owed, ahead)));
        if (ways instanceof TlaError || ways.length === 0) return [unchecked(property)];
        if (ways.some(({ postponed }) => postponed.length === 0)) return [];
        return [{ property, warning: `an eventuality of ${property} is still open at the end: ${textAt(at)}` }];
      });
    const [least = []] = states
      .flatMap((state) => (state instanceof MonitoredState ? [openIn(state)] : []))
      .sort((one, other) => one.length - other.length);
    return [...new Map([...[...this.#unfollowed].map(unchecked), ...least].map((one) => [one.warning, one])).values()];
  }

  /** Returns the ways that remain of `owed` after the step, or those of the whole part in an initial state. */
  #remaining({ formula }: Part, owed: readonly Demands[] | undefined): readonly Demands[] {
    const tableau = this.#tableau;
    const next =
      owed === undefined
        ? [tableau.demands([formula])]
        : [...new Set(owed.flatMap((demands) => tableau.ways(demands, taken).map((way) => way.next)))];
    const possible = next.filter((demands) => tableau.ways(demands, ahead).length > 0);
    const asksMore = (one: Demands, other: Demands): boolean =>
      one !== other && other.formulas.every((part) => one.formulas.includes(part));
    return possible.filter((one) => !possible.some((other) => asksMore(one, other)));
  }

  #truth(predicate: Predicate, step: number): boolean {
    const { name, ofStep, negated } = predicate;
    // The tableau negates the result. An unknown step may fulfil each demand, but has not yet fulfilled an eventuality.
    if (ofStep && step === ahead) return this.#awaited.has(predicate) === negated;
    const after = present(this.#after, "a state is followed");
    const state = step === ahead ? after : present(this.#before, "a step has a first state");
    const known = ofStep ? undefined : state.truths.get(name);
    if (known !== undefined) return known;
    const truth = ofStep ? this.#rules.holdsAction(name, state, after) : this.#rules.holds(name, state);
    (ofStep ? after : state).truths.set(name, truth);
    return truth;
  }
}

/** Each conjunct is followed by itself, so that their choices do not multiply. */
function conjunctsOf(formula: Temporal): readonly Temporal[] {
  if (formula.kind === "and") return formula.parts.flatMap(conjunctsOf);
  if (formula.kind !== "always") return [formula];
  return conjunctsOf(formula.body).map((body) => ({ kind: "always", body }));
}

function predicatesOf(formula: Temporal): readonly Predicate[] {
  return subformulas(formula).filter((part) => part.kind === "predicate");
}
