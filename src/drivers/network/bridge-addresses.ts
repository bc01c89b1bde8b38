/** Finds the addresses that this machine has on its bridges. No guest on such a bridge may get one of them. */

import type { BridgeAddress } from "../../core/state-machine/model/records.ts";
import { runTool } from "./tools.ts";

/** A row of `ip -json -details address`. */
export interface Device {
  readonly ifname: string;
  /** The device below a VLAN. */
  readonly link?: string;
  /** The bridge of which this device is a port. */
  readonly master?: string;
  readonly linkinfo?: { readonly info_kind?: string };
  readonly addr_info?: readonly { readonly local: string; readonly scope: string; readonly temporary?: boolean }[];
}

/** Node.js omits interfaces without a carrier, such as a bridge without a running VM. So this asks `ip`. */
export async function bridgeAddresses(): Promise<readonly BridgeAddress[]> {
  return bridgeAddressesOf(JSON.parse(await runTool(["ip", "-json", "-details", "address"])) as readonly Device[]);
}

/** Leaves out link-local and temporary addresses, which nobody assigns and which would change the record often. */
export function bridgeAddressesOf(devices: readonly Device[]): readonly BridgeAddress[] {
  const bridges = devices.filter(({ linkinfo }) => linkinfo?.info_kind === "bridge").map(({ ifname }) => ifname);
  return devices.flatMap(({ ifname, link, master, addr_info: addresses = [] }) => {
    const bridge = bridges.find((name) => [ifname, link, master].includes(name));
    if (bridge === undefined) return [];
    return addresses
      .filter(({ scope, temporary }) => scope === "global" && temporary !== true)
      .map(({ local: address }) => ({ bridge, address }));
  });
}
