/** Formats verdicts about objects as text for people and as JSON for programs. */

import { counted } from "../../../base/counted.ts";
import { type Bar, diagram } from "../history/linear-diagram.ts";
import { dataText } from "./data.ts";
import type { CheckedObject, ObjectVerdict, ObjectViolation } from "./object-check.ts";
import { done, type ObjectOperation, operationText } from "./object-operation.ts";

/** Only the last operations of a long order are shown. */
const mostOfOrder = 12;
const mostUnplaced = 8;
const mostKeys = 8;

/** Returns the verdict as text of several lines, without a newline at the end. */
export function objectsText(verdict: ObjectVerdict): string {
  const { kind, objects } = verdict;
  const counts = countsText(verdict);
  if (kind === "linearizable") return `Linearizable: ${counts}.`;
  const [violated, ...others] = objects.filter((object) => object.kind === "violated");
  const rest = [
    ...keysText("also not linearizable", others),
    ...keysText(
      "undecided, because there are too many orders",
      objects.filter((object) => object.kind === "undecided"),
    ),
  ];
  if (violated?.violation !== undefined)
    return [...violationText(violated, violated.violation), "", `  ${counts}`, ...rest].join("\n");
  return [`${kind === "stopped" ? "Stopped before the end" : "Undecided"}: ${counts}.`, ...rest].join("\n");
}

/** Returns the verdict as a JSON document with the additional field `ok`. */
export function objectsJson({ objects, ...verdict }: ObjectVerdict): string {
  const each = objects.map(({ key, kind, operations, order, after, violation }) => ({
    key,
    kind,
    operations: operations.length,
    ...(violation === undefined
      ? {}
      : {
          culprit: operationJson(violation.culprit),
          isFirst: violation.isFirst,
          order: order.map(operationJson),
          after,
          unplaced: violation.unplaced.map(operationJson),
        }),
  }));
  return JSON.stringify({ ok: verdict.kind === "linearizable", ...verdict, objects: each }, null, 2);
}

/** Values are texts in EDN, because JSON has no keywords, sets and long integers. */
function operationJson({ process, f, input, output, invokedAt, returnedAt, line }: ObjectOperation): object {
  const result = output === undefined || output === done ? null : dataText(output);
  return { process, f, value: dataText(input), result, start: invokedAt, end: returnedAt, line };
}

function countsText({ operations, unknown, objects, steps, model }: ObjectVerdict): string {
  return `${counted(operations, "operation")} on ${counted(objects.length, "object")} (${model}), ${unknown} with an unknown outcome, ${steps} tried`;
}

function keysText(what: string, objects: readonly CheckedObject[]): string[] {
  if (objects.length === 0) return [];
  const names = objects.slice(0, mostKeys).map(({ key }) => key || "the object");
  const more = objects.length > mostKeys ? ` and ${objects.length - mostKeys} more` : "";
  return [`  ${what}: ${names.join(", ")}${more}`];
}

function violationText(
  { key, order, after }: CheckedObject,
  { culprit, isFirst, unplaced }: ObjectViolation,
): string[] {
  const skipped = Math.max(0, order.length - mostOfOrder);
  const first = isFirst
    ? "is the first result that is impossible"
    : "is impossible; whether an earlier result is, too, was not decided";
  const shown = order.slice(skipped).map((operation, at) => ({ operation, mark: String(skipped + at + 1) }));
  const left = unplaced.slice(0, mostUnplaced).map((operation) => ({ operation, mark: "✗" }));
  const bars = [...shown, ...left].map((bar): Bar => ({ ...bar, label: clientText(bar.operation) }));
  bars.sort((a, b) => a.operation.invokedAt - b.operation.invokedAt);
  return [
    `Not linearizable${key === "" ? "" : `: ${key}`}`,
    `  ${clientText(culprit)} (line ${culprit.line}) ${first}.`,
    "",
    `  the longest order that was found${skipped > 0 ? `, without its first ${skipped}` : ""}`,
    ...shown.map(({ operation, mark }) => `    ${mark.padStart(3)}  ${clientText(operation)}`),
    `         ${after}`,
    "",
    "  without a place in it",
    ...left.map(({ operation, mark }) => `      ${mark}  ${clientText(operation)}`),
    ...(unplaced.length > mostUnplaced ? [`         and ${unplaced.length - mostUnplaced} more`] : []),
    "",
    "  in time",
    ...diagram(bars).map((line) => `    ${line}`),
  ];
}

function clientText(operation: ObjectOperation): string {
  return `${operation.process}  ${operationText(operation)}`;
}
