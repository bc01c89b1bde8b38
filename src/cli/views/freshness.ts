/** The age of an answer. Every read shows it (row R3). */

import { UserError } from "../../base/errors.ts";
import type { Freshness } from "../../transport/messages.generated.ts";
import { formatDuration } from "../flags/duration.ts";

/** For people, on stderr. */
export function freshnessNotes(freshness: Freshness | null): readonly string[] {
  if (freshness === null) return [];
  const { nodeId, appliedIndex, stale, lagMs } = freshness;
  const lag = lagMs == null ? "" : ` by ${formatDuration(lagMs)}`;
  const where = `answered by node ${nodeId || "unknown"} at applied index ${appliedIndex}`;
  return [
    stale
      ? `${where}, stale: it may lag behind the leader${lag} (--consistent asks for the latest)`
      : `${where}, consistent`,
  ];
}

/** For programs. */
export function freshnessJson(freshness: Freshness | null): unknown {
  if (freshness === null) return null;
  const { nodeId, appliedIndex, stale, lagMs } = freshness;
  return { nodeId: nodeId || null, appliedIndex, stale, ...(lagMs == null ? {} : { lagMs }) };
}

/** Refuses the answer of a former daemon, which ignores `--max-lag`. */
export function requireAge(freshness: Freshness | null, maxAgeMs: number): void {
  if (maxAgeMs === 0 || freshness?.stale === false || freshness?.lagMs != null) return;
  throw new UserError("WRONG_STATE", "this daemon does not know its lag", { next: "Upgrade it, or use --consistent." });
}
