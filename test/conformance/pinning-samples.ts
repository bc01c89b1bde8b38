/**
 * Makes test/samples/accepted/bound-vm and damaged versions of it. A bound VM outlives the lease of its worker; later the
 * machine is off, and the VM leaves. Run it when the format of trace lines changes:
 * `npx tsx test/conformance/pinning-samples.ts`. It prints all verdicts; check them before you commit.
 */

import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import { leaderOf } from "../../src/sim/world/operator.ts";
import { BondOperator, type Steps } from "../proofs/simulation/pinned-vms.ts";
import { damage, keep } from "./make-samples.ts";
import { find, type Line } from "./sample-files.ts";

function play(parts: SimulationParts): void {
  const operator = new BondOperator(parts);
  const owner = [...parts.world.nodes.values()].find((node) => node !== leaderOf(parts.world))!;
  function* steps(): Steps {
    yield* operator.create("db", 0, owner);
    const repair = operator.isolate(owner);
    yield 4_600;
    repair();
    yield 2_000;
    owner.crash("torn");
    yield 4_600;
    operator.assertOff(owner);
  }
  operator.run(steps());
}

const isOff = (line: Line): boolean => JSON.stringify(line["leaseChanges"] ?? []).includes('"off"');

const result = simulate({ seed: 1, nodes: 3, seconds: 14, faults: [], clients: 0, leases: true, script: play });
await damage(keep("bound-vm", result, "a bound VM outlives a lease, and leaves its machine when that is off"), [
  {
    name: "vm-with-a-deadline-outlives-its-lease",
    about: "a worker loses its lease while a process runs that no line has freed",
    change: (files) => {
      const owner = find(files, ({ event }) => event === "LoseLease").line["node"];
      find(files, ({ event, node }) => event === "FreeVm" && node === owner).line["event"] = "AdoptVm";
    },
  },
  {
    name: "assertion-that-nobody-made",
    about: "a node takes the end of a lease for the assertion that the machine is off",
    change: (files) => {
      const expires = (line: Line): boolean => JSON.stringify(line["leaseChanges"] ?? []).includes('"held":false');
      const { line } = find(files, (one) => expires(one) && !isOff(one));
      Object.assign((line["leaseChanges"] as object[])[0]!, { off: true });
    },
  },
]);
