/**
 * Makes test/samples/accepted/vm-settings, vm-priority and damaged versions of them: a VM gets other settings.
 * Run it when the format of trace lines changes: `npx tsx test/conformance/settings-samples.ts`. It prints all
 * verdicts; check them before you commit.
 */

import { getVm } from "../../src/core/state-machine/state/query.ts";
import type { Name } from "../../src/core/state-machine/model/records.ts";
import { patchLevel, volumeLevel } from "../../src/core/state-machine/model/level.ts";
import { leaderOf } from "../../src/sim/world/operator.ts";
import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import { type Damage, damage, keep } from "./make-samples.ts";
import { type Files, find, type Line } from "./sample-files.ts";
import type { Command } from "../../src/core/state-machine/model/commands.ts";

const [name, newName] = ["db", "data"] as [Name, Name];

/** A command, after the VM of this name has reached this state. */
type Step = readonly [vm: Name, observed: string, command: Command];

const resizing: readonly Step[] = [
  [name, "running", { kind: "vm-set", name, cpus: 2, memoryMib: 32 }],
  [name, "running", { kind: "vm-restart", name, force: true }],
  [name, "running", { kind: "vm-stop", name, force: true }],
  [name, "stopped", { kind: "vm-rename", name, newName }],
  [newName, "stopped", { kind: "vm-start", name: newName }],
];

const prioritizing: readonly Step[] = [
  [name, "running", { kind: "vm-set", name, settings: { priority: 7, startWithinMs: 9_000 } }],
  [name, "running", { kind: "vm-restart", name, force: true }],
];

function play({ world, operator }: SimulationParts, steps: readonly Step[]): void {
  world.hangChance = 0;
  const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;
  const isNow = (vm: Name, observed: string): boolean => {
    const record = getVm(leaderOf(world)?.groupMember?.state ?? ({ vms: new Map() } as never), vm);
    return record?.observed === observed && record.observedGeneration === record.generation;
  };
  let at = 0;
  const proceed = (): void => {
    const step = steps[at];
    if (step === undefined) return;
    if (isNow(step[0], step[1])) {
      operator.enqueueCommand(step[2]);
      at += 1;
      world.scheduler.after(500, proceed);
    } else world.scheduler.after(10, proceed);
  };
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true });
  proceed();
}

interface Change {
  vm: string;
  size?: { cpus: number; memoryMib: number; priority?: number };
}

function changeWhere(files: Files, holds: (change: Change) => boolean): Change {
  const changesOf = (line: Line): readonly Change[] => (line["vmChanges"] ?? []) as readonly Change[];
  return changesOf(find(files, (line) => changesOf(line).some(holds)).line).find(holds)!;
}

const damages: readonly Damage[] = [
  {
    name: "vm-larger-than-its-room",
    about: "a VM gets two CPUs at its next start, and a node reserves only one for it",
    change: (files) => {
      changeWhere(files, ({ size }) => size?.cpus === 2).size!.cpus = 1;
    },
  },
  {
    name: "vm-renamed-otherwise",
    about: "a node gives a VM another name than the entry asks for",
    change: (files) => {
      changeWhere(files, ({ vm }) => vm === newName).vm = "date";
    },
  },
];

const result = await simulate({
  seed: 1,
  nodes: 3,
  seconds: 9,
  faults: [],
  clients: 0,
  leases: true,
  level: volumeLevel,
  upgrade: false,
  script: (parts) => play(parts, resizing),
});
await damage(
  keep("vm-settings", result, "a running VM gets another size, restarts, stops, and gets another name"),
  damages,
);

const prioritized = await simulate({
  seed: 1,
  nodes: 3,
  seconds: 5,
  faults: [],
  clients: 0,
  leases: true,
  level: patchLevel,
  upgrade: false,
  script: (parts) => play(parts, prioritizing),
});
await damage(keep("vm-priority", prioritized, "a running VM gets a priority and a time for its starts, and restarts"), [
  {
    name: "vm-with-other-priority",
    about: "a node gives a VM another priority than the entry asks for",
    change: (files) => {
      changeWhere(files, ({ size }) => size?.priority === 7).size!.priority = 8;
    },
  },
]);
