import type { Configuration } from "../parse/configuration.ts";
import { TlaError, type SourceLocation } from "../values/fault.ts";
import type { Specification } from "../specification.ts";

/** The checks that a configuration asks for, by the names of definitions. */
export interface Checks {
  readonly inits: readonly string[];
  readonly next: string | undefined;
  readonly invariants: readonly Named[];
  /** Predicates on initial states, from properties. */
  readonly initials: readonly Named[];
  /** Predicates on every step, from properties. */
  readonly steps: readonly Named[];
  /** Fairness conditions of the specification itself. They do not affect which states and steps exist. */
  readonly assumed: readonly TemporalPart[];
  /** Parts of properties about liveness. */
  readonly liveness: readonly (TemporalPart & { readonly property: string })[];
}

/** A temporal formula that is checked when all states are known. */
export interface TemporalPart {
  readonly name: string;
  readonly text: string;
  readonly at: SourceLocation;
}

/** A part of a property, with the name of the property. */
export interface Named {
  readonly name: string;
  readonly definition: string;
}

/**
 * Splits the formulas of the configuration into checks. Throws `TlaError` if a formula is missing or cannot be
 * evaluated.
 */
export function checksOf(specification: Specification, configuration: Configuration): Checks {
  const { specification: spec, init, next, properties } = configuration;
  const parts = spec === undefined ? undefined : specification.formula(spec);
  if (parts !== undefined && parts.actions.length > 1)
    throw new TlaError(`${spec} holds several next-state actions`, undefined);
  if (parts === undefined && init === undefined && specification.variables.length > 0) {
    throw new TlaError("the configuration names neither SPECIFICATION nor INIT and NEXT", undefined);
  }
  const formulas = properties.map((name) => ({ name, ...specification.formula(name) }));
  const named = (pick: (formula: (typeof formulas)[number]) => readonly string[]): Named[] =>
    formulas.flatMap((formula) => pick(formula).map((definition) => ({ name: formula.name, definition })));
  const invariants = [
    ...configuration.invariants.map((name) => ({ name, definition: name })),
    ...named(({ always }) => always),
  ];
  const checks: Checks = {
    inits: parts?.initial ?? (init === undefined ? [] : [init]),
    next: parts === undefined ? next : parts.actions[0],
    invariants,
    initials: named(({ initial }) => initial),
    steps: named(({ steps }) => steps),
    assumed: parts?.liveness ?? [],
    liveness: formulas.flatMap(({ name: property, liveness }) => liveness.map((part) => ({ ...part, property }))),
  };
  refuseUnsupported(specification, configuration, checks);
  return checks;
}

/** Throws before the search begins if a definition cannot be evaluated. */
function refuseUnsupported(specification: Specification, configuration: Configuration, checks: Checks): void {
  const { constraints, actionConstraints, view, alias, postcondition } = configuration;
  const formulas = [...checks.invariants, ...checks.initials, ...checks.steps].map(({ definition }) => definition);
  const others = [checks.next, view, alias, postcondition].filter((name) => name !== undefined);
  for (const name of [...checks.inits, ...formulas, ...constraints, ...actionConstraints, ...others]) {
    const refusal = specification.refusals(name)[0];
    if (refusal !== undefined) throw refusal;
  }
}
