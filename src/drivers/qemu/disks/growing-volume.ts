/**
 * Changes the volume below the ranges of a running QEMU. QEMU learns the size of a volume only when it opens or
 * enlarges it, and it enlarges no node that several ranges use. So the guest uses other nodes meanwhile.
 */

import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";

/** Nodes that exist only while a disk becomes larger, or `front` gets its new size. */
export const growingNode = "growing";
export const nextNode = "next-top";
/** Through these, the guest writes the volume without passing `top`. */
export const bypassNodes = [growingNode, nextNode];

export interface GrowingVolume {
  /** In bytes. */
  size(): Promise<number>;
  /** Adds `growingNode`, which has the whole volume, and which QEMU can enlarge. */
  addGrowingNode(): Promise<void>;
  /**
   * Enlarges the volume to `leastBytes`, and gives `front` its size. Also completes an earlier attempt that ended at
   * any step.
   */
  renewFront(leastBytes?: number): Promise<void>;
  /** Removes these nodes of deleted disks, and frees their space. Calls `beforeBypass` before bypassing `top`. */
  removeRanges(nodes: readonly string[], volume: Volume, beforeBypass: () => Promise<void>): Promise<void>;
}
