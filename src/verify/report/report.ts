/** Formats verdicts as text for people and as JSON for programs. */

import { namesById, renderLine, shortName } from "../../trace/render.ts";
import { spaceTimeText } from "./space-time.ts";
import type { RunVerdict } from "../sum.ts";
import type {
  AcceptedVerdict,
  CheckpointReference,
  Difference,
  Examined,
  Finding,
  VariableText,
  Verdict,
} from "../verdict.ts";

/** Names of nodes by id. */
type Names = ReadonlyMap<string, string>;

/** Maximum length of a value in text. JSON contains longer ones. */
const mostCharacters = 400;

/** Returns the verdict as text of several lines, without a newline at the end. */
export function verdictText(verdict: Verdict): string {
  const names = namesById(verdict.nodes);
  switch (verdict.kind) {
    case "accepted":
      return [...acceptedText(verdict, names), ...warningText(verdict)].join("\n");
    case "rejected":
      return [
        ...findingText(`Rejected (${verdict.code})`, verdict, names),
        ...checkedText(verdict),
        ...warningText(verdict),
      ].join("\n");
    case "undecided":
      return [
        ...findingText("Undecided (UNDECIDED)", verdict, names),
        ...checkedText(verdict),
        ...warningText(verdict),
      ].join("\n");
  }
}

/** Returns the verdict as a JSON document with the additional field `ok`. */
export function verdictJson(verdict: Verdict, runs?: readonly RunVerdict[]): string {
  const each = runs?.map(({ run, verdict: { kind, steps, lines } }) => ({ run, kind, steps, lines }));
  return JSON.stringify(
    { ok: verdict.kind === "accepted", ...verdict, ...(each === undefined ? {} : { eachRun: each }) },
    null,
    2,
  );
}

/** Describes an accepted verdict in one line. */
export function summaryText(verdict: AcceptedVerdict): string {
  const runs = verdict.runs === 1 ? "" : ` in ${verdict.runs} runs`;
  const speed = verdict.seconds > 0 ? ` (${Math.round(verdict.lines / verdict.seconds)} lines/s)` : "";
  const groups = plural(Object.keys(verdict.groups).length, "group");
  const after = verdict.from === undefined ? "" : ` after checkpoint ${verdict.from.number}`;
  const who = `${plural(verdict.nodes.length, "node")} and ${groups}${after}`;
  return `Accepted: ${plural(verdict.steps, "step")} of ${who}${runs}, in ${verdict.seconds.toFixed(2)} s${speed}.`;
}

/** Lists each run with its verdict. Returns an empty text if there is only one run. */
export function runsText(runs: readonly RunVerdict[], unchecked: readonly string[] = []): string {
  const all = runs.length + unchecked.length;
  if (all < 2) return "";
  const accepted = runs.filter(({ verdict }) => verdict.kind === "accepted").length;
  return [
    `${accepted} of ${all} runs judged accepted`,
    ...runs.map(({ run, verdict }) => `  ${verdict.kind}  ${inOneLine(run)}: ${outcomeText(verdict)}`),
    ...unchecked.map((run) => `  not checked  ${inOneLine(run)}`),
    ...(unchecked.length === 0 ? [] : ["Add --keep-going to check all runs."]),
  ].join("\n");
}

function outcomeText(verdict: Verdict): string {
  if (verdict.kind !== "accepted") return inOneLine(verdict.what);
  return `${plural(verdict.steps, "step")} of ${plural(verdict.nodes.length, "node")}`;
}

/** Lists the verdicts of the runs until the check was stopped. */
export function partialText(runs: readonly RunVerdict[], unjudged: readonly string[]): string {
  const checked = runs.map(({ run, verdict }) => `  ${verdict.kind}  ${inOneLine(run)}`);
  return ["Stopped before the end:", ...checked, ...unjudged.map((run) => `  no verdict  ${inOneLine(run)}`)].join(
    "\n",
  );
}

function acceptedText(verdict: AcceptedVerdict, names: Names): string[] {
  const nodes = verdict.nodes.map(({ node, lines }) => `${shortName(node, names)} ${lines}`).join(", ");
  const text = [summaryText(verdict), `  lines   ${nodes}`];
  if (verdict.steps > 0) text.push(`  groups  ${counts(verdict.groups)}`, `  steps   ${counts(verdict.events)}`);
  const { from, checkpoint } = verdict;
  if (from !== undefined) text.push(`  begin   ${checkpointText(from)}`);
  if (checkpoint !== undefined) text.push(`  end     ${checkpointText(checkpoint)}`);
  if (verdict.shardSteps !== undefined)
    text.push(`  shards  ${plural(verdict.shardSteps, "step")} of all groups together`);
  const laws = [...verdict.invariants, ...verdict.properties];
  text.push(
    laws.length === 0
      ? "  laws    none are listed"
      : `  laws    ${laws.join(", ")}: held in every state (${verdict.evaluations} evaluations)`,
  );
  if (verdict.widest > 1) text.push(`  doubt   up to ${verdict.widest} explanations at a time`);
  return text;
}

function checkpointText({ number, lines, hash }: CheckpointReference): string {
  return `checkpoint ${number}, ${plural(lines, "line")} before it, sha256 ${hash}`;
}

function findingText(title: string, finding: Finding, names: Names): string[] {
  const { event } = finding;
  const place = finding.line === 0 ? inOneLine(finding.file) : `${inOneLine(finding.file)}:${finding.line}`;
  const text = [`${title} at ${place}`, `  ${named(finding.what, names)}.`];
  if (finding.breaks !== undefined) text.push(`  ${finding.breaks.law}: ${named(finding.breaks.facts, names)}.`);
  if (event !== undefined) text.push("", "  the line", `    ${renderLine(event, names)}`);
  if (finding.differences.length > 0) {
    text.push(
      "",
      "  false conditions, the one with the most progress first",
      ...finding.differences.flatMap((difference) => differenceText(difference, names)),
    );
  }
  const node = event === undefined ? "" : shortName(event.node, names);
  if (finding.stateAfter.length > 0)
    text.push("", "  changes of the state by this step", ...stateText(finding.stateAfter, node, names));
  if (finding.stateBefore.length > 0)
    text.push("", "  the state before", ...stateText(finding.stateBefore, node, names));
  if (finding.context.length > 0)
    text.push(
      "",
      "  the previous lines of all nodes",
      ...finding.context.map((line) => `    ${renderLine(line.event, names)}`),
    );
  const diagram = spaceTimeText(finding, names);
  if (diagram.length > 0)
    text.push("", "  around it: time runs downwards, and an arrow ends where its message is received", ...diagram);
  if (finding.next !== undefined) text.push("", `  ${finding.next}`);
  return text;
}

function differenceText(difference: Difference, names: Names): string[] {
  const within = difference.within.length === 0 ? "" : `   in ${difference.within.join(" > ")}`;
  return [
    `    ${difference.at}  ${difference.conjunct}${within}`,
    ...difference.values.map(
      ({ expression, value }) =>
        `        ${expression} ${value === "TRUE" || value === "FALSE" ? "is" : "="} ${shortened(value, names)}`,
    ),
  ];
}

/** For a variable with a value for each node, shows only that of the line's node. JSON contains all values. */
function stateText(variables: readonly VariableText[], node: string, names: Names): string[] {
  return variables.map(({ name, value, atNode }) => {
    const variable = atNode === undefined ? name : `${name}[${node}]`;
    return `    /\\ ${variable} = ${shortened(atNode ?? value, names)}`;
  });
}

function checkedText(examined: Examined): string[] {
  return ["", `  ${plural(examined.steps, "step")} before it accepted, in ${examined.seconds.toFixed(2)} s.`];
}

function warningText(examined: Examined): string[] {
  return examined.warnings.map((warning) => `  warning: ${inOneLine(warning)}`);
}

function counts(table: Readonly<Record<string, number>>): string {
  return Object.entries(table)
    .map(([name, count]) => `${name} ${count}`)
    .join(", ");
}

/** Escapes line breaks, which a path may contain. */
function inOneLine(text: string): string {
  return text.replaceAll("\n", "\\n");
}

function plural(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

/** Formats a value in one line, with names of nodes, and shortens it if it is too long. */
function shortened(value: string, names: Names): string {
  const text = named(value.replace(/\s*\n\s*/g, " "), names);
  // Omit the middle, because the end of a log is more informative.
  const half = mostCharacters / 2;
  return text.length <= mostCharacters ? text : `${text.slice(0, half)} … ${text.slice(-half)}`;
}

/** Replaces the ids of nodes by their names without quotes. */
function named(text: string, names: Names): string {
  let result = text;
  for (const [node, name] of names) {
    if (name !== "" && name !== node) result = result.replaceAll(`"${node}"`, name).replaceAll(node, name);
  }
  return result;
}
