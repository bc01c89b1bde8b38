/**
 * Copies of the volume of a VM (`spec/Volumes.tla`). The owner has the primary copy; the entry that
 * changes the owner changes this as well. The volume is created once. All other copies have rows of their own, and are
 * kept until an entry allows their deletion.
 */

import type { Name, NodeId, VmRecord, VmSpec } from "../records.ts";

/** A copy that is not the primary one. */
export interface CopyRecord {
  readonly vm: Name;
  /** UUID of the VM. */
  readonly uuid: string;
  readonly node: NodeId;
  readonly diskMib: number;
  /** The pool in which its worker has it. Default: the data directory. */
  readonly storage?: Name;
  /** Index of the entry since which this copy is not the primary one. */
  readonly sinceIndex: number;
  /** Set if the VM has started without this copy. It may have data that no other copy has. */
  readonly isOnly?: true;
  /** Set when an entry has allowed the worker to delete the copy. */
  readonly isForgotten?: true;
  /** Set for the replica, which the VM writes, too. Each exclusion gives it another `sinceIndex`. */
  readonly state?: CopyState;
  /** Set beside the state `empty` or `behind`: this is not the replica yet, but is filled to replace it. */
  readonly isSuccessor?: true;
  /**
   * Index of the entry until which this copy had all data of its VM. Absent if it still has, if it has no data, or if
   * this is not known: for a copy from before level 7, for one that was found, and after a recovery.
   */
  readonly syncedIndex?: number;
  /** Set if the VM has gone on with a damaged file at this entry. The copy becomes a snapshot before it is replaced. */
  readonly keptIndex?: number;
  /** An operator has acknowledged a scrub mismatch of this copy. A resync may delete the copy if space is short. */
  readonly isGivenUp?: true;
}

/** `empty`: it was never complete. `behind`: the volume of an earlier time. `in-sync`: it lacks nothing flushed. */
export type CopyState = "empty" | "behind" | "in-sync";

/** Why a guest cannot continue with its own volume: writes or flushes fail again, or it stays full. */
export type DiskFault = "failed" | "full";

/** The owner `node` asks for the move to the replica, because this generation of the VM cannot use its volume. */
export interface Rescue {
  readonly uuid: string;
  readonly node: NodeId;
  readonly generation: number;
  readonly fault: DiskFault;
}

export function wantsReplica({ replicas = 1 }: Pick<VmSpec, "replicas">): boolean {
  return replicas > 1;
}

/**
 * Returns whether the state records the location of the VM's volume. It does not do so for runners, which manage their
 * own files.
 */
export function hasVolume({ diskMib, driver }: Pick<VmSpec, "diskMib" | "driver">): boolean {
  return diskMib > 0 && driver !== "runner";
}

/** Returns whether the volume was created, on the owner or in Ceph. */
export function isVolumeMade({ disk }: Pick<VmRecord, "disk">): boolean {
  return disk === "made" || disk === "shared";
}

/** Returns whether the volume exists, and neither a guest nor a move uses it. */
export function isVolumeAtRest(vm: VmRecord): boolean {
  const hasEnded = vm.observed === "stopped" || vm.observed === "failed" || vm.desired === "stopped";
  const isSettled = hasEnded && vm.observedGeneration === vm.generation;
  return isSettled && isVolumeMade(vm) && vm.desired !== "deleted" && vm.migration === undefined;
}

/** Returns the row of a replica or a successor without that role. */
export function asOlderCopy(copy: CopyRecord): CopyRecord {
  const { state: _, isSuccessor: __, ...older } = copy;
  return older;
}

export function containsData({ isForgotten, state }: CopyRecord): boolean {
  return isForgotten !== true && state !== "empty";
}

/** Returns whether `one` is known to have been in sync at least as late as `other`. */
export function isAsNew(one: CopyRecord, other: CopyRecord): boolean {
  if (one.state === "in-sync") return true;
  return one.syncedIndex !== undefined && other.syncedIndex !== undefined && one.syncedIndex >= other.syncedIndex;
}

export function copyKey(uuid: string, node: NodeId): string {
  return `${uuid}/${node}`;
}
