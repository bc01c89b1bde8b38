/** Events and effects of a worker with regard to its VMs, services and tasks. */

import type { WaitingDisks } from "../../state-machine/model/disks/guest-layout.ts";
import type { Command, Reply } from "../../state-machine/model/commands.ts";
import type { Damage } from "../../state-machine/model/disks/damage-record.ts";
import type { ImageRecord } from "../../state-machine/model/vms/image-record.ts";
import type {
  Incoming,
  FreezePermit,
  HealthProbe,
  NodeId,
  Sighting,
  VmExit,
  VmRecord,
  VmSpec,
} from "../../state-machine/model/records.ts";
import type { StampReport } from "../../state-machine/model/disks/stamp-record.ts";
import type { DiskFault } from "../../state-machine/model/disks/volume-record.ts";
import type { TracedResync } from "../../../trace/lines/traced-disk.ts";
import type { RecordEffect } from "../record-effect.ts";
import type { Refusal, WantedKind } from "./job-table.ts";
import type { ErrorCode } from "../../../base/errors.ts";
import type { ImageSurvey, CephVolumeRecord, FencedStep } from "../../state-machine/model/disks/ceph-volume-record.ts";

/** What an earlier daemon left in the directory of a VM. */
export type FoundVm =
  /** No VM was started here. */
  | { readonly kind: "absent" }
  /** The pid of the VM belongs to a different program. */
  | { readonly kind: "foreign"; readonly reasons: string }
  | ({
      readonly kind: "ended";
      readonly generation: number;
      /** Whether the machine has restarted since the VM was started, so that it did not end by itself. */
      readonly endedWithMachine?: boolean;
      /** Absent if the process had no deadline, or an earlier daemon has reported its end. */
      readonly sighting?: Sighting | undefined;
    } & ProcessEnd)
  | {
      readonly kind: "running";
      readonly name: string;
      readonly generation: number;
      readonly pid: number;
      readonly launchedMs: number;
      /** Whether the process has no deadline. */
      readonly hasNoDeadline?: boolean;
      /** Whether an earlier daemon has begun to link the process with a replica. */
      readonly hasLink?: boolean;
      /** Whether the process has a volume in Ceph, and `let-write` has not succeeded for it. */
      readonly awaitsAdmission?: boolean;
      /** Absent if the process has no deadline. */
      readonly sighting?: Sighting | undefined;
      /** Absent if the process cannot be frozen. */
      readonly freezer?: FoundFreezer | undefined;
    };

export interface FoundFreezer {
  readonly permit: FreezePermit | null;
  readonly isFrozen: boolean;
}

/** If a freeze or a thaw is not confirmed in time, the driver kills the guest, and the request fails. */
export type FreezerRequest = { readonly uuid: string } & (
  | /** From now on, watchdog and guard freeze the guest at its deadline. */
    { readonly kind: "permit-freeze"; readonly permit: FreezePermit }
  | { readonly kind: "forbid-freeze" }
  /** Freeze the guest now, unless it is frozen. The event `frozen` precedes the outcome. */
  | { readonly kind: "freeze" }
  /** Give watchdog and guard this deadline, withdraw the permission, and thaw when both have confirmed it. */
  | { readonly kind: "thaw"; readonly untilMs: number }
);

export interface ProcessEnd {
  readonly exit: VmExit;
  /** Whether the guest had reported that it was up. */
  readonly wasUp: boolean;
}

/**
 * The request of a target for the memory of a VM, and for its volume if it has one. `id` identifies the request for the
 * answer.
 */
export interface MemoryQuestion {
  readonly id: number;
  readonly name: string;
  readonly uuid: string;
  /** Index of the entry that began the move. */
  readonly move: number;
}

/** The request of a handler for a job. */
export interface AskedJob {
  readonly id: number;
  readonly uuid: string;
  readonly kind: WantedKind;
  /** Name of the requesting user; empty for jobs that the cluster starts. */
  readonly user: string;
}

export type JobEffect =
  | { readonly kind: "grant-job"; readonly id: number }
  /** `cancel-job`: the job runs, and must end. */
  | { readonly kind: "refuse-job" | "cancel-job"; readonly id: number; readonly refusal: Refusal };

/** A request within the fencing epoch that the request `begun` has started (`core/loops/volume-writers.ts`). */
export type FencedAsk = { readonly begun: number } & (
  | { readonly kind: "admit"; readonly addresses: readonly string[] }
  | { readonly kind: "release"; readonly addresses: readonly string[]; readonly isOrderly: boolean }
  | { readonly kind: "commit"; readonly step: FencedStep }
  | { readonly kind: "end" }
);

export type WriterAsk =
  | ({ readonly kind: "draft" } & Pick<CephVolumeRecord, "uuid" | "pool" | "diskMib">)
  | { readonly kind: "drop"; readonly image: string }
  | { readonly kind: "begin"; readonly image: string }
  | FencedAsk;

export interface WriterAnswer {
  readonly kind: "answer-writer";
  readonly id: number;
  readonly outcome:
    | { readonly ok: true; readonly volume: CephVolumeRecord | undefined }
    | { readonly ok: false; readonly code: ErrorCode; readonly message: string };
}

export type VmEvent =
  /** The daemon has started. `directories` has the uuids of the VMs that have a directory here. */
  | { readonly kind: "started"; readonly directories: readonly string[] }
  /** The applied state has changed, or the worker has got a lease. */
  | { readonly kind: "changed" }
  /** The time for which `wake` asked has come. */
  | { readonly kind: "time" }
  /** The process of a VM has ended, for whatever reason. */
  | ({
      readonly kind: "ended";
      readonly uuid: string;
      readonly lostGuard?: boolean;
      /** The last time at which the process is known to have been alive. */
      readonly aliveMs?: number | undefined;
      /** See `Sighting.killedMs`. */
      readonly killedMs?: number | undefined;
    } & ProcessEnd)
  /** During `watch-link`: the guest cannot continue with its own volume, or can again (null). */
  | { readonly kind: "disk-fault"; readonly uuid: string; readonly fault: DiskFault | null }
  /** The lease was renewed: watchdogs may let VMs run until `untilMs`. */
  | { readonly kind: "lease-renewed"; readonly untilMs: number }
  | { readonly kind: "lease-ended" }
  /** The worker needs a new lease, under which no frozen guest may continue. */
  | { readonly kind: "lease-given-up" }
  /** The kernel has confirmed that a guest is frozen. Sent once for each freeze. */
  | { readonly kind: "frozen"; readonly uuid: string }
  | { readonly kind: ShutdownPhase }
  | { readonly kind: "job-asked"; readonly job: AskedJob }
  | { readonly kind: "job-changed"; readonly uuid: string; readonly id: number; readonly stage: "ending" | "ended" }
  | { readonly kind: "writer-asked"; readonly id: number; readonly ask: WriterAsk }
  | { readonly kind: "memory-asked"; readonly question: MemoryQuestion }
  /** During `send-memory`: the transfer is nearer to its end than ever before. */
  | { readonly kind: "memory-advanced"; readonly uuid: string }
  /** The outcome of a request. */
  | { readonly kind: "done"; readonly id: number; readonly result: Result }
  | { readonly kind: "failed"; readonly id: number; readonly reason: string; readonly code?: ErrorCode };

/** The requests that `core/loops/ceph` carries out. They fail with `CONFLICT` if another cluster has the pool. */
export type ImageRequest = { readonly volume: CephVolumeRecord } & (
  | /** Compare the row with Ceph. An image that does not exist has no notes. */ { readonly kind: "read-notes" }
  /** Blocklist all these clients for years, and break their locks. `others` are probably blocklisted already. */
  | { readonly kind: "fence-writers"; readonly addresses: readonly string[]; readonly others: readonly string[] }
  | { readonly kind: "note-claim"; readonly key: string; readonly value: string }
  /** Remove the addresses from the metadata. Unless `isOrderly`, they first get an hour on the blocklist. */
  | { readonly kind: "release-writers"; readonly addresses: readonly string[]; readonly isOrderly: boolean }
);

/** A request about a volume in Ceph. It fails with `POOL_UNAVAILABLE` if Ceph refuses or does not answer in time. */
export type CephImageRequest =
  | ImageRequest
  /** Returns the addresses of all connections of a process that awaits admission. Fails if they are in doubt. */
  | { readonly kind: "find-writers"; readonly uuid: string }
  /** Note the addresses in the metadata. From then on, `resume` may continue the guest. May be repeated. */
  | {
      readonly kind: "let-write";
      readonly uuid: string;
      readonly spec: VmSpec;
      readonly volume: CephVolumeRecord;
      readonly addresses: readonly string[];
    }
  /**
   * End the tools that an earlier daemon has left on this image. Fails unless it is certain that no process with one of
   * these addresses exists. Returns those whose process has closed the image in order.
   */
  | { readonly kind: "confirm-end"; readonly volume: CephVolumeRecord; readonly addresses: readonly string[] }
  /** Delete the image, its snapshots, its namespace and its key, as far as they exist and belong to this cluster. */
  | { readonly kind: "delete-image"; readonly volume: CephVolumeRecord };

/** A request. Its outcome is reported by an event `done` or `failed`. */
export type Request =
  | CephImageRequest
  | FreezerRequest
  /** Wait until the applied state includes everything that was committed before. */
  | { readonly kind: "catch-up" }
  | { readonly kind: "adopt"; readonly uuid: string }
  | { readonly kind: "bring-image"; readonly vm: VmRecord }
  /** Wait until the pool of a VM that is to start can be used, and its volume has moved there if it must. */
  | { readonly kind: "await-pool"; readonly vm: VmRecord }
  /** Fetches the ISO image for the second CD drive. */
  | { readonly kind: "bring-cd"; readonly spec: VmSpec }
  /** Fetch all of an image, and enter this worker as one of its holders. */
  | { readonly kind: "keep-image"; readonly image: ImageRecord }
  /** Prepare and stamp the disks of a VM for its start. Returns their damage instead; a VM that has run has them. */
  | {
      readonly kind: "check-volume";
      readonly uuid: string;
      readonly spec: VmSpec;
      readonly hasRun: boolean;
      /** The volume is in Ceph. If a replacement is open, its snapshot must be copied back. */
      readonly volume?: CephVolumeRecord;
    }
  /** Create and sync the volume of a VM. An existing volume is not changed. `volume`: make this draft in Ceph. */
  | { readonly kind: "make-volume"; readonly uuid: string; readonly spec: VmSpec; readonly volume?: CephVolumeRecord }
  /** Give the volume its next stamp (`core/loops/own-stamps.ts`). */
  | {
      readonly kind: "advance-stamp";
      readonly uuid: string;
      readonly occasion: "exclusion" | "rest" | "handover" | "filled";
    }
  /** Returns whether a VM has a volume here, or ran here and therefore had one. */
  | { readonly kind: "find-volume"; readonly uuid: string }
  /** Copy the volume of a VM from its owner, for the move that began at entry `move`. */
  | {
      readonly kind: "copy-volume";
      readonly from: NodeId;
      readonly name: string;
      readonly uuid: string;
      readonly move: number;
      /** Whether the replica is here, and in sync. Then it only has to be made durable. */
      readonly isInSync: boolean;
    }
  /** Returns whether the owner of a VM finds its own file sound, or no data is here. Fails if the owner is silent. */
  | { readonly kind: "confirm-volume"; readonly uuid: string }
  /** Delete the data of a VM whose volume is elsewhere. */
  | { readonly kind: "delete-copy"; readonly uuid: string }
  /** Fill the replica on worker `to`, link it, and make it durable. `since` is the `sinceIndex` of its row. */
  | { readonly kind: "link-copy"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /** Make that copy, or its successor, equal to the volume of a VM that is stopped, and durable. */
  | {
      readonly kind: "fill-copy";
      readonly uuid: string;
      readonly to: NodeId;
      readonly since: number;
      readonly isSuccessor?: true;
    }
  /** Send the successor all but the last changes, while the guest writes its replica (`successor.ts`). */
  | { readonly kind: "fill-successor"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /** Pause the guest, send the rest, and make it durable. After a success, the guest stays paused. */
  | { readonly kind: "complete-successor"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /** End the link of that guest. It then waits for the link with its new replica, or for `unlink-copy`. */
  | { readonly kind: "swap-link"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /** Let the guest continue with the link that it has, and end the fill of its successor. */
  | { readonly kind: "keep-link"; readonly uuid: string }
  /** Returns whether the volume is equal to the copy of the row `since`, and both are durable. True at most once. */
  | { readonly kind: "take-equal-mark"; readonly uuid: string; readonly since: number }
  /**
   * Wait until this link is broken, and return why. Fails if the process has ended. A guest that waits for the link
   * gets it first.
   */
  | { readonly kind: "watch-link"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /**
   * Connect a process that waits for its memory with the file on worker `to`, which is the replica after the move that
   * began at entry `since`. The process writes it from `resume` on.
   */
  | { readonly kind: "join-copy"; readonly uuid: string; readonly to: NodeId; readonly since: number }
  /** Let the guest continue with its own volume only. */
  | { readonly kind: "unlink-copy"; readonly uuid: string }
  /** Start a process. With `incoming`, it runs nothing until it has received its memory. */
  | {
      readonly kind: "launch";
      readonly uuid: string;
      readonly spec: VmSpec;
      readonly generation: number;
      readonly leaseUntilMs: number | undefined;
      readonly incoming: Incoming;
      /** The firmware boots the CD, and the guest counts as up at once. */
      readonly bootsCd?: true;
      /** Prepare a freezer for the process, if the machine has one. */
      readonly withFreezer?: true;
      /** The guest waits for the link with the copy of this row, or for `unlink-copy`. */
      readonly linkedSince?: number;
      /** The process opens this image, and stays paused: it writes nothing before `let-write` and `resume`. */
      readonly volume?: CephVolumeRecord;
    }
  /** Wait until the guest has reported that it is up. Fails at the deadline. */
  | { readonly kind: "await-guest"; readonly uuid: string; readonly deadlineMs: number }
  | {
      readonly kind: "ask-guest";
      readonly uuid: string;
      /**
       * `memory-awaited`: the process waits for its memory. `memory-sent`: all memory was sent, and the guest is
       * suspended.
       */
      readonly whether: "paused" | "memory-awaited" | "memory-sent";
    }
  | { readonly kind: "pause" | "resume"; readonly uuid: string }
  /** Stop the process. The guest is asked first and ended by force after `graceMs`; with `force`, at once. */
  | { readonly kind: "stop"; readonly uuid: string; readonly graceMs: number; readonly force: boolean }
  /** Look whether the process is alive, before any later request reaches it. Returns null if it is not. */
  | { readonly kind: "sight"; readonly uuid: string }
  /** Extend the deadline of the watchdog. */
  | { readonly kind: "renew"; readonly uuid: string; readonly untilMs: number }
  | { readonly kind: "remove-directory"; readonly uuid: string; readonly spec: VmSpec }
  | { readonly kind: "list-directories" }
  | { readonly kind: "check-data"; readonly uuid: string; readonly spec: VmSpec }
  /** Read from the files of the process why it ended. */
  | { readonly kind: "read-end-reason"; readonly uuid: string; readonly exit: VmExit }
  /** Read the last output of the process. */
  | { readonly kind: "read-output"; readonly uuid: string }
  /** Submit the command until there is an answer, then wait until this node has applied it. */
  | { readonly kind: "submit"; readonly command: Command }
  | {
      readonly kind: "probe";
      readonly uuid: string;
      readonly spec: VmSpec;
      readonly probe: HealthProbe;
      readonly timeoutMs: number;
      readonly wasHealthy: boolean;
    }
  /**
   * Give the running guest the disks that it should have, and take away the others. Returns what waits for the next
   * start, or null. Fails if it can be tried again.
   */
  | { readonly kind: "fit-disks"; readonly uuid: string; readonly spec: VmSpec }
  /** Ask the guest for its network addresses. */
  | { readonly kind: "find-addresses"; readonly uuid: string; readonly spec: VmSpec }
  /**
   * Receive the memory of a VM from its owner into the process that waits for it. With `diskMib`, the volume comes
   * first; at the end it is equal to that of the owner, durable, and at its final location.
   */
  | {
      readonly kind: "fetch-memory";
      readonly from: NodeId;
      readonly question: Omit<MemoryQuestion, "id">;
      readonly diskMib: number;
    }
  /**
   * Send the volume to the target that asked for the memory. Done when all of it was sent. From then on, what the guest
   * writes is sent as well, until the guest is suspended for the last part of its memory.
   */
  | { readonly kind: "mirror-volume"; readonly question: MemoryQuestion }
  /** Send the memory to the target that asked for it. Done when all of it is sent and the guest is suspended. */
  | {
      readonly kind: "send-memory";
      readonly question: MemoryQuestion;
      /** The guest writes the replica of this row, which must have all its writes at the end. */
      readonly linkedSince?: number;
    };

/** Requests that do not go to the log. */
export type MachineRequest = Exclude<Request, { readonly kind: "catch-up" | "submit" }>;

export type VolumeReceived =
  /** The copy is verified and durable. */
  | { readonly kind: "complete"; readonly stamps?: StampReport | undefined }
  /** Another attempt continues the copy. `hasAdvanced`: this one has received data. */
  | { readonly kind: "interrupted"; readonly reason: string; readonly hasAdvanced: boolean }
  /** Another attempt would fail, too. */
  | { readonly kind: "impossible"; readonly reason: string };

/** The end of a resync. */
export interface CopyFilled {
  readonly stamps: StampReport | undefined;
  /** Absent if there was no file, or no stamp is recorded for it. */
  readonly found: TracedResync | undefined;
}

/** The results of requests. Requests that are not listed have none. */
interface Results {
  readonly adopt: FoundVm;
  readonly launch: { readonly launchedMs: number; readonly hasFreezer?: boolean };
  readonly sight: Sighting | null;
  readonly "ask-guest": boolean;
  readonly "check-volume": Damage | StampReport | undefined;
  readonly "make-volume": StampReport | undefined;
  readonly "advance-stamp": StampReport | undefined;
  readonly "link-copy": CopyFilled | undefined;
  readonly "fill-copy": CopyFilled | undefined;
  readonly "complete-successor": CopyFilled | undefined;
  readonly "swap-link": StampReport | undefined;
  /** Set if the pool has failed, and the replica can take over. */
  readonly "await-pool": Damage | undefined;
  readonly "find-volume": boolean;
  readonly "confirm-volume": boolean;
  readonly "find-writers": readonly string[];
  readonly "confirm-end": readonly string[];
  readonly "read-notes": ImageSurvey;
  readonly "take-equal-mark": boolean;
  readonly "copy-volume": VolumeReceived;
  readonly "watch-link": string;
  readonly "list-directories": readonly string[];
  readonly "check-data": boolean;
  readonly "read-end-reason": string | null;
  readonly "read-output": string;
  readonly submit: Reply;
  readonly "fit-disks": WaitingDisks | null;
  /** The reason why the VM is unhealthy, or null if it is healthy. */
  readonly probe: string | null;
  /** Null: the guest has no agent that knows them. Empty: the guest has none yet, or does not answer. */
  readonly "find-addresses": readonly string[] | null;
  /** `pausedMs`: how long the guest had been suspended when the last of the memory arrived. */
  readonly "fetch-memory": { readonly pausedMs: number; readonly bytes: number };
}

export type ResultOf<K extends Request["kind"]> = K extends keyof Results ? Results[K] : undefined;
export type Result = ResultOf<Request["kind"]>;

/**
 * The effects of a step, in the order in which they must be carried out. A trace line comes before the action that it
 * reports, and must be written first.
 */
export type VmEffect =
  | RecordEffect
  | JobEffect
  | WriterAnswer
  | (Request & { readonly id: number })
  /** The outcome of this request is not needed any more. */
  | { readonly kind: "cancel"; readonly id: number }
  /** Send the event `time` at this time. It replaces the time of an earlier `wake`. */
  | { readonly kind: "wake"; readonly atMs: number }
  /** Stop watching this process. It does not belong to this worker. */
  | { readonly kind: "release"; readonly uuid: string }
  /** Tell the target that it has received all of the memory. */
  | { readonly kind: "confirm-memory"; readonly question: MemoryQuestion }
  | { readonly kind: "refuse-memory"; readonly question: MemoryQuestion; readonly reason: string };

/**
 * A phase of the shutdown of the machine. With `leaving`, its guests must move away. With `ending`, the worker starts
 * nothing and reports no end, so the remaining VMs start again after the boot.
 */
export type ShutdownPhase = "leaving" | "ending";
