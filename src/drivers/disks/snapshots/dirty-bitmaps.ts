/**
 * Stores the dirty bitmaps for backups ("marks") while no QEMU has them (`qemu/disks/backup-bitmaps.ts`). They are
 * complete up to their *anchor*, and invalid without it. Without valid bitmaps, a backup only has to compare hashes.
 *
 * For a stopped VM, the anchor is the stamp of the volume file, which each write, resize or replacement changes. Only a
 * power cut can keep a write and lose its stamp, so the bitmaps are removed durably before a guest or a replica server
 * writes. The stamp of an image in Ceph identifies the last admission of a writer.
 */

import type { BigIntStats } from "node:fs";
import { open, stat, unlink } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";

import { SerialQueues } from "../../../base/serial-queue.ts";
import { ignore, logUnexpected } from "../../../base/os/expected-errors.ts";
import { syncDirectory } from "../../../base/os/own-directory.ts";
import { chunkBytes } from "../volumes/chunk-reader.ts";
import type { RunDir } from "../../driver.ts";
import type { PointInTimeView, WriteTracking } from "./point-in-time-view.ts";
import { readJson, volumePath, writeJson } from "../../run-directory.ts";

export interface DirtyBitmaps {
  /** Size of the volume. */
  readonly bytes: number;
  /** By `viewName`, the oldest first: a bit for each chunk that may have been written since that view. */
  readonly holds: ReadonlyMap<string, Uint8Array>;
}

export interface AnchoredBitmaps extends DirtyBitmaps {
  readonly anchor: string;
}

/** Two for each schedule that a cluster can have, and for `vm backup`. */
export const mostViews = 66;

const restingFile = "resting-marks.json";
/** The steps in which file systems count the time of a file: ticks of the kernel, or whole seconds. */
const timeStepMs = { fine: 20, coarse: 2_000 } as const;
/** Serializes changes to `restingFile`, by run directory. */
const queues = new SerialQueues<string>();

export function viewName(series: string, id: string): string {
  return `${series}:${id}`;
}

/** A new backup outdates the other bitmaps of its series. That of its base stays, because the backup may fail. */
export function isOutdatedBy({ series, since }: WriteTracking, name: string): boolean {
  return name.startsWith(viewName(series, "")) && name !== viewName(series, since);
}

export function emptyBits(bytes: number): Buffer {
  return Buffer.alloc(Math.ceil(bytes / chunkBytes / 8));
}

/** Returns the bitmap of each view, merged with the later writes in `written`. */
export function withWrites({ bytes, holds }: DirtyBitmaps, written: Uint8Array): DirtyBitmaps {
  const joined = [...holds].map(([name, bits]) => [name, bits.map((byte, at) => byte | (written[at] ?? 0))] as const);
  return { bytes, holds: new Map(joined) };
}

/** The checksum of gzip protects the result. */
export function encodeBitmaps({ anchor, bytes, holds }: AnchoredBitmaps): Promise<Buffer> {
  const texts = [...holds].slice(-mostViews).map(([name, bits]) => [name, Buffer.from(bits).toString("base64")]);
  return promisify(gzip)(JSON.stringify({ anchor, bytes, holds: texts }), { level: 1 });
}

/** Returns null if the bitmaps are damaged. */
export async function decodeBitmaps(encoded: Uint8Array): Promise<AnchoredBitmaps | null> {
  type Stored = Omit<AnchoredBitmaps, "holds"> & { readonly holds: readonly (readonly [string, string])[] };
  try {
    const { anchor, bytes, holds: texts } = JSON.parse(String(await promisify(gunzip)(encoded))) as Stored;
    const holds = new Map(texts.map(([name, text]) => [name, Buffer.from(text, "base64")]));
    const { length } = emptyBits(bytes);
    return [...holds.values()].every((bits) => bits.length === length) ? { anchor, bytes, holds } : null;
  } catch {
    // The bytes are no compressed JSON of this shape.
    return null;
  }
}

export async function readBitmaps(dir: RunDir, file: string): Promise<AnchoredBitmaps | null> {
  const { marks } = (await readJson(dir, file)) ?? {};
  return typeof marks === "string" ? decodeBitmaps(Buffer.from(marks, "base64")) : null;
}

export async function writeBitmaps(dir: RunDir, file: string, bitmaps: AnchoredBitmaps): Promise<void> {
  await writeJson(dir, file, { marks: (await encodeBitmaps(bitmaps)).toString("base64") });
}

/** Makes the volume durable, and returns its stamp. Each write after the end of this call changes the stamp. */
export async function settledStamp(dir: RunDir): Promise<string> {
  const volume = await open(volumePath(dir), "r");
  const found = await volume
    .sync()
    .then(() => volume.stat({ bigint: true }))
    .finally(() => volume.close());
  await delay(timeStepMs[found.mtimeNs % 1_000_000_000n === 0n ? "coarse" : "fine"]);
  return stampText(found);
}

export async function presentStamp(dir: RunDir): Promise<string> {
  return stampText(await stat(volumePath(dir), { bigint: true }));
}

function stampText({ ino, size, mtimeNs }: BigIntStats): string {
  return `${ino} ${size} ${mtimeNs}`;
}

/** Stores bitmaps whose anchor is a stamp, unless the volume may have got another writer meanwhile. */
export function saveRestingBitmaps(dir: RunDir, bitmaps: AnchoredBitmaps, isInUse: () => boolean): Promise<void> {
  return queues.run(dir.path, async () => {
    if (!isInUse()) await writeBitmaps(dir, restingFile, bitmaps);
  });
}

/** Removes the stored bitmaps durably, and returns them. The caller must check their anchor. */
export function takeRestingBitmaps(dir: RunDir): Promise<AnchoredBitmaps | null> {
  return queues.run(dir.path, async () => {
    const bitmaps = await readBitmaps(dir, restingFile);
    try {
      await unlink(join(dir.path, restingFile));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
      throw error;
    }
    await syncDirectory(dir.path);
    return bitmaps;
  });
}

/** Must precede writes to the volume by anything but its guest. */
export async function dropRestingBitmaps(dir: RunDir): Promise<void> {
  await takeRestingBitmaps(dir);
}

/** Adds to the view of a stopped VM's volume the chunks changed since an earlier view, if known. Never rejects. */
export async function trackRestingVolume(
  dir: RunDir,
  view: PointInTimeView,
  tracking: WriteTracking,
  isInUse: () => boolean,
  anchorOf = (): Promise<string> => settledStamp(dir),
): Promise<PointInTimeView> {
  const { series, id, since } = tracking;
  const { bytes } = view;
  const track = async (): Promise<Uint8Array | undefined> => {
    const anchor = await anchorOf();
    await view.check(); // so the stamp is that of the held content
    const stored = await readBitmaps(dir, restingFile);
    const known = stored?.anchor === anchor && stored.bytes === bytes ? [...stored.holds] : [];
    const holds = new Map(known.filter(([name]) => !isOutdatedBy(tracking, name)));
    holds.set(viewName(series, id), emptyBits(bytes));
    if (!isInUse()) await writeBitmaps(dir, restingFile, { anchor, bytes, holds }).catch(ignore("disk-full"));
    return holds.get(viewName(series, since));
  };
  const changed = await queues.run(dir.path, track).catch(logUnexpected);
  return changed === undefined ? view : { ...view, changed };
}
