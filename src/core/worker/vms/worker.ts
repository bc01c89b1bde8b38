/**
 * What a worker remembers about its VMs, services and tasks, beside the replicated state.
 *
 * The replicated state says what should run here. `Worker` has what does run (`processes`), and what is in progress:
 * the works that follow a change of a record (`work.ts`), the jobs on each VM (`jobs.ts`), and the requests that wait
 * for their outcome. Only `step` changes it, one event at a time, so it needs no locks.
 *
 * A VM has at most one process here, and at most one work that follows its record. Unless the VM is pinned, its process
 * has a deadline, which a renewal of the lease extends.
 *
 * Nothing here is stored. After a crash, `adoption.ts` rebuilds the processes from the run directories, and
 * `vm-check.ts` derives the works from the replicated state again. Until then, `isReady` is false, and no VM starts.
 */

import { GrowingPauses } from "../../../base/backoff.ts";
import type { WaitingDisks } from "../../state-machine/model/disks/guest-layout.ts";
import type { DriverName, FreezePermit, NodeId, Sighting } from "../../state-machine/model/records.ts";
import type { CopyRecord, DiskFault } from "../../state-machine/model/disks/volume-record.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { KillReason } from "../../../trace/lines/traced-cause.ts";
import type { AskedJob, ProcessEnd, Result, ShutdownPhase, FencedAsk, VmEffect } from "./event.ts";
import type { JobTable, Refusal } from "./job-table.ts";
import type { ErrorCode } from "../../../base/errors.ts";

export interface WorkerOptions {
  readonly self: NodeId;
  readonly drivers: ReadonlySet<DriverName>;
  /** Time within which a guest must be up, unless its specification defines another. */
  readonly bootDeadlineMs: number;
  /** Time after which a guest that does not stop is ended by force, unless its specification defines another. */
  readonly stopGraceMs: number;
  readonly moves: LiveMigrationLimits;
  /** Replaces the table of jobs, to plant a mistake. */
  readonly jobTable?: JobTable;
}

/**
 * Time limits of live migrations. The source aborts a move if the transfer of the memory does not advance within the
 * first limit, or the VM is not handed over within the second one after the guest was suspended.
 */
export interface LiveMigrationLimits {
  readonly advanceWithinMs: number;
  readonly handOverWithinMs: number;
}

/** The circumstances of an event. */
export interface StepContext {
  readonly state: ReplicatedState;
  /** Time since the boot of the machine, from the clock that watchdogs use as well. */
  readonly nowMs: number;
  /** Whether this worker holds its lease, so that it may start VMs. */
  readonly mayRun: boolean;
}

export interface Process {
  readonly uuid: string;
  readonly name: string;
  /** The generation of the record for which the process was started. */
  readonly generation: number;
  readonly launchedMs: number;
  /** The size of its volume at the launch. Absent if an earlier daemon has launched it. */
  readonly launchedMib?: number;
  /** Whether the guest is suspended for a live migration, here or at the source. */
  isSuspended: boolean;
  /** Since when the guest is suspended, if it arrived by live migration. */
  pausedSinceMs: number | null;
  /** Whether the process has no deadline, or is about to lose it (`pinned-process.ts`). It never gets one again. */
  hasNoDeadline: boolean;
  /** Whether the process is being stopped because the lease has expired, or its VM has left. */
  isFenced: boolean;
  /** How this daemon has found the process, if an earlier one has given it a deadline (`overdue.ts`). */
  adopted?: Sighting | undefined;
  /** Whether a work watches it, because its deadline has passed. */
  isWatchedOverdue: boolean;
  /** Whether its deadline is not extended any more, to test the fence (`fence-test.ts`). */
  keepsDeadline?: boolean;
  /** Whether a validation has begun to test its freezer (`freeze-test.ts`). */
  isFreezeTested?: true;
  /** Whether its guest has missed a boot deadline that does not end it, and is still not up (`late-guest.ts`). */
  isLate?: boolean;
  /** Whether a health check has passed for this process. */
  wasHealthy?: true;
  /** Whether a graceful stop was turned into a forced one. */
  isForced: boolean;
  /** When the guest is killed, if it was asked to shut down. */
  killAtMs: number | null;
  /** The last reason for its end that is in the trace. */
  killReason?: KillReason;
  /** Whether the process may write a replica of its volume (`replica.ts`). */
  mayBeLinked: boolean;
  /** The successor of the replica, from the end of its fill until the end of the swap (`successor.ts`). */
  filledSuccessor?: CopyRecord | undefined;
  /** Why the linked guest cannot continue with its own volume, and whether its move was asked for (`rescue.ts`). */
  diskFault: DiskFault | null;
  isBeingRescued: boolean;
  /** Set until the process may write its volume in Ceph. `turn` is its fencing epoch; unknown after an adoption. */
  pendingAdmission: { readonly turn?: number } | null;
  /** Absent if the process is killed at the end of the lease in any case. */
  readonly freezer?: Freezer | undefined;
}

/** See `freezer.ts`. */
export interface Freezer {
  phase: "runs" | "freezing" | "frozen" | "thawing";
  /** The permission that the driver has confirmed. */
  permit: FreezePermit | null;
  /** False if the driver certainly has none. */
  mayHavePermit: boolean;
  /** When this daemon has learnt of the last freeze. */
  frozenMs: number;
  thaws: number;
}

export interface EndedProcess extends ProcessEnd {
  readonly generation: number;
  /**
   * Why the VM must run again whatever its restart policy: its worker interrupted it, for example by a restart of the
   * machine. Null if it ended by itself or on request.
   */
  readonly interruption: string | null;
}

/** The steps of a work. `yield` waits for the next event. */
export type Steps<T = void> = Generator<undefined, T, undefined>;

export interface Work {
  /** The name of the VM whose record the work follows, or null. */
  readonly vm: string | null;
  steps: Steps;
}

/**
 * A subject has at most one work. It is the name of a VM, a process whose replica the work watches, its freezer, or
 * the key of the copy of a stopped VM. Any other work is its own subject.
 */
export type WorkSubject = string | Process | Freezer | Work;

export interface Job extends Omit<AskedJob, "id"> {
  /** Null for a job of the worker itself. */
  readonly id: number | null;
  readonly askedMs: number;
  readonly isPatient: boolean;
  state: "waiting" | "running" | Refusal;
  /** Whether it was cancelled, has lost its client, or cleans up. */
  isEnding: boolean;
}

export type Outcome =
  | { readonly ok: true; readonly result: Result }
  | { readonly ok: false; readonly reason: string; readonly code?: ErrorCode | undefined };

/** The queued requests of one fencing epoch, in order. */
export type FencingEpochQueue = { readonly id: number; readonly ask: FencedAsk }[];

/** What the renewal of a lease needs to know about a process. */
export type LeasedProcess = Pick<Process, "uuid" | "name" | "hasNoDeadline" | "keepsDeadline" | "freezer">;

export interface Worker extends StepContext {
  readonly options: WorkerOptions;
  state: ReplicatedState;
  nowMs: number;
  mayRun: boolean;
  /** Whether the running VMs and everything committed before are known, so that VMs may be started. */
  isReady: boolean;
  /** The VMs that may run although they have no process yet (row P5). `all`: the directories were not listed yet. */
  unadopted: Set<string> | "all";
  /** The phases of the machine's shutdown that have begun. */
  readonly shutdown: Set<ShutdownPhase>;
  /** The jobs that run or wait, by uuid of the VM, the oldest first. */
  readonly jobs: Map<string, readonly Job[]>;
  /** By uuid of the VM. */
  readonly processes: Map<string, Process>;
  /** The processes that are being started. */
  readonly launching: Set<LeasedProcess>;
  /** How the last process of each VM ended, until the next one is started. */
  readonly ended: Map<string, EndedProcess>;
  /** The generation for which this daemon has last started a process of each VM, or has tried to. */
  readonly launched: Map<string, number>;
  /** VMs that have run since this daemon started. */
  readonly seen: Set<string>;
  leaseUntilMs: number | undefined;
  /** `leaseUntilMs`, capped by the terms of the lease (`overdue.ts`). */
  deadlineMs: number | undefined;
  /** What the adoption has found, until this node has caught up and knows the terms of its lease (`overdue.ts`). */
  readonly untracedSightings: (Pick<Process, "uuid" | "name"> & { readonly sighting: Sighting })[];
  readonly works: Map<WorkSubject, Work>;
  /** The pauses after refused commands: by the name of the VM, or by the text of a report. */
  readonly refusals: GrowingPauses;
  /** Whether the applied state must be compared with what runs. */
  isDue: boolean;
  /** Outcomes of requests by id; null for requests in progress. */
  readonly outcomes: Map<number, Outcome | null>;
  lastRequest: number;
  wakeMs: number;
  effects: VmEffect[];
  /** Guests that have rebooted before they were up: the generation of their next boot, and the time of the first. */
  readonly booting: Map<string, { readonly generation: number; readonly sinceMs: number }>;
  /** Ended VMs that will be restarted, and running VMs whose count of restarts will be reset. */
  readonly restarts: Map<string, PlannedCommand>;
  readonly steady: Map<string, PlannedCommand>;
  readonly watches: Map<string, ProcessWatch>;
  readonly addressWatches: Map<string, ProcessWatch>;
  readonly diskWatches: Map<string, DiskWatch>;
  /** Whether the replica of a stopped VM is being filled (`stopped-copy.ts`). */
  isFillingCopy: boolean;
  /** Digests of the images that are being fetched ahead of a failover (`copy-images.ts`). */
  readonly copyImages: Set<string>;
  /** Live migrations: to this worker, as the index of the move by uuid; and away from it. */
  readonly arriving: Map<string, number>;
  readonly leaving: Map<string, LeavingVm>;
  /** Indexes of the moves that are being aborted. */
  readonly givingUp: Set<number>;
  /** VMs that have moved away but have data here. */
  readonly keptData: Set<string>;
  /** The images in Ceph on which a work is in progress (`writers.ts`). */
  readonly lockedImages: Set<string>;
  /** The open fencing epochs of offline tools (`fencing-epochs.ts`), by the id of the request that began each. */
  readonly fencingEpochs: Map<number, FencingEpochQueue>;
  /** The drafts of this daemon with the time of their last use, and the number of those that it is committing. */
  readonly drafts: Map<string, number>;
  askedDrafts: number;
  /** Since when the worker of each other draft is known to be lost. */
  readonly lostDrafts: Map<string, number>;
  /** Why a start waits for Ceph, by uuid of the VM. */
  readonly poolWaits: Map<string, string>;
  /** The pauses after failures of Ceph: by uuid of the VM, or by image. */
  readonly poolPauses: GrowingPauses;
}

/** A command about one generation of a VM that is submitted at a certain time. */
export interface PlannedCommand {
  readonly generation: number;
  readonly atMs: number;
  isSubmitted: boolean;
}

/** Identifies one generation of a VM in one process, for its health check or its addresses. */
export interface ProcessWatch {
  readonly running: Process;
  readonly generation: number;
  /** The health check as JSON text. A user can change it while the process runs. */
  readonly check?: string;
}

/** Identifies the disks that the guest of a process should have, as JSON text. */
export interface DiskWatch {
  readonly running: Process;
  readonly disks: string;
  /** Why the guest gets some of them only at its next start, and at which level that was found. */
  pending?: (WaitingDisks & { readonly level: number }) | undefined;
}

export interface LeavingVm {
  readonly move: number;
  /** Since when the memory can be sent, or when its transfer has last advanced. */
  sinceMs: number;
  /** Whether the volume is being sent, which has no time limit as long as it advances. */
  isMirroring: boolean;
  /** Whether the target has asked for the memory. */
  isAsked: boolean;
  /** Since when the guest is suspended. */
  suspendedMs: number | null;
}

export function newWorker(options: WorkerOptions, context: StepContext): Worker {
  return {
    options,
    ...context,
    isReady: false,
    unadopted: "all",
    shutdown: new Set(),
    jobs: new Map(),
    processes: new Map(),
    launching: new Set(),
    ended: new Map(),
    launched: new Map(),
    seen: new Set(),
    leaseUntilMs: undefined,
    deadlineMs: undefined,
    untracedSightings: [],
    works: new Map(),
    refusals: new GrowingPauses(500, 30_000, 5_000),
    isDue: false,
    outcomes: new Map(),
    lastRequest: 0,
    wakeMs: Infinity,
    effects: [],
    booting: new Map(),
    restarts: new Map(),
    steady: new Map(),
    watches: new Map(),
    addressWatches: new Map(),
    diskWatches: new Map(),
    isFillingCopy: false,
    copyImages: new Set(),
    arriving: new Map(),
    leaving: new Map(),
    givingUp: new Set(),
    keptData: new Set(),
    lockedImages: new Set(),
    fencingEpochs: new Map(),
    drafts: new Map(),
    askedDrafts: 0,
    lostDrafts: new Map(),
    poolWaits: new Map(),
    poolPauses: new GrowingPauses(500, 10_000, 120_000),
  };
}
