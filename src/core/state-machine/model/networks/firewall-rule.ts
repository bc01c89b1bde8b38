/** One rule of the firewall of a VM, such as `tcp:22,from=10.0.0.0/24`. Rows store rules as `ruleText` writes them. */

import { hostOf, type IpAddress, ipText, parseIp, portIn } from "../../../../base/ip-address.ts";

export type Traffic =
  | { readonly kind: "tcp" | "udp"; readonly first: number; readonly last: number }
  | { readonly kind: "ping" }
  | { readonly kind: "proto"; readonly number: number };

export interface Subnet extends IpAddress {
  readonly bits: number;
}

export interface FirewallRule {
  readonly traffic: Traffic;
  /** Absent: every sender, with IPv4 and IPv6. */
  readonly from?: Subnet;
}

/** The protocols that have rules of their own, and the headers of IPv6 that are no protocols. */
const withOwnRule: ReadonlyMap<number, string> = new Map([
  [1, "write ping"],
  [6, "write tcp:1-65535"],
  [17, "write udp:1-65535"],
  [58, "write ping"],
  ...[0, 43, 44, 60].map((header) => [header, "it is a header of IPv6"] as const),
]);

/** Returns the rule, or why the text is none. */
export function parseRule(text: string): FirewallRule | string {
  const [what = "", ...options] = text
    .toLowerCase()
    .split(",")
    .map((word) => word.trim());
  const traffic = parseTraffic(what);
  if (typeof traffic === "string") return traffic;
  const [option] = options;
  if (option === undefined) return { traffic };
  if (options.length > 1 || !option.startsWith("from="))
    return "a rule has one port or range, and at most one from=; give one rule for each";
  const from = parseSubnet(option.slice("from=".length));
  return typeof from === "string" ? from : { traffic, from };
}

function parseTraffic(text: string): Traffic | string {
  if (text === "ping") return { kind: "ping" };
  const [, kind, value = ""] = /^(tcp|udp|proto):(.*)$/.exec(text) ?? [];
  if (kind === undefined) return "a rule begins with tcp:PORT, udp:PORT, ping or proto:NUMBER";
  if (kind === "proto") {
    if (!/^\d{1,3}$/.test(value) || Number(value) > 255) return "the number of a protocol is at most 255";
    const advice = withOwnRule.get(Number(value));
    return advice === undefined ? { kind, number: Number(value) } : `this number cannot be used: ${advice}`;
  }
  const [first = null, last = first, ...more] = value.split("-").map(portIn);
  if (first === null || last === null || more.length > 0 || last < first)
    return "a port is a number from 1 to 65535, and a range looks like 8000-8099";
  return { kind: kind === "tcp" ? "tcp" : "udp", first, last };
}

function parseSubnet(text: string): Subnet | string {
  const address = parseIp(hostOf(text));
  const length = /^[^/]*(?:\/(\d{1,3}))?$/.exec(text);
  const allBits = address?.family === 4 ? 32 : 128;
  const bits = Number(length?.[1] ?? allBits);
  if (address === null || length === null || bits > allBits)
    return "from= takes an address or a subnet, such as 10.0.0.0/24 or fd00::/64";
  const hostBits = BigInt(allBits - bits);
  const subnet = { ...address, value: (address.value >> hostBits) << hostBits, bits };
  if (subnet.value === address.value) return subnet;
  return `write from=${subnetText(subnet)} for the subnet, or from=${ipText(address)} for one machine`;
}

export function subnetText(subnet: Subnet): string {
  return subnet.bits === (subnet.family === 4 ? 32 : 128) ? ipText(subnet) : `${ipText(subnet)}/${subnet.bits}`;
}

export function portsText({ first, last }: { readonly first: number; readonly last: number }): string {
  return first === last ? String(first) : `${first}-${last}`;
}

export function ruleText({ traffic, from }: FirewallRule): string {
  return from === undefined ? trafficText(traffic) : `${trafficText(traffic)},from=${subnetText(from)}`;
}

function trafficText(traffic: Traffic): string {
  switch (traffic.kind) {
    case "ping":
      return "ping";
    case "proto":
      return `proto:${traffic.number}`;
    case "tcp":
    case "udp":
      return `${traffic.kind}:${portsText(traffic)}`;
  }
}
