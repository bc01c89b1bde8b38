/**
 * The lines of a trace. Each line is a JSON object for one step of one group on one node. Its event has the name of the
 * action in the specification. `trace.schema.json` describes the same format for other tools; a test compares the two.
 */

import type { TracedCallStep } from "./lines/traced-call.ts";
import type { EndReason, KillReason, TracedRefusal, TracedTerms } from "./lines/traced-cause.ts";
import type { TracedCapacityChange, TracedSize, TracedVmCommand } from "./lines/traced-command.ts";
import type { TracedDiskChange, TracedDiskStep } from "./lines/traced-disk.ts";
import type { TracedImageChange, TracedImageStep, TracedPoolChange } from "./lines/traced-image.ts";
import type { TracedObservation } from "./lines/traced-observation.ts";
import type { TracedQuotaChange, TracedRange } from "./lines/traced-quota.ts";
import type {
  TracedArguments,
  TracedDriverRequest,
  TracedDriverResult,
  TracedSubject,
} from "./lines/traced-request.ts";
import type { TracedShardStep, TracedShare } from "./lines/traced-shard.ts";
import type { Role } from "../core/raft/message.ts";

export type { TracedCapacityChange as TracedRoomChange, TracedSize, TracedVmCommand } from "./lines/traced-command.ts";
export type { TracedDiskChange, TracedDiskStep } from "./lines/traced-disk.ts";

/** Fields of all lines. The lines of a node have consecutive `seq` and increasing `clock`, also across restarts. */
export interface TraceStamp {
  /** Raft group, or `node` for the header. */
  readonly group: string;
  /** UUID of the node. */
  readonly node: string;
  /** Number of starts of the daemon. */
  readonly incarnation: number;
  /** Number of the line among those of the node, from 1. */
  readonly seq: number;
  /** Lamport clock: if one line can depend on another, its clock is larger. */
  readonly clock: number;
}

/** Members by id. `outgoing` exists only in a joint configuration and contains the voters before the change. */
export interface TracedConfiguration {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly outgoing?: readonly string[];
}

/** A configuration as a node uses it, with the index of its entry. */
export type TracedMembers = { readonly index: number } & TracedConfiguration;

/** From level 8 on: the configuration in force after the step. */
interface MembersInUse {
  readonly members?: TracedMembers;
}

/** Log entries. Consecutive ordinary commands are combined. `count` is 1 for all other kinds. */
export type TracedEntries =
  | { readonly kind: "command"; readonly term: number; readonly count: number }
  | { readonly kind: "noop"; readonly term: number; readonly count: 1 }
  | ({ readonly kind: "configuration"; readonly term: number; readonly count: 1 } & TracedConfiguration)
  | { readonly kind: "vm"; readonly term: number; readonly count: 1; readonly command: TracedVmCommand };

/** A VM in the replicated state. */
export interface TracedVm {
  readonly uuid: string;
  readonly owner: string;
  readonly desired: string;
  readonly observed: string;
  readonly generation: number;
  readonly move?: TracedMove;
  readonly bond?: TracedPinning;
  readonly claims?: TracedClaims;
}

/** The addresses and ports that a VM has claimed in the cluster. An `ending` address lasts until its process ends. */
export interface TracedClaims {
  readonly addresses: readonly { readonly network: string; readonly address: string; readonly ending?: true }[];
  readonly ports: readonly { readonly protocol: "tcp" | "udp"; readonly address: string; readonly port: number }[];
}

/** The VM is pinned to its worker; with `ending`, only until its present process has ended. */
export type TracedPinning = "never" | "ending";

/**
 * The effect of an applied entry on a VM. If there is no record, both the desired and the observed state are `absent`.
 * `uuid`, `owner` and `generation` are those after the step, or the last ones of a deleted VM.
 */
export interface TracedVmChange {
  /** Index of the entry. */
  readonly index: number;
  readonly vm: string;
  readonly uuid: string;
  readonly owner: string;
  readonly generation: number;
  readonly fromDesired: string;
  readonly fromObserved: string;
  readonly toDesired: string;
  readonly toObserved: string;
  /** The move that is in progress after the step; absent if there is none. */
  readonly move?: TracedMove;
  /** The capacity that the VM needs, if the step changes it. */
  readonly size?: Pick<TracedSize, "cpus" | "memoryMib"> & Partial<TracedSize>;
  /** Whether the VM is pinned after the step. */
  readonly bond?: TracedPinning;
  /** The claims after the step. */
  readonly claims?: TracedClaims;
  /** For `vm-create` and `vm-set`: the addresses of the claims that are not ending. */
  readonly ranges?: readonly TracedRange[];
}

/**
 * A move of a VM. `index` is that of the entry that began it. `to` is the requested worker, or `""`. `restart` is true
 * if the VM will run after the move. `live` is true for a live migration; then `to` is the chosen worker.
 */
export interface TracedMove {
  readonly index: number;
  readonly to: string;
  readonly restart: boolean;
  readonly live: boolean;
  /** The VM that preempts this one; absent if there is none. */
  readonly by?: string;
}

/** Lease of a worker in the replicated state. `epoch` is the index of the entry that granted it. */
export interface TracedLease {
  readonly node: string;
  readonly epoch: number;
  readonly held: boolean;
  /** An operator has given a fencing confirmation: the machine is off. */
  readonly off?: true;
}

export type TraceSchema = 1 | 2;

/** First line of every file. */
export interface TraceHeader extends TraceStamp {
  readonly event: "Header";
  /**
   * Schema 2 allows fields that the checker of the first release does not know. It is used from level 2 of the cluster
   * on.
   */
  readonly schema: TraceSchema;
  readonly name: string;
  readonly cluster: string;
  readonly version: string;
  /** Wall clock. No step of the specification depends on it. */
  readonly timeMs: number;
  /** The machine has lost the end of the previous file, as in a power cut. From level 8 on. */
  readonly afterLoss?: true;
  /** The id that the kernel has drawn at its boot. From level 9 on. */
  readonly bootId?: string;
  /** In the first header of an incarnation: the `bootId` of the file before it. A reboot makes them differ. */
  readonly formerBootId?: string;
}

/** State of consensus after the step. */
export interface TracedConsensus {
  readonly term: number;
  readonly role: Role;
  readonly lastLogIndex: number;
  readonly commitIndex: number;
}

interface Received {
  readonly from: string;
  readonly messageTerm: number;
}

/**
 * The recovery of the cluster in a new epoch from the state of one node, or the founding of a shard. It is the first
 * step of its group. `formerTerm` is the term of the last entry that was kept. `seen` is the generation to which
 * `observed` refers.
 */
export interface TracedRecovery {
  readonly event: "Recover";
  readonly epoch: number;
  readonly formerTerm: number;
  readonly digest: string;
  readonly vms: readonly (TracedVm & {
    readonly vm: string;
    readonly seen: number;
    readonly size?: TracedSize;
    readonly room?: string;
  })[];
  readonly leases?: readonly TracedLease[];
  /** The terms of all leases. From level 7 on, every line with the whole state of `meta` has this list. */
  readonly leaseTerms?: readonly TracedTerms[];
  /** The level of the group. From level 8 on, every line with the whole state has it. */
  readonly level?: number;
  readonly offers?: readonly { readonly node: string; readonly cpus: number; readonly memoryMib: number }[];
  /** From level 8 on, except in a shard: the last entry that the node had, and the digest of the state after it. */
  readonly former?: { readonly index: number; readonly digest: string };
  /** Only for a shard: its number, and its initial state. */
  readonly shard?: number;
  readonly share?: TracedShare;
}

/**
 * The state of a node in one group, near the beginning of a file. If all earlier lines were removed before they were
 * checked, a check begins here. Only from schema 2 on.
 */
export interface TracedResumption {
  readonly event: "Resume";
  readonly votedFor: string;
  /** The leader of the term, or `""`. */
  readonly leader: string;
  /** Term of the entry at `commitIndex`. */
  readonly commitTerm: number;
  /** The entries after `commitIndex`. */
  readonly entries: readonly TracedEntries[];
  /** The committed configuration. */
  readonly configuration: TracedMembers;
  /** By this node's clock; see `HandlePreVoteRequest`. */
  readonly electionTimeoutMs: number;
  readonly heardMs: number;
  /** Until then, this node may have promised a leader to vote for no other. */
  readonly promisedMs: number;
  /** Number of the last round of heartbeats that a leader began for reads in this term. */
  readonly round: number;
  readonly digest: string;
  readonly vms: TracedRecovery["vms"];
  readonly leases?: readonly TracedLease[];
  readonly leaseTerms?: readonly TracedTerms[];
  readonly level?: number;
  readonly offers?: NonNullable<TracedRecovery["offers"]>;
  /** Only for a shard: its number. */
  readonly shard?: number;
}

/** The change that the leader was asked for, from level 10 on. `keep` changes only addresses or the preference. */
export interface TracedMemberRequest {
  readonly kind: "add-learner" | "promote" | "demote" | "remove" | "replace" | "keep";
  /** For `replace`, those that leave. */
  readonly nodes: readonly string[];
  readonly entering?: readonly string[];
}

/**
 * The steps of `spec/Raft.tla`. `Bootstrap`, `ChangeConfiguration` and `EnterJoint` contain the ids of voters and
 * learners after the change.
 */
export type TracedRaftStep =
  | { readonly event: "Bootstrap"; readonly voters: readonly string[] }
  | TracedRecovery
  | TracedResumption
  | ({
      readonly event: "Restart";
      readonly votedFor: string;
      readonly lastLogTerm: number;
      readonly electionTimeoutMs: number;
      readonly localMs: number;
    } & MembersInUse)
  | { readonly event: "BecomePreCandidate" | "Timeout" | "AdvanceCommitIndex" }
  | ({ readonly event: "BecomeLeader" | "LeaveJoint" } & MembersInUse)
  | { readonly event: "StepDown"; readonly reason: string }
  | ({
      readonly event: "HandlePreVoteRequest";
      readonly lastLogIndexAsked: number;
      readonly lastLogTermAsked: number;
      /**
       * By this node's clock: the present time, and the time of the last message from a leader, or of the start of the
       * node.
       */
      readonly localMs: number;
      readonly heardMs: number;
      /** Present only if true: the address of that leader refuses connections. */
      readonly leaderGone?: true;
      readonly granted: boolean;
    } & Received)
  | ({
      readonly event: "HandleRequestVoteRequest";
      readonly lastLogIndexAsked: number;
      readonly lastLogTermAsked: number;
      readonly transfer: boolean;
      readonly localMs: number;
      readonly heardMs: number;
      /** Present only if true: the address of that leader refuses connections. */
      readonly leaderGone?: true;
      readonly granted: boolean;
    } & Received)
  | ({ readonly event: "HandlePreVoteResponse" | "HandleRequestVoteResponse"; readonly granted: boolean } & Received)
  | { readonly event: "ClientRequest"; readonly entries: readonly TracedEntries[] }
  | {
      readonly event: "ChangeConfiguration" | "EnterJoint";
      readonly voters: readonly string[];
      readonly learners: readonly string[];
      readonly asked?: TracedMemberRequest;
    }
  | {
      readonly event: "AppendEntries";
      readonly to: string;
      readonly prevLogIndex: number;
      readonly prevLogTerm: number;
      readonly entries: readonly TracedEntries[];
      readonly leaderCommit: number;
    }
  | ({
      readonly event: "HandleAppendEntriesRequest";
      readonly prevLogIndex: number;
      readonly prevLogTerm: number;
      readonly entries: readonly TracedEntries[];
      readonly leaderCommit: number;
      readonly success: boolean;
      readonly matchIndex: number;
      /** From level 8 on: the configuration in force, if the entries have changed it. */
      readonly members?: TracedMembers;
    } & Received)
  | ({
      readonly event: "HandleAppendEntriesResponse";
      readonly success: boolean;
      readonly matchIndex: number;
    } & Received)
  | { readonly event: "Persist"; readonly count: number }
  | { readonly event: "TransferLeadership" | "OfferSnapshot" | "AskReadIndex"; readonly to: string }
  | { readonly event: "ReadIndex"; readonly round: number; readonly sentMs: number }
  | {
      readonly event: "AcknowledgeRound";
      readonly from: string;
      readonly round: number;
      readonly promiseMs: number;
      readonly localMs: number;
    }
  | { readonly event: "ServeRead"; readonly round: number; readonly index: number }
  | { readonly event: "ServeLeaseRead"; readonly round: number; readonly localMs: number; readonly driftPpm: number }
  | ({ readonly event: "ServeForwardedRead"; readonly round: number; readonly index: number } & Received)
  | ({ readonly event: "HandleTimeoutNowRequest" | "HandleInstallSnapshotRequest" } & Received)
  | ({
      readonly event: "InstallSnapshot";
      readonly index: number;
      readonly snapshotTerm: number;
      readonly leader: string;
    } & MembersInUse)
  | { readonly event: "Removed"; readonly configurationIndex: number };

/** The steps of `spec/Cluster.tla`: what a node applies, and what its executor does with VMs. */
export type TracedClusterStep =
  | TracedDiskStep
  | TracedImageStep
  | {
      readonly event: "Apply";
      /** Index of the last entry applied by this step. */
      readonly index: number;
      /** Digests of the replicated state at every 64th index and wherever a VM changed. */
      readonly digests: readonly { readonly index: number; readonly digest: string }[];
      readonly vmChanges: readonly TracedVmChange[];
      /** Changes of leases; absent if there are none. */
      readonly leaseChanges?: readonly (TracedLease & { readonly index: number })[];
      /** Changes of reservations and offers; absent if there are none. */
      readonly roomChanges?: readonly TracedCapacityChange[];
      /** Changes of disks; absent if there are none. */
      readonly diskChanges?: readonly TracedDiskChange[];
      /** Changes of images in Ceph, and the pools there that workers may use from now on; absent if there are none. */
      readonly imageChanges?: readonly TracedImageChange[];
      readonly poolChanges?: readonly TracedPoolChange[];
      /** Changes of projects and of the shares of their VMs; absent if there are none. */
      readonly quotaChanges?: readonly TracedQuotaChange[];
      /** Index of the entry that raised the cluster to level 7. The next two fields exist from there on. */
      readonly causesSince?: number;
      /** Entries about VMs, leases and workers that were not carried out; absent if there are none. */
      readonly refusals?: readonly TracedRefusal[];
      /** New terms of leases, and at `causesSince` those of all leases; absent if there are none. */
      readonly leaseTerms?: readonly TracedTerms[];
      /** Index of the entry that raised the group to level 8. */
      readonly evidenceSince?: number;
      /** Index of the entry that raised the group to level 9. */
      readonly actionsSince?: number;
      /** Index of the entry that raised the group to level 10. */
      readonly argumentsSince?: number;
      /** The configurations that the applied entries have set, as consensus has them. */
      readonly configurations: readonly TracedMembers[];
    }
  /** A snapshot has replaced the replicated state. `vms` contains all VM records in it. */
  | {
      readonly event: "ApplySnapshot";
      readonly index: number;
      readonly digest: string;
      readonly vms: readonly (TracedVm & { readonly vm: string })[];
      /** All leases; absent if there are none. */
      readonly leases?: readonly TracedLease[];
      readonly leaseTerms?: readonly TracedTerms[];
      readonly level?: number;
    }
  /** The rows that were read at a restart, in the same form. */
  | {
      readonly event: "RestoreRows";
      readonly index: number;
      readonly digest: string;
      readonly vms: readonly (TracedVm & { readonly vm: string })[];
      readonly leases?: readonly TracedLease[];
      readonly leaseTerms?: readonly TracedTerms[];
      readonly level?: number;
    }
  /**
   * The node has removed its log up to `index` from its disk, because the rows on disk contain the effects. Only from
   * schema 2 on.
   */
  | { readonly event: "Trim"; readonly index: number }
  /**
   * The executor is about to start a process for the VM. For a task, `atMs` is the time since the boot of the machine.
   */
  | {
      readonly event: "LaunchVm";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly atMs?: number;
      /** No other process is started for this generation. From level 5 on, except for tasks. */
      readonly once?: true;
      /** From level 8 on, and only in the simulator: this cluster runs without leases. */
      readonly withoutLeases?: true;
      /** The guest runs only while linked to the replica. Index of the entry that placed or last excluded it. */
      readonly linkedSince?: number;
    }
  /**
   * An attempt of a task has exceeded its time limit and is about to be stopped. `atMs` is measured by the same clock.
   */
  | {
      readonly event: "TimeOutTask";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly atMs: number;
    }
  /** The driver has confirmed that the process runs and the guest is ready. */
  | { readonly event: "VmReady"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** After its own restart, the daemon has found the running process of the VM. */
  | { readonly event: "AdoptVm"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** The executor is about to remove the deadline of a pinned VM's process, or to start the process without one. */
  | { readonly event: "FreeVm"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** The executor is about to end a pinned process whose VM has failed over after a false fencing confirmation. */
  | { readonly event: "EndSurvivor"; readonly vm: string; readonly uuid: string; readonly asserted: string }
  /**
   * The executor is about to send a request that changes a guest to its driver. A launch has the `generation` of its
   * process. From level 9 on.
   */
  | ({
      readonly event: "AskDriver";
      readonly vm: string;
      readonly uuid: string;
      readonly request: TracedDriverRequest;
      readonly generation?: number;
      /** Present if the request is about this image in Ceph; for a launch, from level 10 on. */
      readonly image?: string;
    } & TracedArguments)
  /** The driver has carried out a request on whose result a later line relies. From level 9 on. */
  | ({
      readonly event: "DriverDone";
      readonly vm: string;
      readonly uuid: string;
      readonly request: TracedDriverResult | "failed-probe";
    } & TracedSubject)
  /** What the worker has read back from QEMU or from the kernel. From level 10 on. */
  | ({ readonly vm: string; readonly uuid: string } & TracedObservation)
  /** The driver has found the guest frozen. From level 9 on. */
  | { readonly event: "FreezeVm"; readonly vm: string; readonly uuid: string }
  /**
   * The executor is about to ask the driver to thaw the guest, at `localMs`. The worker has asked for its last granted
   * renewal at `askedMs`. Both are times since the boot of the machine. From level 9 on.
   */
  | {
      readonly event: "ThawVm";
      readonly vm: string;
      readonly uuid: string;
      readonly askedMs: number;
      readonly localMs: number;
    }
  /** The driver has confirmed that the guest is paused. */
  | { readonly event: "PauseVm"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** The executor is about to stop the VM. */
  | { readonly event: "StopVm"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** The executor is about to end a process, and no `StopVm` says why. From level 7 on. */
  | { readonly event: "KillVm"; readonly vm: string; readonly uuid: string; readonly reason: KillReason }
  /** A process was alive `overdueMs` after its deadline, by the clock of its machine. From level 8 on. */
  | {
      readonly event: "FindOverdueVm";
      readonly vm: string;
      readonly uuid: string;
      readonly overdueMs: number;
      /** The part of `overdueMs` before SIGKILL was sent to the process, or was seen pending. From level 10 on. */
      readonly mayRunMs?: number;
      readonly killBudgetMs: number;
      /** The guest ran after this node had applied its last entry about the VM, and nothing was about to end it. */
      readonly runs: boolean;
    }
  /** The process has ended; `how` is what the driver reported. */
  | {
      readonly event: "VmEnded";
      readonly vm: string;
      readonly uuid: string;
      readonly how: string;
      /** From level 7 on, if the driver was asked for the end (`host-stop`, `host-kill`). */
      readonly reason?: EndReason;
    }
  /** The executor submits a report of what it observed. */
  | {
      readonly event: "ReportVm";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly observed: string;
      /** Only in the report about a task that exceeded its time limit. */
      readonly timedOut?: true;
      /** Present only if the worker holds its lease at this moment. */
      readonly holdsLease?: true;
    }
  /**
   * The target of the live migration that began at entry `move` is about to start a process that waits for the memory
   * of the VM.
   */
  | {
      readonly event: "AwaitVm";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly move: number;
    }
  /** The source has sent all of the memory, and the guest is paused. */
  | {
      readonly event: "SuspendVm";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly move: number;
    }
  /** The target has received all of the memory, and the guest is paused there as well. */
  | {
      readonly event: "ReceiveVm";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly move: number;
    }
  /** The target is about to request ownership of the VM. */
  | {
      readonly event: "AskHandOver";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly move: number;
    }
  /**
   * The guest is about to continue after a live migration, on its new owner or, if the migration failed, on the former
   * one.
   */
  | { readonly event: "ContinueVm"; readonly vm: string; readonly uuid: string; readonly generation: number }
  /** The last line of a node that was removed. It does nothing after it, in any group. From level 8 on. */
  | { readonly event: "CloseTrace" }
  /** The worker requests a lease to replace the one with this epoch (0: none). Nothing runs on it. */
  | { readonly event: "AskLease"; readonly epoch: number }
  /** The worker holds its lease, because the first renewal was acknowledged. Further renewals have no line. */
  | { readonly event: "HoldLease"; readonly epoch: number }
  /**
   * A watchdog gets the deadline `untilMs`. The worker has asked for its last granted renewal at `askedMs`. Both are
   * times since the boot of the machine. From level 9 on; `core/loops/deadline-lines.ts` says which deadlines have a
   * line.
   */
  | { readonly event: "SetDeadline"; readonly askedMs: number; readonly untilMs: number }
  /** The worker could not renew its lease in time by its own clock, and its guests have ended or are frozen. */
  | { readonly event: "LoseLease"; readonly epoch: number }
  /** The leader is about to propose the rollback of a start that was not confirmed for `waitedMs`. */
  | {
      readonly event: "LapseReservation";
      readonly vm: string;
      readonly uuid: string;
      readonly generation: number;
      readonly waitedMs: number;
      readonly ttlMs: number;
    }
  /**
   * The leader is about to propose that the lease of a worker has expired. The fields contain the reasons, by its own
   * clock.
   */
  | ({
      readonly event: "ExpireLease";
      readonly worker: string;
      readonly epoch: number;
      /** Time since the leader last acknowledged a renewal, or since it became leader. */
      readonly silentMs: number;
      readonly failoverAfterMs: number;
      readonly leaseMs: number;
      readonly killBudgetMs: number;
      readonly driftPermille: number;
      /** The operator who confirmed that the machine is off, or `""`. */
      readonly asserted: string;
    } & Partial<TracedExpiryReadings>);

/** From level 9 on: readings of the leader's clock when it calls a lease expired. */
export interface TracedExpiryReadings {
  /** When it began to lead in this term. */
  readonly ledMs: number;
  /** When the last renewal arrived that this daemon has granted to the worker. Absent if there was none. */
  readonly renewedMs?: number;
  readonly localMs: number;
}

export type TraceEvent = (TracedRaftStep & TracedConsensus) | TracedClusterStep | TracedCallStep | TracedShardStep;
export type TraceLine = TraceHeader | (TraceStamp & TraceEvent);
