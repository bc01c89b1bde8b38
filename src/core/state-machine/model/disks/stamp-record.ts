/**
 * A stamp identifies which version of a volume a file holds, like the generation identifiers of DRBD. It is stored
 * beside the file, so a rollback of the storage reverts both (`stamp-note.ts`). From level 8 on, the row of the VM
 * records the stamp of each worker's file. A stamp is always durable beside the file before the log records it.
 */

import { isCount, isIdentifier, isShape, shape } from "../check-value.ts";
import type { NodeId } from "../names.ts";

export interface Stamp {
  /** Grows before a guest starts, after it has ended, when a copy is excluded, and when a file is filled. */
  readonly run: number;
  /** Grows while a guest writes two copies. The owner is never more than one tick ahead of the replica. */
  readonly tick: number;
}

export interface PlacedStamp extends Stamp {
  readonly node: NodeId;
}

export interface StampRecord extends PlacedStamp {
  /** The primary copy ended this run at this tick, so the stamp of `node` differs from it by at most one tick. */
  readonly isLast?: true;
  /** The record is from before a recovery, which may have lost later ones. */
  readonly isRecovered?: true;
}

/** A worker has advanced the stamp of its file. */
export interface StampReport {
  readonly stamp: Stamp;
  /** The stamp that the file had before. */
  readonly found?: Stamp;
  /** The latest stamp that the replica has confirmed. */
  readonly copy?: PlacedStamp;
}

export interface StampCommand {
  readonly kind: "volume-stamp";
  readonly uuid: string;
  readonly node: NodeId;
  readonly stamps: StampReport;
}

const stampFields = { run: isCount(1), tick: isCount(0) };
export const isStamp = isShape(shape(stampFields));
const isPlacedStamp = isShape(shape({ ...stampFields, node: isIdentifier }));
export const isStampReport = isShape(shape({ stamp: isStamp }, { found: isStamp, copy: isPlacedStamp }));

export function isBefore(one: Stamp, other: Stamp): boolean {
  return one.run < other.run || (one.run === other.run && one.tick < other.tick);
}

export function isSameStamp(one: Stamp, other: Stamp | undefined): boolean {
  return one.run === other?.run && one.tick === other.tick;
}

interface Stamped {
  readonly stamps?: readonly StampRecord[];
}

export function recordedStamp(vm: Stamped | undefined, node: NodeId): StampRecord | undefined {
  return vm?.stamps?.find((record) => record.node === node);
}

/** Returns whether the file of `node` has a recorded stamp, and no other file has reached a later run. */
export function hasLatestRun(vm: Stamped | undefined, node: NodeId): boolean {
  return recordedStamp(vm, node)?.run === latestRun(vm);
}

/** Returns 0 if no stamp is recorded. */
export function latestRun(vm: Stamped | undefined): number {
  return Math.max(0, ...(vm?.stamps ?? []).map(({ run }) => run));
}
