/** An operator who takes the network away from a cluster that freezes its guests, and disturbs their thaws. */

import type { Name, VmSpec } from "../../../src/core/state-machine/model/records.ts";
import { isFrozen } from "../../../src/sim/node/guest-freezers.ts";
import type { Process } from "../../../src/sim/node/host.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { awayMs, BondOperator, type Steps } from "./pinned-vms.ts";

export const name = "web" as Name;
export const uuid = "uuid-of-web";

export class OutageOperator extends BondOperator {
  readonly nodes: readonly SimulatedNode[];

  constructor(parts: SimulationParts) {
    super(parts);
    this.nodes = [...parts.world.nodes.values()];
  }

  *start(node: SimulatedNode, more: Partial<VmSpec> = {}): Steps {
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;
    this.give({ kind: "vm-create", spec: { ...spec, ...more }, uuid, start: true, node: node.id });
    yield 3_000;
  }

  /** Cuts all links. The returned function repairs them. */
  cutAll(): () => void {
    const repairs = this.nodes.map((node) => this.isolate(node));
    return () => repairs.forEach((repair) => repair());
  }

  /** Waits for at most 20 s. */
  *until(holds: () => boolean): Steps<boolean> {
    for (let ms = 0; ms < 20_000 && !holds(); ms += 2) yield 2;
    return holds();
  }

  /** Waits until a thaw of the guest has begun, and is not finished. */
  untilThawing(owner: SimulatedNode): Steps<boolean> {
    return this.until(() => isFrozen(processOn(owner)) && processOn(owner)?.freezer?.permit === null);
  }
}

export function processOn({ host }: SimulatedNode): Process | undefined {
  return host.alive().find((process) => process.uuid === uuid);
}

type Episode = (operator: OutageOperator, owner: SimulatedNode) => Steps;

function* outage(operator: OutageOperator, { chance }: SimulatedNode): Steps {
  const repair = operator.cutAll();
  yield chance.between(1_000, 8_000);
  repair();
}

/** Cuts off the owner until its guest is frozen, which is before the leader gives it up. */
function* freezeAlone(operator: OutageOperator, owner: SimulatedNode, meanwhile = (): void => {}): Steps {
  const repair = operator.isolate(owner);
  yield* operator.until(() => processOn(owner) === undefined || isFrozen(processOn(owner)));
  meanwhile();
  yield 100;
  repair();
}

const episodes: readonly Episode[] = [
  outage,
  function* cutOff(operator, owner) {
    const repair = operator.isolate(owner);
    yield owner.chance.between(2_000, awayMs);
    repair();
  },
  function* daemonAway(_operator, owner) {
    owner.crash("kept");
    yield owner.chance.between(2_000, awayMs);
    owner.start();
  },
  function* daemonStandsStill(_operator, owner) {
    owner.pause();
    yield owner.chance.between(2_000, awayMs);
    owner.resume();
  },
  function* interruptedThaw(operator, owner) {
    yield* outage(operator, owner);
    if (!(yield* operator.untilThawing(owner))) return;
    yield owner.chance.between(0, 250);
    const dies = owner.chance.happens(0.5);
    if (dies) owner.crash("kept");
    else owner.pause();
    yield owner.chance.pick([100, awayMs]);
    if (dies) owner.start();
    else owner.resume();
  },
  function* requestWhileFrozen(operator, owner) {
    const kind = owner.chance.pick(["vm-stop", "vm-restart", "vm-pause", "vm-migrate", "vm-carry"] as const);
    const command = kind === "vm-stop" || kind === "vm-restart" ? { kind, name, force: false } : { kind, name };
    yield* freezeAlone(operator, owner, () => operator.give(command));
    yield 3_000;
    operator.give({ kind: "vm-start", name });
  },
  function* outageInMigration(operator, owner) {
    operator.give({ kind: "vm-carry", name, ...(operator.vm(name)?.disk === undefined ? {} : { disk: true }) });
    yield owner.chance.between(0, 600);
    yield* outage(operator, owner);
  },
  function* stuckFreezer(operator, owner) {
    owner.host.freezers.isStuck = true;
    yield* outage(operator, owner);
    owner.host.freezers.isStuck = false;
  },
];

/** Plays random episodes with one VM, which has a replica for some seeds. */
export function outages(parts: SimulationParts, forMs: number): void {
  const operator = new OutageOperator(parts);
  const { scheduler } = parts.world;
  const chance = parts.world.chance.stream("outages");
  function* steps(): Steps {
    const endMs = scheduler.nowMs + forMs;
    yield* operator.start(chance.pick(operator.nodes), chance.happens(0.5) ? { diskMib: 64, replicas: 2 } : {});
    while (scheduler.nowMs < endMs) {
      const owner = operator.ownerOf(name);
      if (owner?.state === "up") yield* chance.pick(episodes)(operator, owner);
      yield 4_000;
    }
  }
  operator.run(steps());
}
