/**
 * An operator of pinned VMs: changes their bonds, moves them, cuts off their workers, and asserts only what is true.
 */

import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import type { Name, VmRecord } from "../../../src/core/state-machine/model/records.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";

/** `yield` waits for this number of milliseconds. */
export type Steps<T = void> = Generator<number, T, undefined>;

/** Longer than the time after which the leader calls a lease expired. */
export const awayMs = 7_000;

export class BondOperator {
  readonly #parts: SimulationParts;
  #sequence = 0;

  constructor(parts: SimulationParts) {
    this.#parts = parts;
  }

  run(steps: Steps): void {
    const step = steps.next();
    if (step.done !== true) this.#parts.world.scheduler.after(step.value, () => this.run(steps));
  }

  vm(name: string): VmRecord | undefined {
    return leaderOf(this.#parts.world)?.groupMember?.state.vms.get(name);
  }

  ownerOf(name: string): SimulatedNode | undefined {
    return this.#parts.world.nodes.get(this.vm(name)?.owner ?? "");
  }

  /** Submits a command once, and ignores the answer. */
  give(command: Command): void {
    const leader = leaderOf(this.#parts.world);
    const sequence = ++this.#sequence;
    const envelope = { client: "bonds", sequence, acknowledged: Math.max(1, sequence - 16), command };
    leader?.enter(() => leader.ask({ kind: "submit", envelope }, () => {}));
  }

  /** Creates a pinned VM, and waits until it runs. */
  *create(vm: string, diskMib: number, node?: SimulatedNode): Steps {
    const [name, image] = [vm, "default"] as [Name, Name];
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib, image, failover: "never" } as const;
    const place = node === undefined ? {} : { node: node.id };
    this.#parts.operator.enqueueCommand({ kind: "vm-create", spec, uuid: `uuid-of-${vm}`, start: true, ...place });
    for (let tries = 0; tries < 100 && this.vm(vm)?.observed !== "running"; tries++) yield 50;
  }

  assertOff({ id: node }: SimulatedNode): void {
    const epoch = leaderOf(this.#parts.world)?.groupMember?.state.leases.get(node)?.epoch ?? 1;
    this.give({ kind: "lease-off", node, epoch, asserted: "ada: powered off" });
  }

  /** Cuts a node off from all others. The returned function ends that. */
  isolate({ id }: SimulatedNode): () => void {
    const { network, nodes } = this.#parts.world;
    const links = network.separate(
      [id],
      [...nodes.keys()].filter((other) => other !== id),
    );
    return () => network.repair(links);
  }
}

type Episode = (operator: BondOperator, name: Name, owner: SimulatedNode) => Steps;

const setFailover = (name: Name, failover: "never" | "lease"): Command => ({
  kind: "vm-set",
  name,
  settings: { failover },
});

const episodes: readonly Episode[] = [
  function* cutOff(operator, _name, owner) {
    const repair = operator.isolate(owner);
    yield awayMs;
    repair();
  },
  function* daemonAway(_operator, _name, owner) {
    owner.crash("kept");
    yield awayMs;
    owner.start();
  },
  function* machineOff(operator, name, owner) {
    owner.crash("torn");
    yield awayMs;
    if (owner.host.alive().length === 0) operator.assertOff(owner);
    yield 500;
    owner.start();
    yield 1_500;
    // The assertion must not count for a later silence.
    operator.give({ kind: "vm-migrate", name, to: owner.id });
    yield 1_500;
    yield* episodes[0]!(operator, name, owner);
  },
  function* pauseBeforeTheNextStart(operator, name) {
    for (const command of [
      setFailover(name, "lease"),
      { kind: "vm-pause", name },
      { kind: "vm-resume", name },
    ] as const) {
      operator.give(command);
      yield 200;
    }
  },
  function* pauseOvertakesRestart(operator, name) {
    operator.give(setFailover(name, "lease"));
    operator.give({ kind: "vm-restart", name, force: true });
    operator.give({ kind: "vm-pause", name });
    yield 500;
    operator.give({ kind: "vm-resume", name });
  },
  function* daemonDiesWithOldRows(operator, name, owner) {
    const uuid = `uuid-of-${name}`;
    const before = owner.host.processes.get(uuid);
    operator.give(setFailover(name, "lease"));
    operator.give({ kind: "vm-restart", name, force: true });
    for (let ms = 0; ms < 500 && [before, undefined].includes(owner.host.processes.get(uuid)); ms++) yield 1;
    owner.crash("lost");
    yield 100;
    owner.start();
  },
  function* move(operator, name) {
    operator.give({ kind: "vm-migrate", name });
    yield 1_000;
  },
  function* moveLive(operator, name) {
    operator.give({ kind: "vm-carry", name, disk: true });
    yield 1_000;
  },
  function* moveLiveAndCutOff(operator, name, owner) {
    operator.give({ kind: "vm-carry", name, disk: true });
    const isSuspended = (): boolean => owner.host.processes.get(`uuid-of-${name}`)?.isSuspended === true;
    for (let ms = 0; ms < 2_000 && !isSuspended(); ms++) yield 1;
    yield* episodes[0]!(operator, name, owner);
  },
  function* bootWhileCutOff(operator, name, owner) {
    owner.host.end(`uuid-of-${name}`, "guest-reset");
    yield 30;
    yield* episodes[0]!(operator, name, owner);
  },
];

/**
 * The script of a run in which the seed selects what happens to two pinned VMs, until `untilMs` after its beginning.
 */
export function pinnedVms(parts: SimulationParts, untilMs = 40_000): void {
  const { chance, scheduler } = parts.world;
  const operator = new BondOperator(parts);
  const lots = chance.stream("bonds");
  const endMs = scheduler.nowMs + untilMs;
  function* steps(): Steps {
    yield* operator.create("db", 64);
    yield* operator.create("web", 0);
    while (scheduler.nowMs < endMs) {
      const name = lots.pick(["db", "web", "web"]) as Name;
      if (lots.happens(0.8)) operator.give(setFailover(name, "never"));
      operator.give({ kind: "vm-start", name });
      yield 800;
      const owner = operator.ownerOf(name);
      if (owner !== undefined) yield* lots.pick(episodes)(operator, name, owner);
      yield 800;
    }
  }
  operator.run(steps());
}

/** Virtual seconds after which the last episode of `pinnedVms` is over. */
export const boundSeconds = 62;
