import type { Configuration } from "../tla/parse/configuration.ts";
import type { Behaviours } from "../tla/search/checks.ts";
import type { Formula } from "./invariants.ts";
import { type OpenModel, unusedValueWarnings } from "./model-source.ts";

/** Returns the warnings that name what a configuration has, and the check of a trace, line by line, does not use. */
export function uncheckedEntries(
  model: OpenModel,
  { assumed }: Behaviours,
  formulas: readonly Formula[],
): readonly string[] {
  const { specification, configuration } = model;
  const steering = steeringEntries(configuration).join(", ");
  const ofSearch = formulas
    .filter(({ definition }) => specification.uses(definition, "TLCGet"))
    .map(({ name }) => name);
  return [
    ...unusedValueWarnings(model),
    ...(steering === "" ? [] : [`these entries only steer a model checker, and were not checked: ${steering}`]),
    ...(assumed.length === 0
      ? []
      : [`the fairness in ${configuration.specification} was not checked, because a trace is finite`]),
    ...[...new Set(ofSearch)].map((name) => `${name} uses TLCGet, whose counters are 0 without a search`),
  ];
}

function steeringEntries(configuration: Configuration): readonly string[] {
  return Object.entries({
    CONSTRAINT: configuration.constraints,
    ACTION_CONSTRAINT: configuration.actionConstraints,
    SYMMETRY: configuration.symmetry,
    VIEW: configuration.view ?? [],
    ALIAS: configuration.alias ?? [],
    POSTCONDITION: configuration.postcondition ?? [],
    _POSSIBLE: configuration.possibilities,
    CHECK_DEADLOCK: configuration.checkDeadlock && configuration.hasDeadlockEntry ? "TRUE" : [],
  }).flatMap(([keyword, names]) => [names].flat().map((name) => `${keyword} ${name}`));
}
