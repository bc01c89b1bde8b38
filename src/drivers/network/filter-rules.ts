/** The tables of nftables for networks: one in the namespace of each network, and two in that of the machine. */

import { createHash } from "node:crypto";

import type { NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";
import { encryptedPort, tapPrefix } from "../../core/state-machine/model/networks/nic.ts";
import { probePort } from "./process-messages.ts";

export const networkTable = "bridge blixard";
export const machineTable = "inet blixard_networks";
export const replyTable = "ip blixard_replies";

/**
 * Source ports of VXLAN packets. Only root can bind them. Otherwise any program on a worker could inject packets into
 * any network, and so could a guest through outbound NAT.
 */
export const sourcePorts = { first: 896, last: 1023 } as const;

/** Tags a packet that a filter of guests has passed (`node-wall.ts`). No usual queue acts on this priority. */
export const checkedPriority = "6200:0";

/** A script that replaces a table in one step. The listing of the table contains `mark` while it has these rules. */
export interface Rules {
  readonly script: string;
  readonly mark: string;
}

/**
 * A guest may send only from its own addresses, and receives only its own packets. Packets to the service address go to
 * the local worker, even if the guest has cached the MAC address of a former worker.
 */
export function networkRules({ guests, self, serviceAddress, workerRange }: NetworkPlan): Rules {
  const macs = guests.map(({ tap, mac }) => `"${tap}" . ${mac}`);
  const senders = guests.map(({ tap, mac, address }) => `"${tap}" . ${mac} . ${address}`);
  return rulesOf(
    networkTable,
    (mark) => `
  set macs { type ifname . ether_addr; ${elements(macs)} }
  set guests { type ifname . ether_addr . ipv4_addr; ${elements(senders)} }
  chain from {
    type filter hook prerouting priority -300; policy accept;
    iifname "vx" accept
    iifname . ether saddr != @macs drop
    ether type ip udp sport 67 drop
    ip daddr ${workerRange} meta l4proto { tcp, udp } th dport ${probePort} drop
    ip daddr ${serviceAddress} ether daddr set ${self.mac} meta pkttype set host
    iifname . ether saddr . ip saddr @guests accept
    ip saddr 0.0.0.0 ip daddr 255.255.255.255 udp dport 67 accept
    iifname . arp saddr ether . arp saddr ip @guests accept
    iifname . arp saddr ether @macs arp saddr ip 0.0.0.0 accept
    ether type 0x8035 accept
    drop comment "${mark}"
  }
  chain to {
    type filter hook postrouting priority 0; policy accept;
    oifname "${tapPrefix}*" ether daddr & 01:00:00:00:00:00 == 00:00:00:00:00:00 oifname . ether daddr != @macs drop
    oifname != "vx" accept
    meta priority set ${checkedPriority}
    arp daddr ip ${serviceAddress} drop
    arp saddr ip ${serviceAddress} drop
    ether type ip udp dport { 67, 68 } drop
  }`,
  );
}

/** Lets only the kernels of other workers send VXLAN packets. Returns null if this machine receives none. */
export function machineRules(plans: readonly NetworkPlan[]): Rules | null {
  const linked = plans.filter(({ peers }) => peers.length > 0);
  if (linked.length === 0) return null;
  const ports = `udp dport { ${[...new Set(linked.map(({ port }) => port))].sort().join(", ")} }`;
  const hosts = [...new Set(linked.flatMap(({ peers }) => peers.map(({ host }) => host)))].sort();
  // The policies of ESP do the same, but other programs flush these.
  const dropPlain = (test: string): string =>
    linked.some(({ isEncrypted }) => isEncrypted) ? `udp dport ${encryptedPort} ${test} ipsec missing drop` : "";
  const from = `${ports} udp sport ${sourcePorts.first}-${sourcePorts.last}`;
  return rulesOf(
    machineTable,
    (mark) => `
  set workers4 { type ipv4_addr; ${elements(hosts.filter((host) => !host.includes(":")))} }
  set workers6 { type ipv6_addr; ${elements(hosts.filter((host) => host.includes(":")))} }
  chain in {
    type filter hook input priority filter; policy accept;
    ${dropPlain("meta")}
    ${from} ip saddr @workers4 accept
    ${from} ip6 saddr @workers6 accept
    ${ports} drop comment "${mark}"
  }
  ${dropPlain("rt") && `chain out { type filter hook output priority filter; policy accept; ${dropPlain("rt")}; }`}`,
  );
}

/**
 * Gives the replies of published UDP ports the source address that the client has asked. For a socket on 0.0.0.0 the
 * kernel chooses it by the route, and Node.js has no `IP_PKTINFO`. The replies change before connection tracking sees
 * them. Returns null if there is no such port.
 */
export function replyRules(plans: readonly NetworkPlan[]): Rules | null {
  const numbers = plans
    .flatMap(({ ports }) => ports)
    .flatMap(({ protocol, address, port }) => (protocol === "udp" && address === "0.0.0.0" ? port : []));
  if (numbers.length === 0) return null;
  const ports = `{ ${[...new Set(numbers)].sort((one, other) => one - other).join(", ")} }`;
  const replyKey = "ip daddr . udp dport . udp sport";
  return rulesOf(
    replyTable,
    (mark) => `
  map asked { type ipv4_addr . inet_service . inet_service : ipv4_addr; flags dynamic, timeout; timeout 1m; size 65536; }
  chain in {
    type filter hook input priority 100; policy accept;
    udp dport ${ports} meta pkttype host update @asked { ip saddr . udp sport . udp dport : ip daddr } comment "${mark}"
  }
  chain out {
    type route hook output priority raw; policy accept;
    udp sport ${ports} ip saddr set ${replyKey} map @asked update @asked { ${replyKey} : ip saddr }
  }`,
  );
}

/** Returns a match for each family that has some of these addresses. */
export function addressMatches(addresses: readonly string[], field: "saddr" | "daddr" = "daddr"): readonly string[] {
  return ["ip", "ip6"].flatMap((header) => {
    const own = addresses.filter((address) => address.includes(":") === (header === "ip6"));
    return own.length === 0 ? [] : `${header} ${field} { ${own.join(", ")} }`;
  });
}

export function rulesOf(table: string, body: (mark: string) => string): Rules {
  const mark = createHash("sha256").update(body("")).digest("hex").slice(0, 32);
  return { mark, script: `${deletionOf(table)}table ${table} {${body(mark)}\n}\n` };
}

/** Returns a script that deletes the table if it exists. */
export function deletionOf(table: string): string {
  return `table ${table} {}\ndelete table ${table}\n`;
}

function elements(items: readonly string[]): string {
  return items.length === 0 ? "" : `elements = { ${[...new Set(items)].join(", ")} };`;
}
