/** Decides whether a disk of a VM can become larger. */

import { refuse, type Refused } from "../../model/decision.ts";
import type { VmRecord, VmSpec } from "../../model/records.ts";
import { disksOf } from "../../model/disks/volume-layout.ts";
import { withLargerRange } from "../../model/disks/vm-disks.ts";
import { hasVolume } from "../../model/disks/volume-record.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { freeOn } from "../placement/placement.ts";

/** Returns the specification in which the disk has this size, or a refusal. `disk` names one of several disks. */
export function withLargerDisk(state: ReplicatedState, vm: VmRecord, diskMib: number, disk?: string): VmSpec | Refused {
  const { spec } = vm;
  const { name } = spec;
  if (!hasVolume(spec)) return refuse("WRONG_STATE", "vm-without-disk", name);
  const disks = disksOf(spec);
  if (disk === undefined && disks.length > 1) return refuse("INVALID_ARGUMENT", "disk-not-named", name);
  const chosen = disk === undefined ? disks[0] : disks.find((one) => one.name === disk);
  if (chosen === undefined) return refuse("NOT_FOUND", "disk-missing", name, disk ?? "");
  if (diskMib === chosen.diskMib) return spec;
  if (diskMib < chosen.diskMib) return refuse("INVALID_ARGUMENT", "disk-not-smaller", name, chosen.diskMib);
  if (vm.migration !== undefined) return refuse("CONFLICT", "vm-moving", name);
  const larger = withLargerRange(spec, chosen, diskMib);
  // A relocated disk needs space for its old and its new range until the content is copied.
  const moreMib = larger.diskMib - spec.diskMib;
  const worker = state.workers.get(vm.owner);
  const freeMib = worker === undefined ? 0 : Math.max(0, freeOn(state, worker, name).diskMib);
  if (freeMib < moreMib)
    return refuse("NO_CAPACITY", "disk-without-room", name, worker?.name ?? vm.owner, freeMib, moreMib);
  return spec.disks === undefined ? { ...spec, diskMib } : { ...spec, ...larger };
}
