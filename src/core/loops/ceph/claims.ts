/**
 * Decides between clusters that were recovered from one another, and so know the same images: the one that has
 * confirmed the pool last uses them (`spec/SharedVolumes.tla`). No log can say that, so Ceph does.
 *
 *     pool confirm:   note the claim ──────────────► read the metadata of the image ──► fence its writers
 *     any change:     note it in the metadata ─────► read the claims ─────────────────► write
 *
 * Whichever comes first, one of the two sees the other.
 */

import { UserError } from "../../../base/errors.ts";
import { unfencedWriters } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { type Task, wait } from "../task.ts";
import type { ImageSite, Notes, PoolPort } from "./ceph-port.ts";
import { claimIn, isWriterOfEpoch, nextCopyNumber, writerKey, writersIn } from "./image-notes.ts";
import { type Claim, claimNote, latestClaim, parsePoolNotes, type PoolNotes } from "./pool-notes.ts";

/** What Ceph says about an image that this cluster may use. */
export interface ClaimedImage {
  readonly pool: PoolNotes;
  /** Null if the image does not exist. */
  readonly notes: Notes | null;
  /** Null if no cluster has ever confirmed the pool. */
  readonly claim: Claim | null;
  /** Another cluster has used the image last, so the row may be outdated. */
  readonly isUsedByOther: boolean;
}

/** The claim number is at least the wall time, so it exceeds those in images even if the pool's metadata is lost. */
export function* claimPool(pool: PoolPort, epoch: number, wallMs: number): Task<void> {
  for (let own: string | null = null; ;) {
    const { claim } = parsePoolNotes(yield* wait(pool.list()));
    if (claim !== null && claimNote(claim) === own) return;
    own = claimNote({ number: Math.max((claim?.number ?? 0) + 1, Math.floor(wallMs)), epoch });
    yield* wait(pool.add(own));
  }
}

/** Returns whether another cluster than that of `epoch` has confirmed the pool last. */
export function* hasLostPool(pool: PoolPort, epoch: number): Task<boolean> {
  const { claim } = parsePoolNotes(yield* wait(pool.list()));
  return claim !== null && claim.epoch !== epoch;
}

export function* readPoolNotes({ ceph }: ImageSite): Task<PoolNotes> {
  return parsePoolNotes(yield* wait(ceph.pool.list()));
}

/** Throws `CONFLICT` if another cluster has confirmed the pool last. */
export function* readClaimed(site: ImageSite): Task<ClaimedImage> {
  const pool = yield* readPoolNotes(site);
  // A cluster that confirms between the two reads notes its claim in the image before any of its writers.
  const notes = yield* wait(site.ceph.ownNotes());
  const noted = notes === null ? null : claimIn(notes);
  const claim = latestClaim([pool.claim, noted]);
  if (claim !== null && claim.epoch !== site.epoch) throw displaced(site);
  return { pool, notes, claim, isUsedByOther: noted !== null && noted.epoch !== site.epoch };
}

/** Like `readClaimed`, but also throws if another cluster used the image last. The next fencing epoch clears that. */
export function* readUndisturbed(site: ImageSite): Task<ClaimedImage> {
  const claimed = yield* readClaimed(site);
  if (!claimed.isUsedByOther) return claimed;
  throw new UserError("CONFLICT", `another cluster has used the image ${site.ceph.spec} meanwhile`, {
    next: "The next start of the VM takes the image over.",
  });
}

/** The last step before an admitted process may write. After `CONFLICT`, it never may. Returns the metadata. */
export function* noteWriters(site: ImageSite, addresses: readonly string[]): Task<Notes | null> {
  for (const address of addresses) yield* wait(site.ceph.note(writerKey(address), String(site.epoch)));
  const { claim, notes } = yield* readUndisturbed(site);
  if (claim !== null || notes === null) return notes;
  // A cluster of 0.4.0 writes no claim, so only an unknown writer reveals such a cluster.
  const stranger = strangersIn(site, notes).find((address) => !isWriterOfEpoch(notes, address, site.epoch));
  if (stranger !== undefined) throw unknownWriter(site, stranger);
  return notes;
}

/** Precedes the first write of a replacement. Returns the number for `noteDone`. */
export function* noteCopy(site: ImageSite, before: string): Task<number> {
  const number = nextCopyNumber((yield* wait(site.ceph.ownNotes())) ?? new Map());
  // Confirm that this writer is still admitted. Only then was `number` read before any later writer began.
  yield* wait(site.catchUp());
  const row = site.state().cephVolumes.get(site.image);
  if (row?.replacing !== before || !unfencedWriters(row).some(({ node }) => node === site.self))
    throw new UserError("CONFLICT", `another operation has begun on the image ${site.ceph.spec}`);
  yield* readUndisturbed(site);
  yield* wait(site.ceph.note(`copy.${number}`, before));
  yield* readUndisturbed(site);
  return number;
}

export function noteDone({ ceph }: ImageSite, number: number): Task<void> {
  return wait(ceph.note(`done.${number}`, "yes"));
}

/** Returns the writers in the metadata that the row lacks. */
export function strangersIn({ state, image }: ImageSite, notes: Notes): readonly string[] {
  const known = state().cephVolumes.get(image)?.writers ?? [];
  return writersIn(notes).filter((address) => !known.some((writer) => writer.address === address));
}

export function unknownWriter({ ceph, pool }: ImageSite, address: string): UserError {
  const message = `the image ${ceph.spec} names the writer ${address}, which this cluster has not started`;
  return new UserError("CONFLICT", message, { next: takeoverAdvice(pool) });
}

function displaced({ pool }: ImageSite): UserError {
  const message = `another cluster has confirmed pool ${pool} last, so this one changes nothing there`;
  return new UserError("CONFLICT", message, { next: takeoverAdvice(pool) });
}

function takeoverAdvice(pool: string): string {
  return `If a recovered or restored cluster runs the VM, turn this one off. Otherwise take the disks over with \`blixard pool confirm ${pool}\`.`;
}
