/** The kinds of faults and their frequencies. */

import type { Chance } from "../world/chance.ts";

export const faultKinds = [
  "crash",
  "crash-at-write",
  "crash-at-point",
  "pause",
  "partition",
  "bridge",
  "one-way",
  "isolate-leader",
  "loss",
  "delay",
  "duplicate",
  "reorder",
  "late",
  "slow-disk",
  "fsync-error",
  "full-disk",
  "bit-flip",
  "lose-disk",
  "clock",
  "churn",
  "transfer",
  "snapshot",
  "guest-ends",
  "launch-crash",
  "refused",
  "overloaded-disk",
] as const;

export type FaultKind = (typeof faultKinds)[number];

/**
 * Mean time between two faults in milliseconds, for kinds that happen at certain moments. The other kinds last for the
 * whole run.
 */
export const momentKinds: Partial<Record<FaultKind, number>> = {
  crash: 4_000,
  "crash-at-write": 4_000,
  "crash-at-point": 3_000,
  pause: 6_000,
  partition: 6_000,
  bridge: 8_000,
  "one-way": 5_000,
  "isolate-leader": 7_000,
  "fsync-error": 6_000,
  "full-disk": 9_000,
  "bit-flip": 12_000,
  "lose-disk": 12_000,
  clock: 5_000,
  churn: 8_000,
  transfer: 4_000,
  snapshot: 7_000,
  "guest-ends": 3_000,
  refused: 3_000,
};

/** A cluster on overloaded disks does little, so few runs have them. */
const overloadChance = 0.04;

/** Draws a mix of kinds: at least one, and each usual one with probability 0.5. */
export function swarm(chance: Chance): readonly FaultKind[] {
  const mix = faultKinds.filter((kind) => chance.happens(kind === "overloaded-disk" ? overloadChance : 0.5));
  return mix.length > 0 ? mix : [chance.pick(faultKinds)];
}
