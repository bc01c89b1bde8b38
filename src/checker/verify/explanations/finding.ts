import { FunctionValue, printValue, type Value } from "../../tla/values/values.ts";
import { contrast } from "../../tla/values/value-contrast.ts";
import type { State } from "../../tla/search/state.ts";
import type { Failure } from "../../tla/compile/watch.ts";
import type { TraceLine } from "../../../trace/event.ts";
import type { PlacedLine } from "../../../trace/reading/reader.ts";
import { brokenInvariant } from "./broken-invariant.ts";
import type { Examination } from "./examination.ts";
import { explain } from "./explanation.ts";
import type { Objection } from "../group-checker.ts";
import type { TraceSpecification } from "../trace-specification.ts";
import type {
  ContextLine,
  Difference,
  Finding,
  RejectedVerdict,
  StateBefore,
  UndecidedVerdict,
  VariableText,
} from "../verdict.ts";

export const mostDifferences = 5;
/** Maximum length of a value. Longer ones, such as a log of thousands of entries, explain nothing. */
const mostCharacters = 4000;

/** Maximum length of a value where many lines are shown. */
export const mostCharactersOfMany = 600;

/** Two values with fewer characters are compared by eye. */
const shortestContrasted = 120;

/** The line at which the checker stopped. */
export interface Stop {
  readonly objection: Objection;
  readonly placed: PlacedLine;
  readonly value: Value;
  /** The lines after it. */
  readonly after: readonly ContextLine[];
}

/** Returns the verdict for an objection to a line. */
export function verdictOf(
  { objection, placed, value, after }: Stop,
  specification: TraceSpecification,
  examination: Examination,
): RejectedVerdict | UndecidedVerdict {
  const { line, file, number } = placed;
  const context = examination.context();
  const location = { file, line: number, event: line, context, after, states: statesBefore(examination) };
  const examined = examination.summary();
  switch (objection.kind) {
    case "undecided":
      return {
        kind: "undecided",
        ...examined,
        ...location,
        ...undecided(objection.found),
        stateBefore: stateText(objection.states[0], line.node),
      };
    case "broken": {
      const finding = broken(objection, line);
      const explanation = explain({ line, objection, finding, specification }, examination);
      return { kind: "rejected", code: "INVARIANT_VIOLATED", ...examined, ...location, ...finding, explanation };
    }
    case "refused": {
      const finding = refused(objection, line, value, specification);
      const explanation = explain({ line, objection, finding, specification }, examination);
      return { kind: "rejected", code: "TRACE_REFUSED", ...examined, ...location, ...finding, explanation };
    }
  }
}

/** Returns, for each of the last lines, the variables of its node before the line. */
function statesBefore(examination: Examination): readonly StateBefore[] {
  return examination.states().map(({ placed: { file, number, line }, before }) => {
    const state = before.variables.flatMap((name) => {
      const value = before.get(name);
      const atNode = value instanceof FunctionValue ? value.get(line.node) : undefined;
      return atNode === undefined ? [] : [{ name, value: cut(printValue(atNode), mostCharactersOfMany) }];
    });
    return { file, line: number, state };
  });
}

export type Reason = Omit<Finding, "file" | "line" | "context" | "after" | "states">;

export function undecided(found: number): Omit<Reason, "stateBefore"> {
  const what = `more than ${found - 1} states explain the trace up to this line, which is above the limit`;
  return { what, next: "The trace lacks facts that the specification needs.", differences: [], stateAfter: [] };
}

function broken(objection: Extract<Objection, { kind: "broken" }>, line: TraceLine): Reason {
  const breaks = brokenInvariant(line, objection.after);
  return { ...brokenState(objection, line.node), ...(breaks?.law === objection.law && { breaks }) };
}

/** Says which invariant is broken, and what the step has changed. */
export function brokenState(
  { law, before, after, error }: Extract<Objection, { kind: "broken" }>,
  node?: string,
): Reason {
  const what =
    error === undefined
      ? `after this step ${law} does not hold`
      : `after this step ${law} has no value: ${error.message}`;
  const changed = new Set(before === undefined ? after.variables : after.changed(before));
  const stateAfter = stateText(after, node).filter(({ name }) => changed.has(name));
  return { what, law, differences: [], stateBefore: stateText(before, node), stateAfter };
}

function refused(
  objection: Extract<Objection, { kind: "refused" }>,
  line: TraceLine,
  value: Value,
  specification: TraceSpecification,
): Reason {
  const { error, states } = objection;
  const state = states[0];
  const stateBefore = stateText(state, line.node);
  if (error !== undefined) {
    return {
      what: `the specification gives this step no value: ${error.message}`,
      differences: [],
      stateBefore,
      stateAfter: [],
    };
  }
  const failures = state === undefined ? [] : specification.explain(state, value);
  const differences = failures.slice(0, mostDifferences).map(difference);
  const what = `${specification.module} does not allow this ${line.event} of node ${line.node}`;
  const breaks = state === undefined ? undefined : brokenInvariant(line, state, differences[0]?.conjunct);
  return { what, ...(breaks && { breaks }), differences, stateBefore, stateAfter: [] };
}

export function difference(failure: Failure): Difference {
  const { sides } = failure;
  const isLarge =
    sides !== undefined &&
    [sides.left, sides.right].every((side) => typeof side === "object") &&
    printValue(sides.left).length + printValue(sides.right).length > shortestContrasted;
  const places = isLarge ? contrast(sides.left, sides.right, sides.isWritten) : [];
  return {
    ...(places.length > 0 && { contrast: places }),
    at: `${failure.module}:${failure.line}`,
    conjunct: failure.conjunct,
    within: failure.path,
    values: failure.values.map(({ expression, value, error }) => ({
      expression,
      value: value === undefined ? `no value: ${error ?? "unknown"}` : cut(printValue(value)),
    })),
  };
}

export function stateText(state: State | undefined, node?: string, most = mostCharacters): readonly VariableText[] {
  if (state === undefined) return [];
  return state.variables.map((name) => {
    const value = state.get(name);
    const atNode = value instanceof FunctionValue && node !== undefined ? value.get(node) : undefined;
    return {
      name,
      value: cut(printValue(value), most),
      ...(atNode === undefined ? {} : { atNode: cut(printValue(atNode)) }),
    };
  });
}

function cut(text: string, most = mostCharacters): string {
  return text.length <= most ? text : `${text.slice(0, most)} … (${text.length} characters)`;
}
