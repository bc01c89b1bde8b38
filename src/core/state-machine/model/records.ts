/** Records of the replicated state. Data only; the rules are in the other files. */

import type { Text } from "../texts/phrase.ts";
import type { CloudInit } from "./vms/cloud-init.ts";
import type { DamageRecord } from "./disks/damage-record.ts";
import type { Drain, Origin } from "./placement/drain-record.ts";
import type { DiskBoot } from "./vms/image-record.ts";
import type { MoveRecord, Placement, PlacementPolicy } from "./placement/placement-record.ts";
import type { StoredIn, WorkerPool } from "./disks/pool-record.ts";
import type { WorkerQemu } from "./vms/qemu-record.ts";
import type { Name, NodeId } from "./names.ts";
import type { WorkerSnapshots } from "./disks/snapshot-record.ts";
import type { StampRecord } from "./disks/stamp-record.ts";
import type { PcSettings } from "./vms/pc-settings.ts";
import type { TestGuestMarker, Trial, ValidationRecord } from "./cluster/validation-record.ts";
import type { GuestAccessRecord } from "./networks/guest-access.ts";
import type { ShutdownRecord } from "./cluster/shutdown-record.ts";

export type { Placement, PlacementPolicy, Rejection, Victim } from "./placement/placement-record.ts";
export type { Name, NodeId } from "./names.ts";

export type DriverName = "qemu" | "process" | "runner";

/**
 * Specification of a VM, a service or a task, as the user requests it. No field ever becomes part of a shell command or
 * of an unescaped QEMU argument.
 */
export interface VmSpec extends PcSettings {
  readonly name: Name;
  readonly driver: DriverName;
  readonly cpus: number;
  readonly memoryMib: number;
  /** Size of the volume, which has all disks of the VM. */
  readonly diskMib: number;
  /** Absent: the volume is the only disk. */
  readonly disks?: readonly VmDisk[];
  /** Where the volume has the variables of UEFI and the state of the TPM (`pc-settings.ts`). It never moves. */
  readonly nvram?: { readonly offsetMib: number };
  /** Name of an image in the catalogue. `default` is the built-in test guest. */
  readonly image: Name;
  /** Digest of the image when the VM was created. The VM boots only this content. */
  readonly imageDigest?: string;
  /** For a service or a task: the program that runs instead of a guest. */
  readonly run?: Program;
  /** For a task: time limit of an attempt, by the clock of its worker. */
  readonly timeoutMs?: number;
  /** Default: QEMU's user-mode network, which can be reached only through published ports. */
  readonly network?: VmNetwork;
  /** Network interfaces, if one bridge with an IPv4 address is not enough. Read them with `nicsOf`. */
  readonly nics?: readonly Nic[];
  /** The slot of each interface, unless that is its position (`networks/nic-slots.ts`). */
  readonly nicSlots?: readonly number[];
  /** Ports of the worker that lead to the guest. */
  readonly publish?: readonly PublishedPort[];
  /** Default: the VM is never restarted. */
  readonly restart?: RestartPolicy;
  /** Time limit for the guest to report that it is ready. Default: chosen by the worker. */
  readonly bootDeadlineMs?: number;
  /** Default: no health check. */
  readonly health?: HealthCheck;
  /** Labels such as `app=db`, to which the affinity of other VMs refers. Sorted. */
  readonly labels?: readonly string[];
  /** Default: the worker with the most free memory. */
  readonly place?: PlacementPolicy;
  /** Default: 0. */
  readonly priority?: number;
  /** If no worker has capacity, VMs of lower priority are stopped for this one (`preemption.ts`). */
  readonly preempt?: boolean;
  /** Time after which an unconfirmed start is rolled back. Default: see `startWithinMs` in `reservation.ts`. */
  readonly startWithinMs?: number;
  /** `never` pins the VM to its worker (`pinning.ts`). Default: `lease`. */
  readonly failover?: "never" | "lease";
  /** A user has asked for `failover: never`, so a replica does not lift the pin (`pin-choice.ts`). */
  readonly isPinChosen?: true;
  /** Number of workers that have the volume (`replica.ts`). Default: 1. */
  readonly replicas?: number;
  /** The pool in which the volume and its replica belong (`pool-record.ts`). Default: the data directory. */
  readonly storage?: Name;
  /** The project against whose limits it counts. */
  readonly project?: string;
  /** The inbound traffic that reaches the guest (`networks/firewall.ts`). Default: all. */
  readonly allow?: readonly string[];
  /** The guest has no network interface. */
  readonly offline?: boolean;
  /** What the guest sets up at its first boot, if its image has cloud-init. */
  readonly cloudInit?: CloudInit;
  /** The VM has no image: it boots from its own disk. `image` is `default`, and means nothing. */
  readonly boot?: DiskBoot;
  /** For people. */
  readonly description?: string;
  /** Folders of the worker that the guest can mount. */
  readonly folders?: readonly SharedFolder[];
  /** Addresses of PCI devices of the worker that the guest controls. */
  readonly devices?: readonly string[];
  /** The guest gets all features of its worker's processor. Default: a model that all workers have. */
  readonly cpu?: "host";
  /** Neither the VM nor one of its disks can be deleted. */
  readonly protect?: boolean;
  /** Time that the guest has for an orderly stop (`stop-timeout.ts`). Default: chosen by the worker. */
  readonly stopTimeoutMs?: number;
  /** Lower numbers start first with the cluster, and shut down last. Absent or 0: after all numbers. */
  readonly startOrder?: number;
  /** The uuids of the VMs from whose backups it descends, the latest last. `backup prune --deleted` spares these. */
  readonly restoredFrom?: readonly string[];
  /** The VM is a test guest of `cluster validate`. */
  readonly validation?: TestGuestMarker;
}

/** New values of fields of a specification. Null removes a field. */
export type SpecPatch = { readonly [Field in keyof VmSpec]?: VmSpec[Field] | null };

/** What the guest sees as a disk. */
export interface VmDisk {
  /** The serial number that the guest sees: /dev/disk/by-id/virtio-NAME. */
  readonly name: string;
  /**
   * Number of its port in a machine like a PC. It does not change while the VM has the disk, so both sides of a live
   * migration have the same machine. Port 0 is for the disk with which the VM was created, and from which it boots.
   */
  readonly port: number;
  /** Where it begins in the volume. */
  readonly offsetMib: number;
  readonly diskMib: number;
  /** The guest does not have the disk, which keeps its content. */
  readonly isDetached?: true;
  /** The ranges that the disk had before, the oldest first. */
  readonly former?: readonly FormerRange[];
}

/** A volume that is smaller than `untilMib` has the content of the disk here, or in an earlier range. */
export interface FormerRange {
  readonly offsetMib: number;
  readonly diskMib: number;
  readonly untilMib: number;
}

/** A move of a workload to another worker, while it is in progress. */
export interface Migration extends MoveRecord {
  /** For a live migration: the disks that the guest has, if others wait for its next start. */
  readonly layout?: Pick<VmSpec, "diskMib" | "disks" | "nvram">;
}

export interface SharedFolder {
  /** The guest mounts it by this name. */
  readonly name: string;
  /** Absolute path on the worker. */
  readonly path: string;
}

/** A program that the worker runs in its own session, never through a shell. */
export interface Program {
  /** The program and its arguments. A program without a slash is searched in PATH. */
  readonly argv: readonly string[];
  /** Variables in the form `KEY=VALUE`, in addition to PATH and LANG. */
  readonly env?: readonly string[];
  /** Absolute path. Default: a directory for this program alone, which is deleted with it. */
  readonly cwd?: string;
}

/** Defines how the worker checks whether a running VM does its work. */
export interface HealthCheck {
  readonly probe: HealthProbe;
  /** Time from the end of one probe to the next. */
  readonly intervalMs: number;
  /** A probe that takes longer has failed. */
  readonly timeoutMs: number;
  /** Number of consecutive failed probes that make the VM unhealthy. One successful probe makes it healthy. */
  readonly threshold: number;
}

export type HealthProbe =
  /** Succeeds when the driver reports that the guest is up. */
  | { readonly kind: "process" }
  /** Succeeds when the guest has written this text on its console. */
  | { readonly kind: "console"; readonly text: string }
  /** Succeeds when this port of the guest accepts a connection. */
  | { readonly kind: "tcp"; readonly port: number }
  /** Succeeds when a GET request returns a status from 200 to 399. */
  | { readonly kind: "http"; readonly port: number; readonly path: string }
  /** Succeeds when the command exits with 0 in the guest. */
  | { readonly kind: "exec"; readonly argv: readonly string[] };

/** Result of a health check. It applies only to this generation. */
export interface HealthFound {
  readonly state: "healthy" | "unhealthy";
  readonly generation: number;
  /** For people: why the VM is unhealthy. */
  readonly detail: string;
}

/** A bridge of the worker to which the VM is connected. */
export interface VmNetwork {
  readonly bridge: string;
  /** Address such as `10.0.0.5/24`. It is passed to the guest, which may use it or request another one. */
  readonly address?: string;
  readonly gateway?: string;
}

/** A network interface of a VM. */
export interface Nic {
  /** Name of a network. The log fills in the address, and for a pool the bridge and its other settings. */
  readonly network?: string;
  /** Without a bridge and a network: QEMU's user-mode network. */
  readonly bridge?: string;
  /** VLAN of the bridge. Default: the one that the bridge has for untagged packets. */
  readonly vlan?: number;
  /** Default: derived from the uuid of the VM. */
  readonly mac?: string;
  /** Addresses with their prefix lengths, for example `10.0.0.5/24`. Default: the guest requests them. */
  readonly addresses?: readonly string[];
  /** At most one for each kind of address. */
  readonly gateways?: readonly string[];
  readonly dns?: readonly string[];
  /** Only `nicsOf` adds it, from `nicSlots`. Default: the position in the list. */
  readonly slot?: number;
}

/** A port of the worker that QEMU's user-mode network forwards to a port of the guest. */
export interface PublishedPort {
  readonly protocol: "tcp" | "udp";
  /** IPv4 address of the worker to listen on. 0.0.0.0 means all addresses. */
  readonly address: string;
  readonly port: number;
  readonly guestPort: number;
}

/** Defines whether a VM that ended by itself is started again. */
export interface RestartPolicy {
  /** `on-failure` does not restart a guest that powered itself off. */
  readonly when: "never" | "on-failure" | "always";
  /** Maximum number of restarts after the last start that a user requested. 0 means no limit. */
  readonly limit: number;
  /** Delay before the first restart. It doubles each time. */
  readonly backoffMs: number;
}

/** The state of a VM that users want. With `deleted`, the record stays until the driver has deleted the VM (row P7). */
export type VmDesired = "running" | "paused" | "stopped" | "deleted";

/** The state that the owner's executor last reported (row S5). `pending` means that there is no report yet. */
export type VmObserved = "pending" | "starting" | "running" | "paused" | "stopped" | "failed";

/**
 * The ways in which a VM can end, by QEMU's terms where they exist. `exited`: a program ended by itself, with `code` or
 * by `signal`. `timed-out`: the worker stopped the program at its time limit.
 */
export const exitReasons = [
  "exited",
  "timed-out",
  "guest-shutdown",
  "guest-reset",
  "host-stop",
  "host-kill",
  "signal",
  "boot-timeout",
  "lease-expired",
  "crash",
  "unknown",
] as const;

/** How a VM ended. */
export interface VmExit {
  readonly how: (typeof exitReasons)[number];
  readonly code: number | null;
  readonly signal: string | null;
}

/**
 * `absent`: the volume was never created, so the owner creates it before the first start. `made`: the volume was
 * created, and the VM can only start from it. `given-up`: the volume is on a worker that does not answer, and a user
 * wants the VM to start without it. `shared`: the volume was created, and is in Ceph, so no worker has it.
 */
export type VolumeState = "absent" | "made" | "given-up" | "shared";

export interface VmRecord {
  readonly spec: VmSpec;
  /** Created by each `vm-create`, so that a new VM with a former name is distinct from the former one. */
  readonly uuid: string;
  /** The worker that runs the VM. Only its executor may act on the VM. `""` means that a task has no worker. */
  readonly owner: NodeId;
  readonly placement: Placement;
  readonly desired: VmDesired;
  /** True if the requested stop must not wait for the guest. A later `vm-stop` with force sets it. */
  readonly forceStop: boolean;
  /** Time that the guest has for the requested stop. Default: `stopTimeoutMs` of the specification. */
  readonly graceMs?: number;
  /** Set if the last orderly stop had to kill the guest. `index` is the entry that has recorded it. */
  readonly killed?: { readonly afterMs: number; readonly index: number };
  /** The VM ran until the cluster shut down, and nobody has started or stopped it since (`shutdown-record.ts`). */
  readonly startsWithCluster?: true;
  /**
   * Set by a restart: a process that was started for an older generation than this must end before the VM counts as
   * running.
   */
  readonly freshFrom?: number;
  /** The generation whose process boots from the CD (`cd-boot.ts`). */
  readonly cdGeneration?: number;
  /** The move to another worker that is in progress (`migration.ts`). */
  readonly migration?: Migration;
  /** Generation that continues with a process that arrived by live migration (`live-migration.ts`). */
  readonly carriedTo?: number;
  /** Set if the VM has left a worker that was drained, and has not returned. */
  readonly origin?: Origin;
  /** Set while the VM should run but lacks capacity. It is not started until an entry admits it (`waiting.ts`). */
  readonly waiting?: { readonly sinceIndex: number; readonly reason: Text };
  /**
   * Absent if the VM has no volume, or if its owner has not reported yet whether a volume from before level 4 exists.
   */
  readonly disk?: VolumeState;
  readonly storedIn?: StoredIn;
  /** Only while the volume is in Ceph: the key of its row (`ceph-volume-record.ts`). */
  readonly sharedImage?: string;
  /** Only while the volume is given up: the worker of the copy from which the VM starts. */
  readonly source?: NodeId;
  /** Damage of its volume or of a copy that no operator has acknowledged, the oldest first. */
  readonly damages?: readonly DamageRecord[];
  /** The stamps that the files of its volume have reached, sorted by worker. */
  readonly stamps?: readonly StampRecord[];
  /** The stamp run in which the VM continued from an outdated file. Files of earlier runs may have diverged. */
  readonly forkedRun?: number;
  /** Disks that a rollback has created again: their new and their first offsets (`snapshot-layout.ts`). */
  readonly revivals?: readonly { readonly offsetMib: number; readonly originMib: number }[];
  /**
   * What the VM gets when another process of it starts (`vm-size.ts`), and the generation at which a user requested it.
   * `settings` has the other fields that differ from `spec`. `unplugged` has the indexes of the interfaces of `spec`
   * that are without a link until then (`access-change.ts`).
   */
  readonly next?: Pick<VmSpec, "cpus" | "memoryMib"> & {
    readonly generation: number;
    readonly settings?: SpecPatch;
    readonly unplugged?: readonly number[];
  };
  /** The settings of its access that its worker has not confirmed, and their latest entry (`not-in-force.ts`). */
  readonly unconfirmed?: { readonly index: number; readonly settings: readonly string[] };
  /** Number of consecutive starts that were rolled back because they were not confirmed. */
  readonly rollbacks?: number;
  /**
   * Incremented by each new request to start, stop, pause or delete the VM, and by each change of its owner. Reports
   * about an older generation are refused.
   */
  readonly generation: number;
  readonly observed: VmObserved;
  /**
   * Generation to which `observed` refers. If it is lower than `generation`, the executor has not reported on the
   * latest request.
   */
  readonly observedGeneration: number;
  readonly exit: VmExit | null;
  /** For people: why the VM failed. */
  readonly failure: Text | null;
  /** Number of restarts by the policy since the last start that a user requested. */
  readonly attempts?: number;
  /** For a task: the end of the output of its last attempt. */
  readonly output?: string;
  /** Only of a test guest. */
  readonly trial?: Trial;
  /** Last result of the health check. Read it with `healthOf`. */
  readonly health?: HealthFound;
  /** The addresses that the guest reported last. Read them with `addressesOf`. */
  readonly addresses?: { readonly generation: number; readonly found: readonly string[] };
  readonly createdIndex: number;
  readonly changedIndex: number;
}

export interface WorkerRecord {
  readonly node: NodeId;
  readonly name: Name;
  readonly admin: "active" | "draining" | "drained";
  readonly cpus: number;
  readonly memoryMib: number;
  readonly diskMib: number;
  readonly drivers: readonly DriverName[];
  /** Labels such as `zone=a`, which placement strategies use. Sorted. */
  readonly labels?: readonly string[];
  /** Bridges of the machine when the worker registered. Sorted. */
  readonly bridges?: readonly string[];
  /** Absent if the worker has no QEMU, or has not described it yet. */
  readonly qemu?: WorkerQemu;
  readonly registeredIndex: number;
  /** Absent if the worker has not said yet whether it can take part in private networks. */
  readonly overlay?: WorkerOverlay;
  /**
   * Determines the worker's address in each private network. Its first `overlay` gets the lowest free number from 1.
   */
  readonly number?: number;
  /** By name. Absent if the worker has none to report. */
  readonly pools?: readonly WorkerPool[];
  /** Absent if the worker stores no snapshots. */
  readonly snapshots?: WorkerSnapshots;
  /** Absent if the worker has none. */
  readonly bridgeAddresses?: readonly BridgeAddress[];
  /** Absent if the worker was never drained at level 6. */
  readonly drain?: Drain;
}

/** An address that the machine of a worker has on a bridge, or on a VLAN of that bridge. */
export interface BridgeAddress {
  readonly bridge: string;
  readonly address: string;
}

/** What a worker says about its part in private networks. It has an address or a problem. */
export interface WorkerOverlay {
  /** The address of its machine, to which other workers send the packets of guests. */
  readonly address?: string;
  /** For people: why it cannot take part. */
  readonly problem?: string;
  /** For people: why it cannot encrypt. */
  readonly noEncryption?: string;
}

/** The permission of a worker to run VMs (row W6). */
export interface LeaseRecord {
  readonly node: NodeId;
  /** Index of the entry that granted the lease. */
  readonly epoch: number;
  /** False after an entry has declared the lease expired. */
  readonly held: boolean;
  /** Time for which the worker considers a renewal valid, by its own clock. */
  readonly leaseMs: number;
  /** Maximum time that the worker needs after that until no VM runs. */
  readonly killBudgetMs: number;
  /**
   * The last change of these durations: its entry, the daemon process that submitted it, and the lease duration that
   * this daemon wants in normal operation.
   */
  readonly changed?: { readonly index: number; readonly by: string; readonly usualMs: number };
  /** The fencing confirmation of an expired lease: who has confirmed that the machine is off, and why. */
  readonly off?: string;
}

/** A former member of the cluster. Its id is never used again (row M7). */
export interface FormerRecord {
  readonly node: NodeId;
  /** Index of the entry that removed it. */
  readonly removedIndex: number;
}

/** A leaf of the tree (row S1). `version` starts at 1 and counts the writes since the key was last absent. */
export interface KvRecord {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly createdIndex: number;
  readonly changedIndex: number;
}

/** Identity of the cluster, written by entry 1 (row P2). */
export interface ClusterRecord {
  readonly clusterId: string;
  readonly createdIndex: number;
  /** The region that should have the leader. */
  readonly preferredRegion?: string;
  /** After how long the VMs of a silent worker start elsewhere. Absent or 0: as the settings of each node say. */
  readonly failoverAfterMs?: number;
  /** Absent: guests are killed at the end of their lease. */
  readonly onLeaseLoss?: "freeze";
  readonly guestAccess?: GuestAccessRecord;
  /** Present from `cluster shutdown` until the end of the startup. */
  readonly shutdown?: ShutdownRecord;
  readonly validation?: ValidationRecord;
}

/** A join token. Only the hash of the secret is stored. */
export interface TokenRecord {
  readonly tokenId: string;
  readonly sha256: string;
  readonly name: Name;
  /** Expiry in the time of the log, which may be ahead of the clocks (`clock.ts`). */
  readonly expiresAtMs: number;
  readonly usedBy: NodeId | null;
}

/** The kind of object to which an event refers. */
export type EventKind =
  | "image"
  | "cluster"
  | "member"
  | "leader"
  | "token"
  | "worker"
  | "vm"
  | "service"
  | "task"
  | "trace"
  | "user"
  | "project"
  | "network"
  | "backup"
  | "access"
  | "key";

/** An event that an entry caused. */
export interface Happening {
  readonly kind: EventKind;
  /** Fixed name of the event, such as `created` or `stop-asked`. */
  readonly what: string;
  /** Name of the object. */
  readonly subject: string;
  /** The node concerned, or null. */
  readonly node: NodeId | null;
  /** Details for people. May be empty. */
  readonly text: Text;
  /** The workload that the event is about. Rows have it from level 7 on. */
  readonly vmUuid?: string;
  /** The project of that workload at this time. It decides who reads the events of a deleted VM. */
  readonly project?: string;
}

export interface EventRecord extends Happening {
  /** Index of the entry. */
  readonly index: number;
  /** Number of the event among those of the same entry, from 0. */
  readonly place: number;
  /** Time by the leader's clock, in milliseconds since the epoch. */
  readonly timeMs: number;
  /** The user who caused the event, and the id of the request; null if the cluster caused it. See `author.ts`. */
  readonly by: string | null;
  readonly request: string | null;
  /** From level 7 on: the `RequestOrigin` of the request. */
  readonly credential?: string;
  readonly source?: string;
}

/** An action that the owner of a VM must still take (row P4). Derived from the applied state. */
export type WorkerAction =
  | { readonly kind: "start"; readonly vm: VmRecord }
  | { readonly kind: "pause"; readonly vm: VmRecord }
  | { readonly kind: "stop"; readonly vm: VmRecord }
  | { readonly kind: "delete"; readonly vm: VmRecord };

/** The permission for watchdog and guard to freeze a guest at its deadline, instead of killing it. */
export interface FreezePermit {
  /** The epoch of the lease. The guest is thawed under no other. */
  readonly epoch: number;
  /** The guest is killed unless it is frozen this long after its deadline. */
  readonly confirmMs: number;
}

/** A process with a deadline was found alive. Times are from the clock of the watchdogs (`sinceBootMs`). */
export interface Sighting {
  readonly aliveMs: number;
  /** A time by which the process had got SIGKILL. Absent if none is known. */
  readonly killedMs?: number | undefined;
  /** Whether the guest ran. It does not if it is paused or suspended, was killed, or waits in the kernel. */
  readonly runs: boolean;
  /** The guest was frozen in time. `aliveMs` is then no later than its deadline. */
  readonly isFrozen?: true;
  /** The deadline that its watchdog had, and a time by which the watchdog had got it. */
  readonly untilMs: number;
  readonly renewedMs?: number;
}

/**
 * What a process receives by a live migration before its guest runs. With `memory`, its volume is in Ceph, or is the
 * replica on its worker.
 */
export type Incoming = "none" | "memory" | "memory-and-disk";
