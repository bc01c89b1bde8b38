/** Random commands about networks, and about VMs in them. Ranges and ports are few, so that VMs compete for them. */

import type { Command } from "../../core/state-machine/model/commands.ts";
import type { Name, Nic, PublishedPort } from "../../core/state-machine/model/records.ts";
import type { Chance } from "../world/chance.ts";

/** Each has 6 addresses for VMs, and 7 for workers. */
const networks = [
  { name: "lan" as Name, prefix: "10.100.0" },
  { name: "back" as Name, prefix: "10.101.0" },
] as const;

/** Draws a command. Its VMs have the usual names, so other client commands start, stop, migrate and delete them. */
export function networkCommand(chance: Chance, name: Name, uuid: string): Command {
  const kind = chance.next();
  const { name: network, prefix } = chance.pick(networks);
  if (kind < 0.15) return { kind: "network-create", name: network, range: `${prefix}.0/28` };
  if (kind < 0.2) return { kind: "network-delete", name: network };
  const nics = networks.filter((one) => one.name === network || chance.happens(0.2)).map((one) => nicIn(chance, one));
  const publish = chance.happens(0.4) ? [portOf(chance)] : null;
  if (kind < 0.6) {
    const size = { cpus: 1, memoryMib: 64, diskMib: 0 };
    const spec = {
      name,
      driver: "qemu",
      ...size,
      image: "default" as Name,
      nics,
      ...(publish && { publish }),
    } as const;
    return { kind: "vm-create", spec, uuid, start: chance.happens(0.8) };
  }
  const settings = chance.pick([{ nics }, { nics, publish }, { nics: null }, { publish }, { cpus: 2 }]);
  return { kind: "vm-set", name, settings };
}

function nicIn(chance: Chance, { name: network, prefix }: (typeof networks)[number]): Nic {
  return chance.happens(0.3) ? { network, addresses: [`${prefix}.${2 + chance.below(6)}`] } : { network };
}

function portOf(chance: Chance): PublishedPort {
  const address = chance.pick(["0.0.0.0", "127.0.0.1", "127.0.0.2"]);
  return { protocol: chance.pick(["tcp", "tcp", "udp"]), address, port: 8_080 + chance.below(2), guestPort: 80 };
}
