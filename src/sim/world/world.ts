/** State that all parts of one simulation share. */

import { InvariantViolation } from "../../base/assert.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { RaftOptions } from "../../core/raft/state.ts";
import type { RowDelayLimits } from "../../core/member/pending-write.ts";
import type { BackupTarget } from "./backup-target.ts";
import type { Ceph } from "./ceph.ts";
import type { Chance } from "./chance.ts";
import type { Network } from "./network.ts";
import type { NodeDisk } from "../disk/node-disk.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { LeaseWorld } from "../node/leases.ts";
import type { PlantedBug } from "../planted/planted-bug.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Upgrade } from "../upgrade/upgrade.ts";

export const groupName = "meta";
/** The wall clock at the start of every simulation. */
export const epochMs = 1_700_000_000_000;
export const clusterId = "simulated";

/**
 * The state of a node. `removed`: it learned that it is no longer a member, and stopped. `broken`: an invariant was
 * violated. `damaged`: it found its disk damaged and refused to start. `lost`: its disk is gone, and with it its
 * identity.
 */
export type NodeState = "down" | "up" | "paused" | "removed" | "broken" | "damaged" | "lost";

/** Whether a node in this state never returns. */
export function isGone(state: NodeState): boolean {
  return state === "removed" || state === "broken" || state === "damaged" || state === "lost";
}

/** Speed of the disks, the same for all nodes. */
export interface DiskQuality {
  readonly minWriteMs: number;
  readonly maxWriteMs: number;
  /** Probability that a write takes up to `stallMs` longer. */
  readonly stallChance: number;
  readonly stallMs: number;
}

export interface World {
  readonly scheduler: Scheduler;
  readonly chance: Chance;
  readonly network: Network;
  readonly raft: RaftOptions;
  readonly rows: RowDelayLimits;
  readonly tickMs: number;
  readonly planted: PlantedBug | null;
  /** Durations of leases. Null if workers hold none and always keep their VMs. */
  readonly leases: LeaseWorld | null;
  readonly nodes: Map<NodeId, SimulatedNode>;
  /** The level at which the cluster starts, unless the run has an upgrade. */
  readonly level: number;
  /** Whether the cluster starts with `--on-lease-loss freeze`. */
  readonly freezes: boolean;
  /** Null if all nodes run this version of the program from the start. */
  upgrade: Upgrade | null;
  /** A node stays silent while a write takes longer than this. */
  readonly diskStallMs: number;
  /** Returns the disk of the node with this name. */
  readonly openDisk: (name: string) => NodeDisk;
  /** Called when a node finds its disk damaged. */
  onDamage: (node: SimulatedNode) => void;
  disk: DiskQuality;
  /** Jobs of real disks. Virtual time stands still until they are done. */
  readonly waiting: (() => Promise<void>)[];
  /** Virtual time between two pauses in which the caller may take the trace lines. */
  readonly windowMs: number;
  readonly linesPerFile: number | undefined;
  /** Probability that a daemon crashes between the trace line about the start of a VM and the start itself. */
  launchCrashChance: number;
  /** Share of the requests about VMs that concern networks. Above 0, workers take part in networks. */
  readonly networkShare: number;
  /** Whether workers have little capacity, so that VMs preempt others. */
  readonly scarce: boolean;
  readonly workerCpus: number;
  /** Maximum delay before a machine begins a request about a VM. */
  readonly slowVmsMs: number;
  /** Null if the nodes carry out no schedules of backups. */
  backups: BackupTarget | null;
  /** The simulated Ceph. It is idle until a VM uses one of its pools. */
  readonly ceph: Ceph;
  /** Probability that a started process never becomes ready. */
  hangChance: number;
  /**
   * The records that the disk of a VM must have, by the uuid of the VM. A power cut may take those that the guest has
   * not flushed.
   */
  readonly written: Map<string, { readonly records: number; readonly flushed: number }>;
  readonly problems: string[];
  readonly stats: WorldStats;
}

export interface WorldStats {
  elections: number;
  /** The number of all injected faults, and the numbers by kind. */
  faults: number;
  byKind: Record<string, number>;
  damageFound: number;
  crashes: number;
  /** Crashes that also end all VMs of the machine, and lose what was not synced. */
  powerCuts: number;
  vmLaunches: number;
  /** Complete copies of disks at the targets of moves. */
  diskCopies: number;
  failovers: number;
  /** Rolled back starts, and preempted VMs. */
  rollbacks: number;
  preemptions: number;
}

export const noStats = (): WorldStats => ({
  elections: 0,
  faults: 0,
  byKind: {},
  damageFound: 0,
  crashes: 0,
  powerCuts: 0,
  vmLaunches: 0,
  diskCopies: 0,
  failovers: 0,
  rollbacks: 0,
  preemptions: 0,
});

/** Counts an injected fault. */
export function countFault({ stats }: Pick<World, "stats">, kind: string): void {
  stats.faults += 1;
  stats.byKind[kind] = (stats.byKind[kind] ?? 0) + 1;
}

/** Further problems are not recorded. */
const problemLimit = 20;

/** Records something that must not happen. */
export function recordProblem(world: Pick<World, "problems" | "scheduler">, problem: string): void {
  if (world.problems.length >= problemLimit) return;
  world.problems.push(`at ${world.scheduler.nowMs.toFixed(1)} ms: ${problem}`);
}

/** Describes an error, with its first stack frame in the sources. */
export function describeError(error: unknown): string {
  if (error instanceof InvariantViolation) return `violated invariant: ${error.message}${firstFrame(error)}`;
  return error instanceof Error ? `${error.name}: ${error.message}${firstFrame(error)}` : String(error);
}

function firstFrame(error: Error): string {
  const frame = error.stack?.split("\n").find((line) => line.includes("src/") && !line.includes("assert.ts"));
  const location = frame?.match(/src\/[^):]+:\d+/)?.[0];
  return location === undefined ? "" : ` (${location})`;
}
