/** An operator of a VM whose disk has a replica, who kills and cuts off its workers, and moves it. */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { copyInSync, replicaOf } from "../../../src/core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../src/core/state-machine/state/state.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { recordProblem, type World } from "../../../src/sim/world/world.ts";
import { awayMs, BondOperator, type Steps } from "./pinned-vms.ts";
import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { VmEffect } from "../../../src/core/worker/vms/event.ts";

export const name = "db" as Name;
export const uuid = "uuid-of-db";

export class CopyOperator extends BondOperator {
  readonly world: World;
  readonly #parts: SimulationParts;

  constructor(parts: SimulationParts) {
    super(parts);
    this.world = parts.world;
    this.#parts = parts;
  }

  get state(): ReplicatedState | undefined {
    return leaderOf(this.world)?.groupMember?.state;
  }

  get keeper(): SimulatedNode | undefined {
    return this.world.nodes.get((this.state && replicaOf(this.state, uuid)?.node) ?? "");
  }

  *createWithCopy(): Steps {
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 64, image: "default" as Name } as const;
    this.#parts.operator.enqueueCommand({ kind: "vm-create", spec: { ...spec, replicas: 2 }, uuid, start: true });
    this.run(this.#checkCopies());
    yield* this.untilInSync();
  }

  /** Returns whether the VM runs with a copy in sync within this time. */
  *untilInSync(withinMs = 15_000): Steps<boolean> {
    for (let ms = 0; ms < withinMs; ms += 50) {
      yield 50;
      if (this.vm(name)?.observed === "running" && copyInSync(this.state!, { uuid }) !== undefined) return true;
    }
    return false;
  }

  /** At all times, a copy that the newest state calls in sync has durably all that the guest has flushed. */
  *#checkCopies(): Steps {
    const { nodes, written } = this.world;
    for (let newest = { index: 0, node: "" }; ; yield 4) {
      for (const { groupMember, host } of nodes.values()) {
        host.volumes.advance(uuid);
        if (groupMember !== null && groupMember.appliedIndex > newest.index)
          newest = { index: groupMember.appliedIndex, node: copyInSync(groupMember.state, { uuid })?.node ?? "" };
      }
      const keeper = nodes.get(newest.node);
      const [durable = -1, flushed = 0] = [keeper?.host.volumes.fileOf(uuid)?.durable, written.get(uuid)?.flushed];
      if (keeper !== undefined && durable < flushed)
        return recordProblem(this.world, `the copy in sync has lost data: ${durable} of ${flushed} records`);
    }
  }
}

type Episode = (operator: CopyOperator, node: SimulatedNode, ms: number) => Steps;

function* commands(operator: CopyOperator, ms: number, ...all: readonly Command[]): Steps {
  for (const command of all) {
    operator.give(command);
    yield Math.min(ms, 1_500);
  }
}

const replicas = (count: number): Command => ({ kind: "vm-set", name, settings: { replicas: count } });

/** Each happens to the owner or to the worker of the copy, for a short or a long time. */
const episodes: readonly Episode[] = [
  function* powerCut(_operator, node, ms) {
    node.crash("lost");
    node.host.losePower();
    yield ms;
    node.start();
  },
  function* daemonDies(_operator, node, ms) {
    node.crash("kept");
    yield ms;
    node.start();
  },
  function* daemonStandsStill(_operator, node, ms) {
    node.pause();
    yield ms;
    node.resume();
  },
  function* cutOff(operator, node, ms) {
    const repair = operator.isolate(node);
    yield ms;
    repair();
  },
  function* processDies(operator, node, ms) {
    node.host.links.endServer(uuid);
    node.host.end(uuid, "crash");
    yield* commands(operator, ms, { kind: "vm-start", name });
  },
  (operator, _node, ms) => commands(operator, ms, { kind: "vm-stop", name, force: false }, { kind: "vm-start", name }),
  function* restartWhileDaemonDies(operator, node, ms) {
    operator.give({ kind: "vm-stop", name, force: false });
    yield 400;
    operator.give({ kind: "vm-start", name });
    yield Math.min(ms, 300);
    node.crash("kept");
    yield ms;
    node.start();
  },
  (operator, _node, ms) => commands(operator, ms, { kind: "vm-pause", name }, { kind: "vm-resume", name }),
  (operator, _node, ms) => commands(operator, ms, { kind: "vm-migrate", name }),
  (operator, _node, ms) => commands(operator, ms, replicas(1), replicas(2)),
  function* drainWhileStopped(operator, { id: node }, ms) {
    operator.give({ kind: "vm-stop", name, force: false });
    yield* commands(operator, ms, { kind: "worker-admin", node, admin: "draining" });
    yield ms;
    operator.give({ kind: "worker-admin", node, admin: "active" });
  },
  (operator, { id: node }, ms) =>
    commands(
      operator,
      ms,
      ...(["draining", "active"] as const).map((admin) => ({ kind: "worker-admin", node, admin }) as const),
    ),
];

/** Begins a live migration to the copy, or past it. One of the faults of machines and daemons meets it in some step. */
function* liveMove(operator: CopyOperator, _node: SimulatedNode, ms: number): Steps {
  const { nodes, chance, scheduler } = operator.world;
  const lots = chance.stream(`move at ${scheduler.nowMs}`);
  const owner = operator.ownerOf(name);
  const keeper = operator.keeper;
  const third = [...nodes.values()].find((node) => node !== owner && node !== keeper);
  const to = (lots.happens(0.7) ? keeper : third)?.id;
  operator.give({ kind: "vm-carry", name, disk: true, ...(to === undefined ? {} : { to }) });
  // The last steps take only milliseconds.
  const untilSuspended = lots.happens(0.6);
  for (let left = lots.between(untilSuspended ? 2_000 : 0, 2_000); left > 0; left -= 2) {
    if (untilSuspended && owner?.host.processes.get(uuid)?.isSuspended === true) break;
    yield 2;
  }
  yield lots.pick([0, 2, 5, 10, 20, 50, 300]);
  const victim = [owner, keeper, nodes.get(to ?? "")][lots.between(0, 3)];
  if (victim?.state === "up") yield* lots.pick(episodes.slice(0, 5))(operator, victim, ms);
}

/** Drains the worker of the copy. One of the episodes meets the owner, that worker or the third one in some step. */
function* swap(operator: CopyOperator, _node: SimulatedNode, ms: number): Steps {
  const { nodes, chance, scheduler } = operator.world;
  const lots = chance.stream(`swap at ${scheduler.nowMs}`);
  const owner = operator.ownerOf(name);
  const keeper = operator.keeper;
  if (keeper === undefined) return;
  if (lots.happens(0.25)) operator.give({ kind: "vm-stop", name, force: false });
  operator.give({ kind: "worker-admin", node: keeper.id, admin: "draining" });
  const untilHeld = lots.happens(0.7);
  for (let left = lots.between(untilHeld ? 2_000 : 0, 2_000); left > 0; left -= 2) {
    if (untilHeld && owner?.host.volumes.fileOf(uuid)?.link?.isHeld === true) break;
    yield 2;
  }
  yield lots.pick([0, 20, 100, 300, 600, 1_000, 1_500]);
  const victim = lots.pick([...nodes.values()]);
  if (victim.state === "up") yield* lots.pick([...episodes.slice(0, 10), liveMove])(operator, victim, ms);
  yield lots.pick([0, 1_500]);
  operator.give({ kind: "worker-admin", node: keeper.id, admin: "active" });
}

const deaths = episodes.filter((episode) => /^powerCut|Dies$/.test(episode.name));

/** How long a run takes, and which share of its episodes are deaths for certain. */
export interface CopyPlan {
  readonly untilMs: number;
  readonly deathShare: number;
  /** Each episode is a live migration with a fault. */
  readonly movesLive?: boolean;
  /** Each episode is a move of the replica with a fault. */
  readonly swaps?: boolean;
}

export interface CopyCounts {
  /** Episodes in which a machine, a daemon or a process died. */
  deaths: number;
  failovers: number;
  endsInSync: boolean;
}

/** The script of a run in which the seed selects the episodes. Some begin before the copy is in sync again. */
function replicaOperator(parts: SimulationParts, counts: CopyCounts, plan: CopyPlan): CopyOperator {
  const { untilMs, deathShare, movesLive = false, swaps = false } = plan;
  const only = movesLive ? liveMove : swaps ? swap : undefined;
  const { chance, scheduler } = parts.world;
  const operator = new CopyOperator(parts);
  const lots = chance.stream("copies");
  const endMs = scheduler.nowMs + untilMs;
  function* steps(): Steps {
    yield* operator.createWithCopy();
    while (scheduler.nowMs < endMs) {
      const owner = operator.ownerOf(name);
      const node = lots.happens(0.5) ? owner : operator.keeper;
      const episode = only ?? lots.pick(deathShare > 0 && lots.happens(deathShare) ? deaths : episodes);
      const isUp = node?.state === "up";
      if (isUp) yield* episode(operator, node, lots.pick([10, 150, 700, awayMs]));
      if (deaths.includes(episode) && isUp) counts.deaths += 1;
      if (episodes.indexOf(episode) < 4 && ![owner, undefined].includes(operator.ownerOf(name))) counts.failovers += 1;
      operator.give({ kind: "vm-start", name });
      yield* operator.untilInSync(lots.pick([100, 600, 5_000, 5_000]));
    }
    yield 3_000;
    yield* commands(operator, 500, replicas(2), { kind: "vm-start", name });
    counts.endsInSync = yield* operator.untilInSync();
    // No crash may make a file look as if it went back in time.
    for (const { detail } of operator.vm(name)?.damages ?? []) recordProblem(parts.world, `a false alarm: ${detail}`);
  }
  operator.run(steps());
  return operator;
}

export type Mistake = Omit<PlantedBug, "name" | "caughtBy">;

/** Returns the effect with a command that changes nothing. */
export function withoutCommand(effect: VmEffect, node: string): VmEffect {
  return effect.kind === "submit" ? { ...effect, command: { kind: "volume-dropped", uuid: "none", node } } : effect;
}

/**
 * Runs one seed. Some reports that a copy is in sync reach the log late, as do those of a daemon that has died; its
 * successor knows as little of them as this worker does.
 */
export function copiesBySeed(seed: number, mistake: Mistake = {}, plan: CopyPlan = { untilMs: 40_000, deathShare: 0 }) {
  const counts: CopyCounts = { deaths: 0, failovers: 0, endsInSync: false };
  const faults = seed % 3 === 0 ? (["loss", "crash", "pause", "isolate-leader"] as const) : [];
  let operator: CopyOperator;
  const delayed = ({ chance, world, id }: SimulatedNode, effect: VmEffect): VmEffect => {
    if (effect.kind !== "submit" || !["volume-in-sync", "volume-swap"].includes(effect.command.kind)) return effect;
    if (!chance.happens(0.15)) return effect;
    world.scheduler.after(chance.between(1, 600), () => operator.give(effect.command));
    // The worker takes any refusal for a swap without an answer.
    if (effect.command.kind === "volume-swap") return { ...effect, command: { ...effect.command, since: 1 } };
    return withoutCommand(effect, id);
  };
  const vmEffects: Mistake["vmEffects"] = (node, effects) =>
    (mistake.vmEffects?.(node, effects) ?? effects).map((effect) => delayed(node, effect));
  const planted = { name: "copies", caughtBy: [], ...mistake, vmEffects };
  const script = (parts: SimulationParts): void => void (operator = replicaOperator(parts, counts, plan));
  const seconds = plan.untilMs / 1_000 + 35;
  const result = simulate({ nodes: 3, clients: 0, leases: true, seed, seconds, faults, planted, script });
  return { result, counts, faults };
}
