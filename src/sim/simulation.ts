/** The options and the result of a simulation. */

import type { NodeId } from "../core/raft/message.ts";
import type { RaftOptions } from "../core/raft/state.ts";
import type { RowDelayLimits } from "../core/member/pending-write.ts";
import type { TraceLine } from "../trace/event.ts";
import type { FaultKind } from "./faults/fault-kinds.ts";
import type { ScheduledFault } from "./faults/faults.ts";
import type { ClientRequest } from "./clients/history.ts";
import type { NodeDisk } from "./disk/node-disk.ts";
import type { LeaseWorld } from "./node/leases.ts";
import type { PlantedBug } from "./planted/planted-bug.ts";
import type { ShardStats } from "./shards/shard-world.ts";
import type { SimulationParts } from "./simulation-parts.ts";
import type { NetworkStats } from "./world/network.ts";
import type { WorldStats } from "./world/world.ts";

export interface SimulationOptions {
  readonly seed: number;
  /** The number of nodes that form the cluster. Changes of the members add more. */
  readonly nodes: number;
  /** The number of further nodes that join as learners, 0 by default. If there are any, `learnersPerTick` is 1. */
  readonly learners?: number;
  /** Virtual seconds with faults. The time to form the cluster and the quiet phase at the end are added. */
  readonly seconds: number;
  /** `swarm`: the seed selects the mix. */
  readonly faults: "swarm" | readonly FaultKind[];
  /** Multiplies the mean times between faults, 1 by default. */
  readonly pace?: number;
  readonly clients?: number;
  /** Mean pause of a client between two requests. */
  readonly thinkMs?: number;
  /** Share of requests about VMs. */
  readonly vmShare?: number;
  /** Share of the requests about VMs that concern services and tasks instead, 0 by default. */
  readonly programShare?: number;
  /** Share of the requests about VMs that concern networks, 0 by default. Only with `leases`, and without upgrade. */
  readonly networkShare?: number;
  /** Share of the requests about VMs that are moves. By default it depends on whether disks can move. */
  readonly moveShare?: number;
  readonly raft?: Partial<RaftOptions>;
  readonly rows?: RowDelayLimits;
  readonly planted?: PlantedBug | null;
  /** Whether workers hold leases and lose their VMs when these expire. Without it, they keep their VMs forever. */
  readonly leases?: boolean;
  /** Guests are frozen at the end of their lease. Default: they are killed. */
  readonly freezes?: boolean;
  /** The durations of the leases. By default they are short. */
  readonly leaseTimes?: LeaseWorld;
  /** Whether workers have little capacity, VMs have priorities, and some starts hang. Only with `leases`. */
  readonly scarce?: boolean;
  /** The CPUs of each worker. By default 16, or 5 with `scarce`. */
  readonly workerCpus?: number;
  /** Maximum delay before a machine begins a request about a VM, so that the state can change meanwhile. */
  readonly slowVmsMs?: number;
  /** Whether the nodes carry out schedules of backups. Only with `leases`. */
  readonly backups?: boolean;
  /** The level at which the cluster starts: at least `workingLevel`. Tests may choose an incomplete one. */
  readonly level?: number;
  /**
   * Whether the cluster starts with the program of the level before, is upgraded, and is raised to the newest level. By
   * default, the seed decides if it also selects the faults.
   */
  readonly upgrade?: boolean;
  /** Runs a scenario instead of random faults. */
  readonly script?: (parts: SimulationParts) => void;
  /** No random fault begins after this time. By default, they go on for the whole run. */
  readonly faultsForMs?: number;
  /** Ends the time of faults before `seconds` have passed. */
  readonly isOver?: () => boolean;
  /**
   * The run pauses after each window of this virtual time, so that the caller can take the lines so far. By default it
   * never pauses.
   */
  readonly windowMs?: number;
  /** The lines in a trace file. The default is small, so that nodes often trace their whole state. */
  readonly linesPerFile?: number;
  /**
   * Opens the disk of a node. By default, disks are in memory. Virtual time waits for the jobs that are passed to
   * `wait`.
   */
  readonly openDisk?: (name: string, wait: (job: () => Promise<void>) => void) => NodeDisk;
}

export interface SimulationStats extends WorldStats, NetworkStats {
  virtualSeconds: number;
  lines: number;
  acknowledged: number;
}

export interface SimulationResult {
  readonly seed: number;
  readonly faults: readonly FaultKind[];
  /** The random faults. */
  readonly schedule: readonly ScheduledFault[];
  /** Whether the cluster started with the first release and was upgraded. */
  readonly upgraded: boolean;
  /** The trace of every node that ever existed, without lines that the caller has already taken. */
  readonly lines: readonly { readonly node: NodeId; readonly name: string; readonly lines: readonly TraceLine[] }[];
  readonly stats: SimulationStats;
  /** The requests of clients about keys, with their outcomes. */
  readonly requests: readonly ClientRequest[];
  /** Everything that must not have happened. Empty if the run was correct. */
  readonly problems: readonly string[];
  readonly traceHash: string;
  /** Only for a cluster with shards. */
  readonly shards?: ShardStats;
}
