import { isLiveness } from "../compile/temporal-logic.ts";
import type { Configuration } from "../parse/configuration.ts";
import { textAt, TlaError } from "../values/fault.ts";
import type { Specification, TemporalPart } from "../specification.ts";

/** The behaviours of a specification, by the names of definitions. */
export interface Behaviours {
  readonly init: string | undefined;
  readonly next: string | undefined;
  /** Fairness conditions of the specification itself. They do not affect which states and steps exist. */
  readonly assumed: readonly TemporalPart[];
}

/** The checks that a configuration asks for, by the names of definitions. */
export interface Checks extends Behaviours {
  readonly invariants: readonly Named[];
  /** Predicates on initial states, from properties. */
  readonly initials: readonly Named[];
  /** Predicates on every step, from properties. */
  readonly steps: readonly Named[];
  /** All other parts of properties. */
  readonly temporal: readonly TemporalCheck[];
}

export interface TemporalCheck extends TemporalPart {
  readonly property: string;
  /** True if no finite behaviour can violate it. */
  readonly isLiveness: boolean;
}

/** A part of a property, with the name of the property. */
export interface Named {
  readonly name: string;
  readonly definition: string;
}

/**
 * Splits the formulas of the configuration into checks. Throws `TlaError` if a formula is missing, or cannot be
 * evaluated. Only liveness may be impossible to evaluate, because not every caller checks it.
 */
export function checksOf(specification: Specification, configuration: Configuration): Checks {
  const behaviours = behavioursOf(specification, configuration);
  const formulas = configuration.properties.map((name) => ({ name, ...specification.formula(name) }));
  const named = (pick: (formula: (typeof formulas)[number]) => readonly string[]): Named[] =>
    formulas.flatMap((formula) => pick(formula).map((definition) => ({ name: formula.name, definition })));
  const checks: Checks = {
    ...behaviours,
    invariants: [
      ...configuration.invariants.map((name) => ({ name, definition: name })),
      ...named(({ always }) => always),
    ],
    initials: named(({ initial }) => initial),
    steps: named(({ steps }) => steps),
    temporal: formulas.flatMap(({ name: property, liveness, others }) => [
      ...others.map((part) => ({ ...part, property, isLiveness: isLiveness(specification.temporal(part.name)) })),
      ...liveness.map((part) => ({ ...part, property, isLiveness: true })),
    ]),
  };
  const hasFormulas = configuration.invariants.length + configuration.properties.length > 0;
  if (behaviours.init === undefined && (specification.variables.length > 0 || hasFormulas))
    throw new TlaError("the configuration names neither SPECIFICATION nor INIT and NEXT", undefined);
  refuseUnsupported(specification, configuration, checks);
  return checks;
}

/** Throws if SPECIFICATION is more than an initial predicate, a next-state action and liveness, or lacks the first. */
export function behavioursOf(specification: Specification, configuration: Configuration): Behaviours {
  const { specification: name, init, next } = configuration;
  if (name === undefined) return { init, next, assumed: [] };
  if (init !== undefined || next !== undefined)
    throw new TlaError("the configuration names SPECIFICATION, and also INIT or NEXT", undefined);
  const { initial, always, steps, actions, liveness, others } = specification.formula(name);
  if (actions.length > 1)
    throw new TlaError(`${name} holds several next-state actions`, specification.locationOf(actions[1]!));
  const [further] = [
    ...always,
    ...(steps.length > actions.length ? steps.slice(-1) : []),
    ...others.map((part) => part.name).filter((part) => !isLiveness(specification.temporal(part))),
  ];
  if (further !== undefined) {
    const at = specification.locationOf(further)!;
    const advice = "Make it a part of the initial predicate and the next-state action, or list it as a PROPERTY";
    throw new TlaError(`${name} restricts its behaviours by ${textAt(at)}, which cannot be enforced. ${advice}`, at);
  }
  if (initial.length === 0 && specification.variables.length > 0)
    throw new TlaError(`${name} has no initial predicate`, specification.locationOf(name));
  return { init: initial[0], next: actions[0], assumed: [...liveness, ...others] };
}

/** Throws before the search begins if a definition cannot be evaluated. */
function refuseUnsupported(specification: Specification, configuration: Configuration, checks: Checks): void {
  const { constraints, actionConstraints, possibilities, view, alias, postcondition } = configuration;
  const formulas = [...checks.invariants, ...checks.initials, ...checks.steps].map(({ definition }) => definition);
  const others = [checks.init, checks.next, view, alias, postcondition].filter((name) => name !== undefined);
  for (const name of [...others, ...formulas, ...constraints, ...actionConstraints, ...possibilities]) {
    const refusal = specification.refusals(name)[0];
    if (refusal !== undefined) throw refusal;
  }
}
