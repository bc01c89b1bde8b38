/** The trace line of the gate for disks (`machine/model/disks/destruction.ts`). */

import type { Destruction, Ground } from "../machine/model/disks/destruction.ts";
import { gateTraceLevel, levelOf } from "../machine/model/level.ts";
import type { NodeId } from "../machine/model/records.ts";
import { tracedNameOf } from "../machine/state/disk-standing.ts";
import type { MachineState } from "../machine/state/state.ts";
import type { TracedDiskStep } from "../trace/event.ts";

/** Returns undefined if the step destroys nothing, or if the trace does not follow these files. */
export function destructionLine(
  machine: MachineState,
  uuid: string,
  node: NodeId,
  step: Destruction["kind"],
  ground: Ground,
): TracedDiskStep | undefined {
  const vm = tracedNameOf(machine, uuid, node);
  if (vm === undefined || ground === "empty" || levelOf(machine) < gateTraceLevel) return undefined;
  return { event: "DestroyData", vm, uuid, step, ground };
}
