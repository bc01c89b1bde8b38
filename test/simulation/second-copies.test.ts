/** Disks with a second copy (row D5): a copy in sync lacks nothing, and only such a copy takes over. */

import { expect, test } from "vitest";
import { apply } from "../../src/machine/apply.ts";
import { copyKey } from "../../src/machine/model/volume-record.ts";
import { secondCopyOf } from "../../src/machine/state/query.ts";
import type { Store } from "../../src/machine/state/state.ts";
import type { PlantedBug } from "../../src/sim/planted/planted-bug.ts";
import { commandOf, periodicallyOnLeader } from "../../src/sim/planted/reservations.ts";
import { simulate, type SimulationParts } from "../../src/sim/simulate.ts";
import { replaceAfterMs } from "../../src/worker/vms/second-copy.ts";
import { awayMs, type Steps } from "./bound-vms.ts";
import { expectValidResult } from "./valid-result.ts";
import { type CopyCounts, CopyOperator, copySeconds, name, secondCopies, uuid } from "./second-copies.ts";

const cluster = { nodes: 3, clients: 0, leases: true } as const;

function bySeed(seed: number, planted: PlantedBug | null = null) {
  const counts: CopyCounts = { episodes: 0, failovers: 0, endsInSync: false };
  const faults = seed % 3 === 0 ? (["loss", "crash", "pause", "isolate-leader"] as const) : [];
  const script = (parts: SimulationParts): void => secondCopies(parts, counts);
  return { result: simulate({ ...cluster, seed, seconds: copySeconds, faults, planted, script }), counts, faults };
}

test("deaths, cuts, moves and drains by seed lose nothing, and the copy comes back", { timeout: 900_000 }, async () => {
  let failovers = 0;
  for (let seed = 1; seed <= 24; seed++) {
    const { result, counts, faults } = bySeed(seed);
    if (seed <= 6) await expectValidResult(result);
    expect(result.problems, `seed ${seed}`).toEqual([]);
    expect(counts.endsInSync || faults.length > 0, `seed ${seed}`).toBe(true);
    failovers += counts.failovers;
  }
  expect(failovers).toBeGreaterThan(5);
});

const mistakes: Record<string, Omit<PlantedBug, "name" | "caughtBy">> = {
  "the guest continues before the exclusion": {
    vmEffects: ({ host }, effects) => {
      if (effects.some((it) => it.kind === "submit" && it.command.kind === "volume-exclude")) host.links.unlink(uuid);
      return effects;
    },
  },
  "a VM starts without an exclusion": {
    vmEffects: ({ id: node }, effects) =>
      effects.map((it) =>
        it.kind === "submit" && it.command.kind === "volume-exclude" && it.command.reason === "the VM starts"
          ? { ...it, command: { kind: "volume-dropped", uuid: "none", node } }
          : it,
      ),
  },
  "a copy is reported before it is durable": { links: "not-synced" },
  "QEMU connects again": { links: "reconnected" },
  "a copy that is behind takes over": {
    ...periodicallyOnLeader((_node, state, submit) => {
      const vm = state.vms.get(name);
      if (vm !== undefined && state.leases.get(vm.owner)?.held === false)
        submit({ kind: "vm-reassign", name, uuid, from: vm.owner, generation: vm.generation });
    }),
    apply: () => (state, entry) => {
      const copy = commandOf(entry)?.kind === "vm-reassign" ? secondCopyOf(state, uuid) : undefined;
      if (copy !== undefined) (state as Store).copies.set(copyKey(uuid, copy.node), { ...copy, state: "in-sync" });
      return apply(state, entry);
    },
  },
};

test.each(Object.keys(mistakes))("a planted mistake loses data: %s", { timeout: 900_000 }, (mistake) => {
  const planted = { name: mistake, caughtBy: [], ...mistakes[mistake] };
  const seeds = Array.from({ length: 60 }, (_, place) => place + 1);
  const losesData = (seed: number) => bySeed(seed, planted).result.problems.some((text) => text.includes("lost data"));
  expect(seeds.some(losesData)).toBe(true);
});

test("a copy whose machine stays away is placed anew, and takes over when the owner is lost, too", async () => {
  let isOver = false;
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    function* steps(): Steps {
      yield* ops.createWithCopy();
      const [owner, first] = [ops.ownerOf(name)!, ops.keeper!];
      first.crash("lost");
      first.host.losePower();
      yield replaceAfterMs - 60_000;
      expect(ops.keeper).toBe(first);
      expect(yield* ops.untilInSync(120_000)).toBe(true);
      const second = ops.keeper;
      expect([owner, first]).not.toContain(second);
      first.start();
      owner.crash("lost");
      owner.host.losePower();
      yield 2 * awayMs;
      expect([ops.ownerOf(name), ops.vm(name)?.observed]).toEqual([second, "running"]);
      owner.start();
      isOver = true;
    }
    ops.run(steps());
  };
  const result = simulate({ ...cluster, seed: 1, seconds: 800, faults: [], script, isOver: () => isOver });
  expect([isOver, result.problems]).toEqual([true, []]);
});
