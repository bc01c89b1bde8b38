/** Computes what the guests of a worker may reach of the nodes (`guest-access.ts`). */

import { guestAccessOf } from "../state-machine/decisions/networks/guest-access.ts";
import {
  exceptionIn,
  type Opening,
  type Protocol,
  type WallPlan,
} from "../state-machine/model/networks/guest-access.ts";
import { portNic, userNetworkPorts } from "../state-machine/model/networks/nic.ts";
import type { NodeId, PublishedPort } from "../state-machine/model/records.ts";
import { listVms } from "../state-machine/state/query.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { membersOf } from "./networks.ts";

export interface WalledNode {
  readonly id: NodeId;
  readonly name: string;
  /** None is on loopback, and each is in its recommended form. */
  readonly addresses: readonly string[];
  /** That of `addresses` which is on the data network. */
  readonly dataHost?: string | undefined;
}

const protocols: readonly Protocol[] = ["tcp", "udp"];

export function wallPlan(state: ReplicatedState, nodes: readonly WalledNode[], dateMs: number): WallPlan {
  const { allowed = [], trialUntilMs = 0 } = guestAccessOf(state);
  const exceptions = allowed
    .flatMap((text) => exceptionIn(text) ?? [])
    .map(({ node, protocol, ports }) => ({
      addresses: addressesOf(nodes.filter(({ name }) => node === undefined || name === node)),
      protocol,
      ports: [ports],
    }));
  const closed = nodes.flatMap(({ dataHost }) => dataHost ?? []).sort();
  const openings = [...exceptions, ...publishedOpenings(state, nodes)].map((opening) => ({
    ...opening,
    addresses: opening.addresses.filter((address) => !closed.includes(address)),
  }));
  return {
    addresses: addressesOf(nodes),
    openings: openings.filter(({ addresses }) => addresses.length > 0),
    isEnforced: dateMs >= trialUntilMs,
    closed,
  };
}

function addressesOf(nodes: readonly WalledNode[]): readonly string[] {
  return [...new Set(nodes.flatMap(({ addresses }) => addresses))].sort();
}

/** Only a port that is known to lead to a guest is open: otherwise, publishing port 22 would open the nodes' SSH. */
function publishedOpenings(state: ReplicatedState, nodes: readonly WalledNode[]): readonly Opening[] {
  const publishing = listVms(state).filter(({ spec }) => spec.publish !== undefined);
  const onOwners = publishing.filter(({ observed, unconfirmed }) => observed === "running" && !unconfirmed);
  const inNetworks = state.networks.keys().flatMap((name) => {
    const network = state.networks.get(name);
    const ports = publishing.flatMap(({ spec }) => (portNic(spec)?.network === name ? (spec.publish ?? []) : []));
    if (network === undefined || ports.length === 0) return [];
    return { ports, members: new Set(membersOf(state, network).map(({ node }) => node)) };
  });
  const openings = nodes.flatMap(({ id, addresses }) => {
    const { takenPorts = [] } = state.nodeAddresses.get(id) ?? {};
    const own = onOwners.flatMap(({ owner, spec }) => (owner === id ? userNetworkPorts(spec) : []));
    const forwarded = inNetworks
      .flatMap(({ ports, members }) => (members.has(id) ? ports : []))
      .filter(({ protocol, port }) => !takenPorts.includes(`${protocol} ${port}`));
    return [...openingsOn(addresses, own), ...openingsOn(addresses, forwarded)];
  });
  return joined(openings);
}

/** Ports are published only for IPv4. */
function openingsOn(ofNode: readonly string[], published: readonly PublishedPort[]): readonly Opening[] {
  return [...new Set(published.map(({ address }) => address))].flatMap((listened) =>
    protocols.flatMap((protocol) => {
      const addresses = ofNode.filter((one) => (listened === "0.0.0.0" ? !one.includes(":") : one === listened));
      const numbers = published.flatMap((one) =>
        one.address === listened && one.protocol === protocol ? one.port : [],
      );
      const ports = [...new Set(numbers)]
        .sort((one, other) => one - other)
        .map((port) => ({ first: port, last: port }));
      return ports.length === 0 ? [] : { addresses, protocol, ports };
    }),
  );
}

/** The ports of private networks are the same on most workers, and so need one rule. */
function joined(openings: readonly Opening[]): readonly Opening[] {
  const byPorts = new Map<string, Opening>();
  for (const opening of openings) {
    const key = `${opening.protocol} ${opening.ports.map(({ first }) => first).join()}`;
    const addresses = [...new Set([...(byPorts.get(key)?.addresses ?? []), ...opening.addresses])];
    byPorts.set(key, { ...opening, addresses });
  }
  return [...byPorts.values()];
}
