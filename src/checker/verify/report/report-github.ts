/** Formats verdicts as annotations for GitHub Actions: one workflow command per line. */

import { relative } from "node:path";
import { namesById, shortName } from "../../../trace/render.ts";
import type { VerifyResult } from "../check.ts";
import { unmetRequirements } from "../required-invariants.ts";
import { withNames } from "../explanations/node-names.ts";
import { summaryText, warningsOf } from "./report.ts";
import type { Verdict } from "../verdict.ts";

/**
 * Returns an `::error` for each run that was not accepted and a `::warning` for each warning. If all runs were
 * accepted, also returns a `::notice`, and an `::error` if a `required` invariant is not exercised or confirmed.
 */
export function githubAnnotations(
  { verdict, runs }: VerifyResult,
  directory: string,
  required: readonly string[] = [],
): string {
  const lines: string[] = [];
  const found = runs.filter((run) => run.verdict.kind !== "accepted").map((run) => run.verdict);
  for (const one of found.length === 0 && verdict.kind !== "accepted" ? [verdict] : found)
    lines.push(errorLine(one, directory));
  for (const warning of warningsOf(verdict)) lines.push(`::warning title=blixard verify::${escaped(warning)}`);
  if (verdict.kind === "accepted") lines.push(`::notice title=blixard verify::${escaped(summaryText(verdict))}`);
  for (const { error } of unmetRequirements(verdict, required))
    lines.push(`::error title=${error.code}::${escaped(error.message)}`);
  return lines.join("\n");
}

function errorLine(verdict: Verdict, directory: string): string {
  if (verdict.kind === "accepted") return "";
  const code = verdict.kind === "undecided" ? "UNDECIDED" : verdict.code;
  const { file, line, what, law, event, explanation, differences, next } = verdict;
  const names = namesById(verdict.nodes);
  const [first] = differences;
  const message = [
    `${withNames(what, names)}.`,
    ...(event === undefined
      ? []
      : [`${event.event} of node ${shortName(event.node, names)}, group ${event.group}, clock ${event.clock}`]),
    ...(explanation === undefined ? [] : [explanation.sentence]),
    ...(law === undefined ? [] : [`invariant: ${law}`]),
    ...(first === undefined ? [] : [`false: ${first.conjunct} (${first.at})`]),
    ...(next === undefined ? [] : [next]),
  ].join("\n");
  const location = line === 0 ? "" : `,line=${line}`;
  return `::error file=${property(relative(directory, file) || file)}${location},title=${property(`${code} in a trace`)}::${escaped(message)}`;
}

/** Escapes line breaks, which would end the command, and `%`, which would begin an escape. */
function escaped(text: string): string {
  return text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");
}

function property(text: string): string {
  return escaped(text).replaceAll(":", "%3A").replaceAll(",", "%2C");
}
