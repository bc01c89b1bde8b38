/**
 * Decides which member checks the traces of the cluster. All members compute the same order of candidates, and each one
 * watches those before it. So the choice needs no entry of the log. For a moment two members may check, which is
 * harmless.
 */

import { allVoters, type Configuration } from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/message.ts";

/** More members than a cluster usually has voters need not watch each other, or keep its checkpoints. */
const mostCandidates = 4;

/** Returns the members that may check, the preferred one first. The leader checks only if it is alone. */
export function checkCandidates(configuration: Configuration, leader: NodeId): readonly NodeId[] {
  const ids = [allVoters(configuration), configuration.learners].flatMap((some) => some.map(({ id }) => id).sort());
  const others = ids.filter((id) => id !== leader);
  return others.length === 0 ? ids : others.slice(0, mostCandidates);
}

export interface Turn {
  /** The place of this node among the candidates, from 0; -1 if it is none. */
  readonly rank: number;
  /** The states of the checks of the candidates before it; null for one that does not answer or does not check. */
  readonly before: readonly (string | null)[];
  /** How often in a row none of them had a check at the earlier looks. */
  readonly misses: number;
}

/** `wait`: none of those before this node checks, but they get more time, and one after the other. */
export function checkTurn({ rank, before, misses }: Turn): "run" | "stop" | "keep" | "wait" {
  if (rank < 0 || before.some((state) => state === "following" || state === "violation")) return "stop";
  if (before.includes("starting")) return "keep";
  return misses >= rank ? "run" : "wait";
}
