/**
 * Interface of VM drivers. Every driver passes the tests in `test/conformance/vm/driver-contract.ts`. All methods are
 * idempotent and have a time limit.
 */

import type { WaitingDisks } from "../core/state-machine/model/disks/guest-layout.ts";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

import type { GuestMachine } from "../core/state-machine/model/vms/qemu-record.ts";
import type {
  Incoming,
  DriverName,
  FreezePermit,
  PublishedPort,
  Sighting,
  VmExit,
  VmSpec,
} from "../core/state-machine/model/records.ts";
import type { QemuObservation } from "../core/state-machine/model/vms/observation.ts";
import type { Volume } from "../core/state-machine/model/disks/volume-layout.ts";
import type { DeviceCount, Reading } from "../monitoring/usage/meter.ts";
import type { FillPace } from "./disks/copies/fill-pace.ts";
import type { Freeze } from "./guests/freeze-result.ts";
import type { PointInTimeView, BitmapTracker, WriteTracking } from "./disks/snapshots/point-in-time-view.ts";
import type { DiskFault } from "../core/state-machine/model/disks/volume-record.ts";
import type { Permit } from "./disks/permits/destructive-calls.ts";
import type {
  Destruction,
  FileKind,
  FoundStamps,
  Ground,
  OwnFileFinding,
  Standing,
} from "../core/state-machine/model/disks/destruction.ts";

/** The run directory of one VM, inside the node's data directory, with mode 0700. Its name is the uuid of the VM. */
export interface RunDir {
  readonly path: string;
  /** Absent: no pool is checked, and a new volume is made in the run directory. */
  readonly pools?: PoolAccess | undefined;
  /** Absent: no trace follows these files, so the gate lets no step destroy data in them. */
  readonly records?: (() => DiskRecords) | undefined;
}

/** A permit of the gate, for files of the VM with this directory. */
export interface DiskPermit extends Permit {
  readonly dir: RunDir;
}

/** What the gate (`disks/volumes/disk-gate.ts`) and the layout note need from the cluster, for the files of one VM. */
export interface DiskRecords {
  standing(): Standing;
  /** Returns the disks of the VM; undefined if the log has no such VM, or does not record its volume. */
  layout(): Volume | undefined;
  /** Asks the owner of the VM about its own file. Returns undefined if there is no answer. */
  askOwner(): Promise<OwnFileFinding | undefined>;
  /** Makes the file a snapshot. */
  keep(): Promise<void>;
  /** Returns when the line is written. */
  trace(step: Destruction["kind"], ground: Ground, stamps?: FoundStamps): void;
  /** Like `trace`, for a call that uses the permit. */
  traceCall(step: Destruction["kind"], file: FileKind): void;
}

/**
 * Only a few calls of each lane use a pool at once. `files` waits for no other call. `stamps` may check a stamp, and so
 * waits for `files`: in the same lane, enough such calls would block the pool for ever.
 */
export type PoolLane = "files" | "stamps";

/** The pools of this machine, for one VM. A pool is named by its directory. Errors have the code `POOL_UNAVAILABLE`. */
export interface PoolAccess {
  /** Returns the pool in which the files of the VM belong; null for the data directory. */
  wanted(): string | null;
  /** Throws if the last check found the pool absent or stalled. */
  require(pool: string): void;
  /** Checks the pool now. A read-only pool passes only for `read`. */
  confirm(pool: string, use?: "read" | "write"): Promise<void>;
  /** Runs a short `work` that uses the pool. Throws if the pool stalls meanwhile, so that the caller can go on. */
  bounded<T>(pool: string, work: () => Promise<T>, lane?: PoolLane): Promise<T>;
}

/** Whether a driver works on this machine. `reason` explains why it does not, or contains a note for users. */
export interface Probe {
  readonly available: boolean;
  readonly reason?: string;
  readonly version?: string;
  readonly accel: "kvm" | "tcg" | "none";
  /** Why the guests of this driver are emulated. Absent if they are not, or if the driver is not available. */
  readonly withoutKvm?: KvmObstacle;
}

/** Why a machine cannot use KVM, and what its operator can do. */
export interface KvmObstacle {
  readonly code: "no-x86" | "no-nesting" | "no-processor-flag" | "no-device" | "no-permission" | "device-error";
  readonly reason: string;
  readonly next: string;
}

/**
 * Identifies the process of a VM. This is the only local state that a worker needs (row P4). A pid alone is not
 * sufficient, because the kernel uses it again. Pid and start time identify one process since boot, and the uuid on its
 * command line proves that it is the VM.
 */
export interface VmIdentity {
  readonly name: string;
  readonly uuid: string;
  readonly pid: number;
  /** Field 22 of /proc/PID/stat: clock ticks since boot. */
  readonly startTime: string;
  /**
   * Generation of the VM record for which this process was started; 0 if the identity had to be recovered from /proc.
   */
  readonly generation: number;
}

/**
 * `starting`: the process exists, but the guest is not ready. `blocked`: the guest is paused until its disk works.
 * `internal-error`: the accelerator failed. `unresponsive`: the process exists but does not answer in time.
 */
export type VmStatus = "starting" | "running" | "paused" | "blocked" | "internal-error" | "unresponsive" | "gone";

export interface StopOptions {
  /** How long the guest may take to shut down. */
  readonly graceMs: number;
  /** End the VM at once, without asking the guest to shut down. */
  readonly force: boolean;
}

export type OnProgress = (progress: { readonly bytes: number; readonly total: number }) => void;

/** How far the memory of a VM is sent. A guest that runs changes pages, which are then sent again. */
export interface MemoryProgress {
  readonly totalBytes: number;
  readonly leftBytes: number;
  /** From 1. */
  readonly pass: number;
  /** By how much the processors of the guest are slowed down, so that the transfer can end. */
  readonly throttlePercent: number;
}

export interface SendOptions {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: MemoryProgress) => void;
  /** The `sinceIndex` of the replica that the guest writes. If set, `mirrorDisk` need not have been called. */
  readonly linkedSince?: number | undefined;
}

/** Transfers the memory of a VM for a live migration, and before it the volume, if the VM has one. */
export interface VmMemory {
  /**
   * Sends the volume to the other end of `target`, which is a connection that `acceptVolume` has returned. Resolves
   * when all of it was sent. What the guest writes later is sent as well; after `send` the volumes are equal.
   */
  mirrorDisk(target: Duplex, signal: AbortSignal, onProgress: OnProgress): Promise<void>;
  /**
   * Lets a VM that was started with `incoming` take its volume from this connection, until it has received the memory.
   */
  acceptVolume(): Promise<Duplex>;
  /**
   * Sends the whole memory. The guest continues to run during most of the transfer; at the end of the stream it is
   * paused until `resume`, and its volume and its replica are durable.
   */
  send(options: SendOptions): AsyncIterable<Buffer>;
  /**
   * Returns how long the guest was paused for the last part if the whole memory was sent; otherwise null. Also works
   * after a restart of the daemon.
   */
  sent(): Promise<{ readonly pausedMs: number } | null>;
  /** True while a VM that was started with `incoming` has not received its whole memory. */
  isAwaited(): Promise<boolean>;
  /**
   * Receives the whole memory into a VM that was started with `incoming`. The guest then remains paused until `resume`.
   */
  receive(pieces: AsyncIterable<Uint8Array>): Promise<void>;
}

/** The server that receives the replica of a volume. `link` is its name for this link. */
export interface CopyTarget {
  readonly link: string;
  readonly host: string;
  readonly port: number;
  readonly key: Uint8Array;
  readonly bytes: number;
  /** The id from `VmLink.base` if the file lacks only the changes tracked since then; "" if the file is empty. */
  readonly base: string;
  /** The `sinceIndex` of the copy's row. */
  readonly since: number;
  /** Whether the file is equal to the volume, which the guest has not used yet. */
  readonly isEqual?: boolean;
  /** Default: the file is filled as fast as possible. */
  readonly pace?: FillPace;
  /** Whether failures of earlier links are ignored when deciding if this link ended cleanly. Default: no. */
  readonly forgetsFormerLinks?: boolean;
}

/** The worker of a replica during one round of a resync. `Next` is what it answers to the patch. */
export interface PatchReceiver<Next> {
  /** Runs `work`, which uses this server, and cuts the link if the server hangs. */
  watched<T>(server: CopyTarget, work: () => Promise<T>): Promise<T>;
  /** Resolves when the replica has durably applied the patch of `sentBytes` bytes. */
  apply(sentBytes: number): Promise<Next>;
}

/** A request to enlarge a volume that has a replica. */
export interface VolumeGrowth {
  readonly bytes: number;
  /**
   * Stops the guest, enlarges the volume, and goes on with this server for the enlarged copy. After an error, the guest
   * may wait for `detach`.
   */
  relink(target: CopyTarget): Promise<void>;
}

/** The link over which a guest writes a replica of its volume. It outlives the daemon. */
export interface VmLink {
  /** Whether `attach` has begun, and `detach` has not ended. */
  readonly exists: boolean;
  /** Whether a request to the copy has failed. The guest then waits for `detach`. */
  readonly hasFailed: boolean;
  /** Whether the whole volume is being sent, while no write of the guest waits for the copy. */
  readonly sendsInBackground: boolean;
  onFailure: () => void;
  /** Whether the new guest waits for the replica with this `sinceIndex`, and no `attach` has begun. */
  isAwaited(since: number): Promise<boolean>;
  /** Returns the name of the link if the guest writes the copy; otherwise null. */
  name(): Promise<string | null>;
  /** Returns the name of the latest link without asking QEMU, or null. */
  storedName(): Promise<string | null>;
  /** Does the same for the host of its server. A link of 0.6.0 has none. */
  storedHost(): Promise<string | null>;
  /** Stops the guest, and goes on with another server for the same copy. After an error, it may wait for `detach`. */
  relink(target: CopyTarget): Promise<void>;
  /** Returns the id of the replica content against which changes are tracked. Starts tracking if necessary. */
  base(): Promise<{ readonly base: string; readonly isNew: boolean }>;
  /** Forgets old changes, so that a repair sends less. `makeDurable` must sync the file of the copy. */
  forgetDurable(makeDurable: () => Promise<unknown>): Promise<void>;
  /** Forgets all changes, so that the next link begins with a comparison. Must not overlap `forgetDurable`. */
  distrust(): Promise<void>;
  /** When the two files were last compared, in milliseconds since the epoch. */
  comparedMs(): Promise<number>;
  noteCompared(atMs?: number): Promise<void>;
  /** Returns those of these chunks of 1 MiB that belong to a disk of the guest. */
  amongDisks(chunkIndexes: readonly number[]): Promise<readonly number[]>;
  /** Runs `work` with the guest paused and all its writes in both files. Rejects if a file may lack a write. */
  whilePaused<T>(work: () => Promise<T>): Promise<T>;
  /** Fills the copy. Afterwards no write or flush is done before the copy has it. After an error, call `detach`. */
  attach(target: CopyTarget, onProgress: OnProgress): Promise<void>;
  /** Returns how many bytes a replica with the content `base` may lack. */
  changedBytes(): Promise<number>;
  /** Sends the changes up to one moment as a patch, while the guest runs. After an error, call `detach`. */
  sendPatch(target: CopyTarget, receiver: PatchReceiver<unknown>, onProgress: OnProgress): Promise<void>;
  /** Like `sendPatch`, but with the guest paused. The guest then writes to the replica, as after `attach`. */
  sendLastPatch(target: CopyTarget, receiver: PatchReceiver<CopyTarget>): Promise<void>;
  /**
   * Connects a VM that waits for its memory with a file that is equal to its volume when the memory has arrived. The
   * guest writes both from `VmHandle.resume` on. If that fails, the guest waits for `detach`.
   */
  join(target: CopyTarget): Promise<void>;
  /** Set while the copy is in sync. It enlarges the file of the copy and calls `relink`. */
  onGrowth: ((growth: VolumeGrowth) => Promise<void>) | null;
  /** Returns a number that changes when the copy has accepted writes. */
  progress(): Promise<number>;
  /** Reads from the copy. It does not resolve while the copy hangs. */
  probe(): Promise<void>;
  /** Resolves if QEMU gets processor time, also while it waits for a copy that hangs. */
  ping(): Promise<void>;
  /** Whether QEMU has ended or is exiting. One that is silent delays the answer only briefly. */
  hasEnded(): Promise<boolean>;
  /** Closes the connection, so that requests fail instead of waiting. */
  cut(): Promise<void>;
  /** Lets the guest continue without the copy. */
  detach(): Promise<void>;
  readonly successor: SuccessorLink;
  /** Like `whilePaused`. If `work` succeeds, the guest stays paused until `leaveFor`, `keep` or `detach`. */
  holdAfter<T>(since: number, work: () => Promise<T>): Promise<T>;
  /** Ends the link of a held guest, which then waits for the replica `since` as after a start. */
  leaveFor(since: number): Promise<void>;
  /** Lets a held guest continue with its link, and ends the fill of the successor. */
  keep(): Promise<void>;
}

/** Fills the copy that is to replace the replica. The guest does not write to it, and never waits for it. */
export interface SuccessorLink extends Pick<VmLink, "sendsInBackground" | "progress" | "probe" | "cut"> {
  readonly isConnected: boolean;
  /** Starts tracking the writes of the guest, and returns the size of the volume. */
  begin(): Promise<number>;
  /** Sends all but the last changes. Unless its `base` is "", the file has all that was written before `begin`. */
  fill(target: CopyTarget, onProgress: OnProgress): Promise<void>;
  /** Sends the last changes. The guest must be paused. */
  sendRest(): Promise<void>;
  /** Must follow each `begin`. */
  end(): Promise<void>;
}

/** The right of a process to write a volume in Ceph. Its guest cannot run without it. It outlives the daemon. */
export interface VmAdmission {
  readonly isAdmitted: boolean;
  /** Waits until the process has opened the volume. Returns its number of connections, which never changes. */
  connections(): Promise<number>;
  /** The cluster must have committed these addresses. The guest runs from `VmHandle.resume` on. */
  admit(addresses: readonly string[]): Promise<void>;
}

/** Freezes the whole process of a VM at the end of its lease (`freezer.ts`). Its state outlives the daemon. */
export interface VmFreezer {
  readonly permit: FreezePermit | null;
  /** As of the last check, which is at most half a second ago. */
  readonly isFrozen: boolean;
  /** Called when a check finds the guest newly frozen. */
  onFrozen: () => void;
  /** Lets watchdog and guard freeze the guest at its deadline. QEMU must have set up its devices. */
  allow(permit: FreezePermit): Promise<void>;
  forbid(): Promise<void>;
  /** Freezes the guest now. If that is not confirmed in time, it kills the guest, and rejects. */
  freeze(): Promise<void>;
  /** Thaws the guest under this deadline, and uses up the permission. After a failure, the guest is killed. */
  thaw(untilMs: number): Promise<void>;
  /** Kills the guest without a thaw. */
  kill(): Promise<void>;
}

export type GuestDisks = Volume & Pick<VmSpec, "cdrom">;

/** Source of a command's stdin. */
export interface GuestInput {
  /** Returns the next bytes, at most 16 KiB, which is the limit of the guest. Null at the end. */
  next(): Promise<Buffer | null>;
}

export type GuestOutput =
  | { readonly kind: "stdout" | "stderr"; readonly data: Buffer }
  /** Always the last item. */
  | { readonly kind: "exit"; readonly code: number };

/** What a VM has used since its process began. Times are by `performance.now`. */
export interface VmCounts extends Omit<Reading, "cpus"> {
  /** The network interfaces that the guest reports. `device` is the MAC address. */
  readonly interfaces: readonly DeviceCount[];
  /** Names of its tap devices, whose traffic the kernel counts. */
  readonly taps: readonly string[];
}

/** A VM that was started or adopted. */
export interface VmHandle {
  readonly identity: VmIdentity;
  /**
   * When the process was launched, by `sinceBootMs`. The start time in /proc is not comparable: in LXC and Proxmox
   * containers, /proc/uptime counts from the start of the container. Absent if it was not recorded.
   */
  readonly launchedMs?: number;
  /**
   * Resolves with the exit of the VM. After `close()` the VM is no longer observed, so the promise may never settle.
   */
  readonly ended: Promise<VmExit>;
  /** After the end of the VM: true if it ended only because its guard was killed. */
  readonly lostGuard?: boolean;
  /** When the process was last seen alive: by this handle or, after its exit, also by its watchdog or guard. */
  readonly aliveMs: number | undefined;
  /** The earliest known time by which the process had got SIGKILL. */
  readonly killedMs?: number | undefined;
  /** Checks synchronously that the process is alive. Resolves with null if it has ended or has no deadline. */
  sight(): Promise<Sighting | null>;
  /**
   * Resolves when the guest has reported on its console that it is ready. Rejects with DRIVER_FAILED after
   * `deadlineMs`.
   */
  ready(deadlineMs: number): Promise<void>;
  /** Returns the status within `deadlineMs`, even if the VM does not respond. */
  status(deadlineMs: number): Promise<VmStatus>;
  /** For a VM that is `unresponsive`: false if its process has recorded that the guest runs. */
  readonly mayBePaused?: (() => Promise<boolean>) | undefined;
  /**
   * Stops the VM: gracefully first, then by force. The VM has always ended when this resolves. A second call returns
   * the same exit. A frozen guest is killed without a thaw, and its exit is `lease-expired`.
   */
  stop(options: StopOptions): Promise<VmExit>;
  /** Sends input to the console. Throws `UserError WRONG_STATE` if the guest accepts none or has ended. */
  type(data: Buffer): Promise<void>;
  /** Runs a command in the guest; see `GuestAgent.run`. */
  exec(argv: readonly string[], signal: AbortSignal, input?: GuestInput): AsyncIterable<GuestOutput>;
  /**
   * Pauses the guest, which keeps its memory. Resolves when the driver has confirmed it. Has no effect on a paused VM.
   */
  pause(deadlineMs: number): Promise<void>;
  /** Resumes a paused VM. Has no effect on a running one. */
  resume(deadlineMs: number): Promise<void>;
  /**
   * Extends the lease: the VM may run until `untilMs`, by `sinceBootMs`. After that its watchdog kills it, whatever
   * happened to the daemon (row W6). Resolves when a running watchdog enforces the lease. A VM that never had a lease
   * has no watchdog.
   */
  renew(untilMs: number): Promise<void>;
  /**
   * Opens a point-in-time view of the running VM's volume. Undefined if the driver does not support it. The file
   * systems in the guest are frozen for that moment, if its agent can do that.
   */
  readonly openView?: ((tracking?: WriteTracking) => Promise<PointInTimeView & Freeze>) | undefined;
  /**
   * Gives the running VM the disks of this volume, in their sizes, and takes away the others. Returns what must wait
   * for the next start, or null. Rejects if it can be tried again. Undefined if the driver does not support it.
   */
  readonly fitDisks?: ((volume: GuestDisks) => Promise<WaitingDisks | null>) | undefined;
  /** Connects to the screen of the guest by the protocol of VNC. Null or undefined if it has none. */
  readonly openScreen?: (() => Promise<Duplex | null>) | undefined;
  /** Connects to a port of the guest through QEMU's user network, whether it is published or not. */
  readonly connectUserPort?: ((port: number) => Promise<Socket>) | undefined;
  /** Reports the run state now, and from then on what QEMU shows. Undefined if the driver is not QEMU. */
  readonly observe?: ((listener: (observation: QemuObservation) => void) => void) | undefined;
  /** Undefined if the driver has no user network. */
  readonly forwards?: VmForwards | undefined;
  readonly links?: VmLinks | undefined;
  /** Identifies the connections to this port that QEMU's user network has accepted, and the guest has not answered. */
  readonly unansweredConnections?: ((port: number) => Promise<readonly number[]>) | undefined;
  /** Why the guest is blocked, for people; null or undefined if it is not. It continues when its disk works. */
  readonly blocked?: string | null | undefined;
  /** Set while disk requests of the guest have hung for a minute; for people. The guest is not paused by that. */
  readonly diskStall?: string | null | undefined;
  /** The services of nodes that the guest has reached, although they are not open to it; for people. */
  readonly reachedNodes?: string | undefined;
  /** Set while the clock of the guest is wrong after a pause, and could not be set; for people. */
  readonly wrongClock?: string | undefined;
  /** Set from a missed boot deadline until the guest is up: the last sign of the guest, for people. */
  readonly lateBoot?: string | null | undefined;
  /** The commands that its QEMU refuses again and again, each with the reason. */
  readonly refusals?: readonly string[] | undefined;
  /** Set while the guest is blocked by its own disk, and that will probably not pass by itself. */
  readonly diskFault?: DiskFault | null | undefined;
  /** The machine that the guest has. Undefined if the driver is not QEMU, or the process has not answered yet. */
  readonly guest?: GuestMachine | undefined;
  /** Undefined if the driver does not support live migration. */
  readonly memory?: VmMemory | undefined;
  /** Undefined if the driver does not know what the guest writes between backups. */
  readonly bitmapTracker?: BitmapTracker | undefined;
  /** Undefined if the driver cannot write a replica. */
  readonly link?: VmLink | undefined;
  /** Undefined if the process cannot be frozen. */
  readonly freezer?: VmFreezer | undefined;
  /** Undefined unless the volume is in Ceph. */
  readonly admission?: VmAdmission | undefined;
  /** Returns the network addresses that the guest reports. Undefined if it has no agent that knows them. */
  readonly addresses?: ((spec: VmSpec) => Promise<readonly string[]>) | undefined;
  /**
   * Returns what the VM has used, or null if it has ended. QEMU does not count the traffic of its user network, so the
   * guest is asked about the interfaces with the addresses `macs`.
   */
  counts(macs: readonly string[]): Promise<VmCounts | null>;
  /** Releases the VM without affecting it. For the shutdown of the daemon, after which the VM continues to run. */
  close(): void;
}

/** Result of adopting a run directory after a restart of the daemon. */
export type Adoption =
  /** The VM still runs in the same process. */
  | { readonly kind: "running"; readonly handle: VmHandle }
  /**
   * The VM has ended. `generation` is the one for which it was started; 0 if it is not known. `endedWithMachine`: the
   * machine has restarted since then, or lost its power before the identity of the VM was on disk.
   */
  | {
      readonly kind: "ended";
      readonly exit: VmExit;
      readonly generation: number;
      readonly endedWithMachine?: true;
    }
  /** No VM was ever started in this directory. */
  | { readonly kind: "absent" }
  /** The stored identity refers to a live process that is not this VM. It never gets a signal. */
  | { readonly kind: "foreign"; readonly reason: string };

export interface Launch {
  readonly spec: VmSpec;
  readonly uuid: string;
  readonly generation: number;
  readonly dir: RunDir;
  /** The lease is enforced from the first moment. If it has ended, no program runs, and the error is LEASE_EXPIRED. */
  readonly leaseUntilMs?: number | undefined;
  /** The guest does not run until this has arrived. */
  readonly incoming?: Incoming;
  /** The guest does not run until it is linked with this replica, or until `link.detach`. */
  readonly linkedSince?: number | undefined;
  /** The firmware boots the CD, and the guest counts as up at once. */
  readonly bootsCd?: boolean | undefined;
  /** With a lease, the handle has a `freezer` if the machine supports that. */
  readonly withFreezer?: boolean | undefined;
}

export interface VmDriver {
  readonly name: DriverName;
  probe(): Promise<Probe>;
  /**
   * Starts a VM. Resolves when the process exists and its identity is on disk. A second call returns the same process.
   * A volume in Ceph must be prepared by `VolumeStore.fit`, and its guest does not run until it is admitted and
   * resumed.
   */
  start(launch: Launch): Promise<VmHandle>;
  /** Extends the lease of a VM whose `start` is in progress, if there is one. A start may take longer than a lease. */
  renewStart(uuid: string, untilMs: number): Promise<void>;
  /** Creates the volume of a VM, with the content of its image, and syncs it. An existing volume is not changed. */
  makeVolume(spec: VmSpec, dir: RunDir): Promise<void>;
  adopt(dir: RunDir): Promise<Adoption>;
  /** Deletes sockets, volume and directory. Throws WRONG_STATE while the VM runs. */
  remove(dir: RunDir): Promise<void>;
}

/** The published ports that QEMU forwards to a guest on its user network. */
export interface VmForwards {
  /** Returns those with which the process has begun, without asking it. */
  atLaunch(): readonly PublishedPort[];
  list(): Promise<readonly PublishedPort[]>;
  /** Forwards exactly these, and reads that back. Open TCP connections stay. Calls must not overlap. */
  set(ports: readonly PublishedPort[]): Promise<void>;
}

export interface VmLinks {
  /** Takes the link from the interfaces with these MAC addresses, and gives it to all others. */
  unplugOnly(macs: readonly string[]): Promise<void>;
}
