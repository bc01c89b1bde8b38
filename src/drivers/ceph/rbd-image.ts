/**
 * The image of one VM in Ceph, with its namespace, its key and its metadata. Nothing here changes its content; only an
 * admitted process does that (`image-writer.ts`). Each request may be repeated.
 *
 * `core/loops/ceph/image-notes.ts` explains the metadata, whose keys begin with `blixard.`. These are not among them:
 *
 *     cluster        the id of the cluster that has made the image
 *     complete       its first content is durable
 *     snapshot.ID    time, size and disks of a snapshot (`rbd-snapshots.ts`)
 */

import { UserError } from "../../base/errors.ts";
import { CephError, ifAbsent, ifRefused, isRefusal } from "./ceph-error.ts";
import {
  blocklist,
  breakLock,
  type ImageName,
  imageSpec,
  locksOf,
  makeNamespace,
  metadataOf,
  readBlocklist,
  removeMetadata,
  removeNamespace,
  removeVmKey,
  setMetadata,
  unblock,
  type VmKey,
  vmKey,
  type Watcher,
  watchersOf,
} from "./ceph-operations.ts";
import type { CephRunner } from "./ceph-runner.ts";
import { ChunkSet } from "./chunk-set.ts";
import { PoolObject } from "./pool-object.ts";
import { removeFromTrash } from "./rbd-trash.ts";

const mebibyte = 1024 * 1024;
const features = ["layering", "exclusive-lock", "object-map", "fast-diff", "deep-flatten"];
const prefix = "blixard.";
/** For work that grows with the image. */
const unlimited = { timeoutMs: Infinity } as const;
/** The next attempt continues a deletion. So it has a limit, and one that hangs does not hold up all others. */
const deletionMs = 600_000;

/** The metadata of blixard, without the prefix of its keys. */
export type Notes = ReadonlyMap<string, string>;

/** An entry of `rbd snap ls`. */
export interface RbdSnapshot {
  readonly id: number;
  readonly name: string;
  readonly size: number;
}

export class RbdImage {
  readonly ceph: CephRunner;
  readonly name: ImageName;
  readonly pool: PoolObject;
  readonly #clusterId: string;
  #key: VmKey | null = null;

  constructor(ceph: CephRunner, name: ImageName, clusterId: string) {
    this.ceph = ceph;
    this.name = name;
    this.pool = new PoolObject(ceph, clusterId);
    this.#clusterId = clusterId;
  }

  /** POOL/NAMESPACE/IMAGE, as `rbd` takes it. */
  get spec(): string {
    return imageSpec(this.ceph, this.name);
  }

  /** Returns the key that opens only this image. */
  async key(): Promise<VmKey> {
    this.#key ??= await vmKey(this.ceph, this.name.namespace);
    return this.#key;
  }

  /** Returns null if Ceph says that the image does not exist. */
  async notes(): Promise<Notes | null> {
    const metadata = await metadataOf(this.ceph, this.name).catch(ifAbsent);
    if (metadata === undefined) return null;
    const own = Object.entries(metadata).filter(([key]) => key.startsWith(prefix));
    return new Map(own.map(([key, value]) => [key.slice(prefix.length), value]));
  }

  note(key: string, value: string): Promise<void> {
    return setMetadata(this.ceph, this.name, prefix + key, value);
  }

  forget(key: string): Promise<void> {
    return removeMetadata(this.ceph, this.name, prefix + key);
  }

  /** Throws if the image is not of this cluster. */
  async state(): Promise<"absent" | "incomplete" | "complete"> {
    const notes = await this.ownNotes();
    return notes === null ? "absent" : notes.has("complete") ? "complete" : "incomplete";
  }

  noteComplete(): Promise<void> {
    return this.note("complete", "yes");
  }

  /** Creates the image with the size 0, unless it exists. Throws if it is not of this cluster. */
  async create(): Promise<void> {
    await makeNamespace(this.ceph, this.name.namespace);
    const flags = features.flatMap((feature) => ["--image-feature", feature]);
    await this.ceph.rbd(["create", "--size", "0", ...flags, this.spec]).catch(ifRefused("EEXIST"));
    if ((await this.ownNotes())?.has("cluster") !== true) await this.note("cluster", this.#clusterId);
  }

  /** Like `notes`, but throws if the image is not of this cluster. */
  async ownNotes(): Promise<Notes | null> {
    const notes = await this.notes();
    if (notes !== null && !(await this.#isOwn(notes))) throw this.#foreign();
    return notes;
  }

  /** An empty image without a cluster id counts as ours: `create` may have been interrupted before it wrote the id. */
  async #isOwn(notes: Notes): Promise<boolean> {
    if (notes.has("cluster")) return notes.get("cluster") === this.#clusterId;
    const info = await this.#info();
    return info.size === 0 && info.snapshot_count === 0;
  }

  #foreign(): UserError {
    return new UserError(
      "CONFLICT",
      `the image ${this.spec} in Ceph was not made by this cluster, so it is left alone`,
      {
        next: `Find out whose it is with \`rbd image-meta list ${this.spec}\`.`,
      },
    );
  }

  #info(): Promise<{ readonly size: number; readonly snapshot_count: number }> {
    return this.ceph.rbdJson(["info", this.spec]);
  }

  async size(): Promise<number> {
    return (await this.#info()).size;
  }

  /** `rbd` refuses to shrink an image, so a late request does no harm. */
  async grow(bytes: number): Promise<void> {
    if ((await this.size()) >= bytes) return;
    await this.ceph.rbd(["resize", "--no-progress", "--size", `${Math.ceil(bytes / mebibyte)}M`, this.spec], unlimited);
  }

  /**
   * Returns the chunks of the image or of a `snapshot` that may have data; with `since`, those that may differ from
   * that snapshot. Ceph reads only its map of the objects for this.
   */
  async chunks({ snapshot, since }: { readonly snapshot?: string; readonly since?: string } = {}): Promise<ChunkSet> {
    const from = since === undefined ? [] : ["--from-snap", since];
    const spec = snapshot === undefined ? this.spec : `${this.spec}@${snapshot}`;
    const output = await this.ceph.rbd(["diff", "--whole-object", "--format", "json", ...from, spec], unlimited);
    const chunks = await ChunkSet.ofDiff(output);
    if (chunks !== null) return chunks;
    const message = `\`rbd diff\` has printed no list of extents for ${spec}`;
    throw new CephError("no-answer", null, message, "Check that ceph-common is of Ceph 16 or newer.");
  }

  async snapshots(): Promise<readonly RbdSnapshot[]> {
    return (await this.ceph.rbdJson<RbdSnapshot[]>(["snap", "ls", this.spec]).catch(ifAbsent)) ?? [];
  }

  watchers(): Promise<readonly Watcher[]> {
    return watchersOf(this.ceph, this.name);
  }

  async clients(): Promise<readonly string[]> {
    return (await this.watchers().catch(ifAbsent))?.map(({ address }) => address) ?? [];
  }

  blocklist(): ReturnType<typeof readBlocklist> {
    return readBlocklist(this.ceph);
  }

  block(address: string, seconds: number): Promise<void> {
    return blocklist(this.ceph, address, seconds);
  }

  unblock(address: string): Promise<boolean> {
    return unblock(this.ceph, address);
  }

  /** Breaks the locks of these clients, which must be blocklisted. Other locks stay. */
  async breakLocks(addresses: readonly string[]): Promise<void> {
    for (const lock of (await locksOf(this.ceph, this.name).catch(ifAbsent)) ?? [])
      if (addresses.includes(lock.address)) await breakLock(this.ceph, this.name, lock);
  }

  /**
   * Deletes the image with its snapshots, its namespace and its key. Throws `CONFLICT`, and deletes nothing, if the
   * image is not of this cluster. A namespace in which somebody has put another image stays. It resolves only
   * when the image is gone, also from Ceph's trash.
   */
  async remove(signal?: AbortSignal): Promise<void> {
    const options = { timeoutMs: deletionMs, signal };
    if ((await this.ownNotes()) !== null) await this.ceph.rbd(["snap", "purge", "--no-progress", this.spec], options);
    // An interrupted removal leaves an image that cannot be opened any more, and that this request completes.
    await this.ceph.rbd(["rm", "--no-progress", this.spec], options).catch(ifAbsent);
    this.#key = null;
    await removeVmKey(this.ceph, this.name.namespace);
    // Ceph removes only a namespace without images, which proves the deletion.
    await removeNamespace(this.ceph, this.name.namespace).catch(async (error: unknown) => {
      if (!isRefusal(error, "EBUSY")) throw error;
      await removeFromTrash(this.ceph, this.name, { key: `${prefix}cluster`, value: this.#clusterId }, options);
      await removeNamespace(this.ceph, this.name.namespace).catch(ifRefused("EBUSY"));
    });
  }
}
