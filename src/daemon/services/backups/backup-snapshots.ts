/**
 * Opens snapshots of all groups that belong together, without holding any request.
 *
 *     shard-1   ──────●──────────────   A shard finishes a batch only after `meta` has decided it. So the snapshot of
 *     shard-2   ─────────●───────────   `meta`, which is the last, has each batch that any shard has written, with
 *     meta      ──○─────────────●──○─   its operations. The restore writes them where they are missing.
 *               before           check
 */

import { UserError } from "../../../base/errors.ts";
import { flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import {
  beforeSnapshots,
  hasLaterBatch,
  misfitSince,
  openShardsIn,
} from "../../../core/state-machine/merged-shards.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { shardName, type Layout } from "../../../core/state-machine/model/kv/shard-layout.ts";
import { getShard, holdersOf, layoutOf } from "../../../core/state-machine/state/shards.ts";
import type { GroupId } from "../../../core/raft/message.ts";
import type { Loop } from "../../../core/loops/loop.ts";
import type { AppliedState, Row, Storage } from "../../../log-store/storage.ts";
import type { PeerTransport } from "../../../transport/peers/transport.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { openRows } from "../../host/rows-on-disk.ts";
import type { ServiceParts } from "../service-parts.ts";

export interface SnapshotParts extends Pick<ServiceParts, "groupMember" | "requests" | "shards"> {
  readonly storage: Storage;
  readonly loop: Pick<Loop, "writeRowsNow">;
  readonly pullSnapshot: PeerTransport["pullSnapshot"];
}

export interface GroupSnapshot {
  readonly group: GroupId;
  readonly applied: AppliedState;
  /** Returns the next rows; none at the end. */
  next(): Promise<readonly Row[]>;
  close(): Promise<void>;
}

export interface Snapshots {
  /** Null: the cluster has not asked for shards. */
  readonly layout: Layout | null;
  /** By the number of the shard, so `meta` is the first. */
  readonly groups: readonly [GroupSnapshot, ...GroupSnapshot[]];
}

export interface Reading {
  readonly isConsistent: boolean;
  /** No attempt begins after this time of the monotonic clock. */
  readonly deadline: number;
  readonly signal: AbortSignal;
}

/** Time for the rows of a large state to reach the disk. The deadline of the client ends the wait earlier. */
const rowsMs = 600_000;
const pageBytes = 64 * 1024;
const pageRows = 1_000;
const answerMs = 3_000;
const retryMs = 100;

/** Retries until the snapshots of all groups are consistent with each other. The caller must close them. */
export async function openSnapshots(parts: SnapshotParts, reading: Reading): Promise<Snapshots> {
  for (;;) {
    const opened: GroupSnapshot[] = [];
    try {
      return await openOnce(parts, reading, opened);
    } catch (error) {
      await Promise.all(opened.map((snapshot) => snapshot.close()));
      const isOver = reading.signal.aborted || monotonicClock() + retryMs >= reading.deadline;
      if (isOver || !(error instanceof UserError) || error.code !== "NO_LEADER") throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

async function openOnce(parts: SnapshotParts, reading: Reading, opened: GroupSnapshot[]): Promise<Snapshots> {
  const { groupMember, requests } = parts;
  const before = beforeSnapshots(groupMember.state);
  const results = await Promise.allSettled(before.groups.map((group, at) => openShard(parts, at + 1, group, reading)));
  const shards = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  opened.push(...shards);
  for (const result of results) if (result.status === "rejected") throw result.reason;
  if (reading.isConsistent && shards.length > 0) await requests.linearize(answerTime(reading));
  const meta = await openHere(parts, groupMember.raft.group, groupMember.appliedIndex, reading);
  opened.push(meta);
  // The state is at least as new as the snapshot.
  const { state } = groupMember;
  const misfit = misfitSince(before, state);
  if (misfit !== null)
    throw new UserError("NO_LEADER", `the snapshots of the groups do not fit: ${misfit}`, { next: "Try again." });
  return { layout: state.layout.size === 0 ? null : layoutOf(state), groups: [meta, ...shards] };
}

const answerTime = ({ deadline }: Reading): number =>
  Math.max(retryMs, Math.min(answerMs, deadline - monotonicClock()));

/** Tries the members in order: this node first for a consistent read, then the highest applied index first. */
async function openShard(parts: SnapshotParts, shard: number, group: GroupId | null, reading: Reading) {
  const { groupMember, shards } = parts;
  const { self } = groupMember.raft;
  const record = getShard(groupMember.state, shard);
  if (group === null || record === undefined) throw unreadable(shard, "it is being recovered");
  let failure: unknown = "it has no members";
  const answers = holdersOf(record).map((member) =>
    shards.progressAt(member, group, reading.isConsistent, answerTime(reading)).then(
      ({ index }) => [{ member, index, rank: reading.isConsistent && member === self ? Infinity : index }],
      (error: unknown) => ((failure = error), []),
    ),
  );
  for (const { member, index } of (await Promise.all(answers)).flat().sort((one, other) => other.rank - one.rank)) {
    let snapshot: GroupSnapshot | undefined;
    try {
      snapshot = await (member === self ? openHere(parts, group, index, reading) : pull(parts, member, group, index));
      if (!reading.isConsistent) await requireKnown(parts, member, group, reading);
      return snapshot;
    } catch (error) {
      await snapshot?.close();
      failure = error;
    }
  }
  throw unreadable(shard, failure);
}

/** Throws if the shard is ahead of this node's `meta`. Without a quorum, nothing else rules that out. */
async function requireKnown({ groupMember, shards }: SnapshotParts, member: NodeId, group: GroupId, reading: Reading) {
  const { share } = await shards.progressAt(member, group, false, answerTime(reading));
  const { state, appliedIndex: lastIndex } = groupMember;
  if (hasLaterBatch({ state, lastIndex }, share) || openShardsIn(share) > layoutOf(state).count)
    throw new UserError("WRONG_STATE", "it has applied decisions of meta that this daemon lacks");
}

export function unreadable(shard: number, why: unknown): UserError {
  const group = shardName(shard);
  const reason = why instanceof Error ? why.message : String(why);
  return new UserError("NO_LEADER", `there is no backup, because ${group} cannot be read: ${reason}`, {
    group,
    next: sentences(
      "See `blixard cluster health`.",
      withFlags`With ${flag("stale")}, one member of each shard is enough.`,
    ),
  });
}

async function openHere({ storage, loop }: SnapshotParts, group: GroupId, index: number, { signal }: Reading) {
  const onDisk = { storage, writeRowsNow: () => loop.writeRowsNow(group) };
  const reader = await openRows(onDisk, group, index, rowsMs, signal);
  return { group, applied: reader.applied, next: () => reader.next(pageBytes), close: () => reader.close() };
}

/** Fetches a snapshot from a member. The first page fixes its index; the other pages are streamed on demand. */
async function pull(parts: SnapshotParts, member: NodeId, group: GroupId, index: number): Promise<GroupSnapshot> {
  let applied: AppliedState | null = null;
  const pages = (async function* (): AsyncGenerator<readonly Row[], undefined> {
    for await (const page of parts.pullSnapshot(member, group, index)) {
      if ((applied === null) === (page.applied === null))
        throw new UserError("UNREACHABLE", `node ${member} has lost its snapshot`);
      applied ??= page.applied;
      if (page.applied !== null) yield [];
      const packed = page.packed && parts.storage.openPacked(group, page.packed, page.checksum);
      const { length } = packed ?? page.rows;
      for (let from = 0; from < length; from += pageRows) {
        const to = Math.min(length, from + pageRows);
        yield packed?.rows(from, to) ?? page.rows.slice(from, to);
      }
    }
  })();
  await pages.next();
  if (applied === null) throw new UserError("UNREACHABLE", `node ${member} has sent no snapshot`);
  const close = async (): Promise<void> => void (await pages.return(undefined));
  return { group, applied, next: async () => (await pages.next()).value ?? [], close };
}
