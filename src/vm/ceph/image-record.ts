/** The row of an image in the replicated state, as the work on the image needs it. */

import type { SharedVolumeRecord, TurnStep } from "../../machine/model/shared-volume-record.ts";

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

export interface ImageRecord {
  /** As this worker has applied it. Throws if the row is deleted. */
  row(): SharedVolumeRecord;
  /** Returns a text that changes with each admission of a writer, and never comes back. */
  stamp(): string;
  /** Throws unless this worker may now make a change that needs no turn, such as a snapshot. */
  requireRight(): void;
  /** Waits for the end of another turn of this worker. Fails while the VM runs. */
  begin(signal?: AbortSignal): Promise<ImageTurn>;
}
