/** Which processes have a freezer, and whether their guests are frozen. `freezer.ts` has the steps. */

import { kindOf } from "../../../base/workload-name.ts";
import { onLeaseLossOf } from "../../state-machine/decisions/failover/lease-terms.ts";
import type { LeaseLossAction } from "../../state-machine/model/cluster/cluster-settings.ts";
import { isTestGuest } from "../../state-machine/model/cluster/validation-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import type { FoundFreezer } from "./event.ts";
import type { Freezer, Process, Worker } from "./worker.ts";

/** Whether a new process of this VM gets a freezer. A validation tries it before an admin relies on it. */
export function getsFreezer({ state }: Worker, vm: VmRecord): boolean {
  if (kindOf(vm.spec.name) !== "vm") return false;
  return onLeaseLossOf(state) === "freeze" || isTestGuest(vm);
}

export function newFreezer(): Freezer {
  return { phase: "runs", permit: null, mayHavePermit: false, frozenMs: 0, thaws: 0 };
}

/** An earlier daemon may have been about to give the permission. */
export function adoptedFreezer({ nowMs }: Worker, { permit, isFrozen }: FoundFreezer): Freezer {
  return { phase: isFrozen ? "frozen" : "runs", permit, mayHavePermit: true, frozenMs: nowMs, thaws: 0 };
}

/** Whether the guest cannot answer, because it is frozen, about to be, or not thawed yet. */
export function isInFreezer(running: Pick<Process, "freezer"> | undefined): boolean {
  return (running?.freezer?.phase ?? "runs") !== "runs";
}

export function isFrozen({ freezer }: Pick<Process, "freezer">): boolean {
  return freezer?.phase === "frozen";
}

/** What happens to a process at the end of the lease. */
export interface LeaseLoss {
  readonly onLeaseLoss: LeaseLossAction;
  /** Why it is killed although the cluster freezes guests; for people. */
  readonly killReason?: string;
}

/** Returns undefined if the VM has no process with a deadline here. */
export function leaseLossOf({ state, processes }: Worker, vm: VmRecord): LeaseLoss | undefined {
  const running = processes.get(vm.uuid);
  if (running === undefined || running.hasNoDeadline) return undefined;
  if (running.freezer?.permit != null) return { onLeaseLoss: "freeze" };
  if (onLeaseLossOf(state) === "kill" || kindOf(vm.spec.name) !== "vm") return { onLeaseLoss: "kill" };
  const killReason =
    running.freezer === undefined
      ? "it was started before the cluster began to freeze guests, or its worker has no freezer"
      : "it is starting, stopping or migrating";
  return { onLeaseLoss: "kill", killReason };
}
