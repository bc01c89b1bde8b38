/** Runs of a schedule of backups in quick succession, while its VMs move and their workers fail. */

import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../src/core/state-machine/state/state.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { recordProblem, type World } from "../../../src/sim/world/world.ts";
import { CopyOperator } from "./replicas.ts";
import type { Steps } from "./pinned-vms.ts";

const name = "nightly" as Name;
const vms = ["db", "web", "mail"] as Name[];
const latest = 2;
const settings = {
  all: true,
  cluster: false,
  minutes: [0],
  zone: "UTC",
  to: "/backups",
  local: false,
  keep: { latest },
  parallel: 2,
};

/** Never more than two backups are written at a time, and no two by the same worker. */
function* watchSlots({ world }: SimulationParts, taken: Set<number>): Steps {
  for (let before = new Map<string, number>(); ; yield 20) {
    const state = leaderOf(world)?.groupMember?.state;
    if (state === undefined) continue;
    const slots = new Map(state.backups.keys().flatMap((key) => slotOf(state, key)));
    if (slots.size > 2) recordProblem(world, `${slots.size} backups have a turn`);
    const workers = new Set([...slots.keys()].map((key) => state.backups.peek(key)!.turn!.node));
    if (workers.size < slots.size) recordProblem(world, "a worker has two turns of one schedule");
    for (const [key, slot] of before)
      if (slots.get(key) !== slot && state.backups.peek(key)?.good?.file.startsWith(`${slot}.`) !== true)
        taken.add(slot);
    before = slots;
  }
}

function slotOf({ backups }: ReplicatedState, key: string): readonly [string, number][] {
  const slot = backups.peek(key)?.turn;
  return slot === undefined ? [] : [[key, slot.index]];
}

/** The last run must have a whole backup of each VM, and leave the two latest with their chains, and no more. */
function checkEnd(world: World, replicated: ReplicatedState): void {
  for (const key of replicated.backups.keys()) {
    const { state, good } = replicated.backups.peek(key)!;
    const whole = world.backups!.list(key).filter((file) => world.backups!.chainLength(key, file.name) > 0);
    if (state !== "done" || !whole.some((file) => file.name === good?.file))
      recordProblem(world, `${key} is ${state} without a whole backup`);
    if (whole.length < latest || whole.length > latest + 3) recordProblem(world, `${key} has ${whole.length} backups`);
  }
}

export function runWithBackups(seed: number) {
  const facts = { published: 0, deleted: 0, taken: new Set<number>(), isOver: false };
  function* story(operator: CopyOperator, { world, operator: patient }: SimulationParts): Steps {
    const lots = world.chance.stream("backup runs");
    for (const vm of vms) yield* operator.create(vm, 0);
    patient.enqueueCommand({ kind: "backup-schedule", name, id: "schedule-1", settings });
    for (let round = 0; round < 12; round++) {
      // Large chains are not verified in every run, so their expired files stay for a while.
      world.backups!.fileBytes = round >= 4 && round < 8 ? 2 ** 30 : 0;
      operator.give({ kind: "backup-run", name });
      yield lots.between(400, 1_500);
      const vm = lots.pick(vms);
      const owner = lots.happens(0.4) ? operator.ownerOf(vm) : undefined;
      if (owner === undefined) operator.give({ kind: "vm-migrate", name: vm });
      const repair =
        owner && (lots.happens(0.5) ? operator.isolate(owner) : (owner.crash("lost"), () => owner.start()));
      yield owner === undefined ? 1_500 : lots.pick([500, 7_000]);
      repair?.();
    }
    yield 8_000;
    operator.give({ kind: "backup-run", name });
    const isDone = ({ backups }: ReplicatedState): boolean =>
      backups.keys().every((key) => backups.peek(key)?.state === "done");
    for (let ms = 0; ms < 1_000 || (ms < 30_000 && !isDone(operator.state!)); ms += 200) yield 200;
    checkEnd(world, operator.state!);
    Object.assign(facts, world.backups!.stats, { isOver: true });
  }
  const script = (parts: SimulationParts): void => {
    const operator = new CopyOperator(parts);
    operator.run(story(operator, parts));
    operator.run(watchSlots(parts, facts.taken));
  };
  const options = { seed, nodes: 3, seconds: 200, faults: [], clients: 0, leases: true, backups: true };
  return { result: simulate({ ...options, script, isOver: () => facts.isOver }), facts };
}
