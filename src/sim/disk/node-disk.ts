/** The interface between a simulated node and its disk. All implementations call back before virtual time continues. */

import type { LoadedRows } from "../../log-store/load.ts";
import type { GroupWrite, Row, StoredGroup } from "../../log-store/storage.ts";

/** The fate of an interrupted write. `torn`: a part of it reached the disk, which a restart must undo. */
export const writeFates = ["kept", "lost", "torn"] as const;
export type WriteFate = (typeof writeFates)[number];

/** The result of a restart. `damaged`: a checksum is wrong, so the node must not start. */
export type FoundOnDisk =
  | { readonly kind: "found"; readonly stored: StoredGroup | undefined }
  | { readonly kind: "damaged"; readonly what: string };

export interface NodeDisk {
  load(then: (found: FoundOnDisk) => void): void;
  /** Writes a transaction. `then` is called when it is durable. */
  commit(write: GroupWrite, then: () => void): void;
  /** Ends the process or the power while `writes` are in progress, in this order. Staged rows are lost. */
  crash(writes: readonly GroupWrite[], fate: WriteFate): void;
  /** Reports an error for `write`. The real storage stops the node; a planted bug may continue. */
  fail(write: GroupWrite, fate: WriteFate): void;
  /** Reads the durable state. It is undefined if there is none or if it is damaged. */
  readSnapshot(then: (snapshot: LoadedRows | undefined) => void): void;
  /** Stages the rows of a snapshot. A crash loses them. */
  stage(token: string, rows: readonly Row[], then: () => void): void;
  /** Flips one stored bit while the node is down. `lot` in [0, 1) selects the bit. */
  flipBit(lot: number): void;
  /** Deletes everything. */
  wipe(): void;
}
