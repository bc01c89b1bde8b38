/**
 * Decides which member checks the traces of the cluster. All members compute the same order of candidates, and each one
 * watches those before it. So the choice needs no entry of the log. For a moment two members may check, which is
 * harmless.
 */

import { allVoters, type Configuration } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";

/** Only this many members watch each other and keep checkpoints: about as many as a cluster usually has voters. */
const mostCandidates = 4;

/** Returns the members that may check, the preferred one first. The leader checks only if it is alone. */
export function checkCandidates(configuration: Configuration, leader: NodeId): readonly NodeId[] {
  const ids = [allVoters(configuration), configuration.learners].flatMap((some) => some.map(({ id }) => id).sort());
  const others = ids.filter((id) => id !== leader);
  return others.length === 0 ? ids : others.slice(0, mostCandidates);
}

export interface Candidacy {
  /** The index of this node among the candidates; -1 if it is not a candidate. */
  readonly rank: number;
  /** The states of the checks of the candidates before it; null for one that does not answer or does not check. */
  readonly before: readonly (string | null)[];
  /** Number of consecutive earlier polls in which no preceding candidate ran a check. */
  readonly misses: number;
}

/** `wait`: no preceding candidate runs a check, but each node waits `rank` polls, so that they take over in order. */
export function checkerAction({ rank, before, misses }: Candidacy): "run" | "stop" | "keep" | "wait" {
  if (rank < 0 || before.some((state) => state === "following" || state === "violation")) return "stop";
  if (before.includes("starting")) return "keep";
  return misses >= rank ? "run" : "wait";
}
