/**
 * What the shells of this folder ask of Ceph. `test/system/drivers/ceph-contract.test.ts` compares the simulator's
 * answers with those of a real Ceph. Each request may be repeated. It fails with `POOL_UNAVAILABLE`, and may then still
 * take effect.
 */

import type { Name, NodeId } from "../../state-machine/model/records.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { Clock, Pending } from "../ports.ts";

/** The metadata of an image (`image-notes.ts`). */
export type Notes = ReadonlyMap<string, string>;

export interface Blocklist {
  /** When the blocklist last changed, by Ceph's clock. Each `block` updates it, even if the entry stays the same. */
  readonly changedMs: number;
  /** The end of each entry, by address. An entry counts until Ceph has removed it, which takes a few seconds more. */
  readonly untilMs: ReadonlyMap<string, number>;
}

/** A set of texts about all images of one cluster in one pool (`pool-notes.ts`). No VM can change it. */
export interface PoolPort {
  list(): Pending<readonly string[]>;
  add(note: string): Pending<void>;
  remove(note: string): Pending<void>;
}

export interface ImagePort {
  /** For messages. */
  readonly spec: string;
  readonly pool: PoolPort;
  /** Gives null if the image does not exist. */
  ownNotes(): Pending<Notes | null>;
  /** This and `forget` need the lock of the image, so they wait for a dead holder until `breakLocks`. */
  note(key: string, value: string): Pending<void>;
  forget(key: string): Pending<void>;
  /** In bytes. */
  size(): Pending<number>;
  /** The addresses of the clients that have the image or a snapshot open. A frozen one leaves after 30 s. */
  clients(): Pending<readonly string[]>;
  blocklist(): Pending<Blocklist>;
  /** If the address has an entry, this succeeds and changes nothing. */
  block(address: string, seconds: number): Pending<void>;
  /** Gives false if the key lacks this right. It also succeeds if there is no entry. */
  unblock(address: string): Pending<boolean>;
  /** Breaks only the locks of these clients. */
  breakLocks(addresses: readonly string[]): Pending<void>;
}

/** What a worker needs to operate on one image. */
export interface ImageSite {
  readonly ceph: ImagePort;
  /** The key of its row. */
  readonly image: string;
  readonly pool: Name;
  readonly self: NodeId;
  /** Tells this cluster from those that were recovered from the same one. */
  readonly epoch: number;
  readonly state: () => ReplicatedState;
  /** Waits until this node has applied everything that was committed before. */
  readonly catchUp: () => Pending<void>;
  readonly clock: Clock;
  readonly wallClock: Clock;
  /** Since when this daemon has waited for each unfinished renewal, by its note. */
  readonly awaitedRenewals: Map<string, number>;
}
