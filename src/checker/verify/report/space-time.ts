/**
 * Formats a space-time diagram as text: nodes are columns, time runs downwards, and arrows show messages from the
 * sender to the receiver.
 */

import { shortName } from "../../../trace/render.ts";
import { MessageMatcher } from "../../../trace/reading/messages.ts";
import type { ContextLine, Finding } from "../verdict.ts";

/** Maximum width of a column, which contains the vertical line of the node and its events. */
const widest = 34;
const narrowest = 18;
const mostWidth = 132;
const margin = 13;

interface Row {
  readonly line: ContextLine;
  readonly column: number;
  /** Row of the line that sent the received message. */
  readonly sender: number | undefined;
  readonly failing: boolean;
}

/** Returns a diagram of the lines around a finding, or nothing if the finding is not about a line. */
export function spaceTimeText(finding: Finding, names: ReadonlyMap<string, string>): readonly string[] {
  if (finding.event === undefined) return [];
  const failing: ContextLine = { file: finding.file, line: finding.line, event: finding.event };
  const lines = [...finding.context.filter(({ event }) => event.event !== "Header"), failing, ...finding.after];
  const nodes = [...new Set(lines.map(({ event }) => event.node))].sort((a, b) =>
    shortName(a, names) < shortName(b, names) ? -1 : 1,
  );
  const width = Math.max(narrowest, Math.min(widest, Math.floor((mostWidth - margin) / nodes.length)));
  const matcher = new MessageMatcher();
  const rows = lines.map((line, at): Row => {
    const sender = matcher.match(line.event, at);
    return { line, column: nodes.indexOf(line.event.node), sender, failing: line === failing };
  });
  const heading =
    `${" ".repeat(margin)}${nodes.map((node) => shortName(node, names).padEnd(width)).join("")}`.trimEnd();
  return [heading, ...rows.map((row) => rowText(row, rows, nodes.length, width, names))];
}

function rowText(
  row: Row,
  rows: readonly Row[],
  columns: number,
  width: number,
  names: ReadonlyMap<string, string>,
): string {
  const { event } = row.line;
  const cells = Array.from<string>({ length: columns * width }).fill(" ");
  for (let column = 0; column < columns; column++) cells[column * width] = "│";
  const at = row.column * width;
  const label = ` ${fitted(titleOf(row, names), width - 3)}`;
  const sender = row.sender === undefined ? undefined : rows[row.sender];
  if (sender !== undefined && sender.column < row.column) arrow(cells, sender.column * width, at - 1, "├", "▶");
  put(cells, at, row.failing ? `✗${label}` : `●${label}`);
  if (sender !== undefined && sender.column > row.column)
    arrow(cells, sender.column * width, at + label.length + 2, "┤", "◀");
  const marker = row.failing ? ">>>" : "   ";
  return `${marker} ${String(event.clock).padStart(7)}  ${cells.join("")}`.trimEnd();
}

/** Returns the name of the event. If the other line of a message is not in the diagram, adds the name of its node. */
function titleOf({ line: { event }, sender }: Row, names: ReadonlyMap<string, string>): string {
  if ("to" in event) return `${event.event} ▷${shortName(event.to, names)}`;
  return "from" in event && sender === undefined ? `${event.event} ◁${shortName(event.from, names)}` : event.event;
}

/**
 * Shortens a title for a narrow column. First omits the common prefix `Handle`, because an arrow shows that a message
 * is handled.
 */
function fitted(title: string, width: number): string {
  return (title.length <= width ? title : title.replace(/^Handle/, "")).slice(0, width);
}

/** Draws an arrow from the vertical line of the sender at `from` to the head at `to`, across the lines between them. */
function arrow(cells: string[], from: number, to: number, start: string, head: string): void {
  // There is no room for an arrow if the title reaches the line of the sender.
  if (from === to) return;
  const step = from < to ? 1 : -1;
  for (let at = from + step; at !== to; at += step) cells[at] = cells[at] === "│" ? "┼" : "─";
  cells[from] = start;
  cells[to] = head;
}

function put(cells: string[], at: number, text: string): void {
  for (const [offset, character] of [...text].entries()) cells[at + offset] = character;
}
