/** The last check of `cluster validate`: the specification accepts the traces of its period. */

import { isViolation } from "./audit-page/conclusion.ts";
import { checkUnpacked } from "./audit-page/specification-check.ts";
import type { DaemonSession } from "../../client/session/daemon-session.ts";
import { failed, type Finding, passed, warning } from "../../client/validation/results.ts";
import { overdueTexts } from "../../checker/verify/overdue-guests.ts";
import type { Verdict } from "../../checker/verify/verdict.ts";
import { ClusterTraces } from "./cluster-traces.ts";
import { withPeriodTraces } from "./period-traces.ts";

interface TraceOptions {
  readonly connect: () => DaemonSession;
  readonly specDirectory: string;
  /** The check begins at the last checkpoint before this time. */
  readonly fromMs: number;
  readonly signal: AbortSignal;
}

export function checkRecentTraces({ connect, specDirectory, fromMs, signal }: TraceOptions): Promise<Finding> {
  return withPeriodTraces({ connect, fromMs, timeoutMs: undefined }, async ({ paths: [directory = ""], warnings }) => {
    const { verdict } = await checkUnpacked(directory, { specDirectory, signal });
    const line = verdict.kind === "rejected" ? verdict.event : undefined;
    const acknowledged = line === undefined ? [] : await new ClusterTraces(connect).acknowledged();
    if (!acknowledged.some(({ node, seq }) => node === line?.node && seq === line.seq))
      return traceFinding(verdict, warnings);
    return warning(
      "no verdict: the check stops at a violation that was acknowledged",
      "Validate again after the next checkpoint.",
    );
  });
}

/** `silent` has a sentence for each member whose lines could not be read. */
export function traceFinding(verdict: Verdict, silent: readonly string[]): Finding {
  const next = "`blixard verify` shows the details.";
  if (verdict.kind === "rejected" && isViolation(verdict))
    return failed(verdict.explanation?.sentence ?? verdict.what, `${next} Report this bug with --report.`);
  if (verdict.kind !== "accepted" && (verdict.kind === "rejected" || verdict.exercised === undefined))
    return warning(`no verdict: ${verdict.what}`, next);
  const figures = { steps: verdict.steps, overdueGuests: verdict.overdue?.length ?? 0 };
  const hasGaps = verdict.kind === "undecided" || verdict.gaps !== undefined;
  const reservations = [
    ...overdueTexts(verdict),
    ...silent,
    ...(hasGaps ? ["some lines are missing, as after a power cut"] : []),
  ];
  if (reservations.length === 0)
    return passed(`all ${verdict.steps} steps are accepted, and every invariant holds`, figures);
  return { ...warning(`${verdict.steps} steps show no violation, but ${reservations.join("; ")}`, next), figures };
}
