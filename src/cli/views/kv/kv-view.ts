/** Records of the tree as answers. */

import { UserError } from "../../../base/errors.ts";
import type { KvGetResponse, KvItem, KvWriteResponse } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import type { KvListing } from "../../work/kv/kv-list.ts";
import { shortened } from "../../../client/values/printable.ts";
import { renderTable } from "../table.ts";

/** Shows one record. Only its value is printed on stdout, unchanged. */
export function kvItem(key: string, { item, freshness }: KvGetResponse): Answer {
  if (item === null) {
    throw new UserError("NOT_FOUND", `there is no key ${JSON.stringify(key)}`, {
      ...(freshness?.nodeId ? { node: freshness.nodeId } : {}),
      next: freshness?.stale
        ? "A read with --consistent asks for the latest state."
        : "See what is there with `blixard kv ls`.",
    });
  }
  return {
    json: { ...item, freshness: freshnessJson(freshness) },
    text: () => item.value,
    notes: freshnessNotes(freshness),
  };
}

export function kvList({ items, freshness, position, truncated, advice }: KvListing): Answer {
  return {
    json: { items, truncated, freshness: freshnessJson(freshness), ...(position && { position }) },
    notes: [...freshnessNotes(freshness), ...(advice === null ? [] : [advice])],
    text: (paint) =>
      items.length === 0
        ? null
        : renderTable<KvItem>(
            [
              { heading: "KEY", cell: ({ key }) => key },
              { heading: "VALUE", cell: ({ value }) => (value === "" ? '""' : shortened(value, 60)) },
              { heading: "VERSION", cell: ({ version }) => version, right: true },
              { heading: "CHANGED", cell: ({ changedIndex }) => changedIndex, right: true },
            ],
            items,
            paint,
          ),
  };
}

/** The answer of a write. */
export function kvWritten(key: string, done: string, { index, version }: KvWriteResponse): Answer {
  return { json: { key, version, index }, text: () => `${key} ${done}, version ${version}, index ${index}` };
}
