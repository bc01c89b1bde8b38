/** Interface for the differences between drivers. The common code is in `local-driver.ts` and `supervised-vm.ts`. */

import type { WaitingDisks } from "../core/state-machine/model/disks/guest-layout.ts";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { GuestMachine } from "../core/state-machine/model/vms/qemu-record.ts";
import type { Incoming, DriverName, VmSpec } from "../core/state-machine/model/records.ts";
import type { DeviceCount } from "../monitoring/usage/meter.ts";
import type {
  GuestDisks,
  Probe,
  RunDir,
  VmAdmission,
  VmForwards,
  VmLinks,
  VmIdentity,
  VmLink,
  VmMemory,
  VmStatus,
} from "./driver.ts";
import type { Agent } from "./guests/guest-agent.ts";
import type { PointInTimeView, BitmapTracker, WriteTracking } from "./disks/snapshots/point-in-time-view.ts";
import type { Evidence, ExitRecord } from "./vm-exit.ts";
import type { QemuObservation } from "../core/state-machine/model/vms/observation.ts";
import type { DiskFault } from "../core/state-machine/model/disks/volume-record.ts";

/** A program and its arguments, which are never passed to a shell. It runs in the run directory. */
export interface VmCommand {
  readonly file: string;
  /** Must contain `-uuid UUID` and `-name NAME`, which identify the process, unless the environment contains them. */
  readonly argv: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** File in the run directory to which stdout and stderr are appended. Default: driver.log. */
  readonly stdout?: string;
  readonly stdin?: string;
  /** Group of the process. Default: that of the daemon. */
  readonly group?: number;
  /** A command that runs its further arguments in a scope of systemd. It precedes the guard, if the VM has one. */
  readonly scope?: readonly string[];
}

/** Returns the command that `wrap` makes of the words of `command`. It must run them in its own process. */
export function wrapped(command: VmCommand, wrap: (words: readonly string[]) => readonly string[]): VmCommand {
  const [file = "", ...argv] = wrap([command.file, ...command.argv]);
  return { ...command, file, argv };
}

/**
 * Control connection to a running VM. Its operations have time limits and may fail; /proc and the record of the exit
 * decide whether the VM runs and how it ended.
 */
export interface VmControl {
  /** Absent if the guest has no clock of its own. `onEnd` is called when it continues after a long pause. */
  readonly longPauses?: { onEnd: () => void };
  /** Asks the guest to shut down. `again` is true at every second attempt, which may use another method. */
  askToStop(again: boolean, deadlineMs: number): Promise<void>;
  /** Asks the VM process to end without a shutdown of the guest, so that it can still flush its disk. */
  quit(deadlineMs: number): Promise<void>;
  status(deadlineMs: number): Promise<Exclude<VmStatus, "starting" | "gone">>;
  /** See `VmHandle.mayBePaused`. */
  mayBePaused?(): Promise<boolean>;
  /** Whether the guest stands still although its process runs. It must not wait for that process. Default: false. */
  isPaused?(): Promise<boolean>;
  /** Why the status is `blocked`, for people; null if it is another one. */
  readonly blocked?: string | null;
  /** See `VmHandle.refusals`. */
  readonly refusals?: readonly string[];
  /** See `VmHandle.diskStall`. */
  readonly diskStall?: string | null;
  /** See `VmHandle.reachedNodes`. */
  readonly reachedNodes?: string | undefined;
  /** See `VmHandle.diskFault`. */
  readonly diskFault?: DiskFault | null;
  /** See `VmHandle.guest`. */
  readonly guest?: GuestMachine | undefined;
  /** Requests that the guest is paused or resumed. `status` shows whether it was. */
  pause(deadlineMs: number): Promise<void>;
  resume(deadlineMs: number): Promise<void>;
  /** Asks for a pause because the lease is about to end. It does not wait for the answer. */
  pauseForLease?(): void;
  /** Ends that pause, if there is one. The process was frozen for `frozenMs`, so its guest may need the time. */
  endLeasePause?(frozenMs: number): void;
  /**
   * Opens a view of the volume as it is when `atPoint` calls its argument. Undefined if the driver does not support it.
   * Rejects if the view cannot be opened.
   */
  openView?(atPoint: (capture: () => Promise<void>) => Promise<void>): Promise<PointInTimeView>;
  /** Calls `openView`, and adds which chunks the guest has written since an earlier view, if that is known. */
  trackWrites?(tracking: WriteTracking, openView: () => Promise<PointInTimeView>): Promise<PointInTimeView>;
  /** Returns the traffic of each disk of the guest. Default: that of the process counts. */
  diskCounts?(): Promise<readonly DeviceCount[]>;
  /** See `VmHandle.fitDisks`. */
  fitDisks?(volume: GuestDisks): Promise<WaitingDisks | null>;
  /** Connects to the screen of the guest. Null if it has none. */
  openScreen?(): Promise<Duplex | null>;
  /** See `VmHandle.connectUserPort`. */
  connectUserPort?(port: number): Promise<Socket>;
  readonly forwards?: VmForwards;
  readonly links?: VmLinks;
  /** See `VmHandle.unansweredConnections`. */
  unansweredConnections?(port: number): Promise<readonly number[]>;
  /** Undefined if the driver does not support live migration. */
  readonly memory?: VmMemory;
  /** See `VmHandle.bitmapTracker`. */
  readonly bitmapTracker?: BitmapTracker;
  /** See `VmHandle.observe`. */
  readonly observer?: { listen(listener: (observation: QemuObservation) => void): void };
  /** See `VmHandle.link`. */
  readonly link?: VmLink;
  /** See `VmHandle.admission`. */
  readonly admission?: VmAdmission | undefined;
  close(): void;
}

export interface Mechanism {
  readonly name: DriverName;
  /** Name of the socket of the guest's serial line in the run directory, if there is one. */
  readonly consoleSocket?: string;
  /** Whether its processes can open a volume in Ceph, and wait for their admission. Default: no. */
  readonly opensCephVolumes?: boolean;
  probe(): Promise<Probe>;
  /**
   * Checks the specification, prepares the files that the VM needs in `dir`, and returns the command. With `incoming`,
   * the VM waits for its memory.
   */
  prepare(spec: VmSpec, uuid: string, dir: RunDir, incoming?: Incoming, bootsCd?: boolean): Promise<VmCommand>;
  /** Changes the command so that the guest waits for the link with its replica. See `VmLink.isAwaited`. */
  awaitingLink?(command: VmCommand, dir: RunDir, since: number, isArriving: boolean): Promise<VmCommand>;
  /** Copies the disk of the image, if the VM has none yet. */
  copyImageDisk?(spec: VmSpec, dir: RunDir): Promise<void>;
  /** Connects to a running VM. `hint` is called when the connection breaks, because the VM may have ended. */
  control(identity: VmIdentity, dir: RunDir, hint: () => void): VmControl;
  /**
   * Returns the information that the VM left about its end. `stopRequest` is the driver's last request, and
   * `waitStatus` the result of `wait`.
   */
  exitRecord(dir: RunDir, stopRequest: "stop" | "kill" | null, waitStatus: Evidence["waitStatus"]): Promise<ExitRecord>;
  /** Releases the resources that `prepare` took outside of `dir`. May be called more than once. Default: nothing. */
  release?(dir: RunDir): Promise<void>;
  /**
   * Returns the line that the guest prints when it is ready; null if it prints none. Default: that of the built-in
   * guest.
   */
  readyLine?(dir: RunDir): Promise<string | null>;
  /** Returns a function that checks whether the VM is ready, for VMs that print no line. Null: use the line. */
  isUp?(dir: RunDir): (() => Promise<boolean>) | null;
  /** Whether the guest is a whole operating system, which a firmware boots. */
  bootsFromDisk?(dir: RunDir): boolean;
  /** Returns the agent of the guest in this directory. Default: that of the built-in guest. */
  agent?(name: string, dir: RunDir): Agent;
  /** Kills processes that may remain after the process of the VM has ended. */
  sweep?(dir: RunDir): Promise<void>;
}
