/**
 * The four states of a service (row S4), which are derived from its record, and the complete table of transitions
 * between them.
 */

import type { VmRecord } from "../records.ts";

export type ServiceState = "running" | "stopped" | "failed" | "migrating";

/**
 * Returns the state of a service. It is `running` only when the executor has reported that the process runs (row S5). A
 * service that has never been reported as running is `stopped`.
 */
export function serviceState({ migration, observed }: Pick<VmRecord, "migration" | "observed">): ServiceState {
  if (migration !== undefined) return "migrating";
  return observed === "running" || observed === "failed" ? observed : "stopped";
}
