/**
 * Simulated runs in which no guest needs to die: the network fails for all nodes at once, a daemon restarts within its
 * lease, the VM is paused or migrates live. After each episode, the guest must run again with the memory that it had.
 * In the other runs, a kill at the end of a lease may be right, so no judge can call it needless.
 */

import { isFrozen } from "../../../src/sim/node/guest-freezers.ts";
import type { Process } from "../../../src/sim/node/host.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { recordProblem } from "../../../src/sim/world/world.ts";
import { name, OutageOperator, processOn } from "../simulation/outages.ts";
import type { Steps } from "../simulation/pinned-vms.ts";

export const killedNeedlessly = "the guest was killed needlessly";
export const staysDown = "the guest stays down or frozen";

type Episode = (operator: OutageOperator, owner: SimulatedNode) => Steps;

/** `meanwhile` happens while the guest is frozen. */
function* outage(operator: OutageOperator, owner: SimulatedNode, meanwhile?: Episode): Steps {
  const repair = operator.cutAll();
  yield* operator.until(() => processOn(owner) === undefined || isFrozen(processOn(owner)));
  yield 1_000;
  if (meanwhile !== undefined) yield* meanwhile(operator, owner);
  repair();
  yield* operator.until(() => !isFrozen(processOn(owner)));
}

function* daemonRestarts(_operator: OutageOperator, owner: SimulatedNode): Steps {
  owner.crash("kept");
  yield 50;
  owner.start();
  yield 500;
}

const episodes = Object.entries<Episode>({
  outage,
  *restartInOutage(operator, owner) {
    yield* outage(operator, owner, daemonRestarts);
  },
  *outageInPause(operator, owner) {
    operator.give({ kind: "vm-pause", name });
    yield 1_000;
    yield* outage(operator, owner);
    yield 1_000;
    operator.give({ kind: "vm-resume", name });
  },
  daemonRestarts,
  *liveMigration(operator) {
    operator.give({ kind: "vm-carry", name, ...(operator.vm(name)?.disk === undefined ? {} : { disk: true }) });
    yield 3_000;
  },
});

function runs(process: Process): boolean {
  return process.ready && !process.isSuspended && !process.pause.isStopped && !isFrozen(process);
}

function* days(parts: SimulationParts, operator: OutageOperator, seed: number): Steps {
  const { nodes } = operator;
  const guests = (): readonly Process[] => nodes.flatMap((node) => processOn(node) ?? []);
  const disk = [{}, { diskMib: 64 }, { diskMib: 64, replicas: 2 }][seed % 3];
  yield* operator.start(parts.world.chance.stream("calm days").pick(nodes), disk);
  if (!(yield* operator.until(() => guests().some(runs)))) return recordProblem(parts.world, staysDown);
  const { memory } = guests().find(runs)!;
  const survivors = (): readonly Process[] => guests().filter((guest) => guest.memory === memory);
  for (let at = 0; at < episodes.length; at++) {
    const guest = survivors().find(runs)!;
    const [title, episode] = episodes[(seed + at) % episodes.length]!;
    yield* episode(
      operator,
      nodes.find((node) => processOn(node) === guest)!,
    );
    yield 2_000;
    yield* operator.until(() => survivors().length === 0 || survivors().some(runs));
    if (survivors().some(runs)) continue;
    const harm = survivors().length === 0 ? killedNeedlessly : staysDown;
    return recordProblem(parts.world, `in ${title}, with the exit ${guest.exit?.how ?? "none"}, ${harm}`);
  }
}

export function calmDays(seed: number): void {
  let isOver = false;
  function script(parts: SimulationParts): void {
    const operator = new OutageOperator(parts);
    function* toTheEnd(): Steps {
      yield* days(parts, operator, seed);
      isOver = true;
    }
    operator.run(toTheEnd());
  }
  const cluster = { seed, nodes: 3, seconds: 300, faults: [], clients: 0, leases: true, freezes: true };
  simulate({ ...cluster, script, isOver: () => isOver });
}
