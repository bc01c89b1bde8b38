/**
 * Row W3 in a cluster: VMs that are created at the same time, through any node and under faults, never get more room
 * than there is.
 */

import { expect } from "vitest";
import { listVms } from "../../../src/core/state-machine/state/query.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import type { Envelope, Reply } from "../../../src/core/state-machine/model/commands.ts";
import { Chance } from "../../../src/sim/world/chance.ts";
import { swarm } from "../../../src/sim/faults/fault-kinds.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { expectValidResult } from "./valid-result.ts";

const creates = 100;
/** A simulated worker has 16 CPUs. */
const cpus = 3;
const roomOfOne = 5;
const attemptMs = 700;
/** Faults that change the available room, because they remove or add workers or end VMs. They are left out. */
const changeTheRoom = ["churn", "bit-flip", "lose-disk", "guest-ends", "launch-crash", "crash-at-point"];

/** Repeats the same request at random nodes until one answers. */
function persist(world: World, chance: Chance, envelope: Envelope, done: (reply: Reply) => void): void {
  let answered = false;
  const attempt = (): void => {
    if (answered) return;
    const node = chance.pick([...world.nodes.values()]);
    node.enter(() =>
      node.ask({ kind: "submit", envelope }, (found) => {
        if (answered || found.kind !== "replied") return;
        answered = true;
        done(found.reply);
      }),
    );
    world.scheduler.after(chance.between(0.5, 1.5) * attemptMs, attempt);
  };
  attempt();
}

/** Sends all requests within a short time, each from a different client. */
function sendAllRequests({ world }: SimulationParts, replies: Reply[]): void {
  const chance = world.chance.stream("creates");
  for (let at = 1; at <= creates; at += 1) {
    const spec = {
      name: `wanted-${at}` as Name,
      driver: "process",
      cpus,
      memoryMib: 64,
      diskMib: 0,
      image: "default" as Name,
    } as const;
    const command = { kind: "vm-create", spec, uuid: `wanted-${at}`, start: true } as const;
    const envelope = { client: `creator-${at}`, sequence: 1, acknowledged: 1, command };
    world.scheduler.after(2_000 + chance.between(0, 20), () =>
      persist(world, chance, envelope, (reply) => void replies.push(reply)),
    );
  }
}

/** Expects that 100 creates at once against room for k give exactly k. */
export async function expectExactRoom(runSeed: number): Promise<void> {
  const chance = new Chance(runSeed).stream("room");
  const nodes = 3 + chance.below(3);
  const faults = swarm(chance).filter((kind) => !changeTheRoom.includes(kind));
  const replies: Reply[] = [];
  const held: World[] = [];
  const script = (parts: SimulationParts): void => {
    held.push(parts.world);
    sendAllRequests(parts, replies);
  };
  const result = simulate({ seed: runSeed, nodes, seconds: 15, faults, clients: 2, vmShare: 0, script });
  const [world] = held;
  for (let look = 0; replies.length < creates && look < 60; look += 1)
    world!.scheduler.runUntil(world!.scheduler.nowMs + 1_000);
  // After this time, all nodes have applied all entries.
  world!.scheduler.runUntil(world!.scheduler.nowMs + 3_000);
  const what = `seed ${runSeed}, ${nodes} nodes, ${faults.join()}`;
  expect(replies, what).toHaveLength(creates);
  const room = nodes * roomOfOne;
  const accepted = replies.filter(({ ok }) => ok).length;
  expect(accepted, what).toBeGreaterThanOrEqual(room);
  expect(
    replies.every((reply) => reply.ok || reply.code === "NO_CAPACITY"),
    what,
  ).toBe(true);
  for (const { groupMember, id } of world!.nodes.values()) {
    const vms = listVms(groupMember!.state);
    expect(vms, what).toHaveLength(accepted);
    // A crash may cut the power. VMs that ended with it leave room for others.
    const present = vms.filter(({ observed }) => observed !== "failed");
    const own = present.filter((vm) => vm.owner === id);
    expect(present.length, what).toBeLessThanOrEqual(room);
    expect(own.length, what).toBeLessThanOrEqual(roomOfOne);
    if (present.length === vms.length) expect(own, what).toHaveLength(roomOfOne);
  }
  await expectValidResult(result);
}
