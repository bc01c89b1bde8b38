/** The list of parts, and the summary of a run. */

import { unrecordedPasses } from "./local-results.js";
import { costOf, costOfMinute, sum } from "./parts.js";
import { ageOf, oldestPart } from "./passes.js";

const runBy = { core: "always", ci: "CI", release: "release" };

function ageText(age) {
  if (age === Infinity) return "never";
  return age === 1 ? "1 commit ago" : `${age} commits ago`;
}

export function partList(parts) {
  const width = Math.max(...parts.map(({ name }) => name.length));
  const row = (name, by, cost, minutes, age, topic) =>
    [name.padEnd(width), by.padEnd(7), cost.padStart(5), minutes.padStart(7), age.padEnd(15), topic].join("  ");
  const rows = parts.map((part) => {
    const cost = costOf(part);
    const minutes = Math.round(cost / costOfMinute);
    return row(part.name, runBy[part.kind], `${cost}`, `${minutes}`, ageText(ageOf(part.name)), part.topic);
  });
  const header = row("part", "run", "cost", "minutes", "passed", "topic");
  const unrecorded = unrecordedPasses(parts).map(({ name }) => name);
  return [
    header,
    ...rows,
    `The gate of a release takes ${(sum(parts.map(costOf)) / costOfMinute / 60).toFixed(1)} hours.`,
    ...(unrecorded.length === 0 ? [] : [`Passed here, and not yet recorded: ${unrecorded.join(", ")}.`]),
    `CI takes ${oldestPart(parts).name} next.`,
  ].join("\n");
}

const seconds = (number) => `${Math.round(number)} s`.padStart(9);

function slowestFiles(results) {
  const files = results.flatMap((result) => result.files).sort((one, other) => other.elapsedMs - one.elapsedMs);
  const rows = files
    .slice(0, 10)
    .map(({ file, elapsedMs, processorMs }) => `${seconds(elapsedMs / 1e3)}  ${seconds(processorMs / 1e3)}  ${file}`);
  return rows.length === 0 ? [] : ["  elapsed  processor  slowest files", ...rows];
}

/** `left` are the parts that did not run. Failures come late, because viewers show only the end of a log. */
export function summary(parts, left, results) {
  const notRun = sum(left.map(({ commands, tests }) => Object.keys({ ...commands, ...tests }).length));
  const names = left.map(({ name }) => name).join(", ");
  const failures = results.flatMap((result) => result.failures).flatMap((text) => text.split("\n"));
  const count = (state) => sum(results.map((result) => result[state]));
  return [
    "== summary",
    partList(parts),
    ...(left.length === 0 ? [] : [`Not run: ${names}. Each of their ${notRun} files and commands counts as skipped.`]),
    ...slowestFiles(results),
    ...failures.slice(0, 60).map((line) => line.slice(0, 300)),
    ...results.map((step) => `${seconds(step.seconds)}  ${step.failed > 0 ? "FAILED" : "passed"}  ${step.title}`),
    `${seconds(performance.now() / 1e3)}  in all`,
    `${count("passed")} passed, ${count("failed")} failed, ${count("skipped") + notRun} skipped`,
  ].join("\n");
}
