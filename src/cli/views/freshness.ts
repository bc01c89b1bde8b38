/** The age of an answer. The JSON of every read has it (row R3). */

import type { Freshness } from "../../transport/messages.generated.ts";
import { formatDuration } from "../../client/values/duration.ts";

/** A node that follows its leader lags by about one heartbeat. */
const usualLagMs = 1_000;

/** For people, on stderr: a warning if the answer is old. */
export function freshnessNotes(freshness: Freshness | null): readonly string[] {
  if (freshness === null) return [];
  const { nodeId, stale, lagMs } = freshness;
  if (!stale || (lagMs ?? Infinity) <= usualLagMs) return [];
  const node = nodeId === "" ? "the node" : `node ${nodeId}`;
  const what =
    lagMs == null
      ? `stale answer of unknown age: ${node} reports no contact with a leader`
      : `stale answer, ${formatDuration(lagMs)} old: ${node} has no leader or lags behind it`;
  return [`warning: ${what}; see \`blixard cluster health\``];
}

/** For programs. */
export function freshnessJson(freshness: Freshness | null): unknown {
  if (freshness === null) return null;
  const { nodeId, appliedIndex, stale, lagMs } = freshness;
  return { nodeId: nodeId || null, appliedIndex, stale, ...(lagMs == null ? {} : { lagMs }) };
}
