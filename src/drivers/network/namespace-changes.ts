/**
 * Compares the namespace of a network with its plan, and returns the commands that remove the differences.
 *
 *     guest ── tap ──┐                     UDP, in the namespace of the machine
 *     guest ── tap ──┼── br0 ── vx ═══════════════════════════════════════════ other workers
 *     network process┘
 */

import { parseIp } from "../../base/ip-address.ts";
import type { NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";
import { overlayMtu, tapPrefix } from "../../core/state-machine/model/networks/nic.ts";
import { sourcePorts } from "./filter-rules.ts";

/** As `ip -json -details address` prints it. */
export interface Device {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly master?: string;
  readonly address?: string;
  readonly addr_info?: readonly { readonly family?: string; readonly local?: string; readonly prefixlen?: number }[];
  readonly ifalias?: string;
}

/** As `bridge -json fdb` prints it. */
export interface Forwarding {
  readonly mac: string;
  readonly ifname: string;
  readonly dst?: string;
  readonly master?: string;
  readonly state?: string;
}

export interface Found {
  readonly devices: readonly Device[];
  readonly forwardings: readonly Forwarding[];
  /** Names of the devices in the namespace of the machine. */
  readonly outside: ReadonlySet<string>;
}

/** Lines for `-batch`, in the order in which they must run. */
export interface Changes {
  /** For `ip` in the namespace of the network. */
  readonly prepare: readonly string[];
  /** For `ip` in the namespace of the machine. */
  readonly bring: readonly string[];
  /** For `ip` in the namespace of the network. */
  readonly connect: readonly string[];
  /** For `bridge` in the namespace of the network. */
  readonly flood: readonly string[];
  /** For `bridge`. They may fail, because the kernel changes these entries, too. */
  readonly forget: readonly string[];
}

export interface NamespaceTarget {
  /** Path of the network's namespace. */
  readonly namespace: string;
  /** False behind NAT: then the kernel chooses the source address. */
  readonly ownsHost: boolean;
}

const unknownMac = "00:00:00:00:00:00";
/** Larger than that of the guests. Then the kernel tells a guest with a wrong MTU the right one, by ICMP. */
const portMtu = 1500;

export function changesFor(plan: NetworkPlan, found: Found, { namespace, ownsHost }: NamespaceTarget): Changes {
  const { number, port, self, guests } = plan;
  const device = (name: string): Device | undefined => found.devices.find(({ ifname }) => ifname === name);
  // After a restore, a worker of the former cluster may have the address of a present one.
  const isReachable = (host: string): boolean => host !== self.host && host.includes(":") === self.host.includes(":");
  const hosts = [...new Set(plan.peers.map(({ host }) => host))].filter(isReachable);
  const local = ownsHost || self.host.includes(":") ? ` local ${self.host}` : "";
  const tunnel = `id ${number} dstport ${port} srcport ${sourcePorts.first} ${sourcePorts.last}${local}`;
  const alias = tunnel.replaceAll(" ", "_");
  const former = device("vx");
  const keepsTunnel = hosts.length > 0 && former?.ifalias === alias;
  const makesTunnel = hosts.length > 0 && !keepsTunnel;
  const taps = [...new Set(guests.map(({ tap }) => tap))];
  const arriving = taps.filter((tap) => found.outside.has(tap));
  const isLoose = (name: string): boolean => {
    const one = device(name);
    return one !== undefined && (one.master !== "br0" || !one.flags.includes("UP"));
  };
  const asPort = (name: string): readonly string[] => [
    `link set ${name} addrgenmode none`,
    `link set ${name} mtu ${portMtu} master br0 up`,
  ];
  const forwardings = found.forwardings.filter(({ ifname }) => keepsTunnel || ifname !== "vx");
  const flooded = forwardings.flatMap(({ mac, dst }) => (mac === unknownMac ? (dst ?? []) : []));
  return {
    prepare: [...bridgeChanges(plan, device("br0")), ...(former === undefined || keepsTunnel ? [] : ["link del vx"])],
    bring: [
      ...(makesTunnel ? [`link add vx netns ${namespace} type vxlan ${tunnel}`] : []),
      ...arriving.map((tap) => `link set ${tap} netns ${namespace}`),
    ],
    connect: [
      ...(makesTunnel ? [`link set vx alias ${alias}`] : []),
      ...(makesTunnel || (keepsTunnel && isLoose("vx")) ? asPort("vx") : []),
      ...taps.filter((tap) => arriving.includes(tap) || isLoose(tap)).flatMap(asPort),
    ],
    flood: [
      ...lacking(hosts, flooded).map((host) => `fdb append ${unknownMac} dev vx dst ${host}`),
      ...lacking(flooded, hosts).map((host) => `fdb del ${unknownMac} dev vx dst ${host}`),
    ],
    forget: forwardings.flatMap((entry) => (isOutdated(plan, entry) ? deletionOf(entry) : [])),
  };
}

/** The addresses come last, so a bridge that has them has its route, too. */
function bridgeChanges({ self, range, serviceAddress }: NetworkPlan, bridge: Device | undefined): readonly string[] {
  const wanted = [`${self.address}/${range.split("/")[1]}`, `${serviceAddress}/32`];
  const present = (bridge?.addr_info ?? [])
    .filter(({ family }) => family === "inet")
    .map(({ local, prefixlen }) => `${local}/${prefixlen}`);
  const hasAddresses = present.length === wanted.length && wanted.every((address) => present.includes(address));
  if (hasAddresses && bridge?.address === self.mac && bridge.flags.includes("UP")) return [];
  return [
    ...(bridge === undefined ? ["link add br0 type bridge mcast_snooping 0", "link set br0 addrgenmode none"] : []),
    "link set lo up",
    `link set br0 address ${self.mac} mtu ${overlayMtu} up`,
    ...present.filter((address) => !wanted.includes(address)).map((address) => `address del ${address} dev br0`),
    `route replace 255.255.255.255 dev br0`,
    ...wanted.map((address) => `address replace ${address} dev br0`),
  ];
}

/**
 * Returns whether a learned forwarding entry and the cluster state disagree on the host of a MAC address. Deleting the
 * entry is safe even if the state is stale: packets to an unknown address are flooded to all workers.
 */
function isOutdated({ places, self }: NetworkPlan, { mac, ifname, dst, master, state }: Forwarding): boolean {
  const host = places[mac];
  if (host === undefined || state === "permanent") return false;
  if (dst !== undefined) return !isSameHost(dst, host);
  return master !== undefined && ifname.startsWith(tapPrefix) !== (host === self.host);
}

function deletionOf({ mac, ifname, dst }: Forwarding): string {
  return `fdb del ${mac} dev ${ifname} ${dst === undefined ? "master" : "self"}`;
}

function lacking(wanted: readonly string[], present: readonly string[]): readonly string[] {
  const values = new Set(present.map((host) => parseIp(host)?.value));
  return wanted.filter((host) => !values.has(parseIp(host)?.value));
}

function isSameHost(one: string, other: string): boolean {
  return one === other || parseIp(one)?.value === parseIp(other)?.value;
}
