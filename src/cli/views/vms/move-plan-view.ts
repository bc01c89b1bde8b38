/** Planned moves as answers: of a drain, a round of maintenance, and a balance. */

import type {
  BalancePlanResponse,
  MemoryUse,
  MovePlanResponse,
  PlannedMove,
} from "../../../transport/messages.generated.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint, Tone } from "../../terminal/paint.ts";
import { printable } from "../../../client/values/printable.ts";
import { type Column, renderTable } from "../table.ts";

const tones: Readonly<Record<string, Tone>> = {
  live: "good",
  restart: "warning",
  shutdown: "warning",
  blocked: "bad",
  down: "bad",
};

const columns: readonly Column<PlannedMove>[] = [
  { heading: "NAME", cell: ({ kind, name }) => (kind === "vm" ? name : `${kind} ${name}`) },
  { heading: "ACTION", cell: ({ action }) => ({ text: action, tone: tones[action] ?? "quiet" }) },
  { heading: "FROM", cell: ({ from }) => from },
  { heading: "TO", cell: ({ to }) => to },
  { heading: "MEMORY", cell: ({ memoryMib }) => formatMebibytes(memoryMib), right: true },
];

/** Renders the planned moves. The reasons are printed below the table, because a cell would truncate them. */
export function renderMoves({ moves, omitted }: MovePlanResponse, paint: Paint): string {
  const reasons = moves.flatMap(({ action, reason, waits }) => {
    const text = waits || reason;
    return text === "" ? [] : [printable(`${waits === "" ? action : "waits"}: ${text}`)];
  });
  const more = omitted === 0 ? [] : [`and ${omitted} more`];
  return [renderTable(columns, moves, paint), ...more, ...reasons].join("\n");
}

export function drainPlan(node: string, plan: MovePlanResponse): Answer {
  return {
    json: { node, ...plan },
    notes: ["nothing was changed"],
    text: (paint) => (plan.moves.length === 0 ? `worker ${node} has nothing to move` : renderMoves(plan, paint)),
  };
}

const percentOf = (usedMib: number, { memoryMib }: MemoryUse): string => `${Math.round((100 * usedMib) / memoryMib)} %`;

const useColumns: readonly Column<MemoryUse>[] = [
  { heading: "WORKER", cell: ({ name }) => name },
  { heading: "MEMORY", cell: ({ memoryMib }) => formatMebibytes(memoryMib), right: true },
  { heading: "BEFORE", cell: (use) => percentOf(use.usedMib, use), right: true },
  { heading: "AFTER", cell: (use) => percentOf(use.usedAfterMib, use), right: true },
];

export function balanceAnswer(plan: BalancePlanResponse, isMade: boolean): Answer {
  const { moves, workers, isEven } = plan;
  const uneven = `the use of memory stays uneven: no ${moves.length === 0 ? "" : "further "}live migration within the rules of placement and --max-moves improves it`;
  return {
    json: { ...plan, moved: isMade ? moves.length : 0 },
    notes: [...(isEven ? [] : [uneven]), ...(isMade || moves.length === 0 ? [] : ["nothing was changed"])],
    text: (paint) => {
      const table = moves.length === 0 ? "no VM needs to move" : renderMoves({ moves, omitted: 0 }, paint);
      return `${renderTable(useColumns, workers, paint)}\n\n${table}`;
    },
  };
}
