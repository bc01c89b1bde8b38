/**
 * The scripts for `nft` and `tc` that enforce the firewall rules of guests.
 *
 *     bridge ── postrouting ── map to_guest ── chain to_TAP ── chain pass ──▶ filter of tc ──▶ tap ──▶ guest
 *                                                   └─ drop    sets a mark    drops unmarked
 *
 * Connection tracking does not move with a VM, so there is none. Of TCP, only the opening of a connection is filtered,
 * and open connections survive a live migration. For UDP, a set remembers where the guest has sent datagrams.
 *
 * A reload of the host's firewall deletes all tables of nftables, but no filter of `tc`. So the rules only mark what
 * they accept, and the tap drops every frame without that mark. Whatever is deleted from the table, no port opens.
 * Some frames that the bridge itself sends pass no hook of nftables, so the tap accepts their kinds without a mark.
 */

import { createHash } from "node:crypto";

import { assert } from "../../base/assert.ts";
import { type Allow, mostAnswers, rulesIn } from "../../core/state-machine/model/networks/firewall.ts";
import {
  type FirewallRule,
  portsText,
  ruleText,
  subnetText,
} from "../../core/state-machine/model/networks/firewall-rule.ts";

/** All daemons of a network namespace share it. */
export const firewallTable = "bridge blixard_firewall";

/** Neither mark has a bit that Kubernetes (0xc000) or Tailscale (0xff0000) acts on. */
const passedMark = 0x6200_0001;
/** Marks the packet with which the daemon opens a connection to a guest on a bridge. */
export const daemonMark = 0x6200_0002;

export interface TapRules {
  readonly allow: Allow;
  /** In a private network: the IPv4 address from which only the daemon connects. No guest can send from it. */
  readonly daemonAddress?: string;
}

const replySet = (addressType: string): string =>
  `{ type ${addressType} . inet_service . inet_service; flags dynamic, timeout; timeout 3m; size ${mostAnswers}; }`;

/** What every guest needs, in the order in which it is tested. Most frames are of open TCP connections. */
const basicRules = [
  "ether type arp goto pass",
  "ether type != { ip, ip6 } drop",
  // A fragment at offset 1 could overwrite the flags of TCP (RFC 1858). Later ones are useless without the first.
  "ip frag-off & 0x1fff == 1 drop",
  "frag frag-off 1 drop",
  "tcp flags & (syn | ack) != syn goto pass",
  "ip frag-off & 0x1fff != 0 goto pass",
  "frag frag-off != 0 goto pass",
  `meta mark ${daemonMark} goto pass`,
  "icmp type { echo-reply, destination-unreachable, time-exceeded, parameter-problem } goto pass",
  "icmpv6 type { echo-reply, destination-unreachable, packet-too-big, time-exceeded, parameter-problem } goto pass",
  "icmpv6 type { nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert, mld-listener-query } goto pass",
  "ip protocol igmp goto pass",
  "ether type ip udp sport 67 udp dport 68 goto pass",
  "ether type ip6 udp sport 547 udp dport 546 goto pass",
];

/** The parts that all taps share. Adding a table also wakes one that an admin has made dormant. */
export const sharedScript = lines(
  `add table ${firewallTable}`,
  ...["to_guest", "from_guest"].map((map) => `add map ${firewallTable} ${map} { type ifname : verdict; }`),
  `add set ${firewallTable} full { type ifname; flags dynamic, timeout; timeout 3m; size 4096; }`,
  ...chain("pass", [`meta mark set ${passedMark} accept`]),
  ...chain("prerouting", ["iifname vmap @from_guest"], hook("prerouting", 0)),
  // Late, so that no chain of the host replaces the mark.
  ...chain("postrouting", ["oifname vmap @to_guest"], hook("postrouting", 100_000)),
);

/** Replaces the rules of a tap, and keeps its sets. It must follow `sharedScript` in one transaction. */
export function tapScript(tap: string, { allow, daemonAddress }: TapRules): string {
  const rules = rulesIn(allow);
  const toGuest = [
    ...basicRules,
    `meta l4proto udp ip saddr . udp sport . udp dport @udp4_${tap} goto pass`,
    `meta l4proto udp ip6 saddr . udp sport . udp dport @udp6_${tap} goto pass`,
    ...(daemonAddress === undefined ? [] : [`ip saddr ${daemonAddress} meta l4proto tcp goto pass`]),
    ...rules.flatMap((rule) => matchesOf(rule).map((match) => `${match} goto pass comment "${ruleText(rule)}"`)),
    "drop",
  ];
  const fromGuest = [
    "meta l4proto != udp accept",
    // The answers of a server need no entry. Its clients would fill the set, and outlast the removal of their rule.
    ...rules.flatMap(({ traffic, from }) =>
      traffic.kind === "udp" ? [`${addressMatch(from, "daddr")}udp sport ${portsText(traffic)} accept`] : [],
    ),
    `meta l4proto udp update @udp4_${tap} { ip daddr . udp dport . udp sport } accept`,
    `meta l4proto udp update @udp6_${tap} { ip6 daddr . udp dport . udp sport } accept`,
    // An update fails if its set is full. A later fragment has no ports.
    "ip frag-off & 0x1fff != 0 accept",
    "frag frag-off != 0 accept",
    // The first rule passes on what has no such protocol, as ARP.
    "meta l4proto udp update @full { iifname }",
  ];
  return lines(...objectsOf(tap), ...chain(`to_${tap}`, toGuest), ...chain(`from_${tap}`, fromGuest));
}

/** Deletes what a tap has, also if a part is missing. It must follow `sharedScript` in one transaction. */
export function tapDeletion(tap: string): string {
  return lines(
    ...objectsOf(tap),
    ...["to", "from"].flatMap((way) => [
      `delete element ${firewallTable} ${way}_guest { "${tap}" }`,
      `flush chain ${firewallTable} ${way}_${tap}`,
      `delete chain ${firewallTable} ${way}_${tap}`,
    ]),
    ...["udp4", "udp6"].map((set) => `delete set ${firewallTable} ${set}_${tap}`),
  );
}

/** Parts of the table that no daemon has added. */
export interface Strays {
  readonly chains: readonly string[];
  readonly elements: readonly { readonly map: string; readonly key: string }[];
}

/** Returns the script that makes these parts harmless. `strayDeletion` follows when no rule refers to them any more. */
export function strayFlush({ chains, elements }: Strays): readonly string[] {
  return [
    ...elements.map(({ map, key }) => lines(`delete element ${firewallTable} ${map} { "${key}" }`)),
    ...chains.map((name) => lines(`flush chain ${firewallTable} ${name}`)),
  ];
}

export function strayDeletion({ chains }: Strays): readonly string[] {
  return chains.map((name) => lines(`delete chain ${firewallTable} ${name}`));
}

/** The kernel refuses this script while a tap has rules, because they refer to the chain. */
export const unusedTableDeletion = lines(`delete chain ${firewallTable} pass`, `delete table ${firewallTable}`);

function objectsOf(tap: string): readonly string[] {
  assert(/^[a-z0-9]{1,15}$/.test(tap), "the name of a tap is a word");
  return [
    `add set ${firewallTable} udp4_${tap} ${replySet("ipv4_addr")}`,
    `add set ${firewallTable} udp6_${tap} ${replySet("ipv6_addr")}`,
    ...["to", "from"].flatMap((way) => [
      `add chain ${firewallTable} ${way}_${tap}`,
      `add element ${firewallTable} ${way}_guest { "${tap}" : jump ${way}_${tap} }`,
    ]),
  ];
}

function matchesOf({ traffic, from }: FirewallRule): readonly string[] {
  const sender = addressMatch(from, "saddr");
  switch (traffic.kind) {
    case "tcp":
    case "udp":
      return [`${sender}${traffic.kind} dport ${portsText(traffic)}`];
    case "proto":
      return [`${sender}meta l4proto ${traffic.number}`];
    case "ping": {
      const protocols = from === undefined ? ["icmp", "icmpv6"] : [from.family === 4 ? "icmp" : "icmpv6"];
      return protocols.map((protocol) => `${sender}${protocol} type echo-request`);
    }
  }
}

function addressMatch(subnet: FirewallRule["from"], field: "saddr" | "daddr"): string {
  return subnet === undefined ? "" : `${subnet.family === 4 ? "ip" : "ip6"} ${field} ${subnetText(subnet)} `;
}

function hook(name: string, priority: number): string {
  return ` { type filter hook ${name} priority ${priority}; policy accept; }`;
}

function chain(name: string, rules: readonly string[], definition = ""): readonly string[] {
  const path = `${firewallTable} ${name}`;
  return [`add chain ${path}${definition}`, `flush chain ${path}`, ...rules.map((rule) => `add rule ${path} ${rule}`)];
}

function lines(...commands: readonly string[]): string {
  return `${commands.join("\n")}\n`;
}

/** Instructions of classic BPF, and the verdicts TC_ACT_OK and TC_ACT_SHOT. */
const bpf = { word: 32, half: 40, byte: 48, jumpIfEqual: 21, accept: "6 0 0 0", drop: "6 0 0 2" } as const;

/** Says that the frame has `value` at `offset`. */
type FrameTest = readonly [load: number, offset: number, value: number];

const etherType = (type: number): FrameTest => [bpf.half, 12, type];

/** A tap accepts a frame that passes all tests of one row. `basicRules` pass these kinds, too, and none has a port. */
const acceptedFrames: readonly (readonly FrameTest[])[] = [
  // This offset stands for the mark.
  [[bpf.word, 0xffff_f014, passedMark]],
  // A bridge with `neigh_suppress` answers ARP and neighbour solicitations for its other ports.
  [etherType(0x0806)],
  [etherType(0x86dd), [bpf.byte, 20, 58], [bpf.byte, 54, 136]],
  // A bridge with `mcast_querier` sends IGMP, and MLD queries behind a hop-by-hop header of 8 bytes.
  [etherType(0x0800), [bpf.byte, 23, 2]],
  [etherType(0x86dd), [bpf.byte, 20, 0], [bpf.half, 54, 58 << 8], [bpf.byte, 62, 130]],
];

/** A test that fails jumps to the next row. */
function instructionsFor(tests: readonly FrameTest[]): readonly string[] {
  const checks = tests.flatMap(([load, offset, value], index) => [
    `${load} 0 0 ${offset}`,
    `${bpf.jumpIfEqual} 0 ${2 * (tests.length - index) - 1} ${value}`,
  ]);
  return [...checks, bpf.accept];
}

const instructions = [...acceptedFrames.flatMap(instructionsFor), bpf.drop];
export const markProgram = [instructions.length, ...instructions].join();

/** The listing of a filter does not name its device, so each tap gets a handle of its own. */
export function filterHandle(tap: string): string {
  return `0x1${createHash("sha256").update(tap).digest("hex").slice(0, 7)}`;
}

/** Lines for `tc -batch`. `replace` leaves a queue or a filter in force that exists already. */
export function markFilter(tap: string): string {
  return lines(
    `qdisc replace dev ${tap} clsact`,
    `filter replace dev ${tap} egress pref 1 handle ${filterHandle(tap)} bpf da bytecode "${markProgram}"`,
  );
}

export function markFilterDeletion(tap: string): string {
  return lines(`filter delete dev ${tap} egress pref 1 handle ${filterHandle(tap)} bpf`);
}
