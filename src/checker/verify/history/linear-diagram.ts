/** Diagram of operations as bars in time, one per line. */

import type { HistoryOperation } from "./history-operation.ts";

export interface Bar {
  readonly operation: Pick<HistoryOperation, "invokedAt" | "returnedAt">;
  /** Short text before the label. */
  readonly mark: string;
  readonly label: string;
}

const columns = 60;

/**
 * Returns lines with texts of equal width and bars. The time axis is not to scale; it shows only the order of events.
 */
export function diagram(bars: readonly Bar[]): string[] {
  const times = [
    ...new Set(bars.flatMap(({ operation }) => [operation.invokedAt, operation.returnedAt ?? operation.invokedAt])),
  ].sort((a, b) => a - b);
  const ranks = new Map(times.map((time, rank) => [time, rank]));
  const scale = Math.min(4, columns / Math.max(1, times.length));
  const columnOf = (time: number): number => Math.round((ranks.get(time) ?? 0) * scale);
  const width = columnOf(times.at(-1) ?? 0) + 3;
  const markerWidth = Math.max(0, ...bars.map(({ mark }) => mark.length));
  const labelWidth = Math.max(0, ...bars.map(({ label }) => label.length));
  return bars.map(({ operation, mark, label }) => {
    const { invokedAt, returnedAt } = operation;
    const start = columnOf(invokedAt);
    const bar =
      returnedAt === null
        ? `├${"─".repeat(Math.max(0, width - start - 2))}…`
        : `├${"─".repeat(Math.max(0, columnOf(returnedAt) - start - 1))}┤`;
    return `${mark.padStart(markerWidth)} ${label.padEnd(labelWidth)}  ${" ".repeat(start)}${bar}`;
  });
}
