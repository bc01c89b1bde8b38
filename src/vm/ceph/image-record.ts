/** What the cluster knows and notes about an image, as the work on the image needs it. */

import type { SharedVolumeRecord, TurnStep } from "../../machine/model/disks/shared-volume-record.ts";
import type { Volume } from "../../machine/model/disks/volume-layout.ts";

/** A result that comes later, and can be awaited. */
interface Pending<Value> {
  then(done: (value: Value) => void, failed: (error: unknown) => void): unknown;
}

/** The right to change the image, while all former writers are fenced. See `shell/volume-writers.ts`. */
export interface ImageTurn {
  admit(addresses: readonly string[]): Pending<void>;
  release(addresses: readonly string[], isOrderly: boolean): Pending<void>;
  commit(step: TurnStep): Pending<void>;
  end(): void;
}

/** The steps of `shell/ceph`. Each throws `CONFLICT` if another cluster has the pool. */
export interface ImageSteps {
  /** Also returns whether another cluster has used the image since the last turn of this one. */
  requireClaim(): Promise<{ readonly isUsedByOther: boolean }>;
  /** Precedes each use of the image with these disks. Also throws if it has others. */
  keepLayout(layout: Volume): Promise<void>;
  /** The last step before an admitted process may write. */
  noteWriters(addresses: readonly string[]): Promise<void>;
  /** Precedes the first write of a replacement. Returns the number for `noteDone`. */
  noteCopy(before: string): Promise<number>;
  noteDone(number: number): Promise<void>;
}

export interface ImageRecord extends ImageSteps {
  /** As this worker has applied it. Throws if the row is deleted. */
  row(): SharedVolumeRecord;
  /** Returns a text that changes with each admission of a writer, and never comes back. */
  stamp(): string;
  /** Throws unless this worker may now make a change that needs no turn, such as a snapshot. */
  requireRight(): void;
  /** Waits for the end of another turn of this worker. Fails while the VM runs. */
  begin(signal?: AbortSignal): Promise<ImageTurn>;
}
