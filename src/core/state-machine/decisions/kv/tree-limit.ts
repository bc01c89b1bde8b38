/** The limit for the size of the tree. The members of a group have its keys in memory, beside their VMs. */

import type { TreeLimitCommand } from "../../model/cluster/cluster-settings.ts";
import type { WorkerAnswered } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { levelOf, treeLimitLevel } from "../../model/level.ts";
import type { KvRecord } from "../../model/records.ts";
import { recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { kvCodec, mostBytesOf } from "../../tables/kv-row.ts";

const mebibyte = 2 ** 20;
const defaultLimitMib = 2_048;

/** Returns the limit in bytes; 0 if there is none. */
export function treeLimitOf(state: ReplicatedState): number {
  return (state.scalars.get("treeLimitMib") ?? (levelOf(state) < treeLimitLevel ? 0 : defaultLimitMib)) * mebibyte;
}

export function decideTreeLimit(state: ReplicatedState, { limitMib }: TreeLimitCommand): Decision {
  if (treeLimitOf(state) === limitMib * mebibyte) return accept({ changed: false } satisfies WorkerAnswered);
  const subject = limitMib === 0 ? "no limit for keys" : `${limitMib} MiB of keys`;
  return accept(
    { changed: true } satisfies WorkerAnswered,
    { table: "mark", key: "treeLimitMib", record: limitMib },
    recordEvent({ kind: "cluster", what: "wanted", subject, node: null, text: "" }),
  );
}

/** Returns whether the record certainly fits. This decodes no value, so nearly all writes need nothing more. */
export function isFarFromLimit(state: ReplicatedState, record: KvRecord | null): boolean {
  const limit = treeLimitOf(state);
  return record === null || limit === 0 || state.kv.bytes + mostBytesOf(record) <= limit;
}

/** Refuses changes that make the tree larger, and larger than its limit. Null deletes a key. */
export function excessOfTree(
  state: ReplicatedState,
  changes: Iterable<readonly [string, KvRecord | null]>,
): Refused | null {
  const limit = treeLimitOf(state);
  if (limit === 0) return null;
  const bytesOf = (record: KvRecord | null | undefined): number => (record == null ? 0 : kvCodec.bytesOf(record));
  let more = 0;
  for (const [key, record] of changes) more += bytesOf(record) - bytesOf(state.kv.get(key));
  const { bytes } = state.kv;
  return more > 0 && bytes + more > limit ? refuse("NO_CAPACITY", "tree-full", bytes, limit / mebibyte, more) : null;
}
