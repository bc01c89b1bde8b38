/**
 * Makes test/samples/accepted/vm-interrupted and a damaged version of it. A daemon stands still until its lease is
 * over, and then starts its VM again. Run it when the format of trace lines changes: `npx tsx
 * test/conformance/start-samples.ts`. It prints all verdicts; check them before you commit.
 */

import type { Name } from "../../src/core/state-machine/model/records.ts";
import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import { damage, keep } from "./make-samples.ts";
import { find } from "./sample-files.ts";

function play({ world, operator, byName }: SimulationParts): void {
  const [name, image] = ["db", "default"] as [Name, Name];
  // The disk keeps the VM on its worker.
  const spec = { name, driver: "qemu", cpus: 1, memoryMib: 64, diskMib: 8, image } as const;
  operator.enqueueCommand({ kind: "vm-create", spec, uuid: "uuid-of-db", start: true });
  world.scheduler.after(2_000, () => byName("n1").pause());
  world.scheduler.after(6_000, () => byName("n1").resume());
}

const result = simulate({ seed: 1, nodes: 3, seconds: 9, faults: [], clients: 0, leases: true, script: play });
await damage(keep("vm-interrupted", result, "a VM ends with the lease of its worker, and an entry starts it again"), [
  {
    name: "vm-started-again-without-an-entry",
    about: "a VM ends with the lease of its worker, which starts the same generation again",
    change: (files) => {
      const { line } = find(files, ({ observed }) => observed === "interrupted");
      delete line["observed"];
      delete line["holdsLease"];
      Object.assign(line, { event: "LaunchVm", once: true });
    },
  },
]);
