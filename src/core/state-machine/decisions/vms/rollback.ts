/**
 * Rollback of starts that were not confirmed in time (row W4). It is unknown whether the VM runs, so its worker must
 * stop it. Its capacity stays reserved until the worker confirms this or loses its lease. Then the VM goes to another
 * worker, or fails permanently.
 */

import type { VmCommand } from "../../model/commands.ts";
import { accept, refuse, type Decision } from "../../model/decision.ts";
import { recordVmEvent } from "../../state/events.ts";
import type { VmRecord } from "../../model/records.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { answerFor, noSuchVm } from "./vm-answer.ts";
import { phrase } from "../../texts/wording.ts";

/** Number of consecutive rollbacks after which a VM has failed. */
export const rollbackLimit = 3;

/**
 * Decides the rollback of a start. The command contains uuid and generation, so a start that was confirmed in the
 * meantime is not affected.
 */
export function decideRollback(
  state: ReplicatedState,
  command: Extract<VmCommand, { kind: "vm-rollback" }>,
  index: number,
): Decision {
  const { name, uuid, generation } = command;
  const vm = state.vms.get(name);
  const reservation = state.reservations.get(name);
  if (vm === undefined) return noSuchVm(name);
  if (vm.uuid !== uuid || vm.generation !== generation)
    return refuse("CONFLICT", "vm-generation-differs", name, vm.uuid, vm.generation);
  if (reservation === undefined || reservation.ttlMs === null) return refuse("WRONG_STATE", "vm-start-confirmed", name);
  const worker = state.workers.get(vm.owner)?.name ?? vm.owner;
  const unconfirmed = phrase("start-unconfirmed", worker, reservation.ttlMs);
  const record: VmRecord = {
    ...vm,
    migration: { to: null, restart: true, sinceIndex: index, unconfirmed },
    rollbacks: (vm.rollbacks ?? 0) + 1,
    desired: "stopped",
    forceStop: true,
    generation: generation + 1,
    failure: unconfirmed,
    changedIndex: index,
  };
  const event = recordVmEvent(state, vm, "rolled-back", unconfirmed);
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event);
}
