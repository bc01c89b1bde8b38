/**
 * Disks that move with their VMs, under faults. A VM always starts with all data that its guest has flushed, and
 * planted mistakes are detected (row D3).
 */

import { describe, expect, test } from "vitest";
import { present } from "../../../src/base/assert.ts";
import { checkedRun, failureOf, findingsText } from "../../../src/cli/checks/simulated-run.ts";
import { volumeWait } from "../../../src/core/state-machine/decisions/disks/local-volume.ts";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../src/core/state-machine/state/query.ts";
import type { FaultKind } from "../../../src/sim/faults/fault-kinds.ts";
import type { PlantedBug } from "../../../src/sim/planted/planted-bug.ts";
import { volumeAdvice } from "../../../src/daemon/services/disks/volume-advice.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { movingDisks } from "./moving-disks.ts";
import { specDirectory } from "./specification.ts";
import { textOf } from "../../../src/core/state-machine/texts/wording.ts";

const mixes: readonly (readonly FaultKind[])[] = [
  [],
  ["crash", "pause"],
  ["loss", "isolate-leader", "one-way"],
  ["crash", "crash-at-point", "guest-ends", "loss"],
];
const options = { ...movingDisks, nodes: 3 };

test.for(mixes.map((faults, index) => ({ faults, seed: index + 1 })))(
  "no flushed data is lost, seed $seed, faults $faults",
  { timeout: 300_000 },
  async ({ faults, seed }) => {
    const run = await checkedRun({ ...options, seed, seconds: 25, faults }, { specDirectory, storage: "memory" });
    const failure = failureOf(run);
    expect(failure === undefined ? "" : `${failure}${findingsText(run)}`).toBe("");
  },
);

/**
 * Moves a VM from n4 to n5, then cuts the power of both. Returns what the VM waits for when only one is back, and the
 * advice to users.
 */
function returningWorkers(order: readonly ["n4" | "n5", "n4" | "n5"]) {
  let parts!: SimulationParts;
  let waits: string | null = null;
  let advice = "";
  const vm = () => present(getVm(present(parts.byName("n1").groupMember, "n1 runs").state, "db"), "the VM is there");
  const script = (these: SimulationParts): void => {
    parts = these;
    const { world, operator, byName } = these;
    const name = "db" as Name;
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 64, image: "default" as Name } as const;
    const at = (ms: number, run: () => void): void => void world.scheduler.after(ms, run);
    operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true, node: byName("n4").id });
    at(3_000, () => operator.enqueueCommand({ kind: "vm-migrate", name, to: byName("n5").id }));
    at(8_000, () => order.forEach((node) => byName(node).crash("torn")));
    at(16_000, () => byName(order[0]).start());
    at(22_000, () => {
      const { state } = present(byName("n1").groupMember, "n1 runs");
      waits = volumeWait(state, vm());
      advice = textOf(volumeAdvice(state, vm()));
    });
    at(23_000, () => byName(order[1]).start());
  };
  const { problems } = simulate({ ...options, nodes: 5, seed: 1, seconds: 30, clients: 0, faults: [], script });
  return { problems, waits, advice, owner: parts.world.nodes.get(vm().owner)?.member.name, observed: vm().observed };
}

test("after a power cut of two workers, a VM starts only where its disk is, whichever returns first", () => {
  const end = { problems: [], owner: "n5", observed: "running" };
  expect(returningWorkers(["n4", "n5"])).toEqual({
    ...end,
    waits: "worker n5, which holds its disk and does not answer",
    advice:
      "start the daemon on n5, and db starts there with all its data. To start it elsewhere from the older copy on n4: `blixard vm start db --accept-data-loss`",
  });
  expect(returningWorkers(["n5", "n4"])).toEqual({ ...end, waits: null, advice: "" });
});

test("a running guest gets a disk that was created while the daemon of its worker was dead", () => {
  let guest!: () => string | undefined;
  const script = ({ world, operator, byName }: SimulationParts): void => {
    const name = "db" as Name;
    const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 64, image: "default" as Name } as const;
    const at = (ms: number, run: () => void): void => void world.scheduler.after(ms, run);
    operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true, node: byName("n4").id });
    at(3_000, () => byName("n4").crash("kept"));
    at(3_100, () => operator.enqueueCommand({ kind: "volume-add", name, disk: { name: "data", diskMib: 8 } }));
    at(5_000, () => byName("n4").start());
    guest = () => byName("n4").host.processes.get("uuid-of-db")?.disks;
  };
  const { problems } = simulate({ ...options, nodes: 5, seed: 1, seconds: 12, clients: 0, faults: [], script });
  expect([problems, guest()]).toEqual([[], "root,data"]);
});

/**
 * Moves a running VM from n4 to n5, and cuts the power of one of them `afterMs` later. Returns where the VM runs on.
 */
function interruptedLiveMigration(victim: "n4" | "n5", afterMs: number): string | undefined {
  let parts!: SimulationParts;
  const script = (these: SimulationParts): void => {
    parts = these;
    const { world, operator, byName } = these;
    const name = "db" as Name;
    const restart = { when: "always", limit: 0, backoffMs: 100 } as const;
    const size = { cpus: 1, memoryMib: 64, diskMib: 64 };
    const spec = { name, driver: "qemu", ...size, image: "default" as Name, restart } as const;
    const at = (ms: number, run: () => void): void => void world.scheduler.after(ms, run);
    operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true, node: byName("n4").id });
    at(3_000, () => operator.enqueueCommand({ kind: "vm-carry", name, to: byName("n5").id, disk: true }));
    at(3_000 + afterMs, () => byName(victim).crash("torn"));
    at(6_000 + afterMs, () => byName(victim).start());
  };
  const { problems } = simulate({ ...options, nodes: 5, seed: 1, seconds: 25, clients: 0, faults: [], script });
  expect(problems).toEqual([]);
  const vm = present(getVm(present(parts.byName("n1").groupMember, "n1 runs").state, "db"), "the VM is there");
  expect(vm).toMatchObject({ observed: "running", disk: "made" });
  expect(vm.migration).toBeUndefined();
  return parts.world.nodes.get(vm.owner)?.member.name;
}

test.each([
  ["source", "n4"],
  ["target", "n5"],
] as const)("a live migration loses nothing if the %s dies at any step", (_, victim) => {
  const owners = Array.from({ length: 12 }, (_, step) => interruptedLiveMigration(victim, 150 * step));
  expect(new Set(owners)).toEqual(new Set(["n4", "n5"]));
});

describe("mistakes that lose data", () => {
  test.each(["deleted-when-sent", "reported-too-early", "last-part-omitted"] as const)("%s", (disks) => {
    const planted: PlantedBug = { name: disks, caughtBy: ["lost data"], disks };
    const found = Array.from({ length: 40 }, (_, at) => at + 1).some((seed) => {
      const run = simulate({ ...options, seed, seconds: 25, faults: ["crash", "pause"], planted });
      return run.problems.some((problem) => problem.includes("has lost data"));
    });
    expect(found).toBe(true);
  });
});
