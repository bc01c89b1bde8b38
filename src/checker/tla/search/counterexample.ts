import { checksOf } from "./checks.ts";
import type { StepName } from "../compile/labels.ts";
import type { Configuration } from "../parse/configuration.ts";
import { TlaError } from "../values/fault.ts";
import { isRecord } from "../values/mapping.ts";
import type { Specification, State } from "../specification.ts";
import { FunctionValue } from "../values/value-kinds.ts";
import { printShort, printValue } from "../values/value-print.ts";
import type { Violation } from "./search.ts";

/** A violation as text. */
export interface ShownViolation {
  readonly kind: Violation["kind"];
  /** The name of the invariant, property or postcondition. */
  readonly name: string | undefined;
  /** For an error: `module:line:column: what`. */
  readonly error: string | undefined;
  readonly trace: readonly ShownState[];
  /** For a liveness property: the number of the state, from 1, with which the behaviour goes on after the last one. */
  readonly backTo: number | undefined;
}

export interface ShownState {
  /** The action that led to this state, with its arguments; `Init` for the first state. */
  readonly action: string;
  /** `module:line` of the action. */
  readonly at: string | undefined;
  /** The variables, or the fields of ALIAS. */
  readonly values: readonly { readonly name: string; readonly value: string; readonly changed: boolean }[];
}

/** Converts a violation to text, with the names of the actions. ALIAS selects the values. */
export function showViolation(
  specification: Specification,
  configuration: Configuration,
  violation: Violation,
): ShownViolation {
  const { trace } = violation;
  const { next } = checksOf(specification, configuration);
  const states: ShownState[] = [];
  trace.forEach((state, index) => {
    specification.session.level = index + 1;
    const before = trace[index - 1];
    const values = valuesOf(specification, configuration.alias, state, trace[index + 1] ?? state);
    const known = new Map(states.at(-1)?.values.map(({ name, value }) => [name, value]));
    const shown = values.map(([name, value]) => ({
      name,
      value,
      changed: before !== undefined && known.get(name) !== value,
    }));
    specification.session.level = index;
    states.push({ ...actionOf(specification, before, state, next), values: shown });
  });
  const name = "name" in violation ? violation.name : undefined;
  return {
    kind: violation.kind,
    name,
    error: violation.kind === "error" ? violation.error.message : undefined,
    trace: states,
    backTo: violation.kind === "liveness" ? violation.back + 1 : undefined,
  };
}

function actionOf(
  specification: Specification,
  before: State | undefined,
  state: State,
  next: string | undefined,
): Pick<ShownState, "action" | "at"> {
  if (before === undefined || next === undefined) return { action: "Init", at: undefined };
  const step = stepName(specification, before, state, next);
  if (step === undefined) return { action: "Next", at: undefined };
  const { name = "Next", args, at } = step;
  const location = `${at.source.module}:${at.line}`;
  return {
    action: args.length === 0 ? name : `${name}(${args.map((arg) => printShort(arg, 80)).join(", ")})`,
    at: location,
  };
}

/** Finding the name compares next values that the search has only assigned. That fails if their kinds differ. */
function stepName(specification: Specification, before: State, state: State, next: string): StepName | undefined {
  try {
    return specification.nameStep(before, state, next);
  } catch (error) {
    if (error instanceof TlaError) return undefined;
    throw error;
  }
}

/**
 * Returns the values to show. If ALIAS has no value in a state, for example in the last one, the variables are shown.
 */
function valuesOf(
  specification: Specification,
  alias: string | undefined,
  state: State,
  next: State,
): [string, string][] {
  const plain = (): [string, string][] => state.variables.map((name) => [name, printValue(state.get(name))]);
  if (alias === undefined) return plain();
  try {
    const value = specification.evaluate(alias, [], state, next);
    if (!(value instanceof FunctionValue) || !isRecord(value)) return [[alias, printValue(value)]];
    return value.keys().map((key) => [String(key), printValue(value.get(key)!)]);
  } catch (error) {
    if (error instanceof TlaError) return plain();
    throw error;
  }
}
