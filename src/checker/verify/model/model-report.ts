import { UserError } from "../../../base/errors.ts";
import type { ShownState, ShownViolation } from "../../tla/search/counterexample.ts";
import { differencesText } from "../report/report.ts";
import type { ModelReport } from "./model-run.ts";

/** Formats the report for people. */
export function modelText(report: ModelReport): string {
  const { module, violation, generated, distinct, depth, waiting, seconds, complete, unchecked, threads } = report;
  const lines =
    violation === undefined
      ? [verdictLine(report)]
      : report.unexplained === undefined
        ? [headline(violation), ...violation.trace.flatMap(stateLines), ...endLines(violation)]
        : // The line says more than a state for each line before it. JSON has the states.
          [summaryOf(violation)];
  lines.push(...unexplainedLines(report));
  const rate = seconds > 0 ? Math.round(distinct / seconds) : distinct;
  const rest = complete || waiting === 0 ? "" : `, ${waiting} still to explore`;
  lines.push("", `${module}: ${distinct} distinct states, ${generated} generated, depth ${depth}${rest}`);
  lines.push(
    `${seconds.toFixed(1)} s, ${rate} distinct states/s, ${threads === 1 ? "1 thread" : `${threads} threads`}`,
  );
  if (unchecked.length > 0) lines.push(`not checked (liveness): ${unchecked.join("; ")}`);
  return [...lines, ...report.warnings.map((warning) => `warning: ${warning}`)].join("\n");
}

/** Formats the report for programs. */
export function modelJson(report: ModelReport): Record<string, unknown> {
  const { violation, seconds, distinct, ...rest } = report;
  const shown = violation && {
    ...violation,
    name: violation.name ?? null,
    error: violation.error ?? null,
    backTo: violation.backTo ?? null,
    trace: violation.trace.map(stateJson),
  };
  return {
    ...rest,
    distinct,
    seconds,
    statesPerSecond: seconds > 0 ? distinct / seconds : distinct,
    violation: shown ?? null,
  };
}

function verdictLine({ complete, ended, invariants, properties, partlyChecked }: ModelReport): string {
  const formulas = [...invariants, ...properties.filter((name) => !partlyChecked.includes(name))];
  if (ended) {
    const held = formulas.length === 0 ? "no error" : `${formulas.join(", ")} held in every state that was reached`;
    return `ended by the specification: ${held}`;
  }
  if (formulas.length === 0) return complete ? "complete: no error" : "not complete: no error so far";
  const held = `${formulas.join(", ")} held in every state`;
  return complete ? `complete: ${held}` : `not complete: ${held} that was reached`;
}

function headline(violation: ShownViolation): string {
  return violation.trace.length === 0 || violation.kind === "error"
    ? violationLine(violation)
    : `${violationLine(violation)} this trace:`;
}

function summaryOf(violation: ShownViolation): string {
  const { length } = violation.trace;
  return length === 0 ? violationLine(violation) : `${violationLine(violation)} a trace of ${length} states`;
}

/** Returns the error in one sentence. */
function violationLine({ kind, name, error }: ShownViolation): string {
  switch (kind) {
    case "invariant":
      return `violated: the invariant ${name} is false in the last state of`;
    case "property":
      return `violated: the property ${name} is false of the last step of`;
    case "liveness":
      return `violated: the property ${name} is false of`;
    case "postcondition":
      return `violated: the postcondition ${name} is false`;
    case "impossible":
      return `violated: ${name} should be possible, but is true in no state and of no step`;
    case "deadlock":
      return "deadlock: no action leads on from the last state of";
    case "error":
      return `error: ${error ?? ""}`;
    default:
      return kind satisfies never;
  }
}

function unexplainedLines({ unexplained }: ModelReport): string[] {
  if (unexplained === undefined) return [];
  const { file, line, text, differences } = unexplained;
  return ["", `no behaviour explains ${file}:${line}`, `    ${text.trim()}`, ...differencesText(differences)];
}

/** Says how the trace of a liveness property goes on. */
function endLines({ backTo, trace }: ShownViolation): string[] {
  if (backTo === undefined) return [];
  return [
    "",
    backTo === trace.length
      ? "The last state repeats forever."
      : `After the last state the trace continues with state ${backTo}, and repeats forever.`,
  ];
}

/** Formats a state in TLA+ syntax. Omits variables that have not changed since the previous state. */
function stateLines({ action, at, values }: ShownState, index: number): string[] {
  const shown = index === 0 ? values : values.filter(({ changed }) => changed);
  const kept = values.length - shown.length;
  const width = Math.max(0, ...shown.map(({ name }) => name.length));
  const head = `${index + 1}  ${action}${at === undefined ? "" : `  (${at})`}`;
  return [
    "",
    head,
    ...shown.map(({ name, value }) => `     /\\ ${name.padEnd(width)} = ${value}`),
    ...(kept > 0 && shown.length === 0 ? ["     (nothing changed)"] : []),
  ];
}

function stateJson({ action, at, values }: ShownState): Record<string, unknown> {
  return { action, at: at ?? null, state: Object.fromEntries(values.map(({ name, value }) => [name, value])) };
}

/** Returns the error with which the command ends, or undefined if no error was found. */
export function modelError({ violation, complete, ended, module, distinct }: ModelReport): UserError | undefined {
  if (violation?.kind === "error") return new UserError("SPEC_INVALID", violation.error ?? "");
  if (violation !== undefined) return new UserError("INVARIANT_VIOLATED", `${module}: ${summaryOf(violation)}`);
  if (complete || ended) return undefined;
  return new UserError("UNDECIDED", `${module}: the search ended after ${distinct} states, before all were explored`, {
    next: "Raise --max-states, or make the instance smaller.",
  });
}
