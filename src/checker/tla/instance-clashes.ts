/**
 * Finds clashes of names that this evaluator accepts, and the parser of TLC does not. For each constant and variable
 * `C` of an instantiated module, that parser first builds the substitution `C <- C` if the name is known at the
 * instance, and only then reads `WITH`. So it fails if `C` has parameters there, although `WITH` replaces it.
 */

import type { Binding, Scope } from "./compile/scope.ts";
import type { Declaration, InstanceDefinition, Module } from "./parse/syntax.ts";
import { TlaError } from "./values/fault.ts";

export type FindModule = (name: string) => Module | undefined;

/** `scope` must have only the names that are defined before the instance. */
export function instanceClashes(instance: InstanceDefinition, scope: Scope, find: FindModule): readonly TlaError[] {
  return instance.substitutions.flatMap(({ name, value }) => {
    const place = placeOfOperator(scope.lookup(name), instance);
    if (place === undefined) return [];
    const declared = declarationsOf(instance.module, find).find((declaration) => declaration.name === name);
    if (declared?.arity !== 0) return [];
    const clash = `${name} is a ${declared.kind} of ${instance.module}, and an operator with parameters in ${place}`;
    return [new TlaError(`${clash}; TLC refuses this instance, so rename one of them`, value.at)];
  });
}

/** Returns where an operator with parameters is defined, or undefined for any other binding. */
function placeOfOperator(binding: Binding | undefined, instance: InstanceDefinition): string | undefined {
  if (binding?.kind === "builtin") return binding.builtin.parameters.length === 0 ? undefined : "a built-in module";
  if (binding?.kind !== "operator") return undefined;
  const { parameters, at } = binding.operator.definition;
  if (parameters.length === 0) return undefined;
  return at.source === instance.at.source ? `line ${at.line}` : `${at.source.module}, line ${at.line}`;
}

/** Returns the declarations of a module, and of all that it extends. */
function declarationsOf(name: string, find: FindModule): readonly Declaration[] {
  const names = new Set([name]);
  const declarations: Declaration[] = [];
  for (const next of names) {
    const module = find(next);
    declarations.push(...(module?.declarations ?? []));
    for (const extended of module?.extends ?? []) names.add(extended);
  }
  return declarations;
}
