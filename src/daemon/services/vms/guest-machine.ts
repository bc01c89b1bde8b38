/** Asks the worker of a VM which machine QEMU runs for the guest. That decides whether the VM can migrate live. */

import { setTimeout as delay } from "node:timers/promises";
import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import {
  type Guest,
  guestFieldOf,
  lastingObstacle,
  obstructingJob,
} from "../../../core/state-machine/decisions/migrations/planned-move.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type { VmServiceParts } from "./vm-service-parts.ts";

/** How often to ask a worker that does not answer, or has no process of the VM. */
const attempts = 5;
const pauseMs = 200;
/** How long to wait for a job to end. The worker notices a client's exit late, which must not fail the next command. */
const jobEndMs = 2_000;

/**
 * Returns what a live migration needs to know. The state refuses it if the guest is not known.
 * `adoptionTimeoutMs`: how long a restarted daemon may take to adopt the VM and to ask its QEMU.
 */
export async function guestField(
  { groupMember, askOwner }: Pick<VmServiceParts, "groupMember" | "askOwner">,
  name: string,
  adoptionTimeoutMs = 3_000,
): Promise<{ readonly guest?: Guest }> {
  const vm = getVm(groupMember.state, name);
  if (vm?.spec.driver !== "qemu" || vm.observed !== "running" || vm.observedGeneration !== vm.generation)
    return { guest: null };
  const endMs = performance.now() + adoptionTimeoutMs;
  for (let attempt = 1; ; attempt++) {
    const { guest, obstacle, layout, pid, isAdopting = false } = await askOwner(vm);
    if (guest !== undefined) return { guest: { ...guest, generation: vm.generation, obstacle, layout } };
    const isComing = isAdopting || pid !== 0;
    if (performance.now() >= endMs || (attempt >= attempts && !isComing)) return { guest: null };
    await delay(pauseMs);
  }
}

/** Returns the `guest` field for a live migration. Throws for blockers that the dry run sees but the state cannot. */
export async function movableGuest(
  parts: Pick<VmServiceParts, "groupMember" | "askOwner">,
  name: string,
  timeoutMs: number,
): Promise<ReturnType<typeof guestFieldOf>> {
  const endMs = performance.now() + Math.min(jobEndMs, timeoutMs);
  for (; ; await delay(pauseMs)) {
    const { guest } = await guestField(parts, name, timeoutMs);
    const vm = getVm(parts.groupMember.state, name);
    if (vm === undefined) return guestFieldOf(guest);
    const obstacle = lastingObstacle(vm, guest);
    if (obstacle !== null)
      throw new UserError("WRONG_STATE", obstacle, {
        next: either("Restart the VM first", withFlags`move it without ${flag("live")}`),
      });
    const busy = obstructingJob(vm, guest);
    if (busy === null) return guestFieldOf(guest);
    if (performance.now() >= endMs)
      throw new UserError("CONFLICT", busy, {
        next: "Repeat the live migration when that has ended. `blixard vm status` shows its progress.",
      });
  }
}
