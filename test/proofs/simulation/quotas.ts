/** An operator who fills projects up to their limits and beyond, and a network with the addresses that it has. */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { FaultKind } from "../../../src/sim/faults/fault-kinds.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import type { Chance } from "../../../src/sim/world/chance.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";

const seconds = 10;

function commandOf(lots: Chance, number: number): Command {
  const [project, name] = [lots.pick(["red", "blue"]), `vm-${lots.below(6)}`] as [Name, Name];
  const limits = { cpus: 2 + lots.below(4), vms: 2 + lots.below(2), diskMib: lots.happens(0.5) ? 128 : null };
  const nics = [{ network: "lan", ...(lots.happens(0.4) && { addresses: [`10.100.0.${2 + lots.below(12)}`] }) }];
  const size = { cpus: 1 + lots.below(2), memoryMib: 64, diskMib: lots.pick([0, 64]) };
  const spec = { name, driver: "qemu", image: "default" as Name, project, nics, ...size } as const;
  const create = { kind: "vm-create", spec, uuid: `uuid-${number}`, start: lots.happens(0.5) } as const;
  const program = { ...size, diskMib: 0, driver: "process", image: "default" as Name, project } as const;
  return lots.pick<Command>([
    { kind: "network-create", name: "lan" as Name, range: "10.100.0.0/28" },
    { kind: "project-create", name: project, limits },
    { kind: "project-set", name: project, limits },
    create,
    create,
    { ...create, spec: { ...program, name } },
    { kind: "vm-set", name, settings: { cpus: 1 + lots.below(3) } },
    { kind: "vm-set", name, settings: { project: lots.happens(0.7) ? project : null } },
    { kind: "volume-grow", name, disk: "root", diskMib: 64 + lots.below(64) },
    { kind: "vm-restart", name, force: true },
    { kind: "vm-rename", name, newName: `vm-${lots.below(6)}` as Name },
    { kind: "vm-delete", name },
  ]);
}

function greedyOperator(parts: SimulationParts): void {
  const { chance, scheduler } = parts.world;
  const operator = new BondOperator(parts);
  const lots = chance.stream("quotas");
  const endMs = scheduler.nowMs + seconds * 1_000;
  function* steps(): Steps {
    for (let number = 1; scheduler.nowMs < endMs; yield 60) operator.give(commandOf(lots, number++));
  }
  operator.run(steps());
}

/** Workers take part in networks only if `networkShare` is above 0, also without clients. */
export function runWithQuotas(seed: number, faults: readonly FaultKind[] = []): SimulationResult {
  const options = { seed, nodes: 3, seconds, faults, clients: 0, leases: true, networkShare: 1 };
  return simulate({ ...options, script: greedyOperator });
}
