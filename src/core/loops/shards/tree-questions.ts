/** What a member of a group answers about its keys, to its own daemon and to those that do not have the group. */

import { UserError } from "../../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import { reasonToWait } from "../../state-machine/decisions/kv/batch.ts";
import { readBlocker } from "../../state-machine/decisions/kv/share.ts";
import type { Envelope, Reply } from "../../state-machine/model/commands.ts";
import type { KvRecord, NodeId } from "../../state-machine/model/records.ts";
import { groupName, isInOneDirectory, shardOf, type Layout } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShareRecord } from "../../state-machine/model/kv/shard-record.ts";
import type { WatchCachePage } from "../../state-machine/state/watch-cache.ts";
import { kvGet, kvList, type KvPage } from "../../state-machine/state/query.ts";
import { findReply } from "../../state-machine/state/session.ts";
import { ownsKey, shareOf, type FinishedBatches } from "../../state-machine/state/shards.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import { phrase, phrasedError, textOf } from "../../state-machine/texts/wording.ts";
import type { GroupMember } from "../../member/group-member.ts";
import { requestPage, type RequestPage } from "../../member/request-page.ts";
import type { Freshness, Read } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { freshnessOf, mustAskLeader } from "../freshness.ts";
import { wait, type Task } from "../task.ts";
import type { Group } from "./local-groups.ts";

type Reading = { readonly read: Partial<Read> | null };

export interface Listing extends Reading {
  readonly prefix: string;
  readonly limit: number;
  readonly after: string;
  readonly bytes: number;
}

export interface GroupPage extends KvPage {
  readonly freshness: Init<Freshness>;
  /** Absent in a cluster without shards. */
  readonly finished?: FinishedBatches | undefined;
}

/** For each kind: what is asked, and the answer. */
interface Questions {
  submit: [{ readonly envelope: Envelope }, Reply];
  /** The reply that the session has. */
  reply: [{ readonly envelope: Envelope }, Reply | null];
  get: [Reading & { readonly key: string }, { readonly freshness: Init<Freshness>; readonly item: KvRecord | null }];
  /** The keys that the group has under `layout`. */
  list: [Listing & { readonly layout: Layout }, GroupPage];
  /** Waits up to `waitMs` for a change. `after` null: from the applied index on. */
  changes: [
    { readonly prefix: string; readonly after: number | null; readonly waitMs: number; readonly isFirst: boolean },
    WatchCachePage & { readonly gave: ShareRecord["gave"] },
  ];
  /** The next page of requests about keys. `mayOmit`: otherwise it throws `COMPACTED` if the log lacks some. */
  requests: [{ readonly after: number; readonly mayOmit: boolean }, RequestPage & { readonly more: boolean }];
  /** Returns the next leader, if it is known in time. */
  transfer: [{ readonly to: NodeId | null }, NodeId | null];
  /** Nothing but the index that comes with every answer. */
  index: [object, null];
}

export type TreeQuestion = { [Kind in keyof Questions]: { readonly kind: Kind } & Questions[Kind][0] }[keyof Questions];
export type TreeAnswer<Question extends TreeQuestion> = Questions[Question["kind"]][1];
type Asked<Kind> = Extract<TreeQuestion, { kind: Kind }>;

/** Limits of a page of changes: entries to search, and approximate size. A slow reader keeps one page in memory. */
export const pageEntries = 1_024;
export const pageBytes = 256 * 1024;

/**
 * Answers when the group has applied `atLeast`. Throws `CHANGE_PENDING` if the keys have left the group or stay
 * locked: then the question must be asked again.
 */
export function answerTree(group: Group, question: TreeQuestion, atLeast: number, timeoutMs: number): Task<unknown> {
  const deadline = group.clock() + timeoutMs;
  switch (question.kind) {
    case "submit":
      return submit(group, question.envelope, deadline);
    case "reply":
      return replyTo(group, question.envelope, timeoutMs);
    case "get":
      return get(group, question, atLeast, deadline);
    case "list":
      return list(group, question, atLeast, deadline);
    case "changes":
      return changes(group, question, atLeast, deadline);
    case "requests":
      return requestsAfter(group, question, atLeast, deadline);
    case "transfer":
      return transfer(group, question.to, deadline);
    case "index":
      return nothing();
  }
}

// oxlint-disable-next-line require-yield -- a task that does not wait
function* nothing(): Task<null> {
  return null;
}

const again = ({ id }: Group, why: string): UserError => new UserError("CHANGE_PENDING", why, { group: groupName(id) });

/** Waits until `obstacle` returns null. */
function* until(group: Group, deadline: number, obstacle: () => string | null): Task<void> {
  for (let why = obstacle(); why !== null; why = obstacle()) {
    if (group.clock() >= deadline) throw again(group, why);
    yield* wait(group.requests.nextChange(deadline - group.clock()));
  }
}

/** Waits for locked keys, and throws for moved ones, before it proposes a request that the log would refuse. */
function* submit(group: Group, envelope: Envelope, deadline: number): Task<Reply> {
  const { groupMember, requests } = group;
  const obstacle = (): string | null => {
    const { state } = groupMember;
    const blocker = state.share.size === 0 ? null : reasonToWait(state, envelope.command);
    if (blocker === null || findReply(state, envelope, 0) !== undefined) return null;
    const why = textOf(blocker.message, Infinity);
    if (blocker.message[0] === "key-moved") throw again(group, why);
    return why;
  };
  if (obstacle() !== null) yield* until(group, deadline, obstacle);
  const reply = yield* wait(requests.submit(envelope, deadline - group.clock()));
  if (!reply.ok && reply.code === "CHANGE_PENDING") throw again(group, reply.message);
  return reply;
}

function* replyTo({ groupMember, requests }: Group, envelope: Envelope, timeoutMs: number): Task<Reply | null> {
  yield* wait(requests.linearize(timeoutMs));
  return findReply(groupMember.state, envelope, groupMember.appliedIndex) ?? null;
}

const lacks =
  ({ groupMember }: Group, index: number) =>
  (): string | null =>
    groupMember.appliedIndex < index ? `node ${groupMember.raft.self} has not applied index ${index} yet` : null;

/**
 * Waits until the state may be read, and returns whether the read is consistent. It waits for locked keys, because
 * readers of another shard may already see their batch. Only the locks that exist now matter: later ones are of batches
 * that are decided after this read began.
 */
function* ready(
  group: Group,
  { read }: Reading,
  atLeast: number,
  deadline: number,
  keysIn: (state: ReplicatedState) => readonly string[],
): Task<boolean> {
  const { groupMember, requests } = group;
  const consistent = mustAskLeader(groupMember, read, group.clock);
  if (consistent) yield* wait(requests.linearize(deadline - group.clock()));
  if (groupMember.appliedIndex < atLeast) yield* until(group, deadline, lacks(group, atLeast));
  for (const [key, batch] of keysIn(groupMember.state).map((key) => [key, groupMember.state.locks.get(key)] as const)) {
    if (batch === undefined) continue;
    const why = textOf(["key-locked", key, batch], Infinity);
    const isLocked = (): boolean => readBlocker(groupMember.state, key, batch)?.message[0] === "key-locked";
    yield* until(group, deadline, () => (isLocked() ? why : null));
  }
  return consistent;
}

/** Records may decode their fields on demand, which JSON does not do. */
function plain({ key, value, version, createdIndex, changedIndex }: KvRecord): KvRecord {
  return { key, value, version, createdIndex, changedIndex };
}

function* get(group: Group, asked: Asked<"get">, atLeast: number, deadline: number) {
  const { key } = asked;
  const consistent = yield* ready(group, asked, atLeast, deadline, () => [key]);
  const { state } = group.groupMember;
  const moved = readBlocker(state, key);
  if (moved !== null) throw again(group, textOf(moved.message, Infinity));
  const item = kvGet(state, key);
  return {
    freshness: freshnessOf(group.groupMember, consistent, group.clock),
    item: item === undefined ? null : plain(item),
  };
}

function* list(group: Group, asked: Asked<"list">, atLeast: number, deadline: number) {
  const { prefix, limit, after, bytes, layout } = asked;
  const lockedIn = ({ locks }: ReplicatedState): readonly string[] =>
    locks.keys().filter((key) => key.startsWith(prefix));
  const consistent = yield* ready(group, asked, atLeast, deadline, lockedIn);
  const { state } = group.groupMember;
  const share = shareOf(state);
  const isNarrow = isInOneDirectory(prefix, share?.depth ?? 1);
  if (share !== undefined && (isNarrow ? !ownsKey(state, prefix) : share.count > layout.count))
    throw again(group, textOf(["key-moved", prefix], Infinity));
  // The group may still have keys that it has given away.
  const isOwn = share === undefined || isNarrow ? undefined : (key: string) => shardOf(key, layout) === share.shard;
  const { records, more } = kvList(state, prefix, limit, after === "" ? undefined : after, bytes, isOwn);
  const finished = share && { batchesUpTo: share.batchesUpTo, pending: share.pending };
  return {
    freshness: freshnessOf(group.groupMember, consistent, group.clock),
    records: records.map(plain),
    more,
    finished,
  };
}

function* changes(group: Group, asked: Asked<"changes">, atLeast: number, deadline: number) {
  const { groupMember, requests } = group;
  const { prefix, waitMs, isFirst } = asked;
  if (asked.after === null) yield* until(group, deadline, lacks(group, atLeast));
  let after = asked.after ?? groupMember.appliedIndex;
  const hasLeft = (): boolean => leftAt(groupMember.state, prefix) <= after;
  if (isFirst && after > groupMember.appliedIndex && !hasLeft()) {
    yield* wait(requests.linearize(deadline - group.clock()));
    if (after > groupMember.appliedIndex && !hasLeft()) throw notYet(groupMember, after);
  }
  const untilMs = group.clock() + waitMs;
  for (const began = after; ; yield* wait(requests.nextChange(untilMs - group.clock()))) {
    const gave = shareOf(groupMember.state)?.gave ?? [];
    if (hasLeft()) return { entries: [], reached: after, more: false, gave };
    if (after < groupMember.watchCache.floor) throw compactedChanges(groupMember, after);
    const { entries, reached, more } = groupMember.watchCache.after(after, prefix, pageEntries, pageBytes);
    const hasNews = entries.length > 0 || more || gave.some(({ index }) => began < index && index <= reached);
    if (hasNews || reached - began >= pageEntries || group.clock() >= untilMs) {
      const shown = entries.map(({ index, changes: all }) => ({
        index,
        changes: all.map((change) => ({ ...change, record: change.record && plain(change.record) })),
      }));
      return { entries: shown, reached, more, gave };
    }
    after = reached;
  }
}

function* requestsAfter(group: Group, { after, mayOmit }: Asked<"requests">, atLeast: number, deadline: number) {
  const { groupMember, requests } = group;
  yield* until(group, deadline, lacks(group, atLeast));
  if (after > groupMember.appliedIndex) yield* wait(requests.linearize(deadline - group.clock()));
  if (after > groupMember.appliedIndex) throw notYet(groupMember, after);
  const page = requestPage(groupMember, after, groupMember.appliedIndex);
  if (page.missingUpTo > 0 && !mayOmit) throw compacted(groupMember, "requests", after, page.missingUpTo, "");
  return { ...page, more: page.reached < groupMember.appliedIndex };
}

/** Waits until the new leader is known, because the former one reports only that it has stepped down. */
function* transfer(group: Group, to: NodeId | null, deadline: number): Task<NodeId | null> {
  const { groupMember, requests } = group;
  yield* wait(requests.transfer(to, deadline - group.clock()));
  const isKnown = (): boolean => groupMember.raft.leader !== null && (to === null || groupMember.raft.leader === to);
  while (!isKnown() && group.clock() < deadline) yield* wait(requests.nextChange(deadline - group.clock()));
  return isKnown() ? groupMember.raft.leader : null;
}

/** Returns the index at which the group gave away all keys with this prefix; Infinity if it has not. */
function leftAt(state: ReplicatedState, prefix: string): number {
  const share = shareOf(state);
  if (share === undefined) return Infinity;
  return share.gave.find(({ shard }) => takesAll(shard, prefix, share.depth))?.index ?? Infinity;
}

/** Returns whether this shard takes all keys with the prefix from its parent. */
export function takesAll(shard: number, prefix: string, depth: number): boolean {
  return shard === 1 || (isInOneDirectory(prefix, depth) && shardOf(prefix, { count: shard, depth }) === shard);
}

const detailsOf = ({ raft }: GroupMember) => ({ node: raft.self, group: groupName(raft.group) });

export function notYet(groupMember: GroupMember, since: number): UserError {
  return new UserError(
    "INVALID_ARGUMENT",
    `index ${since} does not exist yet: the last one is ${groupMember.appliedIndex}`,
    {
      ...detailsOf(groupMember),
      next: "Give the index of the last message that you have.",
    },
  );
}

export function compacted(
  groupMember: GroupMember,
  what: string,
  after: number,
  floor: number,
  instead: string,
): UserError {
  return phrasedError("COMPACTED", phrase("compacted", what, after, floor), {
    ...detailsOf(groupMember),
    next: sentences(
      either("Ask another member", withFlags`begin with ${flag("since")} ${floor} and miss the earlier ones`),
      instead,
    ),
  });
}

export function compactedChanges(groupMember: GroupMember, after: number): UserError {
  const instead = "Read the present keys and their index with `blixard kv ls --json`, then watch from that index.";
  return compacted(groupMember, "changes", after, groupMember.watchCache.floor, instead);
}
