/** The interface through which operations on an image read and update its record in the cluster. */

import type { CephVolumeRecord, FencedStep } from "../../core/state-machine/model/disks/ceph-volume-record.ts";
import type { Volume } from "../../core/state-machine/model/disks/volume-layout.ts";

/** A result that comes later, and can be awaited. */
interface Pending<Value> {
  then(done: (value: Value) => void, failed: (error: unknown) => void): unknown;
}

/** The right to change the image, while all former writers are fenced. See `core/loops/volume-writers.ts`. */
export interface ImageFencingEpoch {
  admit(addresses: readonly string[]): Pending<void>;
  release(addresses: readonly string[], isOrderly: boolean): Pending<void>;
  commit(step: FencedStep): Pending<void>;
  end(): void;
}

/** The steps of `core/loops/ceph`. Each throws `CONFLICT` if another cluster has the pool. */
export interface ImageSteps {
  /** Also returns whether another cluster has used the image since this cluster's last fencing epoch. */
  requireClaim(): Promise<{ readonly isUsedByOther: boolean }>;
  /** Must precede each use of the image with this layout. Also throws if the image has other disks. */
  keepLayout(layout: Volume): Promise<void>;
  /** The last step before an admitted process may write. */
  noteWriters(addresses: readonly string[]): Promise<void>;
  /** Precedes the first write of a replacement. Returns the number for `noteDone`. */
  noteCopy(before: string): Promise<number>;
  noteDone(number: number): Promise<void>;
}

export interface ImageRecord extends ImageSteps {
  /** Returns the row in this worker's applied state. Throws if the row is deleted. */
  row(): CephVolumeRecord;
  /** Returns a token that changes with each admission of a writer, and never repeats. */
  stamp(): string;
  /** Throws unless this worker may make a change that needs no fencing epoch, such as a snapshot. */
  requireRight(): void;
  /** Begins a fencing epoch, after this worker's previous one has ended. Fails while the VM runs. */
  begin(signal?: AbortSignal): Promise<ImageFencingEpoch>;
}
