/** The trace lines of the gate for disks (`core/state-machine/model/disks/destruction.ts`). */

import type { Destruction, FileKind, FoundStamps, Ground } from "../state-machine/model/disks/destruction.ts";
import { argumentTraceLevel, levelOf } from "../state-machine/model/level.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import { tracedNameOf } from "../state-machine/state/disk-standing.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedDiskStep } from "../../trace/event.ts";

/** Returns undefined if the step destroys nothing, or if the trace does not follow these files. */
export function destructionLine(
  state: ReplicatedState,
  uuid: string,
  node: NodeId,
  step: Destruction["kind"],
  ground: Ground,
  stamps: FoundStamps = {},
): TracedDiskStep | undefined {
  const vm = tracedNameOf(state, uuid, node);
  if (vm === undefined || ground === "empty") return undefined;
  return { event: "DestroyData", vm, uuid, step, ground, ...(levelOf(state) >= argumentTraceLevel && stamps) };
}

/** Returns the line of a call that uses the permit for `step`; undefined if the trace does not follow these files. */
export function destroyedFileLine(
  state: ReplicatedState,
  uuid: string,
  node: NodeId,
  step: Destruction["kind"],
  file: FileKind,
): TracedDiskStep | undefined {
  const vm = tracedNameOf(state, uuid, node);
  if (vm === undefined || levelOf(state) < argumentTraceLevel) return undefined;
  return { event: "DestroyFile", vm, uuid, step, file };
}
