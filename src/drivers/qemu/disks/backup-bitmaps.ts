/**
 * Knows which MiB of a volume the guest has written since a backup, so that the next backup reads only those.
 *
 *     add bitmap B ──► open the view for backup B ──► read bitmap A
 *
 * QEMU marks a write in all bitmaps on `top` when the write ends. Bitmap B is older than the point in time of backup B,
 * and is read after that of the next backup. So it has every write between them, and a few more. It is never cleared,
 * and its name has the random id of its backup: it cannot be taken for that of another one. Whatever changes the volume
 * without passing `top` must call `forget` before, while no backup runs.
 *
 * Bitmaps end with their QEMU. After an orderly stop or a live migration, the next one inherits their content:
 *
 *     the guest stands still for good ──► read the bitmaps ──► next QEMU: add bitmap S ──► its guest writes
 *
 * Inherited bitmaps are in a file, whose anchor is the random name of S. Together with S, they have every write since
 * their backup. So they are void in any other QEMU, and after `forget`.
 */

import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";

import { SerialQueue } from "../../../base/serial-queue.ts";
import { fallBack, ignore } from "../../../base/os/expected-errors.ts";
import { within } from "../../../base/time-limits.ts";
import {
  type AnchoredBitmaps,
  decodeBitmaps,
  encodeBitmaps,
  viewName,
  isOutdatedBy,
  type DirtyBitmaps,
  mostViews,
  presentStamp,
  readBitmaps,
  saveRestingBitmaps,
  settledStamp,
  withWrites,
  writeBitmaps,
} from "../../disks/snapshots/dirty-bitmaps.ts";
import { chunkBytes } from "../../disks/volumes/chunk-reader.ts";
import type { RunDir } from "../../driver.ts";
import type { PointInTimeView, BitmapTracker, WriteTracking } from "../../disks/snapshots/point-in-time-view.ts";
import { BitmapExport } from "./bitmap-export.ts";
import { blockNodes } from "./block-nodes.ts";
import { bitmapsOf } from "../links/changed-blocks.ts";
import { volumeNode } from "../qemu-arguments.ts";
import { isQmpError, type Qmp, QmpError } from "../qmp-commands.ts";
import { bypassNodes } from "./growing-volume.ts";

/** A backup's bitmap is named `backup:SERIES:ID`. The bitmaps of a replica have a slash (`changed-blocks.ts`). */
const prefix = "backup:";
/** These names cannot collide with a backup's bitmap, because no series has a dot in its name. */
const startPrefix = `${prefix}.start-`;
const movePrefix = `${prefix}.move-`;
/** This file exists, possibly without any bitmap, if the dirty bitmaps must outlive this QEMU. */
const inheritedFile = "inherited-marks.json";
const noBitmaps: AnchoredBitmaps = { anchor: "", bytes: 0, holds: new Map() };
/** How long a live migration waits for the bitmaps: before the memory is sent, and while the guest is suspended. */
const moveMs = { running: 30_000, suspended: 2_000 } as const;
/** More would not fit into a message. */
const mostMovedBytes = 3 * 1024 * 1024;

export class BackupBitmaps implements BitmapTracker {
  readonly #dir: RunDir;
  readonly #qmp: Qmp;
  readonly #export: BitmapExport;
  readonly #queue = new SerialQueue();

  constructor(dir: RunDir, qmp: Qmp) {
    this.#dir = dir;
    this.#qmp = qmp;
    this.#export = new BitmapExport(dir, qmp);
  }

  /** Whether the dirty bitmaps must outlive this QEMU. */
  get areLasting(): boolean {
    return existsSync(join(this.#dir.path, inheritedFile));
  }

  /** Resolves when QEMU's NBD server is free to export a point-in-time view. */
  settled(): Promise<void> {
    return this.#queue.settled();
  }

  /** Calls `openView`, and adds the changed chunks to the view. If QEMU refuses a step, the backup reads everything. */
  async track(tracking: WriteTracking, openView: () => Promise<PointInTimeView>): Promise<PointInTimeView> {
    const { series, since } = tracking;
    await this.#queue
      .run(() => this.#begin(tracking))
      .catch((error: unknown) => {
        if (!isQmpError(error, "refused")) throw error;
      });
    const view = await openView();
    if (since === "") return view;
    const read = () => this.#changesSince(viewName(series, since), view.bytes);
    const changed = await this.#queue.run(read).catch(ignore(QmpError));
    return changed === undefined ? view : { ...view, changed };
  }

  /** Throws unless all bitmaps are gone. */
  forget(): Promise<void> {
    return this.#queue.run(async () => {
      for (const name of await this.#names()) await this.#remove(name);
    });
  }

  /**
   * Inherits the dirty bitmaps that were saved while the VM was stopped. The guest need not wait: if the stamp is
   * unchanged after the new bitmap was added, nothing was written before. Never rejects.
   */
  inherit(bitmaps: AnchoredBitmaps): Promise<void> {
    const work = async (): Promise<void> => {
      const anchor = await this.#add(startPrefix + randomUUID());
      if ((await presentStamp(this.#dir)) !== bitmaps.anchor) await this.#remove(anchor);
      else await writeBitmaps(this.#dir, inheritedFile, { ...bitmaps, anchor });
    };
    return this.#queue.run(work).catch(ignore(QmpError, "disk-full"));
  }

  /** Saves the dirty bitmaps for the stopped VM. The guest must have shut down. Never rejects. */
  save(hasEnded: () => boolean): Promise<void> {
    const work = async (): Promise<void> => {
      // Take the stamp before reading the bitmaps, so that each write is in a bitmap or changes the stamp.
      const anchor = await settledStamp(this.#dir);
      await saveRestingBitmaps(this.#dir, { ...(await this.#collect()), anchor }, hasEnded);
    };
    return this.#queue.run(work).catch(ignore(QmpError, "disk-full"));
  }

  /** Reads all bitmaps while the guest runs. During its pause, only one bitmap with the later writes is read. */
  async depart(): Promise<() => Promise<Uint8Array>> {
    const none = new Uint8Array();
    const name = movePrefix + randomUUID();
    const readAll = async (): Promise<DirtyBitmaps> => {
      for (const former of await this.#names()) if (former.startsWith(movePrefix)) await this.#remove(former);
      await this.#add(name);
      return this.#collect();
    };
    const earlier = this.areLasting ? await this.#attempt(moveMs.running, readAll) : null;
    if (earlier === null) return async () => none;
    const complete = async (): Promise<Buffer> =>
      encodeBitmaps({ ...withWrites(earlier, await this.#export.read(name, earlier.bytes)), anchor: "" });
    return async () => {
      const encoded = await this.#attempt(moveMs.suspended, complete);
      return encoded !== null && encoded.length <= mostMovedBytes ? encoded : none;
    };
  }

  arrive(encoded: Uint8Array): Promise<void> {
    const work = async (): Promise<void> => {
      const bitmaps = await decodeBitmaps(encoded);
      if (bitmaps === null) return;
      await writeBitmaps(this.#dir, inheritedFile, { ...bitmaps, anchor: await this.#add(startPrefix + randomUUID()) });
    };
    return this.#queue.run(work).catch(ignore(QmpError, "disk-full"));
  }

  /** Returns null if the work fails or is late. */
  #attempt<T>(limitMs: number, work: () => Promise<T>): Promise<T | null> {
    const result = this.#queue.run(work).catch(fallBack(null, QmpError));
    return within(limitMs, result, null);
  }

  async #begin(tracking: WriteTracking): Promise<void> {
    const own = await this.#ownViews();
    const outdated = own.filter((name) => isOutdatedBy(tracking, name));
    for (const name of outdated) await this.#remove(prefix + name);
    if (tracking.lasts === true) await this.#prune(tracking);
    const nodes = await blockNodes(this.#qmp);
    if (!nodes.has(volumeNode) || bypassNodes.some((node) => nodes.has(node))) return;
    if (own.length - outdated.length >= mostViews) return;
    await this.#add(prefix + viewName(tracking.series, tracking.id));
  }

  /** Drops outdated inherited bitmaps. They are still correct, so a failure to rewrite the file is harmless. */
  async #prune(tracking: WriteTracking): Promise<void> {
    const inherited = await this.#inherited();
    const holds = new Map([...inherited.holds].filter(([name]) => !isOutdatedBy(tracking, name)));
    if (holds.size === 0 && inherited !== noBitmaps) await this.#remove(inherited.anchor);
    await writeBitmaps(this.#dir, inheritedFile, { ...inherited, holds }).catch(ignore("disk-full"));
  }

  async #changesSince(view: string, bytes: number): Promise<Uint8Array | undefined> {
    if ((await this.#ownViews()).includes(view)) return this.#export.read(prefix + view, bytes);
    return (await this.#inheritedUntilNow(bytes)).get(view);
  }

  /** Returns the dirty bitmaps of all backups, including the inherited ones. */
  async #collect(): Promise<DirtyBitmaps> {
    const bytes = (await blockNodes(this.#qmp)).get(volumeNode) ?? 0;
    const holds = new Map(await this.#inheritedUntilNow(bytes));
    for (const view of await this.#ownViews()) holds.set(view, await this.#export.read(prefix + view, bytes));
    return { bytes, holds };
  }

  async #inheritedUntilNow(bytes: number): Promise<DirtyBitmaps["holds"]> {
    const inherited = await this.#inherited();
    if (inherited.holds.size === 0 || inherited.bytes !== bytes) return noBitmaps.holds;
    return withWrites(inherited, await this.#export.read(inherited.anchor, bytes)).holds;
  }

  async #inherited(): Promise<AnchoredBitmaps> {
    const bitmaps = await readBitmaps(this.#dir, inheritedFile);
    return bitmaps !== null && (await this.#names()).includes(bitmaps.anchor) ? bitmaps : noBitmaps;
  }

  /** Returns the names of the point-in-time views that have a bitmap in this QEMU. */
  async #ownViews(): Promise<readonly string[]> {
    return (await this.#names()).map((name) => name.slice(prefix.length)).filter((name) => name.includes(":"));
  }

  async #names(): Promise<readonly string[]> {
    const bitmaps = await bitmapsOf(this.#qmp, volumeNode);
    return bitmaps.map(({ name = "" }) => name).filter((name) => name.startsWith(prefix));
  }

  /** Returns the name. */
  async #add(name: string): Promise<string> {
    await this.#qmp.must("block-dirty-bitmap-add", { node: volumeNode, name, granularity: chunkBytes });
    return name;
  }

  #remove(name: string): Promise<unknown> {
    return this.#qmp.must("block-dirty-bitmap-remove", { node: volumeNode, name });
  }
}
