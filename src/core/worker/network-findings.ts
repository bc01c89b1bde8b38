/** Names the likely cause when the probes between two workers of a network fail. */

import type { NetworkMember, PeerProbe } from "../state-machine/model/networks/network-plan.ts";
import { overlayMtu } from "../state-machine/model/networks/nic.ts";

export interface NetworkFinding {
  readonly kind:
    | "blocked"
    | "small-mtu"
    | "reduced-mtu"
    | "checksums"
    | "families"
    | "port"
    | "worker"
    | "absent"
    | "vm"
    | "key";
  /** Names of the workers. `peer` is empty if the finding concerns only one. */
  readonly node: string;
  readonly peer: string;
  /** 0 unless it concerns a port. */
  readonly port: number;
  readonly text: string;
  readonly next: string;
}

/** A worker whose network process has probed the others. */
export interface ProbedWorker extends Pick<NetworkMember, "node" | "host"> {
  readonly name: string;
  readonly probes: readonly PeerProbe[];
}

interface Tunnel {
  readonly port: number;
  readonly isEncrypted: boolean;
}

export function pathFindings(workers: readonly ProbedWorker[], tunnel: Tunnel): readonly NetworkFinding[] {
  const probes = new Map(workers.map((one) => [one, new Map(one.probes.map((probe) => [probe.node, probe]))]));
  return workers.flatMap((one, index) =>
    workers.slice(index + 1).flatMap((other) => {
      const there = probes.get(one)?.get(other.node);
      const back = probes.get(other)?.get(one.node);
      const ways = [
        ...(there === undefined ? [] : [{ from: one, to: other, probe: there }]),
        ...(back === undefined ? [] : [{ from: other, to: one, probe: back }]),
      ];
      // A small MTU also keeps daemons from answering. Other failures may be due to a machine that is off.
      return ways.length === 2 ? pairFindings(ways as [Way, Way], tunnel) : mtuFindings(ways, tunnel);
    }),
  );
}

interface Way {
  readonly from: ProbedWorker;
  readonly to: ProbedWorker;
  readonly probe: PeerProbe;
}

/** A probe needs both directions. Only ARP shows which one fails: a worker also learns from requests. */
function pairFindings(ways: readonly [Way, Way], tunnel: Tunnel): readonly NetworkFinding[] {
  const { port, isEncrypted } = tunnel;
  const [{ from: one, to: other }] = ways;
  const pair = { node: one.name, peer: other.name, port: 0 };
  if (one.host.includes(":") !== other.host.includes(":")) {
    const text = `${one.name} ↔ ${other.name}: one has an IPv4 address, the other an IPv6 address`;
    return [{ ...pair, kind: "families", text, next: "Let all nodes advertise addresses of one kind." }];
  }
  const deaf = ways.filter(({ probe }) => !probe.hasArp && probe.largestBytes === 0 && !probe.hasTcp);
  if (deaf.length > 0)
    return deaf.map(({ from: receiver, to: sender }) => ({
      kind: "blocked",
      node: sender.name,
      peer: receiver.name,
      port,
      text: `${sender.name} → ${receiver.name}: nothing arrives`,
      next: `Open UDP port ${port}${isEncrypted ? " and the protocol ESP" : ""} between the nodes.`,
    }));
  if (ways.some(({ probe }) => probe.largestBytes === 0 || !probe.hasTcp)) {
    const lost = ways.some(({ probe }) => probe.largestBytes === 0) ? "UDP" : "TCP";
    const text = `${one.name} ↔ ${other.name}: ARP arrives, but ${lost} does not, so checksums are probably wrong`;
    const next = "Run on both, for their network devices: ethtool -K DEVICE tx-checksum-ip-generic off";
    return [{ ...pair, kind: "checksums", text, next }];
  }
  return mtuFindings(ways, tunnel);
}

function mtuFindings(ways: readonly Way[], { isEncrypted }: Tunnel): readonly NetworkFinding[] {
  return ways.flatMap(({ from, to, probe: { largestBytes, pathMtu } }): NetworkFinding[] => {
    const way = `${from.name} → ${to.name}`;
    const pair = { node: from.name, peer: to.name, port: 0 };
    const needed = overlayMtu + (from.host.includes(":") ? 70 : 50) + (isEncrypted ? 40 : 0);
    const raise = `Raise the MTU between the nodes to ${needed}`;
    if (largestBytes > 0 && largestBytes < overlayMtu) {
      const text = `${way}: the MTU is too small: packets of ${overlayMtu} bytes are lost, ${largestBytes} bytes arrive`;
      return [{ ...pair, kind: "small-mtu", text, next: `${raise}, or give their network devices the true one.` }];
    }
    if (pathMtu === 0 || pathMtu >= overlayMtu) return [];
    const text = `${way}: the MTU is small: ICMP messages limit the packets of guests to ${pathMtu} bytes`;
    return [{ ...pair, kind: "reduced-mtu", text, next: `${raise} if guests ignore ICMP.` }];
  });
}
