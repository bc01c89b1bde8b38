/** The panel beside the diagram of a finding. It explains the selected line. */

import type { FindingData, ShownDifference, ShownLine, ShownVariable } from "../report-data.ts";
import { details } from "./controls.ts";
import { append } from "./elements.ts";

type TableRow = readonly [name: string, value: unknown];

export function nodeName({ nodes }: FindingData, { column, event }: ShownLine): string {
  return nodes[column]?.name ?? event.node;
}

export function showLine(data: FindingData, line: ShownLine, index: number): void {
  const { event } = line;
  const clock = line.text === undefined ? `, clock ${event.clock}` : "";
  details.replaceChildren();
  append(details, "h2", {}, `${event.event} of ${nodeName(data, line)}${clock}`);
  append(details, "p", { class: "quiet" }, `${data.files[line.file]}:${line.number}`);
  if (index === data.failing) showFinding(data);
  if (line.why !== undefined) append(details, "p", {}, `It cannot follow either: ${line.why}.`);
  showSender(data, line);
  showReceivers(data, index);
  append(details, "h2", {}, "The line");
  append(details, "pre", {}, line.text ?? JSON.stringify(event, null, 2));
  showStateBefore(data, line, index);
  details.scrollTop = 0;
}

export function showFinding(data: FindingData): void {
  const { what, sentence, next, differences, stateAfter } = data.finding;
  append(details, "h2", {}, "Why it does not fit");
  append(details, "p", {}, `${what}.`);
  if (sentence) append(details, "p", {}, sentence);
  if (next) append(details, "p", {}, next);
  for (const difference of differences) showDifference(data, difference);
  showTable(data, "What the step makes of the state", stateAfter.map(variableRow));
}

function showDifference(data: FindingData, { at, conjunct, within, values, contrast = [] }: ShownDifference): void {
  append(details, "p", { class: "quiet" }, within.length === 0 ? at : `${at}   in ${within.join(" > ")}`);
  const valueLines = values.map(({ expression, value }) => {
    const verb = value === "TRUE" || value === "FALSE" ? "is" : "=";
    return `    ${withNodeNames(data, `${expression} ${verb} ${value}`)}`;
  });
  append(
    details,
    "pre",
    { class: "bad" },
    [conjunct, ...valueLines, ...contrast.map((place) => `    ${place}`)].join("\n"),
  );
}

function showSender(data: FindingData, { sender, early, event }: ShownLine): void {
  const sent = sender === undefined ? undefined : data.lines[sender];
  if (sent !== undefined) {
    append(details, "p", {}, `It received what ${nodeName(data, sent)} sent at clock ${sent.event.clock}.`);
  } else if (early) {
    append(details, "p", {}, "What it received was sent before the lines shown here.");
  } else if (event.from !== undefined) {
    append(details, "p", {}, "No line is known that sent what it received.");
  }
}

function showReceivers(data: FindingData, index: number): void {
  const receivers = data.lines
    .filter(({ sender }) => sender === index)
    .map((line) => `${nodeName(data, line)} at clock ${line.event.clock}`);
  if (receivers.length > 0) append(details, "p", {}, `Received by ${receivers.join(", ")}.`);
}

/** Shows the state from the specification if the verdict has it, and otherwise what the node itself last recorded. */
function showStateBefore(data: FindingData, line: ShownLine, index: number): void {
  const title = line.text === undefined ? `State of ${nodeName(data, line)} before it` : "State before it";
  const variables = index === data.failing ? data.finding.stateBefore : (line.state ?? []);
  if (variables.length > 0) {
    showTable(data, `${title}, as the specification has it`, variables.map(variableRow));
    return;
  }
  if (line.event.event === "Header") return;
  const earlier = data.lines
    .slice(0, index)
    .map(({ event }) => event)
    .findLast(({ node, group, role }) => node === line.event.node && group === line.event.group && role !== undefined);
  if (earlier === undefined) return;
  const { clock, role, term, lastLogIndex, commitIndex } = earlier;
  const rows = Object.entries({ role, term, lastLogIndex, commitIndex });
  showTable(data, `${title}, as its line of clock ${clock} tells`, rows);
}

function variableRow({ name, value, atNode }: ShownVariable): TableRow {
  return [name, atNode ?? value];
}

function showTable(data: FindingData, title: string, rows: readonly TableRow[]): void {
  if (rows.length === 0) return;
  append(details, "h2", {}, title);
  const body = append(append(details, "table"), "tbody");
  for (const [name, value] of rows) {
    const row = append(body, "tr");
    append(row, "td", {}, name);
    append(row, "td", {}, withNodeNames(data, String(value)));
  }
}

function withNodeNames({ nodes }: FindingData, text: string): string {
  // `replaceAll` would interpret a `$` in a name.
  return nodes.reduce((replaced, { id, name }) => replaced.split(id).join(name), text);
}
