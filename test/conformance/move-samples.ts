/**
 * Makes test/samples/accepted/lease-lost-in-a-move and damaged versions of it. The daemon of a worker restarts and
 * keeps its VM. Later the worker loses the VM together with its lease while the VM is suspended for a live migration.
 * Run it when the format of trace lines changes: `npx tsx test/conformance/move-samples.ts`. It prints all verdicts;
 * check them before you commit.
 */

import { getVm } from "../../src/core/state-machine/state/query.ts";
import type { Name } from "../../src/core/state-machine/model/records.ts";
import type { SimulatedNode } from "../../src/sim/node/node.ts";
import { leaderOf } from "../../src/sim/world/operator.ts";
import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import type { World } from "../../src/sim/world/world.ts";
import { type Damage, damage, keep } from "./make-samples.ts";
import { append, type Files, find, isEvent, type Line, renumber } from "./sample-files.ts";

const name = "mover" as Name;
const uuid = "uuid-of-the-mover";

/** Runs the steps in order, each as soon as its condition is true. */
function inOrder(
  { scheduler }: World,
  steps: readonly { readonly when: () => boolean; readonly act: () => void }[],
): void {
  let at = 0;
  const check = (): void => {
    const step = steps[at];
    if (step === undefined) return;
    if (step.when()) {
      step.act();
      at += 1;
    }
    scheduler.after(1, check);
  };
  check();
}

function play(parts: SimulationParts): void {
  const { world, operator } = parts;
  world.hangChance = 0;
  const [source, target] = [...world.nodes.values()].filter((node) => node !== leaderOf(world)) as [
    SimulatedNode,
    SimulatedNode,
  ];
  const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 0, image: "default" as Name } as const;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid, start: true, node: source.id });
  const record = () => getVm(leaderOf(world)!.groupMember!.state, name);
  const hasReported = (observed: string) => (): boolean =>
    leaderOf(world) !== undefined &&
    record()?.observed === observed &&
    record()?.observedGeneration === record()?.generation;
  inOrder(world, [
    {
      when: hasReported("running"),
      act: () => (source.crash("lost"), world.scheduler.after(100, () => source.start())),
    },
    {
      when: () => source.parts?.leases?.mayRun() ?? false,
      act: () => operator.enqueueCommand({ kind: "vm-pause", name }),
    },
    { when: hasReported("paused"), act: () => operator.enqueueCommand({ kind: "vm-resume", name }) },
    { when: hasReported("running"), act: () => operator.enqueueCommand({ kind: "vm-carry", name, to: target.id }) },
    {
      when: () => source.host.processes.get(uuid)?.isSuspended === true,
      act: () => {
        const links = world.network.separate(
          [source.id],
          [...world.nodes.keys()].filter((id) => id !== source.id),
        );
        world.scheduler.after(9_000, () => world.network.repair(links));
      },
    },
  ]);
}

/** Returns the place at which the source applies that its VM has another owner. */
function ownerChange(files: Files) {
  const { line } = find(files, isEvent("SuspendVm"));
  return find(
    files,
    (one) => one.node === line.node && ((one["vmChanges"] ?? []) as Line[]).some(({ owner }) => owner !== line.node),
  );
}

/** Removes the line in which the restarted daemon states that it holds its lease. */
function dropHoldLease(files: Files): void {
  const { line } = find(files, isEvent("AdoptVm"));
  const { lines, at } = find(
    files,
    (one) => one.event === "HoldLease" && one.node === line.node && one["incarnation"] === line["incarnation"],
  );
  lines.splice(at, 1);
  renumber(files);
}

const damages: readonly Damage[] = [
  {
    name: "foreign-vm-continued-after-a-move",
    about:
      "a worker continues a VM that was suspended for a live migration, although its lease has expired and the VM was reassigned",
    change: (files) => {
      const suspended = find(files, isEvent("SuspendVm"));
      // The watchdog has failed, and the daemon has not noticed the loss of its lease.
      for (const [path, lines] of files) {
        if (path === suspended.path)
          files.set(
            path,
            lines.filter(({ event }) => event !== "VmEnded" && event !== "LoseLease"),
          );
      }
      const location = ownerChange(files);
      const { generation } = (location.line["vmChanges"] as Line[]).at(-1)!;
      append(files, location, [{ event: "ContinueVm", vm: name, uuid, generation }]);
    },
  },
  {
    name: "lease-not-held-at-a-report",
    about: "a restarted daemon pauses the VM that it found, and reports a lease that it has not renewed",
    change: dropHoldLease,
  },
  {
    name: "lease-not-held-after-a-restart",
    about: "a restarted daemon resumes the VM that it found before it has renewed its lease",
    change: (files) => {
      dropHoldLease(files);
      // Daemons of the first release do not write this field.
      for (const line of [...files.values()].flat()) delete line["holdsLease"];
      // Later the worker loses the lease, so it must have held it.
      append(
        files,
        find(files, (one) => one.event === "ReportVm" && one["generation"] === 3 && one["observed"] === "running"),
        [],
      );
    },
  },
];

const result = simulate({ seed: 1, nodes: 3, seconds: 16, faults: [], clients: 0, leases: true, script: play });
const about =
  "a simulated run: a daemon restarts and keeps its VM, and loses it with its lease while the VM is suspended for a live migration";
await damage(keep("lease-lost-in-a-move", result, about), damages);
