/** Recognises a specification that reads its own trace, as those for TLC do. */

import { resolve, sep } from "node:path";
import type { DataUse } from "../../tla/compile/data-use.ts";
import { withoutComments } from "../../tla/parse/comments.ts";
import { type ModelSource, openModel, type OpenModel, saidWhere } from "../model-source.ts";
import { definesStep } from "./foreign-specification.ts";
import { behavioursOf } from "../../tla/search/checks.ts";

/**
 * Whether the specification walks through a trace by itself. `paths` are the traces that the user has named. If it
 * reads another file, that is a table of constants, unless the postcondition compares the search with its length.
 */
export async function readsOwnTrace(source: ModelSource, paths: readonly string[] = []): Promise<boolean> {
  if (!/JsonDeserialize\b/.test(usedText(source))) return false;
  const model = await openModel(source, undefined, { texts: undefined });
  return saidWhere(source, () => {
    const { specification, configuration } = model;
    const { postcondition } = configuration;
    if (postcondition !== undefined && specification.dataUse([postcondition]).measures) return true;
    const { selections, measures } = dataUseIn(model);
    if (selections.size === 0 && !measures) return postcondition !== undefined && paths.length === 0;
    if (paths.length === 0) return true;
    return namesOneOf(source, paths) && !hasStep(model);
  });
}

function hasStep({ specification, configuration }: OpenModel): boolean {
  return (
    specification.defines("Step", 1) && definesStep(specification, behavioursOf(specification, configuration).next)
  );
}

/** Analyses all formulas of the configuration. */
export function dataUseIn({ specification, configuration }: OpenModel): DataUse {
  const { init, next, constraints, actionConstraints, invariants, properties } = configuration;
  const single = [configuration.specification, init, next].filter((name) => name !== undefined);
  return specification.dataUse([...single, ...constraints, ...actionConstraints, ...invariants, ...properties]);
}

/** Whether the specification would read one of `paths`: by a variable that is not set or names it, or by its name. */
function namesOneOf(source: ModelSource, paths: readonly string[]): boolean {
  const variable = traceVariable(source);
  if (variable !== undefined && process.env[variable] === undefined) return true;
  const literals = [...usedText(source).matchAll(/"([^"\n]+\.\w+)"/g)].map(([, text]) => text);
  const files = [...variablesIn(source).map((name) => process.env[name]), ...literals].flatMap((file) => file ?? []);
  return files.some((file) => paths.some((path) => `${resolve(file)}${sep}`.startsWith(`${resolve(path)}${sep}`)));
}

/** Returns the variable of the environment that names the trace: the only one that is used, or that is not set. */
export function traceVariable(source: ModelSource): string | undefined {
  const names = variablesIn(source);
  const open = names.length === 1 ? names : names.filter((name) => process.env[name] === undefined);
  return open.length === 1 ? open[0] : undefined;
}

function variablesIn(source: ModelSource): readonly string[] {
  const uses = usedText(source).matchAll(/\bIOEnv\s*(?:\.\s*(\w+)|\[\s*"(\w+)"\s*\])/g);
  return [...new Set([...uses].map(([, field, key = ""]) => field ?? key))];
}

/** Returns the text of the root module, and of the modules that it names, directly or through others. */
function usedText({ root, modules }: ModelSource): string {
  const texts = new Map([[root, withoutComments(modules.get(root) ?? "")]]);
  for (const text of texts.values())
    for (const [word] of text.matchAll(/\w+/g))
      if (modules.has(word) && !texts.has(word)) texts.set(word, withoutComments(modules.get(word) ?? ""));
  return [...texts.values()].join("\n");
}
