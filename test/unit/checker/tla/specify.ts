import { loadGrammar } from "../../../../src/checker/verify/grammar.ts";
import {
  loadSpecification,
  type Specification,
  type SpecificationInput,
} from "../../../../src/checker/tla/specification.ts";
import { printValue, type Value } from "../../../../src/checker/tla/values/values.ts";

const parse = await loadGrammar();

export type SpecifyOptions = Omit<SpecificationInput, "root" | "modules" | "parse">;

/**
 * Makes a specification with a module M that has these units and extends all standard modules. `others` has further
 * modules by name.
 */
export function specify(
  units: string,
  others: Readonly<Record<string, string>> = {},
  rest: SpecifyOptions = {},
): Specification {
  const text = `---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, Bags, TLC, SequencesExt, FiniteSetsExt, Functions, BagsExt\n${units}\n====\n`;
  return load("M", { M: text, ...others }, rest);
}

/** Makes a specification from these modules. */
export function load(
  root: string,
  modules: Readonly<Record<string, string>>,
  rest: SpecifyOptions = {},
): Specification {
  return loadSpecification({ root, modules: new Map(Object.entries(modules)), parse, ...rest });
}

/** Returns the values of the expressions as text. They may use `units`. */
export function valuesOf(expressions: readonly string[], units = ""): string[] {
  const definitions = expressions.map((expression, index) => `Value${index} == ${expression}`);
  const specification = specify(`${units}\n${definitions.join("\n")}`);
  return expressions.map((_, index) => printed(() => specification.evaluate(`Value${index}`)));
}

/** Returns the value as text, or the error message. */
export function printed(evaluate: () => Value): string {
  try {
    return printValue(evaluate());
  } catch (error) {
    return `error: ${(error as Error).message}`;
  }
}
