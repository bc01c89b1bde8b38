/** A simulated cluster of many workers and VMs, with the default settings of a daemon. */

import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { listVms } from "../../../src/core/state-machine/state/query.ts";
import { leaseTimes } from "../../../src/daemon/host/lease-times.ts";
import { defaultRaftOptions } from "../../../src/core/raft/state.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationOptions, SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { recordProblem, type World } from "../../../src/sim/world/world.ts";
import { BondOperator, type Steps } from "./pinned-vms.ts";

export const voters = 5;
const { lease: terms, failover: policy } = leaseTimes({ name: "n1", listen: "", dataDir: "" });
const createdAtOnce = 250;

export interface FleetSize {
  readonly seed: number;
  readonly workers: number;
  readonly vms: number;
}

/** Returns a run that starts all VMs, and then plays `story`. */
export function fleetRun(size: FleetSize, story: (fleet: Fleet) => Steps): SimulationOptions {
  const { seed, workers, vms } = size;
  let isOver = false;
  function* steps(parts: SimulationParts): Steps {
    const fleet = new Fleet(parts.world, vms);
    yield* fleet.startVms();
    yield* story(fleet);
    isOver = true;
  }
  return {
    seed,
    nodes: voters,
    learners: workers - voters,
    workerCpus: Math.max(16, Math.ceil((2 * vms) / workers)),
    raft: defaultRaftOptions,
    rows: { maxRows: 10_000, maxDelayMs: 5_000 },
    linesPerFile: 50_000,
    leases: true,
    leaseTimes: { terms, policy },
    clients: 0,
    faults: [],
    // Each wait of a story has its own limit.
    seconds: 86_400,
    isOver: () => isOver,
    script: (parts) => new BondOperator(parts).run(steps(parts)),
  };
}

export class Fleet {
  readonly world: World;
  readonly nodes: readonly SimulatedNode[];
  readonly #vms: number;

  constructor(world: World, vms: number) {
    this.world = world;
    this.nodes = [...world.nodes.values()];
    this.#vms = vms;
  }

  /** The guests that are up on any machine. */
  get guests() {
    return this.nodes.flatMap(({ host }) => host.running()).filter(({ ready }) => ready);
  }

  *startVms(): Steps {
    yield* this.#until("all workers hold a lease", 30_000, () =>
      this.nodes.every((one) => one.parts?.leases?.mayRun()),
    );
    for (let made = 1; made <= this.#vms; made++) {
      this.#create(`vm-${made}` as Name, this.nodes[made % this.nodes.length]!);
      if (made % createdAtOnce === 0) yield 100;
    }
    yield* this.allRunWithin(60_000);
  }

  #create(name: Name, { id: node }: SimulatedNode): void {
    const spec = { name, driver: "process", cpus: 1, memoryMib: 32, diskMib: 0, image: "default" as Name } as const;
    const command = { kind: "vm-create", spec, uuid: `uuid-of-${name}`, start: true, node } as const;
    const envelope = { client: name, sequence: 1, acknowledged: 1, command };
    const leader = leaderOf(this.world);
    leader?.enter(() => leader.ask({ kind: "submit", envelope }, () => {}));
  }

  /** Cuts the power of a quarter of the machines, the leader among them. Returns the others. */
  loseRack(): readonly SimulatedNode[] {
    const rack = [leaderOf(this.world)!, ...this.nodes.slice(voters)].slice(0, this.nodes.length / 4);
    for (const node of rack) node.crash("torn");
    return this.nodes.filter((node) => !rack.includes(node));
  }

  allRunWithin(ms: number): Steps {
    return this.#until("all VMs run", ms, () => {
      const state = leaderOf(this.world)?.groupMember?.state;
      if (state === undefined || this.guests.length !== this.#vms) return false;
      return listVms(state).every(({ observed }) => observed === "running");
    });
  }

  *#until(what: string, ms: number, holds: () => boolean): Steps {
    const endMs = this.world.scheduler.nowMs + ms;
    while (!holds() && this.world.scheduler.nowMs < endMs) yield 500;
    if (!holds()) recordProblem(this.world, `not within ${ms} ms: ${what}; ${this.guests.length} guests are up`);
  }
}
