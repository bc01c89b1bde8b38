/** What `own-stamps.ts` and `copy-stamps.ts` need from a worker's machine, and what they say to each other. */

import type { Damage, DamageEffects } from "../state-machine/model/disks/damage-record.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import type {
  LastWrite,
  Sample,
  StampedFile,
  StampNote,
  StampVerdict,
} from "../state-machine/model/disks/stamp-note.ts";
import type { Stamp, StampReport } from "../state-machine/model/disks/stamp-record.ts";
import type { CopyRecord } from "../state-machine/model/disks/volume-record.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { Pending } from "./ports.ts";

export interface GivenStamp {
  readonly stamp: Stamp;
  /** No guest writes the volume any more. */
  readonly seals?: true | undefined;
  /** A comparison has shown that the two files are equal. */
  readonly isCompared?: true | undefined;
  /** The latest stamp that the copy has confirmed. */
  readonly confirmed?: Stamp | undefined;
}

export type StampQuestion =
  | { readonly kind: "show" }
  /** To the replica: take this stamp durably, unless the file is not the recorded one. */
  | ({ readonly kind: "take" } & GivenStamp)
  /** To the replica: a comparison has confirmed the doubt about its file. */
  | { readonly kind: "distrust" }
  /** To the owner: check the file as before a start. This may take as long as a comparison. */
  | { readonly kind: "verify" };

export interface StampAnswer {
  /** `damaged`: the file is missing, truncated or unreadable. */
  readonly verdict: StampVerdict | "damaged";
  readonly stamp?: Stamp | undefined;
  /** Only in the answer of a replica to `show`. */
  readonly lastWrite?: LastWrite | undefined;
}

/** Each result fails with a `UserError` if a disk, a worker or the quorum does. */
export interface StampPorts {
  readonly self: NodeId;
  state(): ReplicatedState;
  /** The end of the log that this daemon has found at its start. */
  readonly restoredIndex: number;
  /** See `core/raft/forgotten.ts`. */
  lastingIndex(): number;
  /** For people: where the file is. */
  pathOf(uuid: string): string;
  /** Gives null if the file is missing, truncated or unreadable. */
  read(uuid: string): Pending<StampedFile | null>;
  /** Replaces the note atomically and durably. */
  write(uuid: string, note: StampNote): Pending<void>;
  /** Ends the links that write the file, and makes it durable, including its mtime. */
  settle(uuid: string): Pending<void>;
  /** Makes the file a snapshot whose name begins with `prefix`, unless it is one. */
  keep(uuid: string, prefix: string): Pending<unknown>;
  /** The next resync must not rely on the changes that the owner knows. */
  forgetBase(uuid: string): Pending<void>;
  /** Compares the file here with the copy. No guest writes them. */
  isEqual(copy: CopyRecord): Pending<boolean>;
  /** Like `isEqual`, for a few chunks, so it takes about the same time for each size. */
  sample(copy: CopyRecord): Pending<Sample>;
  ask(node: NodeId, uuid: string, question: StampQuestion): Pending<StampAnswer>;
  /** These three end when this node has applied the entry, or all earlier ones. */
  report(uuid: string, damage: Damage, effects: DamageEffects): Pending<void>;
  record(uuid: string, report: StampReport): Pending<void>;
  catchUp(): Pending<void>;
}
