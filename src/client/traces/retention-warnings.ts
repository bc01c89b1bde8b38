/** Warnings about disk budgets that are too small to keep the traces for their retention period. */

import type { ReachedNode } from "../cluster/node-survey.ts";
import { formatBytes } from "../values/size.ts";

interface Budget {
  readonly name: string;
  readonly bytes: number;
  readonly bytesPerDay: number;
  readonly retentionMs: number;
}

const dayMs = 86_400_000;

/** A member that does not answer, or reports no growth, counts as adding nothing. */
export function retentionWarnings(nodes: readonly ReachedNode[]): readonly string[] {
  const known = nodes.flatMap(({ name, memberRole, status }) =>
    status?.traceBudget ? [{ name, memberRole, ...status.traceBudget }] : [],
  );
  const allPerDay = known.reduce((sum, { bytesPerDay }) => sum + bytesPerDay, 0);
  const own = known.filter(({ ownBytes }) => ownBytes > 0).map((one) => ({ ...one, bytes: one.ownBytes }));
  const archives = known
    .filter(({ memberRole, archiveBytes }) => memberRole === "voter" && archiveBytes > 0)
    .map((one) => ({ ...one, bytes: one.archiveBytes, bytesPerDay: allPerDay - one.bytesPerDay }));
  return [
    ...shortfall(own, "its own traces", "trace-budget"),
    ...shortfall(archives, "the traces of the other members", "trace-archive-budget"),
  ];
}

const daysRetained = ({ bytes, bytesPerDay }: Budget): number => bytes / bytesPerDay;

/** Returns one warning for all nodes, which names the one whose budget is used up first. */
function shortfall(budgets: readonly Budget[], what: string, setting: string): readonly string[] {
  const [worst, ...others] = budgets
    .filter((budget) => daysRetained(budget) < budget.retentionMs / dayMs)
    .sort((one, other) => daysRetained(one) - daysRetained(other));
  if (worst === undefined) return [];
  const retentionDays = worst.retentionMs / dayMs;
  const retention = `${Math.floor(daysRetained(worst))} of the ${Math.ceil(retentionDays)} days of its audit-retention`;
  const more = others.length === 0 ? "" : `, and the budget is also too small on ${others.length} more`;
  const missing = formatBytes(Math.ceil(worst.bytesPerDay * retentionDays - worst.bytes));
  return [
    `at ${formatBytes(worst.bytesPerDay)} a day, node ${worst.name} can keep ${what} for only ${retention}${more}; raise the setting ${setting} by ${missing}, or export the traces in time`,
  ];
}
