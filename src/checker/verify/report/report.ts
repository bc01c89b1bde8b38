/** Formats verdicts as text for people and as JSON for programs. */

import { counted } from "../../../base/counted.ts";
import { namesById, renderLine, shortName } from "../../../trace/render.ts";
import { contextLines } from "../explanations/examination.ts";
import { unexercisedBy } from "../unexercised.ts";
import { type Names, withNames } from "../explanations/node-names.ts";
import { overdueTexts, unconfirmedInvariants } from "../overdue-guests.ts";
import { allInvariantsText, foreignCoverageText, mainInvariantsText, wrapped } from "./coverage-text.ts";
import { spaceTimeText } from "./space-time.ts";
import type { RunVerdict } from "../sum.ts";
import type {
  AcceptedVerdict,
  BlockedLine,
  CheckpointReference,
  Difference,
  Examined,
  Finding,
  VariableText,
  Verdict,
  WrittenLine,
} from "../verdict.ts";

/** Maximum length of a value in text. JSON contains longer ones. */
const mostCharacters = 400;

/** Returns the verdict as text of several lines, without a newline at the end. A rejection always has all details. */
export function verdictText(verdict: Verdict, hasDetails = false): string {
  const names = namesById(verdict.nodes);
  switch (verdict.kind) {
    case "accepted":
      return [...acceptedText(verdict, names, hasDetails), ...warningText(verdict)].join("\n");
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
  const absent = verdict.kind === "accepted" ? { unexercised: unexercisedBy(verdict) } : {};
  const unconfirmed =
    unconfirmedInvariants(verdict).length === 0 ? {} : { unconfirmed: unconfirmedInvariants(verdict) };
  return JSON.stringify(
    {
      ok: verdict.kind === "accepted",
      ...verdict,
      ...absent,
      ...unconfirmed,
      ...(each === undefined ? {} : { eachRun: each }),
    },
    null,
    2,
  );
}

/** Describes an accepted verdict in one line. */
export function summaryText(verdict: AcceptedVerdict): string {
  const runs = verdict.runs === 1 ? "" : ` in ${verdict.runs} runs`;
  const speed = verdict.seconds > 0 ? ` (${Math.round(verdict.lines / verdict.seconds)} lines/s)` : "";
  const groups = counted(Object.keys(verdict.groups).length, "group");
  const after = verdict.from === undefined ? "" : ` after checkpoint ${verdict.from.number}`;
  const who = verdict.foreign === undefined ? `${writersText(verdict)} and ${groups}${after}` : writersText(verdict);
  const title =
    verdict.gaps === undefined
      ? "Accepted"
      : `Accepted, but only partly checked (${counted(verdict.gaps.length, "gap")})`;
  return `${title}: ${counted(verdict.steps, "step")} of ${who}${runs}, in ${verdict.seconds.toFixed(2)} s${speed}.`;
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

/** Returns what was found and its explanation, with the names of nodes. */
export function findingSummary({ what, explanation, nodes }: Finding & Examined): string {
  const text = withNames(what, namesById(nodes));
  return explanation === undefined ? text : `${text}. ${explanation.sentence}`;
}

function outcomeText(verdict: Verdict): string {
  if (verdict.kind !== "accepted") return inOneLine(findingSummary(verdict));
  return `${counted(verdict.steps, "step")} of ${writersText(verdict)}`;
}

function writersText({ nodes, foreign }: Examined): string {
  return foreign === undefined
    ? counted(nodes.length, "node")
    : `${foreign.module} from ${counted(nodes.length, "file")}`;
}

/** Lists the verdicts of the runs until the check was stopped. */
export function partialText(runs: readonly RunVerdict[], unjudged: readonly string[]): string {
  const checked = runs.map(({ run, verdict }) => `  ${verdict.kind}  ${inOneLine(run)}`);
  return ["Stopped before the end:", ...checked, ...unjudged.map((run) => `  no verdict  ${inOneLine(run)}`)].join(
    "\n",
  );
}

function acceptedText(verdict: AcceptedVerdict, names: Names, hasDetails: boolean): string[] {
  const { from, checkpoint, foreign } = verdict;
  if (foreign !== undefined)
    return [
      summaryText(verdict),
      ...readingText(verdict),
      ...(hasDetails ? countsText(verdict, names) : []),
      ...foreignCoverageText(verdict, hasDetails),
    ];
  const checkpoints = [
    ...(from === undefined ? [] : [`  begin   ${checkpointText(from)}`]),
    ...(checkpoint === undefined ? [] : [`  end     ${checkpointText(checkpoint)}`]),
  ];
  if (!hasDetails) return [summaryText(verdict), ...mainInvariantsText(verdict), ...checkpoints];
  return [summaryText(verdict), ...checkpoints, ...countsText(verdict, names), ...allInvariantsText(verdict)];
}

function countsText({ nodes, groups, events, shardSteps, widest }: AcceptedVerdict, names: Names): string[] {
  const lines = nodes.map(({ node, lines: count }) => `${shortName(node, names)} ${count}`);
  return [
    ...wrapped("  lines   ", lines),
    ...wrapped("  groups  ", counts(groups)),
    ...wrapped("  steps   ", counts(events)),
    ...(shardSteps === undefined ? [] : [`  shards  ${counted(shardSteps, "step")} of all groups together`]),
    ...(widest > 1 ? [`  doubt   up to ${widest} explanations at a time`] : []),
  ];
}

function checkpointText({ number, lines, hash }: CheckpointReference): string {
  return `checkpoint ${number}, ${counted(lines, "line")} before it, sha256 ${hash}`;
}

function findingText(title: string, finding: Finding, names: Names): string[] {
  const { event } = finding;
  const location = finding.line === 0 ? inOneLine(finding.file) : `${inOneLine(finding.file)}:${finding.line}`;
  const text = [`${title} at ${location}`, `  ${withNames(finding.what, names)}.`];
  if (finding.explanation !== undefined) text.push(`  ${finding.explanation.sentence}`);
  if (event !== undefined) text.push("", "  the line", `    ${renderLine(event, names)}`);
  const written = finding.excerpt?.at(-1);
  if (written !== undefined) text.push("", "  the line", `    ${shortened(written.text, names)}`);
  text.push(...differencesText(finding.differences, names));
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
  text.push(...previousLinesText(finding.excerpt ?? []), ...blockedText(finding.blocked ?? []));
  const diagram = spaceTimeText(finding, names);
  if (diagram.length > 0)
    text.push("", "  around it: time runs downwards, and an arrow ends where its message is received", ...diagram);
  if (finding.next !== undefined) text.push("", `  ${finding.next}`);
  return text;
}

export function differencesText(differences: readonly Difference[], names: Names = new Map()): string[] {
  const lines = differences.flatMap((difference) => differenceText(difference, names));
  return lines.length === 0 ? [] : ["", "  false conditions, the one with the most progress first", ...lines];
}

function previousLinesText(excerpt: readonly WrittenLine[]): string[] {
  const previous = excerpt.slice(-contextLines - 1, -1);
  const places = previous.map(({ file, line }) => `${inOneLine(file)}:${line}`);
  const width = Math.max(0, ...places.map((place) => place.length));
  const lines = previous.map(({ text }, at) => `    ${places[at]?.padEnd(width)}  ${shortened(text, new Map())}`);
  return lines.length === 0 ? [] : ["", "  the previous lines", ...lines];
}

function blockedText(blocked: readonly BlockedLine[]): string[] {
  const lines = blocked.flatMap(({ file, line, node, text, why }) => [
    `    ${node === undefined ? "" : `${inOneLine(node)}, `}${inOneLine(file)}:${line}  ${shortened(text, new Map())}`,
    `        ${inOneLine(why)}`,
  ]);
  return lines.length === 0
    ? []
    : ["", "  no order gets further; the next line of each node, and why it cannot follow", ...lines];
}

function differenceText(difference: Difference, names: Names): string[] {
  const within = difference.within.length === 0 ? "" : `   in ${difference.within.join(" > ")}`;
  return [
    `    ${difference.at}  ${difference.conjunct}${within}`,
    ...difference.values.map(
      ({ expression, value }) =>
        `        ${expression} ${value === "TRUE" || value === "FALSE" ? "is" : "="} ${shortened(value, names)}`,
    ),
    ...(difference.contrast === undefined ? [] : ["        the two sides differ:"]),
    ...(difference.contrast ?? []).map((place) => `          ${shortened(place, names)}`),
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
  return [
    "",
    `  ${counted(examined.steps, "step")} before it accepted, in ${examined.seconds.toFixed(2)} s.`,
    ...readingText(examined),
  ];
}

const readings = {
  plain: "by their fields action, args and state",
  step: "by Step(line), in place of the next-state action",
  "own-trace": "by the specification itself",
} as const;

const orders = { interval: "their intervals", skew: "the skew of their times", "vector-clock": "their vector clocks" };

function readingText({ foreign }: Examined): string[] {
  if (foreign === undefined) return [];
  const { mapping, order, constants = [], hasTriedAllOrders } = foreign;
  const between = foreign.hasUnlogged === true ? ", with steps of Unlogged between them" : "";
  const how =
    mapping !== undefined && foreign.reading === "plain"
      ? `by the mapping ${inOneLine(mapping.file)}`
      : readings[foreign.reading];
  const others =
    hasTriedAllOrders === undefined
      ? ""
      : `; ${hasTriedAllOrders ? "all" : "only some"} other orders were searched for races`;
  const skipped =
    mapping &&
    `${counted(mapping.skipped.json, "other JSON line")} and ${counted(mapping.skipped.text, "line")} of text`;
  return [
    `  the lines were read ${how}${between}`,
    ...(skipped === undefined ? [] : [`  the mapping skipped ${skipped}`]),
    ...constants.map(({ name, value }) => `  from the lines: ${name} = ${shortened(value, new Map())}`),
    ...(order === undefined ? [] : [`  their order was searched within ${orders[order]}${others}`]),
  ];
}

function warningText(examined: Examined): string[] {
  return warningsOf(examined).map((warning) => `  warning: ${inOneLine(warning)}`);
}

/** Returns the warnings, including those about overdue guests. */
export function warningsOf(examined: Examined): readonly string[] {
  return [...overdueTexts(examined), ...examined.warnings];
}

function counts(table: Readonly<Record<string, number>>): string[] {
  return Object.entries(table).map(([name, count]) => `${name} ${count}`);
}

/** Escapes line breaks, which a path may contain. */
function inOneLine(text: string): string {
  return text.replaceAll("\n", "\\n");
}

/** Formats a value in one line, with names of nodes, and shortens it if it is too long. */
function shortened(value: string, names: Names): string {
  const text = withNames(value.replace(/\s*\n\s*/g, " "), names);
  // Omit the middle, because the end of a log is more informative.
  const half = mostCharacters / 2;
  return text.length <= mostCharacters ? text : `${text.slice(0, half)} … ${text.slice(-half)}`;
}
