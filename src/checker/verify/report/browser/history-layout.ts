/** Arranges the operations on one object in rows and columns. */

import type { ShownObject, ShownOperation } from "../report-data.ts";

export interface Bar {
  readonly operation: ShownOperation;
  readonly row: number;
  /** The column of its end. An operation with an unknown outcome lasts until the end of the history. */
  readonly end: number;
}

/** The moment at which an operation takes effect. */
export interface Point {
  readonly bar: Bar;
  /** It has a fraction, because several operations can take effect between two columns. */
  readonly column: number;
}

export interface HistoryLayout {
  readonly object: ShownObject;
  /** The client of each row, from top to bottom. */
  readonly rowClients: readonly string[];
  /** One bar for each operation, in the order of `object.operations`. */
  readonly bars: readonly Bar[];
  /** The longest order that was found. */
  readonly points: readonly Point[];
}

interface Row {
  readonly client: string;
  /** The column at which its last operation ends. */
  end: number;
}

/** A client whose operations overlap, for example after an unknown outcome, gets several adjacent rows. */
export function layOutHistory(object: ShownObject): HistoryLayout {
  const rowsByClient = new Map<string, Row[]>();
  const assigned = object.operations.map((operation) => {
    const { client, from, to } = operation;
    const ownRows = rowsByClient.get(client) ?? [];
    rowsByClient.set(client, ownRows);
    let row = ownRows.find(({ end }) => end <= from);
    if (row === undefined) {
      row = { client, end: from };
      ownRows.push(row);
    }
    row.end = to ?? object.columns;
    return { operation, row, end: row.end };
  });
  const rows = [...rowsByClient.values()].flat();
  const bars = assigned.map(({ operation, row, end }) => ({ operation, row: rows.indexOf(row), end }));
  return { object, rowClients: rows.map(({ client }) => client), bars, points: pointsOf(bars) };
}

/** Each operation takes effect within its bar, and after those before it in the order. */
function pointsOf(bars: readonly Bar[]): readonly Point[] {
  const order = bars
    .filter(({ operation }) => operation.orderIndex !== null)
    .sort((one, other) => (one.operation.orderIndex ?? 0) - (other.operation.orderIndex ?? 0));
  let column = 0;
  let earlierInColumn = 0;
  return order.map((bar) => {
    const { from } = bar.operation;
    earlierInColumn = from > column ? 0 : earlierInColumn + 1;
    column = Math.max(column, from);
    // The fraction grows with each point in the column, and stays below 1.
    return { bar, column: column + 1 - 1 / (earlierInColumn + 1.5) };
  });
}
