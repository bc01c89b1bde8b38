/**
 * A watch of keys that are in shards. It has a cursor in each group that has such keys, and follows the keys when a
 * group gives them away. A shard continues the indexes of its parent, so inside one directory one index is enough.
 */

import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { isInOneDirectory, parentOf, shardsUnder } from "../../core/state-machine/model/kv/shard-layout.ts";
import type { KeyChange } from "../../core/state-machine/state/watch-cache.ts";
import { getShard, layoutOf, listShards, wantedLayout } from "../../core/state-machine/state/shards.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { Clock } from "../../core/loops/ports.ts";
import type { KeyGroups } from "../../core/loops/shards/key-groups.ts";
import { parsePosition, positionText } from "../../core/loops/shards/position.ts";
import { takesAll, type TreeAnswer, type TreeQuestion } from "../../core/loops/shards/tree-questions.ts";
import type { Task } from "../../core/loops/task.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { promiseOf } from "../host/task-promise.ts";

/** For each shard, the index after which changes are wanted. Null: from now on. */
export type Cursors = Map<number, number | null>;

/** The changes of one entry. Without changes it says that all before `position` have been sent. */
export interface Watched {
  readonly index: number;
  readonly position: string;
  readonly changes: readonly KeyChange[];
}

export interface ShardWatch {
  readonly keys: KeyGroups;
  readonly meta: () => ReplicatedState;
  readonly clock: Clock;
  readonly prefix: string;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** Time for the first answer of each shard, and for all answers if the watch does not follow. */
  readonly timeoutMs: number;
}

type Page = TreeAnswer<Extract<TreeQuestion, { kind: "changes" }>>;

const markerMs = 1_000;
const markerEntries = 4_096;

/** Returns whether the index or the position may be of a shard that this node does not know to be open. */
export function isAhead(meta: ReplicatedState, since: number | null, position: string): boolean {
  const { count } = layoutOf(meta);
  if (position !== "") return Math.max(...parsePosition(position).keys()) > count;
  return since !== null && count < 2 && wantedLayout(meta).count >= 2;
}

/** Returns where a watch begins. Throws if `since` or `position` cannot say that. */
export function firstCursors(meta: ReplicatedState, prefix: string, since: number | null, position: string): Cursors {
  const layout = layoutOf(meta);
  if (position !== "") return cursorsAt(meta, prefix, position);
  if (since === null) return new Map(shardsUnder(prefix, layout).map((shard) => [shard, null]));
  // Until the second shard took keys, all of them were in one group, so an index from that time is unambiguous.
  const dividedAt = getShard(meta, 2)?.indexes?.parted ?? Infinity;
  if (since > dividedAt && !isInOneDirectory(prefix, layout.depth)) {
    const message = `the keys under ${JSON.stringify(prefix)} are in several shards, and each has its own indexes`;
    throw new UserError("INVALID_ARGUMENT", message, {
      next: sentences(
        withFlags`Continue with ${flag("position")}, which every message and \`blixard kv ls --json\` have.`,
        "Or watch one directory, with a slash at its end.",
      ),
    });
  }
  // Begin at the group that owned the keys at index `since`.
  const passed = listShards(meta).filter(
    ({ shard, indexes }) => indexes !== undefined && indexes.parted <= since && takesAll(shard, prefix, layout.depth),
  );
  return new Map([[passed.at(-1)?.shard ?? 0, since]]);
}

/** Returns a cursor for each shard of the prefix. A shard that `position` lacks is read from its nearest ancestor. */
function cursorsAt(meta: ReplicatedState, prefix: string, position: string): Cursors {
  const indexes = parsePosition(position);
  const holderOf = (shard: number): number => (shard === 0 || indexes.has(shard) ? shard : holderOf(parentOf(shard)));
  const holders = shardsUnder(prefix, layoutOf(meta)).map(holderOf);
  // The last shard may be named while it is being founded.
  const isKnown = [...indexes.keys()].every((shard) => shard <= meta.shards.size);
  const isWide = !isInOneDirectory(prefix, wantedLayout(meta).depth);
  const founded = [...indexes.keys()].find((shard) => shard > layoutOf(meta).count);
  if (isKnown && founded !== undefined && takesAll(founded, prefix, wantedLayout(meta).depth))
    return new Map([[founded, indexes.get(founded) ?? 0]]);
  if (isKnown && holders.every((shard) => indexes.has(shard)))
    return new Map([...indexes].filter(([shard]) => holders.includes(shard) || (isWide && shard === founded)));
  throw new UserError(
    "INVALID_ARGUMENT",
    `the position ${position} does not fit the shards under ${JSON.stringify(prefix)}`,
    {
      next: "Give a position from a watch or a listing of these keys in this cluster.",
    },
  );
}

export async function* watchShards(watch: ShardWatch, cursors: Cursors): AsyncGenerator<Watched> {
  const { clock, follow, signal } = watch;
  const asked = new Map<number, Promise<readonly [number, Page]>>();
  /** Shards whose last page was complete, and those that have answered at all. */
  const caughtUp = new Set<number>();
  const answered = new Set<number>();
  let marked = { position: "", sum: sumOf(cursors), ms: -Infinity };
  while (!signal.aborted) {
    for (const [shard, after] of cursors) {
      if (asked.has(shard) || (caughtUp.has(shard) && !follow)) continue;
      const page = pageOf(watch, shard, after, caughtUp.has(shard), !answered.has(shard), marked.ms > -Infinity);
      const named = page.then((value) => [shard, value] as const);
      // Avoids an unhandled rejection if the request fails after the reader has gone.
      named.catch(reportedElsewhere);
      asked.set(shard, named);
    }
    const [shard, page] = await Promise.race(asked.values());
    asked.delete(shard);
    answered.add(shard);
    const after = cursors.get(shard) ?? null;
    for (const { index, changes } of page.entries)
      yield { index, changes, position: positionText(cursors.set(shard, index)) };
    advance(watch, cursors, shard, after, page);
    if (page.more) caughtUp.delete(shard);
    else caughtUp.add(shard);
    const position = positionText(cursors);
    const sum = sumOf(cursors);
    const isCurrent = [...cursors.keys()].every((one) => caughtUp.has(one));
    const isDue = isCurrent && position !== marked.position && (!follow || clock() - marked.ms >= markerMs);
    if (isDue || (marked.ms > -Infinity && sum - marked.sum >= markerEntries)) {
      yield { index: Math.max(...[...cursors.values()].map((index) => index ?? 0)), changes: [], position };
      marked = { position, sum, ms: clock() };
    }
    if (isCurrent && !follow) return;
  }
}

const sumOf = (cursors: Cursors): number => [...cursors.values()].reduce<number>((sum, index) => sum + (index ?? 0), 0);

/** Moves the cursor behind a page, and adds cursors for the shards that have taken watched keys by then. */
function advance(
  { meta, prefix }: ShardWatch,
  cursors: Cursors,
  shard: number,
  after: number | null,
  page: Page,
): void {
  const { depth } = wantedLayout(meta());
  cursors.set(shard, page.reached);
  for (const { shard: child, index } of page.gave) {
    if (index > page.reached || parentOf(child) !== shard) continue;
    if (takesAll(child, prefix, depth)) {
      cursors.delete(shard);
      cursors.set(child, after === null ? null : Math.max(after, index));
      return;
    }
    if (!isInOneDirectory(prefix, depth) && !cursors.has(child)) cursors.set(child, index);
  }
}

/** A watch that has begun waits for a shard as long as it takes. */
async function pageOf(
  { keys, meta, prefix, signal, timeoutMs }: ShardWatch,
  shard: number,
  cursor: number | null,
  mayWait: boolean,
  isFirst: boolean,
  hasBegun: boolean,
): Promise<Page> {
  const page = keys.persist(hasBegun ? Infinity : timeoutMs, function* (leftMs): Task<Page> {
    if (signal.aborted) return { entries: [], reached: cursor ?? 0, more: false, gave: [] };
    const { quiet = 0, opened = 0 } = getShard(meta(), shard)?.indexes ?? {};
    const after = cursor !== null && cursor >= quiet ? Math.max(cursor, opened) : cursor;
    const question = { kind: "changes", prefix, after, waitMs: mayWait ? markerMs : 0, isFirst } as const;
    return yield* keys.calls.attempt(shard, question, Math.min(leftMs, 2 * markerMs));
  });
  return promiseOf(page);
}
