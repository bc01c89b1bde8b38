/**
 * The table that keeps guests on the user network from the other nodes (`guest-access.ts`). Each daemon has its own.
 *
 * It examines only the opening of a TCP connection, so it never breaks the link of a QEMU to its replica or to Ceph.
 * It runs before the table of `user-network.ts`, and marks what it opens, so that an exception or a published port also
 * works on the guest's own worker. A connection that it would refuse, but lets pass, is noted in a set. Its last chain
 * approves the packets of guests for `guest-egress.ts`.
 *
 * A tunnel keeps the socket of the packet that it wraps, so the tunnel's own packets to another node look like those of
 * a guest. They pass if they have a protocol that QEMU cannot send, belong to an established flow, as with WireGuard,
 * or have `checkedPriority`, which VXLAN keeps.
 */

import { createHash } from "node:crypto";

import { isOpened, type WallPlan } from "../../../core/state-machine/model/networks/guest-access.ts";
import { encryptedPort, plainPort } from "../../../core/state-machine/model/networks/nic.ts";
import { addressMatches, checkedPriority, type Rules, sourcePorts } from "../../network/filter-rules.ts";
import { cephOpening } from "./ceph-connections.ts";
import { approvalBit } from "./guest-egress.ts";

export const wallPrefix = "blixard_nodes_";

export interface WallParts {
  /** The groups of guests, as an expression of nftables. */
  readonly groups: string;
  /** The mark of connections that the table of `user-network.ts` accepts. */
  readonly linkMark: string;
  readonly resolverRules: readonly string[];
  readonly admitsCeph: boolean;
  /** The users of each QEMU whose connections to Ceph look like those of its guest. Its disk must keep working. */
  readonly exemptUsers: readonly number[];
}

const families = [
  { header: "ip", set: "passed4", type: "ipv4_addr" },
  { header: "ip6", set: "passed6", type: "ipv6_addr" },
] as const;

export function wallTable(owner: string): string {
  return `inet ${wallPrefix}${createHash("sha256").update(owner).digest("hex").slice(0, 8)}`;
}

const refusal = ["meta l4proto tcp reject with tcp reset", "reject"];

function nodeRules({ openings, isEnforced, closed }: WallPlan, parts: WallParts): readonly string[] {
  const { linkMark, resolverRules, admitsCeph, exemptUsers } = parts;
  const opened = openings.flatMap(({ addresses, protocol, ports }) => {
    const ranges = ports.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(", ");
    return addressMatches(addresses).map(
      (to) => `${to} ${protocol} dport { ${ranges} } ct mark set ${linkMark} accept`,
    );
  });
  const exempt = exemptUsers.length === 0 ? [] : [`meta skuid { ${[...new Set(exemptUsers)].join(", ")} } goto passed`];
  return [
    `meta l4proto tcp ct mark ${linkMark} accept`,
    ...(admitsCeph ? [`${cephOpening} accept`] : []),
    ...resolverRules,
    ...opened,
    // The other table refuses these.
    "fib daddr type local accept",
    ...exempt,
    ...(isEnforced ? refusal : addressMatches(closed).flatMap((to) => refusal.map((rule) => `${to} ${rule}`))),
    ...(isEnforced ? [] : ["goto passed"]),
  ];
}

/** The script replaces the rules in one step, and keeps the sets. */
export function wallRules(table: string, plan: WallPlan, parts: WallParts): Rules {
  const chains = {
    passed: families.map(
      ({ header, set }) =>
        `meta l4proto { tcp, udp } update @${set} { meta skuid . ${header} daddr . meta l4proto . th dport }`,
    ),
    nodes: nodeRules(plan, parts),
    guests: [
      "tcp flags & (syn | ack) != syn accept",
      `meta priority ${checkedPriority} accept`,
      "meta l4proto != { tcp, udp, icmp, ipv6-icmp } accept",
      // A guest sends from the ports that it publishes, and the tunnels of private networks trust these.
      `udp sport ${sourcePorts.first}-${sourcePorts.last} udp dport { ${plainPort}, ${encryptedPort} } reject`,
      "ct direction reply accept",
      "meta l4proto udp ct state established accept",
      ...addressMatches(plan.addresses).map((to) => `${to} goto nodes`),
    ],
    out: ["type filter hook output priority filter - 1; policy accept;", `meta skgid ${parts.groups} goto guests`],
  };
  const body = Object.entries(chains).map(([name, rules]) => `  chain ${name} {\n    ${rules.join("\n    ")}\n  }\n`);
  const mark = createHash("sha256").update(body.join("")).digest("hex").slice(0, 32);
  const sets = families.map(
    ({ set, type }) =>
      `  set ${set} { type uid . ${type} . inet_proto . inet_service; flags dynamic, timeout; timeout 7d; size 4096; }\n`,
  );
  const approval = `  chain approve {
    type filter hook postrouting priority 100000; policy accept;
    meta skgid ${parts.groups} meta mark set meta mark | ${approvalBit} comment "${mark}"
    meta skgid ${parts.groups} meta priority none meta priority set ${checkedPriority}
  }\n`;
  const whole = [...sets, ...body, approval].join("");
  return { mark, script: `table ${table} {}\nflush table ${table}\ntable ${table} {\n${whole}}\n` };
}

/** Returns what the processes of each user have reached although the plan closes it, by the listing of the table. */
export function passedIn(listing: string, plan: WallPlan): ReadonlyMap<number, readonly string[]> {
  const passed = new Map<number, string[]>();
  for (const [, user, address = "", protocol = "", port] of listing.matchAll(/(\d+) \. (\S+) \. (tcp|udp) \. (\d+)/g)) {
    if (!plan.addresses.includes(address) || isOpened(plan, address, protocol, Number(port))) continue;
    const text = `${address.includes(":") ? `[${address}]` : address}:${port}/${protocol}`;
    passed.set(Number(user), [...(passed.get(Number(user)) ?? []), text].sort());
  }
  return passed;
}
