/**
 * Measures for how long VMs and services that should run do not run. The replicated state has no such times, so each
 * node measures them while its metrics are requested.
 */

import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { notRunningAlert, vmTroubleTable } from "../../../core/state-machine/model/troubles/vm-troubles.ts";
import type { WorkloadKind } from "../../../base/workload-name.ts";
import type { Clock } from "../../../core/loops/ports.ts";

interface SeenVm {
  readonly vm: Pick<VmRecord, "uuid" | "desired">;
  readonly kind: WorkloadKind;
  readonly state: string;
}

/** `stopped` does not count as waiting, because the guest may have shut itself down. */
const waitingStates: ReadonlySet<string> = new Set([
  "pending",
  "starting",
  ...Object.keys(vmTroubleTable).filter((kind) => vmTroubleTable[kind]?.alert === notRunningAlert),
]);

export class WaitingVms {
  readonly #clock: Clock;
  #sinceMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the longest wait of VMs and of services, in seconds; 0 if all run. Tasks may wait for capacity. */
  longest(seen: readonly SeenVm[]): ReadonlyMap<WorkloadKind, number> {
    const nowMs = this.#clock();
    const waiting = new Map<string, number>();
    const longest = new Map<WorkloadKind, number>([
      ["vm", 0],
      ["service", 0],
    ]);
    for (const { vm, kind, state } of seen) {
      const before = longest.get(kind);
      if (before === undefined || vm.desired !== "running" || !waitingStates.has(state)) continue;
      const sinceMs = this.#sinceMs.get(vm.uuid) ?? nowMs;
      waiting.set(vm.uuid, sinceMs);
      longest.set(kind, Math.max(before, (nowMs - sinceMs) / 1000));
    }
    this.#sinceMs = waiting;
    return longest;
  }
}
