/** Compares the row of an image with what Ceph knows, before each fencing epoch. It changes nothing. */

import type { ImageSurvey } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { type Task, wait } from "../task.ts";
import type { ImageSite, Notes } from "./ceph-port.ts";
import { type ClaimedImage, readClaimed, strangersIn, unknownWriter } from "./claims.ts";
import { isLasting } from "./fence.ts";
import { newerLayout, requireSize } from "./image-layout.ts";
import { claimKey, isWriterOfEpoch, nextCopyNumber, openReplacement, writersIn } from "./image-notes.ts";
import { hasEnded } from "./pool-notes.ts";

type Found = ClaimedImage & { readonly notes: Notes };

/** Throws `CONFLICT` if this cluster must leave the image alone. */
export function* surveyImage(site: ImageSite): Task<ImageSurvey> {
  const { notes, ...claimed } = yield* readClaimed(site);
  if (notes === null) return { addresses: [] };
  const found = { ...claimed, notes };
  // This daemon may have been frozen. The cluster commits before it writes metadata, so catching up updates the row.
  if (strangersIn(site, notes).length > 0 || newerDisks(site, found) !== undefined) yield* wait(site.catchUp());
  const row = site.state().cephVolumes.get(site.image);
  const strangers = row?.isInDoubt === true ? [] : strangersIn(site, notes);
  if (found.claim === null) yield* requireHarmless(site, found, strangers);
  const disks = newerDisks(site, found);
  const used = disks?.layout ?? userOf(site)?.spec;
  if (used !== undefined) yield* requireSize(site, used);
  const replacing = openReplacement(notes);
  const isRowOutdated = found.isUsedByOther || (strangers.length > 0 && row?.replacing === undefined);
  const isOpen = (isRowOutdated ? replacing : row?.replacing) !== undefined;
  return {
    addresses: writersIn(notes),
    ...(replacing !== undefined && { replacing }),
    ...(disks !== undefined && { disks }),
    strangers,
    isRowOutdated,
    ...(row?.state !== "dropped" && missingClaim(found, isOpen)),
  };
}

function userOf({ state, image }: ImageSite) {
  const vm = getVmByUuid(state(), state().cephVolumes.get(image)?.uuid ?? "");
  return vm?.sharedImage === image ? vm : undefined;
}

function newerDisks(site: ImageSite, { notes, isUsedByOther }: Found): ImageSurvey["disks"] {
  const vm = userOf(site);
  if (vm === undefined) return undefined;
  const isInDoubt = site.state().cephVolumes.get(site.image)?.isInDoubt === true;
  const layout = newerLayout(notes, vm.spec, isInDoubt || isUsedByOther);
  return layout === null ? undefined : { layout, changedIndex: vm.changedIndex };
}

/**
 * Without a claim, this cluster has no right to fence the process of another one. It may fence a process that cannot
 * write any more, and one of its own whose note has come late.
 */
function* requireHarmless(site: ImageSite, { pool, notes }: Found, strangers: readonly string[]): Task<void> {
  const living = strangers.filter((address) => !hasEnded(pool, address));
  if (living.length === 0) return;
  const list = yield* wait(site.ceph.blocklist());
  const clients = yield* wait(site.ceph.clients());
  const isLate = (address: string) => isWriterOfEpoch(notes, address, site.epoch) && !clients.includes(address);
  const unknown = living.find((address) => !isLasting(list, address) && !isLate(address));
  if (unknown !== undefined) throw unknownWriter(site, unknown);
}

/**
 * Returns the claim to record in the image, if it is missing. A cluster that has lost the pool may still record one
 * replacement, which it never begins; the claim's value invalidates that record.
 */
function missingClaim({ claim, notes }: Found, isOpen: boolean): Pick<ImageSurvey, "claimNote"> {
  if (claim === null || notes.has(claimKey(claim))) return {};
  return { claimNote: { key: claimKey(claim), value: String(isOpen ? 0 : nextCopyNumber(notes)) } };
}
