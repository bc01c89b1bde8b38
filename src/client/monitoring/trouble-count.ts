/** Counts the troubles of a cluster, for the exit status and the last line of `cluster health`. */

import type { BackupView } from "../../transport/messages.generated.ts";
import type { ReachedNode } from "../cluster/node-survey.ts";
import { troublesOf } from "../vms/vm-condition.ts";
import type { Troubled } from "./trouble-warnings.ts";

export interface TroubleCount {
  /** VMs and services that do not work. */
  readonly down: number;
  /** VMs and services that may be down, because their state is not known. */
  readonly unknown: number;
  /** Scheduled backups that have failed or are missing. */
  readonly failedBackups: number;
  /** All other troubles of VMs, services and members. */
  readonly others: number;
}

export function countTroubles(
  troubled: Troubled,
  failed: readonly BackupView[],
  nodes: readonly Pick<ReachedNode, "status">[],
): TroubleCount {
  const ofVms = [...troubled.vm, ...troubled.service].map((vm) => troublesOf(vm));
  const warnings = ofVms.flat().filter(({ severity, kind }) => severity !== "down" && kind !== "no-backup");
  // A member that does not answer reports nothing, and has the trouble `silent`.
  const ofNodes = nodes.reduce((sum, { status }) => sum + (status?.troubles.length ?? 1), 0);
  const outages = ofVms.flatMap((troubles) => troubles.find(({ severity }) => severity === "down") ?? []);
  const unknown = outages.filter(({ kind }) => kind === "unknown").length;
  return {
    down: outages.length - unknown,
    unknown,
    failedBackups: failed.length,
    others: warnings.length + ofNodes,
  };
}

export function troubleLine({ down, unknown, failedBackups, others }: TroubleCount): string {
  const total = down + unknown + failedBackups + others;
  if (total === 0) return "no troubles";
  const parts = [
    down > 0 && `${down} ${down === 1 ? "VM or service is" : "VMs or services are"} down`,
    unknown > 0 && `${unknown} ${unknown === 1 ? "VM or service" : "VMs or services"} may be down`,
    failedBackups > 0 && `${failedBackups} scheduled ${failedBackups === 1 ? "backup has" : "backups have"} failed`,
  ].filter(Boolean);
  return `${total} ${total === 1 ? "trouble" : "troubles"}${parts.length === 0 ? "" : `: ${parts.join(", and ")}`}`;
}
