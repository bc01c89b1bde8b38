/** Merges the pages of several shards into one page of a listing. */

import { pageOf, type KvPage } from "../../state-machine/state/query.ts";
import type { Freshness } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { positionText } from "./position.ts";
import type { GroupPage } from "./tree-questions.ts";

type Page = KvPage & { readonly freshness: Init<Freshness> };

/** `position`: where a watch continues the listing; empty without shards. */
export type Listed = Page & { readonly position: string };

export interface ShardPage extends GroupPage {
  readonly shard: number;
  /** For a page that has more: the last key that it covers, if that is not its last record. */
  readonly end?: string | undefined;
}

export function mergedListing(
  pages: readonly ShardPage[],
  { limit, bytes }: { readonly limit: number; readonly bytes: number },
): Listed {
  const indexOf = ({ freshness }: Page): number => freshness.appliedIndex ?? 0;
  const position = positionText(new Map(pages.map((page) => [page.shard, indexOf(page)])));
  const [first, second] = pages;
  if (first !== undefined && second === undefined) return { ...first, position: first.shard === 0 ? "" : position };
  // Stop at the earliest end of a truncated page. Beyond it, keys of that page's shard would be missing.
  const [end] = pages.flatMap((page) => (page.more ? (page.end ?? page.records.at(-1)?.key ?? []) : [])).sort();
  const all = pages.flatMap(({ records }) => records.filter(({ key }) => end === undefined || key <= end));
  const { records, more } = pageOf(
    all.sort((one, other) => (one.key < other.key ? -1 : 1)),
    limit,
    bytes,
  );
  const stale = pages.filter(({ freshness }) => freshness.stale === true);
  const lagMs = Math.max(...stale.map(({ freshness }) => freshness.lagMs ?? Infinity));
  const freshness = {
    nodeId: first?.freshness.nodeId ?? "",
    appliedIndex: Math.min(...pages.map(indexOf)),
    stale: stale.length > 0,
    lagMs: Number.isFinite(lagMs) ? lagMs : null,
  };
  return { records, more: more || end !== undefined, freshness, position };
}
