/** Random runs of a VM in Ceph. In each episode the operator asks for something, and a fault meets it in some step. */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts, type SimulationResult } from "../../../src/sim/simulate.ts";
import type { Chance } from "../../../src/sim/world/chance.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { recordProblem } from "../../../src/sim/world/world.ts";
import type { StoredGroup } from "../../../src/log-store/storage.ts";
import type { VmEffect } from "../../../src/core/worker/vms/event.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { CephOperator, name, pool } from "./ceph-operator.ts";
import { recoverFromOne, restoreBeside } from "./ceph-recoveries.ts";
import { backupOf } from "./recovery.ts";

/** Begins a fault, and returns the function that ends it. */
type Fault = (operator: CephOperator, node: SimulatedNode) => () => void;

function cutOffFromCeph({ world }: CephOperator, { member }: SimulatedNode): () => void {
  world.ceph.cutOff.add(member.name);
  return () => void world.ceph.cutOff.delete(member.name);
}

const faults: Readonly<Record<string, Fault>> = {
  machineFreezes: (operator, node) => operator.freeze(node),
  machineFreezesAndAdminBreaksLock(operator, node) {
    operator.breakLock(node, operator.world.ceph.chance.pick([2_000, 6_000, 10_000]));
    return operator.freeze(node);
  },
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
  asking(() => ({ kind: "vm-stop", name, force: false })),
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
  function* abandonedRestore(operator, other) {
    operator.fill(other, `uuid-of-${Math.floor(operator.world.scheduler.nowMs)}`, "a backup");
    yield 1;
    return other;
  },
];

/** Moves the local volume of the VM into Ceph. */
function* entry(operator: CephOperator): Steps<SimulatedNode | undefined> {
  yield* operator.stop(3_000);
  yield* operator.setStorage(pool);
  const { owner } = operator;
  if (owner !== undefined && operator.is("stopped")) operator.enterCeph(owner);
  return owner;
}

const deletion = asking(() => ({ kind: "vm-delete", name }));

export interface CephCounts {
  episodes: number;
  failovers: number;
}

function* episode(operator: CephOperator, lots: Chance, counts: CephCounts, wish: Wish): Steps {
  const others = [...operator.world.nodes.values()].filter((node) => node !== operator.owner);
  const node = yield* wish(operator, lots.pick(others));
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

/** Of ten seconds each. An interrupted renewal of an entry of the blocklist costs a minute. */
const mostTries = 10;

/** When all faults have ended, the guest writes again, and only its process is left as a writer. */
function* requireProgress(operator: CephOperator): Steps {
  for (let tries = 0; tries < mostTries; tries++) {
    operator.give({ kind: "vm-start", name });
    if (!(yield* operator.untilWriting(10_000))) continue;
    if (yield* operator.until(() => operator.hasOneWriter, 10_000)) return;
  }
  const { world, row } = operator;
  recordProblem(world, `no progress after all faults: ${JSON.stringify([operator.vm(name), row])}`);
}

/** The image of a deleted VM leaves Ceph and the state. */
function* requireDeletion(operator: CephOperator, image: string): Steps {
  const { world } = operator;
  const row = () => operator.state?.cephVolumes.get(image);
  const isGone = (): boolean => operator.state !== undefined && row() === undefined && !world.ceph.images.has(image);
  for (let tries = 0; tries < mostTries; tries++) {
    operator.give({ kind: "vm-delete", name });
    if (yield* operator.until(isGone, 10_000)) return;
  }
  recordProblem(world, `the image of a deleted VM stays: ${JSON.stringify([operator.vm(name), row()])}`);
}

interface Plan {
  /** Whether the volume begins in a local pool. */
  readonly isLocal: boolean;
  readonly ending: "deletion" | "restore" | "recovery";
  readonly endMs: number;
}

function* life(operator: CephOperator, { isLocal, ending, endMs }: Plan, counts: CephCounts): Steps {
  const { world } = operator;
  const lots = world.chance.stream("episodes in Ceph");
  operator.createVm(isLocal ? {} : { storage: pool });
  yield* operator.until(() => (isLocal ? operator.is("running") : operator.vm(name) !== undefined));
  if (isLocal) while (operator.row === undefined) yield* episode(operator, lots, counts, entry);
  const backups: StoredGroup[] = [];
  const backUp = (): void => void (operator.row !== undefined && backups.push(backupOf(leaderOf(world)!)));
  while (world.scheduler.nowMs < endMs) {
    if (ending === "restore") world.scheduler.after(lots.between(0, 500), backUp);
    yield* episode(operator, lots, counts, lots.pick(wishes));
  }
  yield* requireProgress(operator);
  const image = operator.row?.image ?? "";
  backUp();
  if (ending === "restore") yield* restoreBeside(operator, lots, lots.pick(backups));
  else if (ending === "recovery") yield* recoverFromOne(operator, lots);
  else yield* episode(operator, lots, counts, deletion);
  const { desired = "deleted" } = operator.vm(name) ?? {};
  yield* ending === "deletion" || desired === "deleted" ? requireDeletion(operator, image) : requireProgress(operator);
}

/** Commands that the log must refuse or ignore if they come late. */
const isAboutFencingEpoch = ({ kind }: Command): boolean => /^writer-|^shared-replace/.test(kind);

/** A worker awaits each step of a replacement, and its session applies the step once. So none repeats in its turn. */
function mayComeLate({ row }: CephOperator, command: Command): boolean {
  return (command.kind !== "shared-replace" && command.kind !== "shared-replaced") || command.turn < (row?.turn ?? 0);
}

/**
 * Runs one seed. Some commands about writers are submitted again much later, as those of a daemon that has died can be.
 * Every third seed also has the random faults of the simulator, and deletes the VM. The others end with a recovery.
 */
export function cephBySeed(
  seed: number,
  untilMs = 40_000,
  freezes = false,
): { result: SimulationResult; counts: CephCounts } {
  const counts: CephCounts = { episodes: 0, failovers: 0 };
  const random = seed % 3 === 0 ? (["loss", "crash", "pause", "isolate-leader"] as const) : [];
  let operator: CephOperator;
  let isOver = false;
  const repeatLater = ({ world, trace }: SimulatedNode, effect: VmEffect): void => {
    const { chance } = world.ceph;
    if (effect.kind !== "submit" || !isAboutFencingEpoch(effect.command) || !chance.happens(0.1)) return;
    const { epoch } = trace;
    world.scheduler.after(chance.between(1, chance.pick([300, 10_000])), () => {
      if (leaderOf(world)?.trace.epoch === epoch && mayComeLate(operator, effect.command))
        operator.give(effect.command);
    });
  };
  const vmEffects = (node: SimulatedNode, effects: readonly VmEffect[]): readonly VmEffect[] => {
    for (const effect of effects) repeatLater(node, effect);
    return effects;
  };
  const script = (parts: SimulationParts): void => {
    const ending = (["deletion", "restore", "recovery"] as const)[seed % 3]!;
    const plan = { isLocal: seed % 4 === 0, ending, endMs: parts.world.scheduler.nowMs + untilMs };
    operator = new CephOperator(parts);
    parts.world.ceph.mayUnblock = seed % 2 === 0;
    function* steps(): Steps {
      yield* life(operator, plan, counts);
      isOver = true;
    }
    operator.run(steps());
  };
  const planted = { name: "late commands", caughtBy: [], vmEffects };
  const options = { nodes: 3, clients: 0, leases: true, seed, faults: random, faultsForMs: untilMs, planted, script };
  const result = simulate({ ...options, freezes, seconds: untilMs / 1_000 + 400, isOver: () => isOver });
  const problems = isOver || result.problems.length > 0 ? result.problems : ["the run has not ended"];
  return { result: { ...result, problems }, counts };
}
