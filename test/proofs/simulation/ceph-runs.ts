/** Random runs of a VM in Ceph. In each episode the operator asks for something, and a fault meets it in some step. */

import type { Command } from "../../../src/machine/model/commands.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import type { Chance } from "../../../src/sim/world/chance.ts";
import { recordProblem } from "../../../src/sim/world/world.ts";
import type { VmEffect } from "../../../src/worker/vms/event.ts";
import { awayMs, type Steps } from "./bound-vms.ts";
import { CephOperator, name } from "./ceph-operator.ts";

/** Begins a fault, and returns the function that ends it. */
type Fault = (operator: CephOperator, node: SimulatedNode) => () => void;

function cutOffFromCeph({ world }: CephOperator, { member }: SimulatedNode): () => void {
  world.ceph.cutOff.add(member.name);
  return () => void world.ceph.cutOff.delete(member.name);
}

const faults: Readonly<Record<string, Fault>> = {
  machineFreezes: (operator, node) => operator.freeze(node),
  daemonFreezes(_operator, node) {
    node.pause();
    return () => node.resume();
  },
  daemonDies(_operator, node) {
    node.crash("kept");
    return () => node.start();
  },
  powerCut(_operator, node) {
    node.crash("torn");
    return () => node.start();
  },
  cutOffFromCluster: (operator, node) => operator.isolate(node),
  cutOffFromCeph,
  cutOffFromAll(operator, node) {
    const repairs = [operator.isolate(node), cutOffFromCeph(operator, node)];
    return () => repairs.forEach((repair) => repair());
  },
  cephIsDown({ world }) {
    world.ceph.isDown = true;
    return () => void (world.ceph.isDown = false);
  },
  guestDies(_operator, { host }) {
    for (const { uuid } of host.alive()) host.end(uuid, "crash");
    return () => {};
  },
};

/** Begins something, and returns the node that has most of the work. */
type Wish = (operator: CephOperator, other: SimulatedNode) => Steps<SimulatedNode | undefined>;

function asking(command: (other: SimulatedNode) => Command, isOfOther = false): Wish {
  return function* (operator, other) {
    operator.give(command(other));
    yield 1;
    return isOfOther ? other : operator.owner;
  };
}

const wishes: readonly Wish[] = [
  asking(() => ({ kind: "vm-start", name })),
  asking(() => ({ kind: "vm-restart", name, force: false })),
  asking(({ id }) => ({ kind: "vm-migrate", name, to: id }), true),
  asking(({ id }) => ({ kind: "vm-carry", name, to: id })),
  asking(({ id }) => ({ kind: "vm-carry", name, to: id }), true),
  function* rollback(operator) {
    yield* operator.stop(3_000);
    const { owner, world } = operator;
    if (owner !== undefined) operator.replace(owner, `the snapshot of ${world.scheduler.nowMs.toFixed(1)} ms`);
    yield* operator.until(() => operator.row?.replacing !== undefined, world.ceph.chance.pick([20, 500]), 2);
    operator.give({ kind: "vm-start", name });
    return owner;
  },
];

export interface CephCounts {
  episodes: number;
  failovers: number;
}

function* episode(operator: CephOperator, lots: Chance, counts: CephCounts): Steps {
  const others = [...operator.world.nodes.values()].filter((node) => node !== operator.owner);
  const node = yield* lots.pick(wishes)(operator, lots.pick(others));
  yield lots.between(0, lots.pick([10, 100, 300, 700]));
  if (node?.state !== "up") return;
  const owner = operator.owner;
  const end = lots.pick(Object.values(faults))(operator, node);
  yield lots.pick([10, 700, 3_000, awayMs, awayMs]);
  counts.episodes += 1;
  if (node === owner && ![owner, undefined].includes(operator.owner)) counts.failovers += 1;
  end();
  yield lots.between(0, 400);
  operator.give({ kind: "vm-start", name });
  yield* operator.untilWriting(lots.pick([100, 600, 5_000, 5_000]));
}

/** When all faults have ended, the guest writes again, and only its process is left as a writer. */
function* requireProgress(operator: CephOperator): Steps {
  for (let tries = 0; tries < 4; tries++) {
    operator.give({ kind: "vm-start", name });
    if (!(yield* operator.untilWriting(10_000))) continue;
    const isTidy = (): boolean => operator.row?.writers.every(({ node }) => node === operator.owner?.id) === true;
    if (yield* operator.until(isTidy, 10_000)) return;
  }
  const { world, row } = operator;
  recordProblem(world, `no progress after all faults: ${JSON.stringify([operator.vm(name), row])}`);
}

/** Commands that the log must refuse or ignore if they come late. */
const isAboutTurn = ({ kind }: Command): boolean => /^writer-|^shared-replace/.test(kind);

/**
 * Runs one seed. Some commands about writers are submitted again much later, as those of a daemon that has died can be.
 * Every third seed also has the random faults of the simulator.
 */
export function cephBySeed(seed: number, untilMs = 40_000): { result: SimulationResult; counts: CephCounts } {
  const counts: CephCounts = { episodes: 0, failovers: 0 };
  const random = seed % 3 === 0 ? (["loss", "crash", "pause", "isolate-leader"] as const) : [];
  let operator: CephOperator;
  let isOver = false;
  const repeatLater = ({ world }: SimulatedNode, effect: VmEffect): void => {
    const { chance } = world.ceph;
    if (effect.kind !== "submit" || !isAboutTurn(effect.command) || !chance.happens(0.1)) return;
    world.scheduler.after(chance.between(1, chance.pick([300, 10_000])), () => operator.give(effect.command));
  };
  const vmEffects = (node: SimulatedNode, effects: readonly VmEffect[]): readonly VmEffect[] => {
    for (const effect of effects) repeatLater(node, effect);
    return effects;
  };
  const script = (parts: SimulationParts): void => {
    const { chance, scheduler } = parts.world;
    const lots = chance.stream("episodes in Ceph");
    const endMs = scheduler.nowMs + untilMs;
    operator = new CephOperator(parts);
    function* steps(): Steps {
      operator.createVm();
      yield* operator.until(() => operator.vm(name) !== undefined);
      while (scheduler.nowMs < endMs) yield* episode(operator, lots, counts);
      yield* requireProgress(operator);
      isOver = true;
    }
    operator.run(steps());
  };
  const planted = { name: "late commands", caughtBy: [], vmEffects };
  const options = { nodes: 3, clients: 0, leases: true, seed, faults: random, planted, script };
  return { result: simulate({ ...options, seconds: untilMs / 1_000 + 150, isOver: () => isOver }), counts };
}
