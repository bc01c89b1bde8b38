/**
 * Puts writers on Ceph's blocklist. Ceph keeps the first end of an entry, and still reports success. So each entry is
 * read back, and one that ends too early is renewed or awaited:
 *
 *     add ── read back ── too short ── note a renewal ── read again ── remove ── add ── forget the note
 *
 * Without its entry, a frozen process can write again. So nothing else may have the image open. And no fence counts
 * while a renewal is noted, because its worker may have frozen just before the removal.
 */

import { UserError } from "../../../base/errors.ts";
import { type CephVolumeRecord, unfencedWriters } from "../../state-machine/model/disks/ceph-volume-record.ts";
import { workerName } from "../../state-machine/state/query.ts";
import { type Task, tried, wait } from "../task.ts";
import type { Blocklist, ImageSite, Notes } from "./ceph-port.ts";
import { readClaimed, readPoolNotes } from "./claims.ts";
import { writerKey } from "./image-notes.ts";
import { endedNote, hasEnded, type PoolNotes, renewalNote } from "./pool-notes.ts";

const hourMs = 3_600_000;
/** Blocklist durations. An ended process may still have writes in flight; a frozen one may continue at any time. */
export const entryMs = { ended: hourMs, unknown: 10 * 365 * 24 * hourMs } as const;
/** `renew` sends its unblock request within this time after recording the renewal. The request has the same limit. */
const removalMs = 30_000;
export const renewalMs = 2 * removalMs;
/** Maximum number of old `ended` notes that one release deletes, because each costs a request. */
const mostForgotten = 4;

interface Fence {
  readonly addresses: readonly string[];
  /** Addresses that are probably blocklisted already. */
  readonly others: readonly string[];
  readonly mayRenew: boolean;
}

/** Returns when Ceph refuses all these clients for long enough, and their locks are broken. */
export function* fenceWriters(
  site: ImageSite,
  volume: CephVolumeRecord,
  addresses: readonly string[],
  others: readonly string[] = [],
): Task<void> {
  const { pool } = yield* readClaimed(site);
  const mayRenew = unfencedWriters(volume).every(({ address }) => addresses.includes(address));
  yield* enforce(site, pool, { addresses, others: others.filter((one) => !addresses.includes(one)), mayRenew });
}

/** For a process that has ended. `isOrderly`: it has closed the image, so no write of it is in flight. */
export function* releaseWriters(site: ImageSite, addresses: readonly string[], isOrderly: boolean): Task<void> {
  const { ceph, wallClock } = site;
  if (isOrderly) {
    for (const address of addresses) yield* wait(ceph.forget(writerKey(address)));
    return;
  }
  const { pool } = yield* readClaimed(site);
  // Record the exit in Ceph, in case this worker never reaches the log again. Otherwise the next owner would have to
  // wait for the short blocklist entry to expire.
  for (const address of addresses.filter((one) => !hasEnded(pool, one)))
    yield* wait(ceph.pool.add(endedNote(wallClock(), address)));
  const list = yield* enforce(site, yield* readPoolNotes(site), { addresses, others: [], mayRenew: false });
  const old = pool.ended.filter((one) => !list.untilMs.has(one.address) && one.timeMs < wallClock() - entryMs.ended);
  for (const { note } of old.slice(0, mostForgotten)) yield* tried(wait(ceph.pool.remove(note)));
}

/** Returns whether the address has an entry that outlasts any frozen process. */
export function isLasting(list: Blocklist, address: string): boolean {
  return leftMs(list, address) >= entryMs.unknown / 2;
}

function leftMs({ changedMs, untilMs }: Blocklist, address: string): number {
  return (untilMs.get(address) ?? -Infinity) - changedMs;
}

function* enforce(site: ImageSite, before: PoolNotes, fence: Fence): Task<Blocklist> {
  const { ceph } = site;
  const all = [...fence.addresses, ...fence.others];
  yield* forgetEndedRenewals(site, before, all);
  const list = yield* addEntries(site, before, fence);
  yield* wait(ceph.breakLocks(all.filter((address) => list.untilMs.has(address))));
  const notes = yield* wait(ceph.ownNotes());
  // Read after the blocklist: a renewal that begins later finds a lasting entry, and removes nothing.
  const pool = yield* readPoolNotes(site);
  const renewal = pool.renewals.find(({ address }) => all.includes(address));
  if (renewal !== undefined) throw openRenewal(site, renewal);
  const short = all.filter((address) => !isEnough(list, pool, notes, address));
  const [first] = short;
  if (first === undefined) {
    for (const key of all.map(writerKey)) if (notes?.has(key) === true) yield* wait(ceph.forget(key));
    return list;
  }
  const isAlone = fence.mayRenew && (yield* wait(ceph.clients())).every((client) => all.includes(client));
  if (!isAlone || hasEnded(pool, first)) throw shortEntry(site, list, first, false);
  for (const address of short) if (!(yield* renew(site, address))) throw shortEntry(site, list, address, true);
  return yield* enforce(site, pool, { addresses: [], others: all, mayRenew: false });
}

function* addEntries({ ceph }: ImageSite, pool: PoolNotes, { addresses, others }: Fence): Task<Blocklist> {
  function* add(added: readonly string[]): Task<Blocklist> {
    for (const address of added)
      yield* wait(ceph.block(address, (hasEnded(pool, address) ? entryMs.ended : entryMs.unknown) / 1_000));
    return yield* wait(ceph.blocklist());
  }
  const list = yield* add(addresses);
  // Add the entries that an admin has removed, or that have just expired.
  const absent = [...addresses, ...others].filter((address) => !list.untilMs.has(address));
  return absent.length === 0 ? list : yield* add(absent);
}

/**
 * Returns whether the address is blocklisted for long enough. For an ended process, one verification suffices; the
 * absence of its writer key in the metadata shows that this was done.
 */
function isEnough(list: Blocklist, pool: PoolNotes, notes: Notes | null, address: string): boolean {
  if (!hasEnded(pool, address)) return isLasting(list, address);
  return notes?.has(writerKey(address)) !== true || leftMs(list, address) >= entryMs.ended / 2;
}

/**
 * Replaces a short blocklist entry by a long one. Returns false if the key may not remove entries. After an error, the
 * renewal stays recorded, because the removal may still take effect.
 */
function* renew(site: ImageSite, address: string): Task<boolean> {
  const { ceph, clock } = site;
  const beganMs = clock();
  const note = renewalNote(site.wallClock(), site.self, address);
  yield* wait(ceph.pool.add(note));
  const list = yield* wait(ceph.blocklist());
  const isNeeded = !isLasting(list, address) && !hasEnded(yield* readPoolNotes(site), address);
  const isRefused = isNeeded && clock() - beganMs < removalMs && !(yield* wait(ceph.unblock(address)));
  if (!isRefused) yield* wait(ceph.block(address, entryMs.unknown / 1_000));
  yield* wait(ceph.pool.remove(note));
  return !isRefused;
}

/** Deletes the renewal notes of killed daemons. No unblock is pending once the worker was alive for `renewalMs`. */
function* forgetEndedRenewals(site: ImageSite, { renewals }: PoolNotes, addresses: readonly string[]): Task<void> {
  const { awaitedRenewals: awaited, clock } = site;
  for (const { note, node } of renewals.filter(({ address }) => addresses.includes(address))) {
    const sinceMs = mayBeFrozen(site, node) ? clock() : (awaited.get(note) ?? clock());
    awaited.set(note, sinceMs);
    if (clock() - sinceMs < renewalMs) continue;
    yield* wait(site.ceph.pool.remove(note));
    awaited.delete(note);
  }
}

function mayBeFrozen({ state, self }: ImageSite, node: string): boolean {
  const { workers, former, leases } = state();
  return node !== self && workers.has(node) && !former.has(node) && leases.get(node)?.held === false;
}

function openRenewal(site: ImageSite, { node, address }: PoolNotes["renewals"][number]): UserError {
  const worker = workerName(site.state(), node);
  const message = `worker ${worker} has not finished renewing the entry of the former writer ${address} on Ceph's blocklist`;
  const next = mayBeFrozen(site, node)
    ? `Start that worker again. If its machine is off for good, run \`blixard cluster remove ${worker}\`.`
    : "This ends by itself in about a minute.";
  return new UserError("POOL_UNAVAILABLE", message, { next });
}

function shortEntry({ ceph }: ImageSite, list: Blocklist, address: string, lacksRight: boolean): UserError {
  const minutes = Math.max(1, Math.ceil(leftMs(list, address) / 60_000));
  const message = `the former writer ${address} of ${ceph.spec} stays on Ceph's blocklist for only ${minutes} min, and Ceph does not extend an entry`;
  const sooner = ` To end the wait, run \`ceph osd blocklist rm ${address}\` on a Ceph node; the key of the pool may not.`;
  return new UserError("POOL_UNAVAILABLE", message, {
    next: `The worker adds the entry again when it has ended, and then goes on.${lacksRight ? sooner : ""}`,
  });
}
