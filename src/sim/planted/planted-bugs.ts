/** All planted bugs. */

import { UserError } from "../../base/errors.ts";
import { plantedAnswers } from "./answers.ts";
import { plantedAppends } from "./appends.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { plantedPinning } from "./pinning.ts";
import { plantedDisks } from "./disks.ts";
import { plantedElections } from "./elections.ts";
import { plantedExecutors } from "./executors.ts";
import { plantedLate } from "./late.ts";
import { plantedLeases } from "./leases.ts";
import { plantedStateMachine } from "./state-machine.ts";
import { plantedIds, plantedJoint, plantedMembership } from "./membership.ts";
import { plantedMigrations } from "./migrations.ts";
import { plantedNetwork } from "./network.ts";
import { plantedPrograms } from "./programs.ts";
import { plantedReads } from "./reads.ts";
import { plantedReplication } from "./replication.ts";
import { plantedReservations } from "./reservations.ts";
import { plantedSnapshots } from "./snapshots.ts";
import { plantedStickiness } from "./stickiness.ts";
import { plantedTraces } from "./traces.ts";
import { plantedUpgrades } from "./upgrades.ts";
import { plantedVotes } from "./votes.ts";

/** Planted bugs by the part of the program that they affect. */
export const plantedAreas: Readonly<Record<string, readonly (() => PlantedBug)[]>> = {
  elections: [...plantedElections, ...plantedVotes, ...plantedStickiness],
  replication: [...plantedReplication, ...plantedAppends],
  membership: [...plantedMembership, ...plantedJoint, ...plantedIds],
  snapshots: [...plantedSnapshots, ...plantedLate.snapshots],
  storage: plantedDisks,
  transport: plantedNetwork,
  machine: [...plantedStateMachine, ...plantedLate.parts],
  upgrades: plantedUpgrades,
  answers: plantedAnswers,
  reads: plantedReads,
  executor: [...plantedExecutors, ...plantedLeases, ...plantedPinning, ...plantedMigrations, ...plantedPrograms],
  reservations: plantedReservations,
  trace: plantedTraces,
};

const all = new Map(
  Object.values(plantedAreas)
    .flat()
    .map((make) => [make().name, make]),
);

const plantedNames: readonly string[] = [...all.keys()];

/** Makes a new instance of a bug for one run. Throws `UserError NOT_FOUND` if the name is unknown. */
export function plantedBug(name: string): PlantedBug {
  const make = all.get(name);
  if (make === undefined)
    throw new UserError("NOT_FOUND", `there is no planted bug ${name}`, {
      next: `Known are ${plantedNames.join(", ")}.`,
    });
  return make();
}
