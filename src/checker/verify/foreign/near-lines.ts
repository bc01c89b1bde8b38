/** Finds out whether a line that `--merge-by` has put in a wrong place may be the cause of a rejection. */

import { UserError } from "../../../base/errors.ts";
import { groupBy } from "../../../base/lists.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { contextLines } from "../explanations/examination.ts";
import type { ReadingOptions } from "./json-lines.ts";
import { nodeOf } from "./line-evidence.ts";
import type { JsonLine } from "./json-line.ts";
import { beginning, type LaneLine, type LineOrder, OrderSearch } from "./order-search.ts";
import { originalOf } from "./run-files.ts";
import type { RunSteps, TakenLine } from "./run-steps.ts";

/** So many further lines of each node may come earlier. */
const linesAhead = 4;

/**
 * Whether the last of the `recent` lines can be placed, with those before it, if each node only keeps its own order.
 */
export function passesInOtherOrder(
  steps: RunSteps,
  recent: readonly TakenLine[],
  ahead: readonly JsonLine[],
  { nodeField }: ReadingOptions,
): boolean {
  const near = recent.slice(-contextLines - 1);
  const needed = new Set(near.map(({ line }) => line));
  try {
    const byNode = groupBy([...needed, ...ahead], (line) => `${originalOf(line.file)} ${nodeOf(line, nodeField)}`);
    const goal = [...byNode.values()].map((lines) => lines.filter((line) => needed.has(line)).length);
    const lanes = [...byNode.values()].map((lines, lane) =>
      lines.slice(0, (goal[lane] ?? 0) + linesAhead).map((line, index): LaneLine => {
        const claim = steps.specification.claimOf(line);
        return {
          line,
          claim,
          start: 0,
          end: needed.has(line) ? index : near.length + index,
          clock: undefined,
          footprint: null,
        };
      }),
    );
    const endOf = (lane: number, index: number): number => lanes[lane]?.[index]?.end ?? Number.POSITIVE_INFINITY;
    const order: LineOrder = {
      sizes: lanes.map(({ length }) => length),
      earliest: (cut) =>
        cut.reduce((best, index, lane) => (endOf(lane, index) < endOf(best, cut[best] ?? 0) ? lane : best), 0),
      at: (lane, index) => lanes[lane]?.[index],
      forget: () => {},
    };
    const isGoal = (cut: readonly number[]): boolean => goal.every((count, lane) => (cut[lane] ?? 0) >= count);
    const start = beginning(order, near[0]?.before ?? []);
    return (
      lanes.length > 1 &&
      new OrderSearch(order, steps, start, { isReduced: false, mostSteps: 20_000, isGoal }).dive() === "found"
    );
  } catch (error) {
    // The check has ended before a line that it cannot read.
    if (error instanceof TraceFault || error instanceof UserError) return false;
    throw error;
  }
}
