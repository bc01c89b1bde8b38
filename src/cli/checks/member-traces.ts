/** Copies the traces of the present members once, so that the copies fit together. */

import { join } from "node:path";
import { headerOf } from "../../trace/archive/stored-file-listing.ts";
import { extentOf } from "../../trace/archive/file-extent.ts";
import { TraceFault } from "../../trace/fault.ts";
import { traceFilesIn } from "../../trace/transfer/trace-pieces.ts";
import type { MemberCopy } from "../../checker/verify/follow/trace-source.ts";
import type { ClusterCopies } from "./cluster-copies.ts";

export interface MemberTraces {
  readonly members: readonly MemberCopy[];
  /** The lines after this clock may depend on lines that were not copied. */
  readonly lastClock: number;
}

/** Copies each trace to its end, or until it has passed `endClock`. Throws the reason of `signal`. */
export async function copyMembers(copies: ClusterCopies, endClock: number, signal: AbortSignal): Promise<MemberTraces> {
  const answered = new Set<string>();
  for (let before = lastClocks(copies); ;) {
    // All lines on which the copied ones depend were written before the next round.
    const members = await copyOnce(copies, endClock, signal);
    const after = lastClocks(copies);
    const grown = [...after].filter(([node, clock]) => clock !== before.get(node));
    // Repeat the round if a member answers for the first time, because `before` has no valid clock for it.
    const fresh = members.filter(({ node, state }) => state === "complete" && !answered.has(node));
    if (fresh.length === 0)
      return { members, lastClock: Math.min(endClock, ...grown.flatMap(([node]) => before.get(node) ?? [])) };
    for (const { node } of fresh) answered.add(node);
    before = after;
  }
}

async function copyOnce(copies: ClusterCopies, endClock: number, signal: AbortSignal): Promise<readonly MemberCopy[]> {
  const complete = new Set<string>();
  const hasPassedEnd = (node: string): boolean => {
    const path = endClock === Infinity ? undefined : lastFileOf(copies, node);
    return path !== undefined && (headerOf(path)?.clock ?? 0) > endClock;
  };
  for (;;) {
    const members = await copies.fetch((node) => !complete.has(node) && !hasPassedEnd(node), signal);
    signal.throwIfAborted();
    for (const { node, state } of members) if (state === "complete" || hasPassedEnd(node)) complete.add(node);
    if (members.every(({ node, state }) => complete.has(node) || state === "silent"))
      return members.map((member) => (complete.has(member.node) ? { ...member, state: "complete" } : member));
  }
}

function lastClocks(copies: ClusterCopies): ReadonlyMap<string, number> {
  const clocks = new Map<string, number>();
  for (const node of copies.copies.keys()) {
    const path = lastFileOf(copies, node);
    try {
      if (path !== undefined) clocks.set(node, extentOf(path).lastClock);
    } catch (error) {
      // A damaged file is left out later.
      if (!(error instanceof TraceFault)) throw error;
    }
  }
  return clocks;
}

function lastFileOf({ copies }: ClusterCopies, node: string): string | undefined {
  const directory = copies.get(node)?.directory;
  const file = directory === undefined ? undefined : traceFilesIn(directory).at(-1);
  return directory === undefined || file === undefined ? undefined : join(directory, file);
}
