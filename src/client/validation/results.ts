/** The results of `cluster validate`. */

import { counted } from "../../base/counted.ts";
import type { ErrorCode, UserError } from "../../base/errors.ts";

export type CheckName =
  | "member"
  | "worker"
  | "boot"
  | "kvm"
  | "confinement"
  | "disk"
  | "freeze"
  | "fence"
  | "network"
  | "links"
  | "firewall"
  | "replica"
  | "live-migration"
  | "disk-migration"
  | "snapshot"
  | "backup"
  | "clock"
  | "traces"
  | "power-cut"
  | "failover"
  | "replica-data"
  | "local-data"
  | "single-instance"
  | "cleanup";

export interface Subject {
  readonly check: CheckName;
  /** The name of a machine, or those of a source and a target. Empty: the whole cluster. */
  readonly nodes: readonly string[];
  readonly pool?: string;
}

export interface Finding {
  readonly outcome: "passed" | "warning" | "failed" | "skipped";
  /** What was observed, with the likely cause of a problem. */
  readonly text: string;
  readonly next?: string;
  /** Only of a warning: the check has timed out, or has lost the cluster, so the run is incomplete. */
  readonly isUnfinished?: true;
  /** Measured values, such as `pauseMs`. */
  readonly figures?: Readonly<Record<string, number>>;
}

export type CheckResult = Subject & Finding;

export const passed = (text: string, figures?: Finding["figures"]): Finding => ({
  outcome: "passed",
  text,
  ...(figures && { figures }),
});
export const warning = (text: string, next: string): Finding => ({ outcome: "warning", text, next });
export const failed = (text: string, next: string): Finding => ({ outcome: "failed", text, next });
export const skipped = (text: string): Finding => ({ outcome: "skipped", text });

/** Errors that do not show whether the checked feature works. */
const inconclusive: ReadonlySet<ErrorCode> = new Set([
  "TIMEOUT",
  "OUTCOME_UNKNOWN",
  "NO_LEADER",
  "NOT_LEADER",
  "NO_QUORUM",
  "OVERLOADED",
  "UNREACHABLE",
]);

/** Returns the finding of a check that has ended with an error. */
export function findingOf({ code, message, place }: UserError, { nodes }: Subject): Finding {
  if (code === "NO_CAPACITY") return skipped(message);
  if (inconclusive.has(code)) {
    const next = "See `blixard cluster health` and the load of the machines, then validate again.";
    return { ...warning(`no verdict: ${message}`, next), isUnfinished: true };
  }
  return failed(message, place.next ?? `Read the log of the daemon on ${nodes.join(" and ") || "each node"}.`);
}

export type RunOutcome = "passed" | "warning" | "incomplete" | "failed";

/** A run has passed only if every check has. */
export function overallOutcome(results: readonly CheckResult[]): RunOutcome {
  if (results.some(({ outcome }) => outcome === "failed")) return "failed";
  if (whyIncomplete(results) !== null) return "incomplete";
  return results.every(({ outcome }) => outcome === "passed") ? "passed" : "warning";
}

/** Returns why the results prove too little, or null. With `--worker`, only that worker has a check `boot`. */
export function whyIncomplete(results: readonly CheckResult[]): string | null {
  const unfinished = results.filter(({ isUnfinished }) => isUnfinished === true);
  if (unfinished.length > 0) return `${counted(unfinished.length, "check")} did not finish`;
  const hasTried = results.some(({ check, outcome }) => ["boot", "power-cut"].includes(check) && outcome !== "skipped");
  return hasTried ? null : "no guest was tried";
}

export function subjectText({ check, nodes, pool }: Subject): string {
  return `${check} ${nodes.join(" → ")}`.trim() + (pool === undefined ? "" : `, pool ${pool}`);
}

const mostNamedFailures = 10;

/** Returns the numbers of the outcomes, and names the first failures. */
export function summaryOf(results: readonly CheckResult[]): string {
  const having = (wanted: Finding["outcome"]) => results.filter(({ outcome }) => outcome === wanted);
  const failures = having("failed").map(subjectText);
  const more = failures.length > mostNamedFailures ? "; …" : "";
  const names = failures.length === 0 ? "" : ` (${failures.slice(0, mostNamedFailures).join("; ")}${more})`;
  return `${having("passed").length} passed, ${having("warning").length} with a warning, ${having("skipped").length} skipped, ${failures.length} failed${names}`;
}
