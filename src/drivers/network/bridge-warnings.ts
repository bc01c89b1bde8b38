/** Finds the settings of a bridge that cut a guest off. The bridge belongs to the operator, so nothing is changed. */

import type { Nic } from "../../core/state-machine/model/records.ts";
import { runTool } from "./tools.ts";

/** An item of `ip -details -json link show`. */
interface Link {
  readonly ifname: string;
  readonly master?: string;
  readonly flags?: readonly string[];
  readonly linkinfo?: {
    readonly info_kind?: string;
    readonly info_data?: {
      /** 1: the STP of the kernel. With 2, a program decides, which usually has rapid STP. */
      readonly stp_state?: number;
      /** In hundredths of a second. */
      readonly forward_delay?: number;
      readonly vlan_filtering?: number;
      readonly vlan_default_pvid?: number;
    };
  };
}

/** An item of `bridge -json vlan show`. */
interface PortVlans {
  readonly ifname: string;
  readonly vlans?: readonly { readonly vlan: number; readonly vlanEnd?: number }[];
}

export interface Bridges {
  readonly links: readonly Link[];
  readonly ports: readonly PortVlans[];
}

export async function readBridges(): Promise<Bridges> {
  const listed = async <Item>(...command: readonly string[]): Promise<readonly Item[]> =>
    JSON.parse((await runTool(command)).trim() || "[]") as readonly Item[];
  const [links, ports] = await Promise.all([
    listed<Link>("ip", "-details", "-json", "link", "show"),
    listed<PortVlans>("bridge", "-compressvlans", "-json", "vlan", "show"),
  ]);
  return { links, ports };
}

/** Returns what keeps this interface of a guest from its network, and what to do. */
export function bridgeWarnings(bridges: Bridges, nic: Pick<Nic, "bridge" | "vlan">): readonly string[] {
  const { bridge } = nic;
  if (bridge === undefined) return [];
  const { stp_state: stp, forward_delay: delay = 0 } = settingsOf(bridges, bridge);
  return [...lastingWarnings(bridges, nic), ...(stp === 1 && delay > 0 ? [stpWarning(bridge, delay)] : [])];
}

/** Leaves out STP, which blocks a guest only for some seconds. */
export function lastingWarnings(bridges: Bridges, { bridge, vlan }: Pick<Nic, "bridge" | "vlan">): readonly string[] {
  if (bridge === undefined) return [];
  const { vlan_filtering: filters, vlan_default_pvid: usual = 1 } = settingsOf(bridges, bridge);
  return filters === 1 ? vlanWarnings(bridges, bridge, vlan ?? usual) : [];
}

function settingsOf({ links }: Bridges, bridge: string) {
  return links.find(({ ifname }) => ifname === bridge)?.linkinfo?.info_data ?? {};
}

function vlanWarnings({ links, ports }: Bridges, bridge: string, wanted: number): readonly string[] {
  if (wanted === 0) return [`${bridge} has no default VLAN, so it drops all frames of the guest; give the VM vlan=N`];
  const carries = (port: string): boolean =>
    ports.some(
      ({ ifname, vlans = [] }) =>
        ifname === port && vlans.some(({ vlan, vlanEnd = vlan }) => vlan <= wanted && wanted <= vlanEnd),
    );
  const uplinks = uplinksOf(links, bridge);
  // With the VLAN on the bridge itself, the worker may route it.
  if (uplinks.length === 0 || [bridge, ...uplinks].some(carries)) return [];
  const lack = `no uplink of ${bridge} (${uplinks.join(", ")}) has VLAN ${wanted}, so the guest reaches no other machine`;
  return [`${lack}; run on its worker: bridge vlan add dev ${uplinks[0]} vid ${wanted}`];
}

/** Taps lead to guests, and veths usually to containers. A veth counts only if the bridge has no other uplink. */
function uplinksOf(links: readonly Link[], bridge: string): readonly string[] {
  const ports = links.filter(({ master, linkinfo }) => master === bridge && linkinfo?.info_kind !== "tun");
  const real = ports.filter(({ linkinfo }) => linkinfo?.info_kind !== "veth");
  return (real.length > 0 ? real : ports).map(({ ifname }) => ifname);
}

/** A new port listens for one forward delay, and then learns for another one. */
function stpWarning(bridge: string, delay: number): string {
  const blocks = `${bridge} has STP, which blocks the guest for ${(2 * delay) / 100} s after each start and live migration`;
  return `${blocks}; unless the bridge can form a loop, run on its worker: ip link set ${bridge} type bridge stp_state 0`;
}
