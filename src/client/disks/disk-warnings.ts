/** Warnings of `cluster health` about members whose disks are slow. */

import type { ReachedNode } from "../cluster/node-survey.ts";

/** A disk is slow if a write outlasts the election timeout, or this time. */
const alwaysSlowMs = 1_000;

export function diskWarnings(nodes: readonly Pick<ReachedNode, "name" | "status">[]): readonly string[] {
  return nodes.flatMap(({ name, status }) => {
    if (status === null) return [];
    const { diskLatencyMs, dataDir, groups } = status;
    if (diskLatencyMs < Math.min(groups[0]?.electionTimeoutMs || Infinity, alwaysSlowMs)) return [];
    return [
      `the disk of ${name} is slow: a durable write to ${dataDir} takes ${diskLatencyMs} ms, which delays changes and elections; check the disk and its load, for example with \`iostat -x 1\` there`,
    ];
  });
}
