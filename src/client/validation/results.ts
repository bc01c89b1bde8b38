/** The results of `cluster validate`. */

import type { ErrorCode, UserError } from "../../base/errors.ts";

export type CheckName =
  | "worker"
  | "boot"
  | "kvm"
  | "confinement"
  | "disk"
  | "fence"
  | "network"
  | "replica"
  | "live-migration"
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
  if (inconclusive.has(code))
    return warning(
      `no verdict: ${message}`,
      "See `blixard cluster health` and the load of the machines, then validate again.",
    );
  return failed(message, place.next ?? `Read the log of the daemon on ${nodes.join(" and ") || "each node"}.`);
}

/** A run has passed only if every check has. */
export function overallOutcome(results: readonly Finding[]): "passed" | "warning" | "failed" {
  if (results.some(({ outcome }) => outcome === "failed")) return "failed";
  return results.length > 0 && results.every(({ outcome }) => outcome === "passed") ? "passed" : "warning";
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
