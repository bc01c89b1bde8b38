/**
 * Former workers and their disks, from level 7 on (`spec/Recovery.tla`). A former member joins again as a new node, its
 * successor, which adopts its files. After a recovery, any log may lack moves, failovers and exclusions. So the state
 * collects what each log says about each disk, and `decisions/disks/brought-disk.ts` compares that.
 */

import { isCount, isIdentifier, isListOf, isMessage, isName, isShape, isTrue } from "../check-value.ts";
import { type Shape, shape } from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";

export interface FormerWorker {
  readonly node: NodeId;
  readonly name: Name;
}

/** A disk on a successor whose VM the cluster does not have. */
export interface UnknownDisk {
  readonly uuid: string;
  readonly name: Name;
  readonly diskMib: number;
}

/** By the id of the former node. */
export interface FormerWorkerRecord extends FormerWorker {
  /** Set if the worker was lost in a recovery, rather than removed. */
  readonly isLost?: true;
  readonly successor?: NodeId;
  /** An operator has stated that the machine is off. Only `confirmed` counts for pinned VMs. */
  readonly dead?: "asserted" | "confirmed";
  readonly unknown?: readonly UnknownDisk[];
}

/** What one log says about a disk. */
export interface DiskView {
  /** The owner of the VM at the end of the log. */
  readonly owner: NodeId;
  readonly lastIndex: number;
  /** A committed index at which the VM had this owner, or 0. */
  readonly sureIndex: number;
  /** The replica, if it is in sync. Each exclusion changes `sinceIndex`. */
  readonly copy?: { readonly node: NodeId; readonly sinceIndex: number };
}

/**
 * Keyed by the uuid of a VM that waits for a former worker. From level 8 on, a record that a recovery has created is
 * kept after the wait.
 */
export interface FormerDiskRecord {
  /** The record is obsolete when the VM has another owner. */
  readonly owner: NodeId;
  /** Set if a recovery has made the record. Otherwise no entry is lost, and one view is enough. */
  readonly isRecovered?: true;
  readonly views: readonly DiskView[];
  /** The former workers whose successors have an intact file that was not rolled back. */
  readonly brought: readonly NodeId[];
  /** `owner` is the recovered node. Its disk may be older than a lost move or failover, so its VM waits, too. */
  readonly isOwn?: true;
  /** The wait is over: the VM goes on with the file of this former worker or of the recovered node; "" for none. */
  readonly startedFrom?: NodeId;
  /** Set once a damage record has reported that a rejoined worker has a newer disk than `startedFrom`. */
  readonly isReported?: true;
}

export interface DiskReport {
  readonly uuid: string;
  readonly view?: DiskView;
  readonly isBrought?: true;
}

/** Maximum number of disk reports per command. */
export const mostDiskReports = 500;
export const mostFormerWorkers = 1_000;

export type FormerCommand =
  /** The successor `node` says what the log of `former` has. `epoch` is that of this log; absent: the present one. */
  | {
      readonly kind: "former-disks";
      readonly node: NodeId;
      readonly former: NodeId;
      readonly epoch?: number;
      readonly disks: readonly DiskReport[];
    }
  /** The successor has reported everything, and has ended the VMs of `former`. `workers` are those of its log. */
  | {
      readonly kind: "former-joined";
      readonly node: NodeId;
      readonly name: Name;
      readonly former: FormerWorker;
      readonly workers?: readonly FormerWorker[];
      readonly unknown?: readonly UnknownDisk[];
    }
  | { readonly kind: "former-dead"; readonly former: NodeId; readonly isConfirmed?: true }
  /**
   * Lets a VM of the recovered node start if its disk is the newest, or with `isAccepted` in any case. Records an
   * adopted disk that is newer than the one from which the VM has started.
   */
  | { readonly kind: "former-settle"; readonly name: Name; readonly uuid: string; readonly isAccepted?: true };

const kind = isMessage;
const isWorker = isShape(shape({ node: isIdentifier, name: isName }));
const isCopy = isShape(shape({ node: isIdentifier, sinceIndex: isCount(0) }));
const isView = isShape(shape({ owner: isIdentifier, lastIndex: isCount(0), sureIndex: isCount(0) }, { copy: isCopy }));
const isReport = isShape(shape({ uuid: isIdentifier }, { view: isView, isBrought: isTrue }));
const isUnknown = isShape(shape({ uuid: isIdentifier, name: isName, diskMib: isCount(0) }));

export const formerShapes: readonly (readonly [string, Shape])[] = [
  [
    "former-disks",
    shape(
      { kind, node: isIdentifier, former: isIdentifier, disks: isListOf(isReport, mostDiskReports) },
      { epoch: isCount(1) },
    ),
  ],
  [
    "former-joined",
    shape(
      { kind, node: isIdentifier, name: isName, former: isWorker },
      { workers: isListOf(isWorker, mostFormerWorkers), unknown: isListOf(isUnknown, mostDiskReports) },
    ),
  ],
  ["former-dead", shape({ kind, former: isIdentifier }, { isConfirmed: isTrue })],
  ["former-settle", shape({ kind, name: isName, uuid: isIdentifier }, { isAccepted: isTrue })],
];
