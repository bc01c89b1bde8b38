/**
 * Makes test/samples/accepted/networks and damaged versions of it. Two VMs get addresses and ports, and one of them
 * another address with its next start. Run it when the format of trace lines changes: `npx tsx
 * test/conformance/network-samples.ts`. It prints all verdicts; check them before you commit.
 */

import type { Command } from "../../src/core/state-machine/model/commands.ts";
import type { Claims } from "../../src/core/state-machine/model/networks/vm-claims.ts";
import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import { create, name } from "../unit/core/state-machine/state-log.ts";
import { damage, keep } from "./make-samples.ts";
import type { Files } from "./sample-files.ts";

function play({ world, operator }: SimulationParts): void {
  const inLan = (vm: string, port: number): Command => {
    const publish = [{ protocol: "tcp", address: "127.0.0.1", port, guestPort: 80 } as const];
    return create(vm, { driver: "qemu", memoryMib: 64, nics: [{ network: "lan" }], publish });
  };
  const commands: readonly Command[] = [
    { kind: "network-create", name: name("lan") },
    inLan("db", 5_432),
    inLan("web", 8_080),
    { kind: "vm-set", name: name("web"), settings: { nics: [{ network: "lan", addresses: ["10.100.0.9"] }] } },
    { kind: "vm-restart", name: name("web"), force: true },
  ];
  for (const [at, command] of commands.entries())
    world.scheduler.after(at * 500, () => operator.enqueueCommand(command));
}

/** Changes what all nodes say that the VM `web` has, from this generation on. */
const claiming = (generation: number, wrong: Partial<Claims>) => (files: Files) => {
  for (const line of [...files.values()].flat())
    for (const one of (line["vmChanges"] ?? []) as { vm: string; generation: number; claims: Claims }[])
      if (one.vm === "web" && one.generation >= generation) Object.assign(one.claims, wrong);
};

const result = simulate({
  seed: 1,
  nodes: 2,
  seconds: 3,
  faults: [],
  clients: 0,
  leases: true,
  networkShare: 1,
  script: play,
});
await damage(keep("networks", result, "VMs get addresses and ports, and one gets another address"), [
  {
    name: "address-given-twice",
    about: "a new VM gets the address that another VM of the network has",
    change: claiming(1, { addresses: [{ network: "lan", address: "10.100.0.2" }] }),
  },
  {
    name: "address-changed-by-a-restart",
    about: "a VM gets an address that nobody has asked for when it starts again",
    change: claiming(2, { addresses: [{ network: "lan", address: "10.100.0.4" }] }),
  },
  {
    name: "port-given-twice",
    about: "a VM publishes a port on all addresses, which another VM has on one of them",
    change: claiming(1, { ports: [{ protocol: "tcp", address: "0.0.0.0", port: 5_432 }] }),
  },
]);
