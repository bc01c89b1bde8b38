/** The start of a VM whose volume is damaged: it moves to its replica, or fails and says what is left. */

import { damageAdvice } from "../../state-machine/decisions/disks/damage-advice.ts";
import { decideRescue, rescueOf } from "../../state-machine/decisions/failover/rescue.ts";
import type { Damage } from "../../state-machine/model/disks/damage-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { isSuperseded, latestOf } from "../../state-machine/state/vm-mismatch.ts";
import { CommandRefused, log, request, RequestFailed } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

const failureLimit = 4_000;

export class DiskDamaged extends RequestFailed {
  readonly damage: Damage;

  constructor(damage: Damage) {
    super(damage.detail);
    this.damage = damage;
  }
}

/** Returns null if the VM moves to its replica, or has a newer request; otherwise why the start has failed. */
export function* leaveDamagedDisk(worker: Worker, read: VmRecord, damage: Damage): Steps<string | null> {
  const { state } = worker;
  if (!worker.mayRun || isSuperseded(state, read)) return null;
  const vm = latestOf(state, read);
  const rescue = rescueOf(state, vm, "failed");
  // This state means that a move to the replica has already failed. Trying again would loop forever.
  const hasReturned = vm.observed === "pending" && vm.failure !== null;
  if (hasReturned || !decideRescue(state, rescue, 0).accepted)
    return `${damage.detail}. ${damageAdvice(state, vm, damage)}`.slice(0, failureLimit);
  log(worker, "warn", "a VM cannot use its disk, and moves to its replica", { vm: vm.spec.name });
  const reply = yield* request(worker, { kind: "submit", command: rescue });
  if (!reply.ok) throw new CommandRefused(reply.message);
  return null;
}
