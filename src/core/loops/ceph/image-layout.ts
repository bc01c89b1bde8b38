/**
 * Keeps the layout of the disks with their image. It is noted before the image is changed for it, and the size of the
 * image says how far that change has come (`volume-layout.ts`). So a kill between any two steps loses nothing.
 */

import { UserError } from "../../../base/errors.ts";
import { continuesLayout, fitsSize, lacksDisk } from "../../state-machine/model/disks/layout-lineage.ts";
import { layoutOf } from "../../state-machine/model/disks/snapshot-layout.ts";
import type { Volume } from "../../state-machine/model/disks/volume-layout.ts";
import { type Task, wait } from "../task.ts";
import type { ImageSite, Notes } from "./ceph-port.ts";
import { readUndisturbed } from "./claims.ts";
import { layoutIn, layoutKey, layoutKeys } from "./image-notes.ts";

const mebibyte = 2 ** 20;

/** Must precede each use of the image with these disks. Throws `CONFLICT`, and changes nothing, if it has others. */
export function* keepLayout(site: ImageSite, volume: Volume): Task<void> {
  const { ceph } = site;
  const { notes, claim } = yield* readUndisturbed(site);
  if (notes === null) return;
  requireLayout(site, notes, volume);
  yield* requireSize(site, volume);
  const key = layoutKey(claim, volume);
  const text = JSON.stringify(layoutOf(volume));
  if (notes.get(key) === text) return;
  yield* wait(ceph.note(key, text));
  yield* readUndisturbed(site);
  for (const former of layoutKeys(notes)) if (former !== key) yield* wait(ceph.forget(former));
}

export function requireLayout({ ceph }: ImageSite, notes: Notes, volume: Volume): void {
  if (newerLayout(notes, volume, false) === null) return;
  throw new UserError("CONFLICT", `the image ${ceph.spec} has other disks than this operation expects`, {
    next: "Nothing was changed. Try again; `blixard vm status` shows the disks.",
  });
}

/**
 * Returns the layout recorded in the image, unless `known` equals it or derives from it. With `mayBeOlder`, `known` may
 * predate a disk of the image, so a disk that it lacks does not count as deleted.
 */
export function newerLayout(notes: Notes, known: Volume, mayBeOlder: boolean): Volume | null {
  const noted = layoutIn(notes);
  return noted === null || (continuesLayout(noted, known) && !(mayBeOlder && lacksDisk(noted, known))) ? null : noted;
}

/** Release 0.4.0 has noted no layout. If it has added or moved a disk, the image is larger than before. */
export function* requireSize({ ceph }: ImageSite, volume: Volume): Task<void> {
  const sizeMib = (yield* wait(ceph.size())) / mebibyte;
  if (fitsSize(volume, sizeMib)) return;
  const message = `the image ${ceph.spec} has ${sizeMib} MiB, which does not fit the layout of ${volume.diskMib} MiB that this cluster has for its disks, so it is left alone`;
  throw new UserError("CONFLICT", message, {
    next: "If the disks have changed after the backup of this cluster, restore a newer one, or save the image with `rbd export`. If `rbd resize` has enlarged it, enlarge the last disk as much with `blixard vm resize`.",
  });
}
