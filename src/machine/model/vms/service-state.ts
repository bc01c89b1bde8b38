/**
 * The four states of a service (row S4), which are derived from its record, and the complete table of transitions
 * between them.
 */

import type { VmCommand } from "../commands.ts";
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

type Kinds = readonly VmCommand["kind"][];

/**
 * For each pair of states, the commands that lead from one to the other. All other commands leave the state unchanged.
 * Only a report leads to `running`, except when a move is cancelled while the process still runs: a new process has not
 * been reported as running yet.
 */
export const serviceSteps: Readonly<Record<ServiceState, Readonly<Partial<Record<ServiceState, Kinds>>>>> = {
  stopped: { running: ["vm-report"], failed: ["vm-report"], migrating: ["vm-migrate"] },
  running: { stopped: ["vm-report", "vm-reassign"], failed: ["vm-report"], migrating: ["vm-migrate"] },
  failed: { running: ["vm-report"], stopped: ["vm-report", "vm-reassign"], migrating: ["vm-migrate"] },
  migrating: {
    running: ["vm-start", "vm-stop", "vm-restart", "vm-delete"],
    stopped: ["vm-switch", "vm-reassign", "vm-start", "vm-stop", "vm-restart", "vm-delete"],
    failed: ["vm-start", "vm-stop", "vm-restart", "vm-delete"],
  },
};
