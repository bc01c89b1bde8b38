/** Runs in which the state changes while a worker waits for its machine. */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { getVmByUuid } from "../../../src/core/state-machine/state/query.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";

const seconds = 25;

/** Gives commands in quick succession, among them new names, and kills the daemon of the owner in between. */
function impatientOperator(parts: SimulationParts): void {
  const { world } = parts;
  const operator = new BondOperator(parts);
  const lots = world.chance.stream("impatient");
  const present = () => getVmByUuid(leaderOf(world)!.groupMember!.state, "uuid-of-db");
  function* steps(): Steps {
    yield* operator.create("db", 64);
    for (let names = 0, endMs = world.scheduler.nowMs + (seconds - 6) * 1_000; world.scheduler.nowMs < endMs;) {
      yield lots.between(50, 500);
      const vm = leaderOf(world) && present();
      if (vm == null) continue;
      const { name } = vm.spec;
      const isAtRest = vm.desired === "stopped" && vm.observedGeneration === vm.generation;
      const commands: readonly Command[] = [
        { kind: "vm-stop", name, force: true },
        { kind: "vm-start", name },
        { kind: vm.desired === "paused" ? "vm-resume" : "vm-pause", name },
        { kind: "vm-carry", name, disk: true },
      ];
      const owner = lots.happens(isAtRest ? 0.7 : 0.15) ? operator.ownerOf(name) : undefined;
      owner?.crash("lost");
      operator.give(isAtRest ? { kind: "vm-rename", name, newName: `db-${++names}` as Name } : lots.pick(commands));
      if (owner !== undefined) yield lots.between(20, 200);
      owner?.start();
      if (isAtRest) yield lots.between(0, 600);
      if (isAtRest) operator.give({ kind: "vm-start", name: `db-${names}` as Name });
    }
  }
  operator.run(steps());
}

export function runWithSlowVms(seed: number): SimulationResult {
  const options = { seed, nodes: 3, seconds, faults: [], clients: 0, leases: true, slowVmsMs: 300 } as const;
  return simulate({ ...options, script: impatientOperator });
}
