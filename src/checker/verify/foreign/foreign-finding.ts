/** Explains why a line of another system is not accepted, in the terms of `explanations/finding.ts`. */

import type { Failure } from "../../tla/compile/watch.ts";
import type { Specification, State } from "../../tla/specification.ts";
import { printShort } from "../../tla/values/value-print.ts";
import { brokenState, difference, mostDifferences, type Reason, stateText } from "../explanations/finding.ts";
import type { Objection } from "../group-checker.ts";
import type { Formula, Formulas } from "../invariants.ts";
import { TraceFault } from "../../../trace/fault.ts";
import type { Difference, Examined, Explanation, Finding, RejectionCode, Verdict } from "../verdict.ts";
import { attempt } from "./attempt.ts";
import { falseConditions } from "./foreign-specification.ts";
import type { Claim } from "./line-claims.ts";

/** The number of states in which a refused line is examined. */
const mostExamined = 256;
const longestInSentence = 40;

/** Returns a step as a call, with `_` for each argument that the line leaves out. */
export function stepText({ action, args, given = [] }: Claim): string {
  if (action === undefined) return "this line";
  const texts = action.parameters
    .map((_, at) => args[given.indexOf(at)])
    .map((arg) => (arg === undefined ? "_" : printShort(arg, longestInSentence)));
  return texts.length === 0 ? action.name : `${action.name}(${texts.join(", ")})`;
}

/** `states` are all explanations of the lines before. The report shows the one in which the step gets furthest. */
export function refusal(
  module: string,
  step: string,
  states: readonly State[],
  explain: (state: State) => readonly Failure[],
): Reason {
  const progress = (failures: readonly Failure[]): number => failures[0]?.progress ?? -1;
  const [{ state, failures } = { state: undefined, failures: [] }] = states
    .slice(0, mostExamined)
    .map((one) => ({ state: one, failures: explain(one) }))
    .sort((one, other) => progress(other.failures) - progress(one.failures));
  const differences = differencesOf(failures);
  const where = states.length <= 1 ? "" : ` in any of the ${states.length} states that explain the lines before it`;
  const law = differences[0]?.within.findLast((name) => !name.startsWith("\\")) ?? module;
  return {
    what: `${module} does not allow ${step}${where}`,
    ...explanationOf(law, differences),
    differences,
    stateBefore: stateText(state),
    stateAfter: [],
  };
}

/** `temporal` has the broken conjunct if a temporal property is broken. */
export function violation(
  objection: Extract<Objection, { kind: "broken" }>,
  specification: Specification,
  formulas: Formulas,
  temporal: readonly Difference[] = [],
): Reason {
  const { law, before, after } = objection;
  // A property has a part for each element of its quantifiers.
  const broken = (list: readonly Formula[], holds: (definition: string) => boolean): readonly Formula[] =>
    list.filter(({ name, definition }) => name === law && attempt(() => holds(definition)) !== true);
  const found = differencesOf([
    ...broken(formulas.invariants, (definition) => specification.holds(definition, after)).flatMap(({ definition }) =>
      falseConditions(specification, after, definition),
    ),
    ...(before === undefined
      ? []
      : broken(formulas.properties, (definition) => specification.holdsAction(definition, before, after)).flatMap(
          ({ definition }) => falseConditions(specification, before, definition, [], { values: after.values }),
        )),
  ]);
  const differences = found.length > 0 ? found : temporal;
  const initially = before === undefined && { what: `${law} does not hold in the initial state` };
  return { ...brokenState(objection), ...initially, ...explanationOf(law, differences), differences };
}

/**
 * Removes repetitions, and the names that only the cut relation has (`checker/tla/named-actions.ts`). If some branches
 * have got further than others, it also removes those that ended first: they are about other kinds of lines.
 */
function differencesOf(failures: readonly Failure[]): readonly Difference[] {
  const further = failures.filter(({ progress }) => progress > (failures.at(-1)?.progress ?? 0));
  const all = (further.length > 0 ? further : failures).map(difference).map((one) => ({
    ...one,
    within: one.within.filter((name) => !name.startsWith(" ")).map((name) => name.trim()),
  }));
  return [...new Map(all.map((one) => [JSON.stringify(one), one])).values()].slice(0, mostDifferences);
}

function explanationOf(law: string, [first]: readonly Difference[]): { readonly explanation?: Explanation } {
  if (first === undefined) return {};
  const short = first.values.filter(({ value }) => value.length <= longestInSentence);
  const isPart = (text: string): boolean =>
    short.some(({ expression }) => expression !== text && expression.includes(text));
  const outermost = short.filter(({ expression }) => !isPart(expression)).slice(0, 3);
  const values = outermost.map(({ expression, value }) => `${expression} is ${value}`).join(", ");
  const sentence = `${law}: ${first.conjunct} is false${values === "" ? "" : `, where ${values}`}.`;
  return { explanation: { law, node: "", vms: [], sentence } };
}

/** The reason of a verdict, without its line. */
export type Judgement = Reason & ({ readonly kind: "rejected"; readonly code: RejectionCode } | { kind: "undecided" });

export function emptyTrace(path: string): TraceFault {
  const next =
    "Check that the program writes its trace there, and flushes it. In a directory, name it *.jsonl or *.ndjson, or with a mapping *.log.";
  return new TraceFault("TRACE_EMPTY", path, 0, "there is no line, so nothing was checked", next);
}

export function faultOf({ code, file, line, what, place: { next } }: TraceFault, examined: Examined): Verdict {
  const reason = { what, ...(next !== undefined && { next }), ...noState };
  return { kind: "rejected", code: code as RejectionCode, ...examined, ...nowhere, file, line, ...reason };
}

export const noState = { differences: [], stateBefore: [], stateAfter: [] };

/** The parts of a finding that only the traces of blixard have, or that the caller adds. */
export const nowhere: Pick<Finding, "context" | "after" | "states"> = { context: [], after: [], states: [] };

export function unevaluated(message: string, state: State | undefined): Judgement {
  return {
    kind: "undecided",
    what: `the specification gives this step no value: ${message}`,
    next: "Check that expression and the line. A value from an infinite set cannot be inferred, so the line must have it.",
    differences: [],
    stateBefore: stateText(state),
    stateAfter: [],
  };
}
