/** Projects: groups of VMs, services and tasks that share limits (row W11). */

import { portRangesIn } from "../networks/port-ranges.ts";
import { usedMib } from "../disks/volume-layout.ts";
import { isCount, isListOf, isMessage, isName, isShape, orNull, shape, type Shape } from "../check-value.ts";
import type { Name, VmRecord, VmSpec } from "../records.ts";
import { isOver, isTask } from "../vms/task-state.ts";
import { neededSize } from "../vms/vm-size.ts";
import { wantsReplica } from "../disks/volume-record.ts";

/** In the order in which rows store them. `vms` counts services and tasks, too. */
export const resources = ["cpus", "memoryMib", "diskMib", "vms"] as const;
export type Resource = (typeof resources)[number];

/** A resource that is absent has no limit. */
export type ProjectRecord = { readonly [R in Resource]?: number } & {
  /**
   * The ports that users of the project may publish (`core/state-machine/model/networks/port-ranges.ts`). Absent: none.
   */
  readonly ports?: string;
  /** Quota for snapshots. It is not in `resources`, because only workers know their size (`spare-space.ts`). */
  readonly snapshotMib?: number;
  /** The pools that its disks may be in, sorted. Absent: all. */
  readonly pools?: readonly string[];
  /** From level 8 on. */
  readonly identity?: ProjectIdentity;
};

/** Tells a project from the earlier and later ones with its name. */
export interface ProjectIdentity {
  /** Contains a time besides the log index, because a restored cluster reuses indexes. */
  readonly id: string;
  /** The entry that has created the project. Both are 0 if that was before level 8, and its event was gone by then. */
  readonly createdIndex: number;
  readonly createdMs: number;
}

export type ProjectCommand =
  /** Null removes a limit. `project-set` keeps those that it does not name. */
  | {
      readonly kind: "project-create" | "project-set";
      readonly name: Name;
      readonly limits: { readonly [R in Resource]?: number | null };
      readonly ports?: string | null;
      readonly snapshotMib?: number | null;
      readonly pools?: readonly string[] | null;
    }
  | { readonly kind: "project-delete"; readonly name: Name };

const isLimit = orNull(isCount(0, 2 ** 40));
const limits = isShape(shape({}, Object.fromEntries(resources.map((name) => [name, isLimit]))));

const ports = orNull((value) =>
  typeof value === "string" && portRangesIn(value) !== null ? null : "must be ports such as 8000-8099,9000",
);

const settings = { ports, snapshotMib: isLimit, pools: orNull(isListOf(isName, 64)) };

export const projectShapes: ReadonlyMap<string, Shape> = new Map([
  ["project-create", shape({ kind: isMessage, name: isName, limits }, settings)],
  ["project-set", shape({ kind: isMessage, name: isName, limits }, settings)],
  ["project-delete", shape({ kind: isMessage, name: isName })],
]);

/** Returns what a workload takes of its project. A stopped VM counts, so that no start or failover is refused. */
export function shareOf(vm: VmRecord): Readonly<Record<Resource, number>> {
  if (isOver(vm) || (isTask(vm) && vm.desired === "deleted")) return { cpus: 0, memoryMib: 0, diskMib: 0, vms: 0 };
  return { ...shareOfNew(vm.spec), ...neededSize(vm) };
}

export function shareOfNew(spec: VmSpec): Readonly<Record<Resource, number>> {
  const { cpus, memoryMib } = spec;
  return { cpus, memoryMib, diskMib: usedMib(spec) * (wantsReplica(spec) ? 2 : 1), vms: 1 };
}
