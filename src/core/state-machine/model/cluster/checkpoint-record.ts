/**
 * Checkpoints of traces in the replicated state, from level 4 on. A checkpoint says that all lines of the nodes up to
 * these positions were checked (`blixard verify --checkpoint`). Its hash is known to all nodes, so a changed checkpoint
 * is detected, and each node knows which of its trace files are not needed for the next check.
 */

import type { NodeId } from "../records.ts";

export interface CheckedTrace {
  readonly node: NodeId;
  /** Number of the last line of the node that was checked. */
  readonly seq: number;
}

export interface CheckpointRecord {
  /** SHA-256 of the checkpoint. */
  readonly hash: string;
  readonly nodes: readonly CheckedTrace[];
}

/**
 * The state keeps this number of checkpoints. The lines after the last but one are kept, so that the last section can
 * be checked again.
 */
export const keptCheckpoints = 2;

/** Pads the index of the entry, so that keys have the same order as indexes. */
export function checkpointKey(index: number): string {
  return String(index).padStart(16, "0");
}
