/** `kv ls`: fetches all requested keys in pages. */

import type { Freshness, KvItem } from "../../../transport/messages.generated.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";

export interface KvListOptions {
  readonly prefix: string;
  readonly limit: number;
  readonly consistent: boolean;
  readonly maxAgeMs?: number;
}

export interface KvListing {
  readonly items: readonly KvItem[];
  /**
   * The freshness of the first page. A watch that begins at its index misses no change, also of keys on later pages.
   */
  readonly freshness: Freshness | null;
  /** With shards, the position at which a watch misses no change. Null without shards. */
  readonly position: string | null;
  /** Whether there are more keys. */
  readonly truncated: boolean;
  /** Advice how to get the other keys. Null if there are none. */
  readonly advice: string | null;
}

export async function listKeys(
  daemon: DaemonSession,
  { prefix, limit, consistent, maxAgeMs = 0 }: KvListOptions,
): Promise<KvListing> {
  const items: KvItem[] = [];
  let freshness: Freshness | null = null;
  let position: string | null = null;
  for (;;) {
    const after = items.at(-1)?.key ?? "";
    const page = await daemon.read((client, options) =>
      client.kv.list({ prefix, limit: limit - items.length, after, read: { consistent, maxAgeMs } }, options),
    );
    const first = page.items[0];
    if (after === "") {
      freshness = page.freshness;
      position = page.position || null;
    }
    // Another member of a shard may answer each page, and it may be further behind.
    if (position !== null && freshness !== null) {
      position = earlierOf(position, page.position);
      freshness = {
        ...freshness,
        appliedIndex: Math.min(freshness.appliedIndex, page.freshness?.appliedIndex ?? Infinity),
      };
    }
    items.push(...page.items);
    if (!page.truncated || first === undefined) return { items, freshness, position, truncated: false, advice: null };
    if (items.length >= limit)
      return {
        items,
        freshness,
        position,
        truncated: true,
        advice: "more keys follow: give a longer prefix, or a higher --limit",
      };
  }
}

/** Returns the lower index for each shard of `first`. A watch finds the shards that have taken keys since. */
function earlierOf(first: string, later: string): string {
  const pairsOf = (position: string) => position.split(",").map((pair) => pair.split(":") as [string, string]);
  const indexes = new Map(pairsOf(later));
  const pairs = pairsOf(first).map(([shard, index]) => `${shard}:${Math.min(+index, +(indexes.get(shard) ?? index))}`);
  return pairs.join(",");
}
