/** Reports the state of a check of traces. */

import type { Report } from "./registry.ts";

const states = ["starting", "following", "violation", "failed"] as const;

export interface CheckState {
  readonly state: string;
  /** Number of lines that were checked. */
  readonly lines: number;
  readonly behindMs: number;
  /** The failed members whose last lines are missing. */
  readonly without?: readonly string[];
  /** The members that are not checked yet after an acknowledged violation, and the lines that were skipped so. */
  readonly resuming?: readonly string[];
  readonly skipped?: readonly { readonly count: number }[];
}

export function reportCheck(check: CheckState, report: Report): void {
  const { state, lines, behindMs, without = [], resuming = [], skipped = [] } = check;
  for (const one of states) report("blixard_verify_state", { state: one }, one === state ? 1 : 0);
  report("blixard_verify_behind_seconds", {}, behindMs / 1000);
  report("blixard_verify_lines_total", {}, lines);
  report("blixard_verify_unchecked_members", { reason: "failed" }, without.length);
  report("blixard_verify_unchecked_members", { reason: "acknowledged" }, resuming.length);
  const skippedLines = skipped.reduce((sum, { count }) => sum + count, 0);
  report("blixard_verify_skipped_lines", {}, skippedLines);
}
