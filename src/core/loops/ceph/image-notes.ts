/**
 * The metadata of an image. A daemon may freeze and send a request an hour later, so each fact has a key of its own:
 *
 *     writer.ADDRESS           a process that may write it; the value is the epoch of its cluster, in 0.4.0 `yes`
 *     copy.NUMBER              a writer replaces the content; the value names the snapshot with the former one
 *     done.NUMBER              that writer has finished
 *     claim.NUMBER.EPOCH       a cluster uses it after this `pool confirm`; copies up to the value do not count
 *     layout.CLAIM.MIB.DISKS   the ranges of the disks, noted before the image gets them
 *
 * `drivers/ceph/rbd-image.ts` has the other keys. The QEMU of the image can change them all, so any value may be
 * damaged.
 */

import { parseJson } from "../../../base/json.ts";
import { isVolumeLayout } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { layoutOf } from "../../state-machine/model/disks/snapshot-layout.ts";
import { disksOf, type Volume } from "../../state-machine/model/disks/volume-layout.ts";
import type { Notes } from "./ceph-port.ts";
import { type Claim, latestClaim } from "./pool-notes.ts";

export const writerKey = (address: string): string => `writer.${address}`;
export const claimKey = ({ number, epoch }: Claim): string => `claim.${number}.${epoch}`;

export function layoutKey(claim: Claim | null, layout: Volume): string {
  return `layout.${claim?.number ?? 0}.${layout.diskMib}.${disksOf(layout).length}`;
}

/** Skips addresses whose nonce is 0 or missing, because they name a whole machine. */
export function writersIn(notes: Notes): readonly string[] {
  const found = matching(notes, /^writer\.((?:[\w.-]{1,80}|\[[\da-f:.]{1,80}\]):\d{1,5}\/[1-9]\d{0,19})$/);
  return found.map(([, address = ""]) => address).sort();
}

export function isWriterOfEpoch(notes: Notes, address: string, epoch: number): boolean {
  return notes.get(writerKey(address)) === String(epoch);
}

export function claimIn(notes: Notes): Claim | null {
  const found = matching(notes, claimPattern);
  return latestClaim(found.map(([, number, epoch]) => ({ number: Number(number), epoch: Number(epoch) })));
}

/** Replacements have their own counter, because a recovered cluster reuses log indexes. */
export function nextCopyNumber(notes: Notes): number {
  return Math.max(latestCopy(notes), closedCopies(notes)) + 1;
}

/** Returns the snapshot to copy back if the latest replacement is unfinished. Earlier ones do not matter. */
export function openReplacement(notes: Notes): string | undefined {
  const latest = latestCopy(notes);
  return latest <= closedCopies(notes) || notes.has(`done.${latest}`) ? undefined : notes.get(`copy.${latest}`);
}

/** Returns the keys of all layouts, the oldest first. Within one claim, a volume only grows or loses disks. */
export function layoutKeys(notes: Notes): readonly string[] {
  const found = matching(notes, /^layout\.(\d{1,15})\.(\d{1,15})\.(\d{1,2})$/).map(([key, claim, mib, disks]) => ({
    key,
    claim: Number(claim),
    mib: Number(mib),
    disks: Number(disks),
  }));
  found.sort((one, other) => one.claim - other.claim || one.mib - other.mib || other.disks - one.disks);
  return found.map(({ key }) => key);
}

/** Returns null for an image of 0.4.0, and for a damaged note. */
export function layoutIn(notes: Notes): Volume | null {
  const layout = parseJson(notes.get(layoutKeys(notes).at(-1) ?? "") ?? "null");
  return isVolumeLayout(layout) === null ? layoutOf(layout as Volume) : null;
}

const claimPattern = /^claim\.(\d{1,15})\.(\d{1,15})$/;

function latestCopy(notes: Notes): number {
  return Math.max(0, ...matching(notes, /^copy\.(\d{1,15})$/).map(([, number]) => Number(number)));
}

function closedCopies(notes: Notes): number {
  const values = matching(notes, claimPattern).map(([key]) => Number(notes.get(key)));
  return Math.max(0, ...values.filter(Number.isSafeInteger));
}

function matching(notes: Notes, pattern: RegExp): readonly RegExpExecArray[] {
  return [...notes.keys()].map((key) => pattern.exec(key)).filter((found) => found !== null);
}
