/**
 * All commands that can be in the log. They are stored as JSON text in an envelope with the client's session, so that a
 * retried request is applied only once (rows P6, R6; Ongaro's dissertation, 6.3).
 */

import type { AccessReport } from "./vms/not-in-force.ts";
import type { RequestOrigin } from "./access/request-origin.ts";
import type { GuestMachine, WorkerQemu } from "./vms/qemu-record.ts";
import type { NewDisk, RevivedDisk } from "./disks/vm-disks.ts";
import type { ErrorCode } from "../../../base/errors.ts";
import type { WebCommand } from "./access/web-record.ts";
import type { CredentialCommand, UserCommand } from "./access/credential-record.ts";
import type { DamageCommand, ReplaceCommand } from "./disks/damage-record.ts";
import type { FormerCommand } from "./disks/former-record.ts";
import type { AdminCommand } from "./placement/drain-record.ts";
import type { MaintenanceCommand } from "./cluster/round-record.ts";
import type { CheckedTrace } from "./cluster/checkpoint-record.ts";
import type { ViolationCommand } from "./cluster/violation-record.ts";
import type { NotifyCommand } from "./cluster/incident-record.ts";
import type { ImageCommand } from "./vms/image-record.ts";
import type {
  BridgeAddress,
  DriverName,
  HealthFound,
  Name,
  NodeId,
  SpecPatch,
  VmExit,
  VmObserved,
  VmSpec,
  WorkerOverlay,
} from "./records.ts";
import type { BackupCommand } from "./disks/schedule-record.ts";
import type { ProjectCommand } from "./access/project-record.ts";
import type { NetworkCommand } from "./networks/network-record.ts";
import type { DataAddressCommand } from "./networks/data-address.ts";
import type { GuestAccessCommand } from "./networks/guest-access.ts";
import type { SettingCommand } from "./cluster/cluster-settings.ts";
import type { BatchRow, BatchStep, Vote } from "./kv/batch-record.ts";
import type { ShardCommand } from "./kv/shard-record.ts";
import type { Phrase } from "../texts/phrase.ts";
import type { StampCommand, StampReport } from "./disks/stamp-record.ts";
import type { Rescue } from "./disks/volume-record.ts";
import type { WorkerSnapshots } from "./disks/snapshot-record.ts";
import type { StopCommand, StopReport } from "./vms/stop-timeout.ts";
import type { StoredVolume, WorkerPool } from "./disks/pool-record.ts";
import type { CephPoolCommand } from "./disks/ceph-pool-record.ts";
import type { CephVolumeCommand, WriterCommand } from "./disks/ceph-volume-record.ts";
import type { ValidationCommand } from "./cluster/validation-record.ts";
import type { Volume } from "./disks/volume-layout.ts";
import type { Expectation } from "./expectation.ts";

/** One operation on the tree (row S1). `ifVersion` 0 means that the key must be absent. */
export type KvOperation =
  | { readonly kind: "kv-put"; readonly key: string; readonly value: string }
  | { readonly kind: "kv-put-if-absent"; readonly key: string; readonly value: string }
  | {
      readonly kind: "kv-cas";
      readonly key: string;
      readonly value: string;
      readonly ifVersion?: number;
      readonly ifValue?: string;
    }
  | { readonly kind: "kv-delete"; readonly key: string; readonly ifVersion?: number };

export type VmCommand =
  | {
      readonly kind: "vm-create";
      readonly spec: VmSpec;
      readonly uuid: string;
      readonly start: boolean;
      readonly node?: NodeId;
      /** The volume exists on `node`, with data. Otherwise it is created before the first start. */
      readonly hasDisk?: boolean;
      /** Further disks. */
      readonly volumes?: readonly NewDisk[];
    }
  /**
   * Starts the VM. With `again`, the restart policy asks for the start; it applies only if this generation has ended
   * and is still the latest. With `startup`, the leader asks for it in the startup that began at this entry.
   */
  | ({ readonly kind: "vm-start"; readonly name: Name; readonly again?: StartAgain; readonly startup?: number } & Boot)
  | StopCommand
  | { readonly kind: "vm-pause"; readonly name: Name }
  | { readonly kind: "vm-resume"; readonly name: Name }
  /** Stops the process as `vm-stop` does, then starts a new one. */
  | ({ readonly kind: "vm-restart"; readonly name: Name; readonly force: boolean; readonly graceMs?: number } & Boot)
  /** With `uuid`, another VM of this name is not deleted. */
  | { readonly kind: "vm-delete"; readonly name: Name; readonly uuid?: string }
  /** Changes settings of the VM. Those that are absent do not change. */
  | ({ readonly kind: "vm-set"; readonly name: Name } & VmSettings)
  /** Gives a stopped VM another name. */
  | { readonly kind: "vm-rename"; readonly name: Name; readonly newName: Name }
  /** Begins a move to worker `to`, or to one that the scheduler chooses. */
  | {
      readonly kind: "vm-migrate";
      readonly name: Name;
      readonly to?: NodeId;
      readonly rescue?: Rescue;
      readonly storage?: Name;
    }
  /** Assigns the new owner to a VM that is being moved and has ended on its former worker. */
  | { readonly kind: "vm-switch"; readonly name: Name; readonly uuid: string; readonly generation: number }
  /** Assigns a worker for the next attempt of a task, after an attempt failed or while the task waits for a worker. */
  | { readonly kind: "vm-retry"; readonly name: Name; readonly uuid: string; readonly generation: number }
  /** Begins a live migration. */
  | {
      readonly kind: "vm-carry";
      readonly name: Name;
      readonly to?: NodeId;
      /** The pool that the VM has on the target. */
      readonly storage?: Name;
      /** The volume of the VM moves as well. Without this field, a VM with a volume is refused. */
      readonly disk?: true;
      /** What the owner has said about the process of this generation; null: nothing. Absent before level 5. */
      readonly guest?: (GuestMachine & { readonly generation: number }) | null;
      /** The disks that this process has, if others wait for the next start (`guest-layout.ts`). */
      readonly layout?: Volume;
    }
  /** Completes the live migration that began at entry `move`: the target has received all of the memory. */
  | {
      readonly kind: "vm-hand-over";
      readonly name: Name;
      readonly uuid: string;
      readonly node: NodeId;
      readonly generation: number;
      readonly move: number;
    }
  /** Aborts the live migration that began at entry `move`. The VM stays on its worker. */
  | {
      readonly kind: "vm-keep";
      readonly name: Name;
      readonly uuid: string;
      readonly move: number;
      readonly reason: string;
    }
  /** Rolls back a start that was not confirmed in time: the VM is stopped on its worker and placed again. */
  | { readonly kind: "vm-rollback"; readonly name: Name; readonly uuid: string; readonly generation: number }
  /** Stops the VM to free capacity for the VM `by`, which has a higher priority and waits. */
  | {
      readonly kind: "vm-preempt";
      readonly name: Name;
      readonly uuid: string;
      readonly generation: number;
      readonly by: Name;
    }
  /** Admits a VM that waits for capacity. */
  | { readonly kind: "vm-admit"; readonly name: Name; readonly uuid: string; readonly generation: number }
  /** Moves the VM away from a worker whose lease has expired. */
  | {
      readonly kind: "vm-reassign";
      readonly name: Name;
      readonly uuid: string;
      readonly from: NodeId;
      readonly generation: number;
    }
  | {
      readonly kind: "vm-report";
      readonly name: Name;
      readonly uuid: string;
      readonly node: NodeId;
      readonly generation: number;
      /** `gone` means that the driver has deleted the VM. The record is then deleted (row P7). */
      readonly observed: Exclude<VmObserved, "pending"> | "gone";
      readonly exit: VmExit | null;
      readonly failure: string | null;
      /** For a task that ended: the end of its output. */
      readonly output?: string;
      /**
       * The VM did not end by itself, or its guest rebooted, so it starts again as the next generation. `observed` is
       * `failed`, and `failure` is the reason.
       */
      readonly interrupted?: true;
    };

/**
 * Settings that users can change after the creation of a VM. An empty list of labels removes all. `disk` names the disk
 * that gets the size `diskMib`, if there are several.
 */
export interface VmSettings extends Partial<Pick<VmSpec, "cpus" | "memoryMib" | "diskMib" | "labels" | "restart">> {
  /** Removes the ISO image from the VM, which then boots from its own disk. */
  readonly eject?: true;
  readonly disk?: string;
  /** New values of any fields. */
  readonly settings?: SpecPatch;
  /** Disks that the guest should have, with their sizes. They are added, enlarged or attached; others stay. */
  readonly volumes?: readonly NewDisk[];
  /** Those of `volumes` that a rollback creates again. */
  readonly revived?: readonly RevivedDisk[];
}

/** Reports a new result of a VM's health check by its owner. It changes nothing that the specification tracks. */
export interface HealthReport {
  readonly kind: "health-report";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly generation: number;
  readonly health: HealthFound["state"];
  /** For people: why the VM is unhealthy. */
  readonly detail: string;
}

/**
 * Reports that a VM has run long enough for its restart policy to reset the counter of starts. It changes nothing that
 * the specification tracks.
 */
export interface SteadyReport {
  readonly kind: "steady-report";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly generation: number;
}

/**
 * Reports the network addresses of a guest when they have changed. It changes nothing that the specification tracks.
 */
export interface AddressReport {
  readonly kind: "address-report";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly generation: number;
  readonly addresses: readonly string[];
}

/** What the owner `node` says about the replica. `since` is its `sinceIndex`, or 0 if there is none. */
export type ReplicaCommand = { readonly name: Name; readonly uuid: string; readonly node: NodeId } & (
  | { readonly kind: "volume-place"; readonly since: number }
  | { readonly kind: "volume-in-sync"; readonly since: number; readonly stamps?: StampReport }
  | { readonly kind: "volume-exclude"; readonly reason: string; readonly stamps?: StampReport }
  /** These two are about the successor of the replica (`decisions/disks/successor.ts`). */
  | { readonly kind: "volume-swap"; readonly since: number; readonly stamps?: StampReport }
  | { readonly kind: "volume-withdraw"; readonly releases: boolean }
);

/**
 * Commands about volumes of VMs and their disks; see `volume-record.ts`. They change nothing that the specification of
 * VMs tracks.
 */
export type VolumeCommand =
  | ReplicaCommand
  | ReplaceCommand
  | StampCommand
  /** Reports that the owner has created the volume, or whether a volume from before level 4 exists. */
  | {
      readonly kind: "volume-made";
      readonly name: Name;
      readonly uuid: string;
      readonly node: NodeId;
      readonly made: boolean;
    }
  /** Reports that the target of the move that began at entry `move` has a complete copy, or why it failed. */
  | {
      readonly kind: "volume-copied";
      readonly name: Name;
      readonly uuid: string;
      readonly node: NodeId;
      readonly move: number;
      readonly failure: string | null;
    }
  /** Allows the VM to start without its volume, which is on a worker that does not answer. `from` names a copy. */
  | { readonly kind: "volume-give-up"; readonly name: Name; readonly from?: NodeId; readonly isBrought?: true }
  /** Creates another disk. */
  | { readonly kind: "volume-add"; readonly name: Name; readonly disk: NewDisk }
  /** Gives the guest a disk, or takes it away. Its content does not change. */
  | { readonly kind: "volume-attach"; readonly name: Name; readonly disk: string; readonly isAttached: boolean }
  /** Deletes a disk that the guest does not have. */
  | { readonly kind: "volume-delete"; readonly name: Name; readonly disk: string }
  /** Enlarges the disk of a VM. If it has several, `disk` names one. */
  | { readonly kind: "volume-grow"; readonly name: Name; readonly diskMib: number; readonly disk?: string }
  /** Gives a VM the disks that the file of its owner has. It is refused if the VM has changed after `changedIndex`. */
  | {
      readonly kind: "volume-layout";
      readonly name: Name;
      readonly uuid: string;
      readonly node: NodeId;
      readonly layout: Volume;
      readonly changedIndex: number;
    }
  /** Reports a copy that the state does not contain. */
  | { readonly kind: "volume-found"; readonly name: Name; readonly uuid: string; readonly node: NodeId }
  /** The first command allows a worker to delete its copy. With the second, the worker reports the deletion. */
  | { readonly kind: "volume-forget"; readonly uuid: string; readonly node: NodeId }
  | { readonly kind: "volume-dropped"; readonly uuid: string; readonly node: NodeId };

/** Commands about traces; see `checkpoint-record.ts`. */
export type TraceCommand =
  /** Reports that the traces of a node use this percentage of their budget; at 100 it has removed unchecked lines. */
  | { readonly kind: "trace-use"; readonly node: NodeId; readonly name: Name; readonly percent: number }
  /** Switches continuous verification of the traces on or off. */
  | { readonly kind: "check-set"; readonly isOn: boolean }
  /** Records a checkpoint of the traces. */
  | { readonly kind: "trace-checkpoint"; readonly hash: string; readonly nodes: readonly CheckedTrace[] };

export interface StartAgain {
  readonly uuid: string;
  readonly generation: number;
  /** Number of the start, from 1. */
  readonly attempt: number;
}

export type WorkerCommand =
  | {
      readonly kind: "worker-register";
      readonly node: NodeId;
      readonly name: Name;
      readonly cpus: number;
      readonly memoryMib: number;
      readonly diskMib: number;
      readonly drivers: readonly DriverName[];
      /** If absent, the labels do not change. */
      readonly labels?: readonly string[];
      /** If absent, the worker has no bridges. */
      readonly bridges?: readonly string[];
      /** If absent, it does not change. */
      readonly qemu?: WorkerQemu;
      /** If absent, it does not change. */
      readonly overlay?: WorkerOverlay;
    }
  /** A worker says that its QEMU, its processor, its part in networks or its snapshots differ from its record. */
  | {
      readonly kind: "worker-report";
      readonly node: NodeId;
      readonly qemu?: WorkerQemu;
      readonly overlay?: WorkerOverlay;
      readonly snapshots?: WorkerSnapshots;
      readonly pools?: readonly WorkerPool[];
      /** The volumes that are in another pool than the replicated state records. */
      readonly stored?: readonly StoredVolume[];
      readonly bridgeAddresses?: readonly BridgeAddress[];
    }
  | AdminCommand
  | { readonly kind: "worker-remove"; readonly node: NodeId }
  /** Precedes the configuration that removes these members, and is refused if VMs need their copies. */
  | { readonly kind: "worker-leave"; readonly nodes: readonly NodeId[] };

/** `epoch` is that of the lease that is replaced (0 if there is none), or of the lease that expired. */
export type LeaseCommand =
  | {
      readonly kind: "lease-acquire";
      readonly node: NodeId;
      readonly epoch: number;
      readonly leaseMs: number;
      readonly killBudgetMs: number;
    }
  /** `asserted` names the operator who confirmed that the machine is off. */
  | { readonly kind: "lease-expire"; readonly node: NodeId; readonly epoch: number; readonly asserted?: string }
  /** Fencing confirmation: the machine of an expired lease is off, so its pinned VMs may fail over. */
  | { readonly kind: "lease-off"; readonly node: NodeId; readonly epoch: number; readonly asserted: string };

/** Reports that a guest was frozen for at least this time, and is being thawed. */
export interface FreezeReport {
  readonly kind: "freeze-report";
  readonly uuid: string;
  readonly node: NodeId;
  readonly frozenMs: number;
}

/** Reports that a worker still ran a VM which had failed over after the wrong fencing confirmation `asserted`. */
export interface SurvivorReport {
  readonly kind: "survivor-report";
  readonly name: Name;
  readonly node: NodeId;
  readonly asserted: string;
}

export type ClusterCommand =
  /** `level` is the initial level of the cluster. Default: 1. */
  | {
      readonly kind: "cluster-init";
      readonly clusterId: string;
      readonly level?: number;
      readonly onLeaseLoss?: "freeze";
    }
  /** Raises the level of the cluster by one; see `level.ts`. */
  | { readonly kind: "cluster-level"; readonly level: number }
  | {
      readonly kind: "token-create";
      readonly tokenId: string;
      readonly sha256: string;
      readonly name: Name;
      readonly ttlMs: number;
    }
  | {
      readonly kind: "token-use";
      readonly tokenId: string;
      readonly sha256: string;
      readonly name: Name;
      readonly node: NodeId;
      /** SHA-256 of the public key that the node has proved to own. Absent if the cluster has no authority. */
      readonly publicKey?: string;
    };

/** Applies its operations atomically: all or none, with a result for each (row S2). */
export type BatchCommand = { readonly kind: "kv-batch"; readonly operations: readonly KvOperation[] };

/** Batches over several shards. */
export type SpanningCommand = BatchStep<KvOperation, BatchItem<Phrase>>;
export type BatchRecord = BatchRow<KvOperation, BatchItem<Phrase>>;
export type BatchVote = Vote<BatchItem<Phrase>>;

/** Records a call that changes nothing in the state, such as `vm exec`, before the call is carried out. */
export interface AccessCommand {
  readonly kind: "access";
  /** The call, such as `vm-exec`. */
  readonly what: string;
  /** Name of the object. */
  readonly subject: string;
  /** The node that carries out the call. */
  readonly node: NodeId;
  /** From level 10 on: the part of the object that the call is about, such as `snapshot monday`. */
  readonly part?: string;
}

/** Records how a call has ended that `access` has recorded (`daemon/services/logins/access-record.ts`). */
export interface AccessOutcome extends Omit<AccessCommand, "kind"> {
  readonly kind: "access-outcome";
  /** The workload that had the name `subject` when the call began. */
  readonly uuid?: string;
  /** Absent: the call has succeeded. */
  readonly error?: {
    readonly outcome: "refused" | "failed" | "unknown";
    readonly code: string;
    readonly message: string;
  };
}

/** Records requests of one user that a daemon has refused for lack of rights, so that they never reached the log. */
export interface RefusedAccess extends Omit<AccessCommand, "kind" | "part"> {
  readonly kind: "access-refused";
  /** True if `subject` is the full name of a workload, which need not exist. */
  readonly isWorkload: boolean;
  readonly code: string;
  readonly message: string;
  /** The number of requests. With 0 there is no event: see `refused-call.ts`. */
  readonly count: number;
}

export type Command =
  | KvOperation
  | BatchCommand
  | SpanningCommand
  | ShardCommand
  | VmCommand
  | HealthReport
  | SteadyReport
  | AccessReport
  | StopReport
  | AddressReport
  | VolumeCommand
  | CephPoolCommand
  | CephVolumeCommand
  | WriterCommand
  | DamageCommand
  | FormerCommand
  | TraceCommand
  | ViolationCommand
  | NotifyCommand
  | AccessCommand
  | AccessOutcome
  | RefusedAccess
  | WorkerCommand
  | LeaseCommand
  | SurvivorReport
  | FreezeReport
  | ClusterCommand
  | SettingCommand
  | GuestAccessCommand
  | DataAddressCommand
  | ImageCommand
  | CredentialCommand
  | WebCommand
  | BackupCommand
  | MaintenanceCommand
  | ValidationCommand
  | ProjectCommand
  | NetworkCommand
  | UserCommand;

/** A command with the id of its request. */
export interface Envelope {
  /** UUID of the client's session. */
  readonly client: string;
  /** Number of the request within the session, from 1. The same number means the same request. */
  readonly sequence: number;
  /** The client has received the replies to all requests below this number, so they can be forgotten. */
  readonly acknowledged: number;
  /**
   * Applied index that the client knew when it opened its session. It distinguishes a session that was displaced by
   * newer ones from a new session, so that even requests without a reply are not applied twice.
   */
  readonly opened?: number;
  /**
   * Hash of the client's request (`request-hash.ts`). Absent for operations on the tree, which are hashed when they are
   * applied.
   */
  readonly request?: number;
  /** From level 7 on, for the events of the request. Operations on the tree have no events, and so no origin. */
  readonly origin?: RequestOrigin;
  /** From level 7 on: the sender may change only the VMs of these projects (`decisions/access/project-rights.ts`). */
  readonly projects?: readonly string[];
  /** From level 8 on: a refusal gets no event, because the daemon counts it (`log-refusals.ts`). */
  readonly isCounted?: boolean;
  /** From level 10 on: what the sender has read of the object of the command. */
  readonly expected?: Expectation;
  readonly command: Command;
}

/** `value` of an accepted `kv-put`, `kv-put-if-absent` or `kv-cas`. */
export interface KvWritten {
  readonly version: number;
}

/** `value` of an accepted `kv-delete`: the version that was deleted. */
export interface KvDeleted {
  readonly version: number;
}

/** Result of one operation of a batch. `withheld` means that the operation was valid, but another one was refused. */
export type BatchItem<Message = string> =
  | { readonly outcome: "written"; readonly version: number }
  | { readonly outcome: "deleted"; readonly version: number }
  | { readonly outcome: "withheld" }
  | { readonly outcome: "refused"; readonly code: ErrorCode; readonly message: Message };

/** `value` of an accepted `kv-batch`. */
export interface BatchWritten {
  readonly items: readonly BatchItem[];
}

/** `value` of an accepted `vm-create`. */
export interface VmCreated {
  readonly uuid: string;
  readonly node: NodeId;
  readonly score: number;
  readonly generation: number;
}

/** `value` of an accepted command about a VM, except `vm-create`. `changed` is false for a repeated command. */
export interface VmAnswered {
  readonly uuid: string;
  readonly node: NodeId;
  readonly generation: number;
  readonly changed: boolean;
  /** From level 8 on: the schedules of backups that have lost the VM, and those that follow it to another project. */
  readonly lostSchedules?: readonly string[];
  readonly followingSchedules?: readonly string[];
}

/** `value` of an accepted `worker-register`, `worker-admin` or `worker-remove`. */
export interface WorkerAnswered {
  readonly changed: boolean;
}

/** `value` of an accepted `lease-acquire` or `lease-expire`. */
export interface LeaseGranted {
  readonly epoch: number;
  /** The lease had expired before, so the leader has answered without an entry. */
  readonly hadEnded?: true;
}

/** `value` of an accepted `cluster-init` or `token-use`. */
export interface ClusterAnswered {
  readonly clusterId: string;
}

/** `value` of an accepted `cluster-level`. */
export interface LevelAnswered {
  readonly level: number;
  readonly changed: boolean;
}

/** `value` of an accepted `token-create`. */
export interface TokenCreated {
  readonly tokenId: string;
  readonly expiresAtMs: number;
}

/** The result of `apply`. A refusal is a reply, not an exception. */
export type Reply = Acceptance | Refusal;

export interface Acceptance {
  readonly ok: true;
  readonly index: number;
  /** One of the interfaces above, depending on the kind of the command. */
  readonly value: unknown;
}

export interface Refusal {
  readonly ok: false;
  readonly index: number;
  readonly code: ErrorCode;
  readonly message: string;
  /** Absent at level 1, where a repeated request gets the stored text. */
  readonly phrase?: Phrase;
  /** For a refused `kv-batch`: the result of each operation. */
  readonly items?: readonly BatchItem[];
}

/**
 * Number of replies that the cluster keeps for a session: those to its latest sequence numbers. A client must have the
 * reply to a request before it sends one that is this much later, since the cluster would forget the earlier one. The
 * number is part of the replicated state, so all members must use the same one.
 */
export const sessionWindow = 1_024;

/** With `boot`, this one start uses the CD instead of the disk. */
export interface Boot {
  readonly boot?: "cdrom";
}
