/** Tables for people: headings in capitals, two spaces between columns, no lines. */

import type { Paint, Tone } from "../terminal/paint.ts";
import { printable, shortened } from "../../client/values/printable.ts";

export type Cell = string | number | null | { readonly text: string; readonly tone: Tone };

export interface Column<Row> {
  readonly heading: string;
  readonly cell: (row: Row) => Cell;
  /** Whether the column is aligned at the right, as numbers are. */
  readonly right?: boolean;
  /** Whether its cells are never shortened, because people copy them. */
  readonly isWhole?: boolean;
}

interface Shown {
  readonly text: string;
  readonly tone: Tone | null;
}

/** Returns one line for each row. A cell of null is shown as `-`. */
export function renderTable<Row>(columns: readonly Column<Row>[], rows: readonly Row[], paint: Paint): string {
  const headings = columns.map(({ heading }): Shown => ({ text: heading, tone: "heading" }));
  const cells = rows.map((row) => columns.map(({ cell }) => show(cell(row))));
  const longest = columns.map((_, index) =>
    [headings, ...cells].reduce((most, line) => Math.max(most, width(line[index]?.text ?? "")), 0),
  );
  const widths = fitted(columns, longest, paint.columns ?? Infinity);
  const lines = [headings, ...cells].map((line) =>
    line
      .map(({ text: whole, tone }, index) => {
        const text = width(whole) > (widths[index] ?? 0) ? shortened(whole, widths[index] ?? 0) : whole;
        const padding = " ".repeat((widths[index] ?? 0) - width(text));
        const painted = tone === null ? text : paint(tone, text);
        return columns[index]?.right === true ? padding + painted : painted + padding;
      })
      .join("  ")
      .trimEnd(),
  );
  return lines.join("\n");
}

/** Minimum width of shortened columns. */
const leastWidth = 8;

/**
 * Returns the widths with which a row fits into `space` characters, if possible. The widest columns of text are
 * shortened first.
 */
function fitted<Row>(columns: readonly Column<Row>[], longest: readonly number[], space: number): readonly number[] {
  const widths = [...longest];
  let excess = widths.reduce((sum, one) => sum + one + 2, -2) - space;
  for (; excess > 0; excess -= 1) {
    const widest = widths.reduce(
      (best, one, index) =>
        columns[index]?.right !== true && columns[index]?.isWhole !== true && one > (widths[best] ?? 0) ? index : best,
      -1,
    );
    if ((widths[widest] ?? 0) <= leastWidth) break;
    widths[widest] = (widths[widest] ?? 0) - 1;
  }
  return widths;
}

/** Returns one line for each pair of a name and a value. Pairs with the value null are omitted. */
export function renderFields(fields: readonly (readonly [string, Cell])[], paint: Paint): string {
  const known = fields.filter(([, cell]) => cell !== null);
  const longest = Math.max(0, ...known.map(([word]) => width(word)));
  return known
    .map(([word, cell]) => {
      const { text, tone } = show(cell);
      return `${paint("quiet", word)}${" ".repeat(longest - width(word))}  ${tone === null ? text : paint(tone, text)}`;
    })
    .join("\n");
}

function show(cell: Cell): Shown {
  if (cell === null || cell === "") return { text: "-", tone: null };
  if (typeof cell === "object") return { text: printable(cell.text), tone: cell.tone };
  return { text: printable(String(cell)), tone: null };
}

function width(text: string): number {
  return [...text].length;
}
