/**
 * Interface for the volume of one VM and its snapshots. `file-volume.ts` keeps them in files of this worker, and
 * `ceph/rbd-volume.ts` in an image of Ceph. Both pass `test/conformance/vm/volume-contract.ts`, and `volume-choice.ts`
 * chooses between them. Replicas and transfers between workers exist only for files, and are not part of this.
 *
 * A storage that does not answer causes `POOL_UNAVAILABLE`. It never makes a volume or a snapshot look absent. The
 * caller runs one change at a time, and none while a guest runs, unless a method allows that.
 */

import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import type { PcSettings } from "../../../core/state-machine/model/vms/pc-settings.ts";
import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import type { AtPoint, PointInTimeView, WriteTracking } from "../snapshots/point-in-time-view.ts";
import type { DiskChunk, NewVolume } from "./incoming-volume.ts";
import type { CopyOptions, SnapshotSource, VolumeSnapshot } from "../snapshots/volume-snapshots.ts";

/** The raw disk of an image, in a file of this worker. */
export interface ImageDisk {
  readonly path: string;
  readonly sha256: string;
}

/** A rollback or a restore in place. After a crash, the volume has either its former content or the new one. */
export interface Replacement {
  /** Name of the snapshot that gets the present content. It begins with `before-`. */
  readonly former: string;
  /** The disks of the VM before those were added that the new content needs. */
  readonly layout: Volume;
  /** Returns the disks that the VM has now. Throws if the volume must not be replaced any more. */
  readonly present: () => Volume;
  /** Called right before the content changes. It may throw, too. */
  readonly announce: () => void;
}

export interface Restore extends Replacement {
  /** Those of the present disks that the backup has. The others keep their content. */
  readonly saved: Volume;
}

export interface Rollback extends Replacement, CopyOptions {
  /** The name of a snapshot of this volume, or a function that lends a snapshot of another worker. */
  readonly snapshot: string | (<T>(use: (source: SnapshotSource) => Promise<T>) => Promise<T>);
  /** The disks of the snapshot, if they are known. */
  readonly saved: Volume | undefined;
  /** The size of the snapshot, if its file is longer. */
  readonly savedBytes?: number | undefined;
}

/** The complete content of an incoming volume, for `replace` of a store in the same pool. */
export type ArrivedVolume =
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "held"; readonly volume: PointInTimeView };

/** A volume that a restore, a clone or an import fills. It must be closed. */
export interface VolumeDraft {
  readonly bytes: number;
  /** True if the volume had its content from the beginning. */
  readonly isFilled: boolean;
  write(chunk: DiskChunk): Promise<void>;
  /** Makes this the durable volume of its VM. `chunks` is the number of chunks that were sent. May be repeated. */
  complete(chunks: number): Promise<void>;
  /** Instead of `complete`: calls `take`, which gives the content to an existing VM. */
  handOver(chunks: number, take: (arrived: ArrivedVolume) => Promise<void>): Promise<void>;
  /** Deletes the complete volume, because its VM was not created. */
  withdraw(): Promise<void>;
  /** Deletes what has arrived, unless it is complete. */
  close(): Promise<void>;
}

export interface VolumeStore {
  /** Whether other workers reach the same volume. */
  readonly isInCeph: boolean;

  exists(): Promise<boolean>;
  /** In bytes. Also while a guest runs. */
  size(): Promise<number>;
  /** Returns what is wrong with a volume that should exist, or null. `isWritten`: a guest may write it now. */
  inspect(isWritten?: boolean): Promise<Damage | null>;
  /** Creates the volume with this disk as its first one, unless it exists. `fit` must follow. */
  makeFromImage(layout: Volume, image: ImageDisk): Promise<void>;
  /**
   * Creates an empty volume unless one exists, and prepares it durably for a guest: relocates and enlarges its disks,
   * writes the first UEFI variables, and frees unused ranges. May end at any step and be repeated.
   */
  fit(layout: Volume & PcSettings): Promise<void>;
  /** Only of a store that keeps its layout: throws unless it may be used with these disks. Also while a guest runs. */
  requireLayout?(layout: Volume): Promise<void>;
  /** Reads a small range, such as the record of the TPM, also while a guest runs. Behind the end are zeros. */
  read(position: number, length: number): Promise<Buffer>;
  /** Writes a small range durably. */
  write(position: number, data: Uint8Array): Promise<void>;
  /** Enlarges the volume, also while a guest runs. It never shrinks. */
  grow(bytes: number): Promise<void>;
  /** Frees the ranges of deleted disks while a guest runs. A store that cannot do that leaves them to `fit`. */
  freeUnused(layout: Volume, beforeChange: () => Promise<void>): Promise<void>;
  /** Deletes the volume and its snapshots. Does nothing if there are none. */
  remove(): Promise<void>;

  /** Lets the QEMU of the run directory open `blockNode`. The volume exists, and the directory has its user. */
  grantAccess(): Promise<void>;
  /** Returns the options of QEMU's protocol node, without a name. Its paths are relative to the run directory. */
  blockNode(): object;

  /** Opens a point-in-time view of the volume of a stopped VM. `isInUse` returns whether the VM runs now. */
  openView(isInUse: () => boolean, tracking?: WriteTracking): Promise<PointInTimeView>;
  /** Opens a view of a running VM's volume. Returns null if the storage cannot do that, so that the driver must. */
  openRunningView(atPoint: AtPoint): Promise<PointInTimeView | null>;
  /** Removes the views that a crashed daemon has left. May be called while a guest runs. */
  releaseFormerViews(): Promise<void>;

  /** Sorted by name. This and the next three also work while a guest runs. */
  listSnapshots(): Promise<readonly VolumeSnapshot[]>;
  /** Keeps a view of this volume, which has the disks `layout`, as a snapshot. The caller releases the view. */
  createSnapshot(
    name: string,
    view: PointInTimeView,
    options: CopyOptions & { readonly layout: Volume },
  ): Promise<void>;
  openSnapshotView(name: string): Promise<PointInTimeView>;
  /** With `createdMs`, a snapshot of another time is not deleted. */
  removeSnapshot(name: string, createdMs?: number): Promise<void>;
  /** Returns the names of newer disks that may lack data, because the volume was damaged. */
  rollBack(rollback: Rollback): Promise<readonly string[]>;

  /** Begins a volume that does not exist yet. Throws `DISK_FULL` if it is known not to fit. */
  receive(wanted: NewVolume): Promise<VolumeDraft>;
  /** Gives the volume the content of a draft, which has the disks `present`. Returns the same as `rollBack`. */
  replace(arrived: ArrivedVolume, restore: Restore, onBytes: CopyOptions["onBytes"]): Promise<readonly string[]>;
  /**
   * Makes a volume that no guest has used a durable copy of `source`, with its snapshots and their times. `source` has
   * the disks `layout`, and does not change meanwhile. After an error, the caller removes the copy.
   */
  copyFrom(source: VolumeStore, layout: Volume, options: CopyOptions): Promise<void>;
}
