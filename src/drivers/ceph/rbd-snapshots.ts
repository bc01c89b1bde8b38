/**
 * The RBD snapshots of an image. Each begins as a point-in-time view with a reserved temporary name. Its description is
 * then stored under its id, and it is renamed last. So a named snapshot never has a missing or stale description.
 */

import { randomUUID } from "node:crypto";

import { UserError } from "../../base/errors.ts";
import { parseObject } from "../../base/json.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { Holes } from "../../base/os/holes.ts";
import { chunkBytes, lengthOf, zeros } from "../disks/volumes/chunk-reader.ts";
import type { AtPoint, PointInTimeView } from "../disks/snapshots/point-in-time-view.ts";
import { parseDescription } from "../disks/snapshots/snapshot-description.ts";
import { existingSnapshot, missingSnapshot, type VolumeSnapshot } from "../disks/snapshots/volume-snapshots.ts";
import { ifRefused, isRefusal } from "./ceph-error.ts";
import type { ChunkSet } from "./chunk-set.ts";
import type { ContentSource } from "./content-copy.ts";
import { ImageReader } from "./image-reader.ts";
import type { ImageServerOptions } from "./image-server.ts";
import type { Notes, RbdImage, RbdSnapshot } from "./rbd-image.ts";

const viewPrefix = "hold.";
const notePrefix = "snapshot.";
/** The temporary snapshots that this daemon still uses. All others are leftovers. */
const openViews = new Set<string>();

type SnapshotNote = Omit<VolumeSnapshot, "name">;
type NewNote = Omit<SnapshotNote, "usedBytes">;

export interface ImagePointInTimeView extends PointInTimeView {
  /** Returns the content with the chunks that have data. */
  source(): Promise<ContentSource>;
}

export class RbdSnapshots {
  readonly #image: RbdImage;
  readonly #serverOptions: ImageServerOptions;

  constructor(image: RbdImage, serverOptions: ImageServerOptions) {
    this.#image = image;
    this.#serverOptions = serverOptions;
  }

  /** A snapshot that somebody has made with `rbd` has no note. It is not listed. */
  async list(): Promise<readonly VolumeSnapshot[]> {
    return (await this.#described()).map(({ snapshot }) => snapshot);
  }

  /** Takes a temporary snapshot when `atPoint` calls its argument. `release` removes it, unless `keep` was called. */
  async openView(
    atPoint: AtPoint = (capture) => capture(),
  ): Promise<ImagePointInTimeView & { keep(name: string, note: NewNote): Promise<void> }> {
    const name = viewPrefix + randomUUID();
    const discard = async (): Promise<void> => {
      if (!openViews.delete(name)) return;
      await this.#remove(name).catch(ignore("POOL_UNAVAILABLE")); // `removeFormerViews` tries again
    };
    openViews.add(name);
    try {
      await atPoint(async () => void (await this.#rbd("create", name, "--no-progress")));
      const found = (await this.#image.snapshots()).find((one) => one.name === name);
      if (found === undefined) throw endedView();
      const view = this.#reader(found, found.size);
      return {
        ...view,
        keep: (kept, note) => this.#keep(found, kept, note),
        keepAs: (kept, description) =>
          this.#keep(found, kept, { createdMs: Date.now(), bytes: found.size, description }),
        release: () => view.release().finally(discard),
      };
    } catch (error) {
      await discard();
      throw error;
    }
  }

  /** Makes the present content a snapshot. Its content is the first `bytes` of the image. */
  async take(name: string, note: NewNote): Promise<void> {
    const view = await this.openView();
    await view.keep(name, note).finally(() => view.release());
  }

  async open(name: string): Promise<ImagePointInTimeView> {
    const { found, snapshot } = await this.#existing(name);
    return this.#reader(found, snapshot.bytes);
  }

  async remove(name: string, createdMs?: number): Promise<void> {
    const { found } = await this.#existing(name, createdMs);
    await this.#remove(name);
    await this.#image.forget(notePrefix + found.id);
  }

  /** Removes the temporary snapshots that this daemon does not use. Only the worker of the VM calls this. */
  async removeFormerViews(): Promise<void> {
    for (const { id, name } of await this.#image.snapshots()) {
      if (!name.startsWith(viewPrefix) || openViews.has(name)) continue;
      if (await this.#remove(name)) await this.#image.forget(notePrefix + id);
    }
  }

  async #keep(view: RbdSnapshot, name: string, note: NewNote): Promise<void> {
    const usedBytes = (await this.#image.chunks({ snapshot: view.name })).size * chunkBytes;
    await this.#image.note(notePrefix + view.id, JSON.stringify({ ...note, usedBytes } satisfies SnapshotNote));
    try {
      await this.#rbd("rename", view.name, `${this.#image.spec}@${name}`);
    } catch (error) {
      if (!isRefusal(error, "EEXIST")) throw error;
      await this.#image.forget(notePrefix + view.id);
      throw existingSnapshot(name);
    }
    openViews.delete(view.name);
  }

  #reader({ id, name }: RbdSnapshot, bytes: number): ImagePointInTimeView {
    const reader = new ImageReader(this.#image, this.#serverOptions, name);
    const chunk = Buffer.alloc(chunkBytes);
    let data: Promise<ChunkSet> | undefined;
    let holes: Holes | undefined;
    const chunks = (): Promise<ChunkSet> => (data ??= this.#image.chunks({ snapshot: name }));
    const read: PointInTimeView["read"] = async (chunkIndex, total) => {
      const length = lengthOf(chunkIndex, total);
      holes ??= (await chunks()).holes();
      if (await holes.cover(chunkIndex * chunkBytes, length)) return zeros.subarray(0, length);
      return chunk.fill(0, await reader.read(chunk, chunkIndex * chunkBytes)).subarray(0, length);
    };
    return {
      bytes,
      read,
      nextData: async (chunkIndex) => (await chunks()).next(chunkIndex),
      source: async () => ({ bytes, read, data: await chunks() }),
      // A snapshot that was removed may read as zeros. Ids are never used twice.
      check: async () => {
        if (!(await this.#image.snapshots()).some((one) => one.id === id)) throw endedView();
      },
      release: () => reader.close(),
    };
  }

  async #existing(name: string, createdMs?: number) {
    const one = (await this.#described()).find(({ snapshot }) => snapshot.name === name);
    if (one === undefined || (createdMs ?? one.snapshot.createdMs) !== one.snapshot.createdMs)
      throw missingSnapshot(name);
    return one;
  }

  async #described(): Promise<readonly { readonly found: RbdSnapshot; readonly snapshot: VolumeSnapshot }[]> {
    // List the snapshots before reading their metadata, which is written before a snapshot gets its name.
    const named = (await this.#image.snapshots()).filter(({ name }) => !name.startsWith(viewPrefix));
    const notes = named.length === 0 ? null : await this.#image.notes();
    return named
      .sort((one, other) => (one.name < other.name ? -1 : 1))
      .flatMap((found) => {
        const snapshot = snapshotOf(found, notes);
        return snapshot === null ? [] : [{ found, snapshot }];
      });
  }

  /** Returns false if it does not exist. */
  async #remove(name: string): Promise<boolean> {
    return (await this.#rbd("rm", name, "--no-progress").catch(ifRefused("ENOENT"))) !== undefined;
  }

  #rbd(verb: string, name: string, more: string): Promise<string> {
    return this.#image.ceph.rbd(["snap", verb, `${this.#image.spec}@${name}`, more]);
  }
}

/** If the metadata is damaged, the snapshot loses only its creation time and disk layout. */
function snapshotOf({ id, name, size }: RbdSnapshot, notes: Notes | null): VolumeSnapshot | null {
  const text = notes?.get(notePrefix + id);
  if (text === undefined) return null;
  const note: Partial<Record<keyof SnapshotNote, unknown>> = parseObject(text) ?? {};
  const count = (value: unknown, otherwise: number): number =>
    typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : otherwise;
  const description = parseDescription(JSON.stringify(note.description ?? null));
  return {
    name,
    createdMs: count(note.createdMs, 0),
    bytes: Math.min(size, count(note.bytes, size)),
    usedBytes: count(note.usedBytes, size),
    ...(description && { description }),
  };
}

function endedView(): UserError {
  return new UserError("CONFLICT", "the snapshot in Ceph was removed while the disk was read", {
    next: "Run the command again.",
  });
}
