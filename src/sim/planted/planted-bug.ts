/**
 * A planted bug: a deliberate error that shows that the checks find it. The code of the product has no hooks for these
 * bugs. They are inserted around the core, between it and disk, network, trace and executor.
 */

import type { apply } from "../../core/state-machine/apply.ts";
import type { RaftEvent } from "../../core/raft/event.ts";
import type { RaftState } from "../../core/raft/state.ts";
import type { Output, GroupMember } from "../../core/member/group-member.ts";
import type { StartedWrite } from "../../core/member/pending-write.ts";
import type { GroupWrite, StoredGroup } from "../../log-store/storage.ts";
import type { TraceEvent } from "../../trace/event.ts";
import type { VmEffect } from "../../core/worker/vms/event.ts";
import type { Chance } from "../world/chance.ts";
import type { Process } from "../node/host.ts";
import type { SimulatedNode } from "../node/node.ts";

export interface PlantedBug {
  readonly name: string;
  /** Actions or invariants of the specification, or other checks, of which one must detect the bug. */
  readonly caughtBy: readonly string[];
  /** Changes the data that a restart finds. */
  readonly restore?: (stored: StoredGroup) => StoredGroup;
  /** Changes the state or the event before a step of the core. */
  readonly before?: (raft: RaftState, event: RaftEvent, chance: Chance) => RaftEvent;
  /** Changes the outputs of a step. `event` is the original event. */
  readonly after?: (
    groupMember: GroupMember,
    outputs: readonly Output[],
    event: RaftEvent,
    step: PlantedStep,
  ) => readonly Output[];
  /** Changes a write to the disk. */
  readonly write?: (started: StartedWrite, node: SimulatedNode) => StartedWrite;
  /** Changes a trace event. */
  readonly changeEvent?: (event: TraceEvent) => TraceEvent;
  /** After a disk error, the node continues as if the write were durable. */
  readonly ignoresDiskErrors?: boolean;
  /** A power failure also loses this number of acknowledged writes. */
  readonly unsyncedWrites?: number;
  /**
   * A restart trusts a write whose sync failed and does not repeat it. The write is in the page cache until the power
   * fails.
   */
  readonly trustsFailedSync?: boolean;
  /** The node uses damaged data from its disk. */
  readonly trustsDamage?: boolean;
  /** Splits a write into several transactions. If the write is torn, only the first one is on disk. */
  readonly transactions?: (write: GroupWrite) => readonly GroupWrite[];
  /** A node that has lost its disk returns with its old id. */
  readonly reusesIdentity?: boolean;
  /** Changes the parts of a node before it starts: disk, trace, processes or request handlers. */
  readonly changeNode?: (node: SimulatedNode) => void;
  /** Replaces the `apply` function of a node. */
  readonly apply?: (node: SimulatedNode) => typeof apply;
  /** Whether the bug has an effect only if the cluster is upgraded during the run. */
  readonly showsInUpgrade?: boolean;
  /** The leader proposes a new level although older programs can still open the data of the members. */
  readonly raisesWithoutFence?: boolean;
  /** Before it raises the level, the leader waits for nodes that are no longer members. */
  readonly countsRemovedNodes?: boolean;
  /** VMs continue to run after the lease of their worker has expired: neither daemon nor watchdog stops them. */
  readonly outlivesLease?: boolean;
  /** Changes the effects that a worker decides for its VMs. */
  readonly vmEffects?: (node: SimulatedNode, effects: readonly VmEffect[]) => readonly VmEffect[];
  /**
   * What happens to the disk of a VM that moves: the source deletes it when it sends it; the target reports it before
   * it is complete. In a live migration, the source omits what the guest has written last.
   */
  readonly disks?: "deleted-when-sent" | "reported-too-early" | "last-part-omitted";
  /**
   * A replica is reported before it is durable; QEMU connects again after its link has broken; a repair sends only the
   * writes since the exclusion; a worker does not end the link to its copy when it takes over; the files count as equal
   * after any end of the process; or a guest runs before it has its link. In a live migration, the guest continues at
   * the target without its link. In the move of a replica, the guest is not held after the last round, or that round is
   * left out.
   */
  readonly links?:
    | "not-synced"
    | "reconnected"
    | "marked-from-exclusion"
    | "not-ended"
    | "any-end-is-orderly"
    | "runs-before-link"
    | "arrives-unlinked"
    | "not-held"
    | "no-last-round";
  /** Replaces the clock of a worker. */
  readonly workerClockMs?: (node: SimulatedNode) => number;
  /** Replaces the start time of a process as the worker knows it. */
  readonly launchedMs?: (node: SimulatedNode, process: Process) => number;
  /** After a restart, a daemon does not know which attempt of a task has ended. */
  readonly forgetsAttempts?: boolean;
  /** After a power failure, a daemon takes its VMs for ones that ended by themselves. */
  readonly forgetsPowerCuts?: boolean;
  /** After a restart, a daemon starts a VM again although its process still runs. */
  readonly forgetsProcesses?: boolean;
}

export interface PlantedStep {
  /** Passes another event to the core synchronously. */
  readonly handle: (event: RaftEvent) => readonly Output[];
  /** The logical clock of the node. */
  readonly clock: number;
}

/** Runs `then` once after each start of a node. */
export function afterStart(then: (node: SimulatedNode) => void, delayMs = 1): Required<Pick<PlantedBug, "changeNode">> {
  return {
    changeNode(node) {
      const start = node.start.bind(node);
      node.start = () => {
        start();
        node.later(delayMs, () => then(node));
      };
    },
  };
}
