/** Networks, addresses and published ports in words. */

import { closedPortNotes, opensPort } from "../../core/state-machine/model/networks/firewall.ts";
import type { VmResponse, NetworkView, NetworkFinding } from "../../transport/messages.generated.ts";
import { formatPublishedPort } from "../values/published-port.ts";
import { settingsIn } from "../vms/viewed-settings.ts";
import { hostOf } from "../../base/ip-address.ts";
import { portNic } from "../../core/state-machine/model/networks/nic.ts";

/** Says what a new VM has got in networks, and from where its ports can be reached. */
export function networkNotes({ vm }: VmResponse, publishName = "the published port"): readonly string[] {
  if (vm === null) return [];
  const { present } = settingsIn(vm);
  const addresses = (present.nics ?? []).flatMap(({ network, addresses = [] }) =>
    network === undefined ? [] : addresses.map((address) => `its address in network ${network} is ${hostOf(address)}`),
  );
  const answers = vm.observed === "running" ? "answers" : "will answer";
  const when = vm.observed === "running" ? "" : " when the VM runs";
  const open = (present.publish ?? []).filter((port) => opensPort(present.allow, port));
  const ports = (portNic(present) === undefined ? [] : open).map((port) => {
    const everywhere = formatPublishedPort({ ...port, address: "0.0.0.0" });
    if (port.address === "0.0.0.0") return `port ${port.port} ${answers} on every node${when}`;
    if (!port.address.startsWith("127."))
      return `port ${port.port} ${answers} on the node that has ${port.address}${when}`;
    return `port ${port.port} ${answers} on ${port.address} of every node${when}; other machines need ${publishName} ${everywhere}`;
  });
  return [...addresses, ...ports, ...closedPortNotes(present)];
}

export function networkKind({ settings }: NetworkView): string {
  const { bridge, vlan, internal, encrypted } = settings ?? {};
  if (bridge) return `pool on ${bridge}${vlan ? `, VLAN ${vlan}` : ""}`;
  return `${internal ? "internal" : "private"}${encrypted ? ", encrypted" : ""}`;
}

/** The network works in spite of these findings. */
export const isNote = ({ kind }: NetworkFinding): boolean => kind === "absent" || kind === "reduced-mtu";
