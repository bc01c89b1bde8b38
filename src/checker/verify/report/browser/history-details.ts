/** The panel beside the diagram of a history. It explains the selected operation. */

import type { ShownOperation } from "../report-data.ts";
import { details } from "./controls.ts";
import { append } from "./elements.ts";
import type { HistoryLayout } from "./history-layout.ts";

/** Number of operations at the end of the order that the panel lists. */
const listedOperations = 12;

export function operationTitle({ client, text }: ShownOperation): string {
  return `${client}  ${text}`;
}

/** `path` is the file of the history. */
export function showOperation(path: string, { object, points }: HistoryLayout, operation: ShownOperation): void {
  details.replaceChildren();
  append(details, "h2", {}, operationTitle(operation));
  append(details, "p", { class: "quiet" }, `${path}:${operation.line}`);
  for (const sentence of sentencesAbout(operation, object.isFirst === true)) append(details, "p", {}, sentence);
  append(details, "h2", {}, "The end of the order");
  const order = points.map(({ bar }, index) => `${index + 1}  ${operationTitle(bar.operation)}`);
  append(details, "pre", {}, [...order.slice(-listedOperations), `→ ${object.after}`].join("\n"));
}

function sentencesAbout({ isCulprit, isLeft, orderIndex, to }: ShownOperation, isFirst: boolean): readonly string[] {
  const sentences: string[] = [];
  if (isCulprit && isFirst) {
    sentences.push("This is the first result that is impossible.");
  } else if (isCulprit) {
    sentences.push("This result is impossible. Whether an earlier one is, too, was not decided.");
  } else if (isLeft) {
    sentences.push("It has no place in the longest order that was found.");
  }
  if (orderIndex !== null) sentences.push(`It takes effect as number ${orderIndex + 1} of the order.`);
  if (to === null) {
    const effect = orderIndex === null ? "; in this order it has no effect" : "";
    sentences.push(`Its outcome is unknown${effect}.`);
  }
  return sentences;
}
