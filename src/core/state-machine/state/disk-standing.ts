/** What the log says about the files of a VM on one worker, for the gate (`model/disks/destruction.ts`). */

import { kindOf } from "../../../base/workload-name.ts";
import type { OwnFile, Standing } from "../model/disks/destruction.ts";
import { copyKey } from "../model/disks/volume-record.ts";
import type { NodeId, VmRecord } from "../model/records.ts";
import { getVmByUuid, isAlive } from "./query.ts";
import type { ReplicatedState } from "./state.ts";

export function standingOf(state: ReplicatedState, uuid: string, node: NodeId): Standing {
  const vm = getVmByUuid(state, uuid);
  const copy = state.copies.get(copyKey(uuid, node));
  if (vm === undefined) return copy?.isForgotten === true ? "discarded" : "unrecorded";
  if (vm.desired === "deleted") return "discarded";
  if (vm.disk === "shared" && (copy === undefined ? vm.owner === node : copy.isForgotten === true)) return "in-ceph";
  if (vm.owner === node && vm.disk !== "shared") return "own";
  if (kindOf(vm.spec.name) !== "vm") return "discarded";
  if (copy?.isForgotten === true) return "forgotten";
  if (copy?.isOnly === true) return "only";
  if (vm.migration?.disk?.to === node) return "older";
  if (copy === undefined) return "unrecorded";
  if (copy.state === "in-sync") return "in-sync";
  return copy.isGivenUp === true && vm.damages === undefined ? "given-up" : "older";
}

/** Returns what the log alone says about the file of a VM; undefined if its owner must be asked. */
export function ownFileInLog(state: ReplicatedState, vm: VmRecord): OwnFile | undefined {
  if (vm.disk !== "made") return "damaged";
  return isAlive(state, vm.owner) ? undefined : "doubtful";
}

/** Returns the name for a trace line about these files; undefined if the trace does not follow them. */
export function tracedNameOf(state: ReplicatedState, uuid: string, node: NodeId): string | undefined {
  const name = getVmByUuid(state, uuid)?.spec.name ?? state.copies.get(copyKey(uuid, node))?.vm;
  return name !== undefined && kindOf(name) === "vm" ? name : undefined;
}
