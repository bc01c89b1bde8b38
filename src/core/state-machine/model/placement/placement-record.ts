/** Records of where a workload was placed and why, and of its move to another worker. Data only. */

import type { Phrase, Text } from "../../texts/phrase.ts";
import type { Name, NodeId } from "../names.ts";
import type { MachineExtra } from "../vms/qemu-record.ts";

/** Defines how a VM is placed: when it is created, when it moves, and after its worker failed. */
export interface PlacementPolicy {
  readonly strategy: "most-available" | "bin-pack" | "round-robin" | "spread" | "locality";
  /**
   * For `spread`: the key of a worker label (`zone`). For `locality`: the label that workers should have (`zone=a`).
   */
  readonly label?: string;
  /** The worker must have a VM with each of these labels. */
  readonly near?: readonly string[];
  /** The worker must not have a VM with any of these labels. */
  readonly apart?: readonly string[];
  /** Like `near` and `apart`, but only preferred. */
  readonly preferNear?: readonly string[];
  readonly preferApart?: readonly string[];
}

/** A worker that was not chosen, and the reason. */
export interface Rejection {
  readonly node: NodeId;
  /** For an alternative, from level 2 on: what that worker offered; see `Placement.rank`. */
  readonly reason: Text;
  /** Free memory in MiB after placement. Set only for alternatives, that is, workers that had capacity as well. */
  readonly score?: number;
}

/** The stored placement decision (row W2). `score` is the free memory in MiB after placement. */
export interface Placement {
  readonly strategy: PlacementPolicy["strategy"] | "manual";
  readonly node: NodeId;
  readonly score: number;
  readonly rejected: readonly Rejection[];
  /**
   * From level 2 on: what the chosen worker offered. It is stored once, because a copy in each alternative would double
   * the memory of a VM.
   */
  readonly rank?: Phrase;
  /** VMs that are preempted for this one. */
  readonly preempts?: readonly Victim[];
}

/** A VM that is preempted for one of higher priority. */
export interface Victim {
  readonly vm: Name;
  readonly uuid: string;
  readonly priority: number;
}

/** The fields of a `Migration`, apart from the disks of its guest. */
export interface MoveRecord {
  readonly to: NodeId | null;
  readonly restart: boolean;
  /** Index of the entry that began the move. */
  readonly sinceIndex: number;
  /** Set for a live migration (`live-migration.ts`). Then `to` and `placement` are decided at the beginning. */
  readonly live?: true;
  readonly placement?: Placement;
  /** For a live migration: the processor model that the guest has. Default: `host`. */
  readonly model?: string;
  /** For a live migration: see `GuestMachine`. */
  readonly extras?: readonly MachineExtra[];
  /** The copying of the VM's volume, which takes place before the VM changes its owner. */
  readonly disk?: VolumeTransfer;
  /** For a live migration: the replica, if it was in sync at the beginning. It stays so, or the move fails. */
  readonly copy?: { readonly node: NodeId; readonly since: number };
  /** The move has given the VM another pool. If the move fails, the VM keeps its present one. */
  readonly setsStorage?: true;
  /** The VM that preempts this one. The capacity is free as soon as this VM has ended. */
  readonly preemptedBy?: Name;
  /** Set when the start was not confirmed in time. The text says on which worker, and after how long. */
  readonly unconfirmed?: Text;
}

/** The copying of a VM's volume to worker `to`, as part of a move. */
export interface VolumeTransfer {
  readonly to: NodeId;
  /** `complete` means that the copy is equal to the primary one, and stays so until the VM starts. */
  readonly state: "copying" | "complete" | "failed";
  /** For people: why the copy failed. */
  readonly failure?: string;
}
