/**
 * Keeps VMs from the ports and addresses that nodes use. The members are not part of the replicated state, so the
 * daemon that receives a request checks this, and not `apply`.
 */

import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { hostOf, ipv4Number, parseIp } from "../../../base/ip-address.ts";
import { titleOf } from "../../../base/workload-name.ts";
import { addressesOnBridge } from "../../../core/state-machine/model/networks/network-record.ts";
import { encryptedPort, nicsOf, plainPort } from "../../../core/state-machine/model/networks/nic.ts";
import type { BridgeAddress, PublishedPort, SpecPatch } from "../../../core/state-machine/model/records.ts";
import { webSettingsOf } from "../../../core/state-machine/state/logins.ts";
import { portText } from "../../../core/state-machine/state/ports.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { type Member, members } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type { GroupMember } from "../../../core/member/group-member.ts";
import { parseAddress } from "../../../transport/address.ts";
import type { DaemonConfig } from "../../host/config.ts";

export interface ClaimParts {
  readonly groupMember: GroupMember;
  readonly config: KnownNodes["config"];
}

export interface KnownNodes {
  readonly state: ReplicatedState;
  readonly members: readonly Pick<Member, "name" | "address">[];
  /** This daemon's ports. The cluster does not record those of other nodes, but they are usually the same. */
  readonly config: Pick<DaemonConfig, "listen" | "metrics" | "diskPorts">;
}

export function knownNodes({ groupMember: { state, raft }, config }: ClaimParts): KnownNodes {
  return { state, members: members(configurationInForce(raft).configuration), config };
}

/** Throws if these settings give the workload `name` a port or an address of a node. */
export function refuseNodeClaims(nodes: KnownNodes, name: string, settings: SpecPatch): void {
  for (const port of settings.publish ?? []) {
    const use = useOf(nodes, port);
    if (use === null) continue;
    throw new UserError("ALREADY_EXISTS", `${titleOf(name)} cannot publish ${portText(port)}: ${use}`, {
      next: either("Choose another port", withFlags`restore with ${flag("no-publish")}`),
    });
  }
  for (const { bridge, address } of addressesOnBridges(nodes.state, settings)) {
    const taken = [...addressesOfNodes(nodes), ...workersOnBridge(nodes.state, bridge)];
    const node = taken.find(({ host }) => isSameIp(host, address));
    if (node === undefined) continue;
    throw new UserError(
      "ALREADY_EXISTS",
      `${titleOf(name)} cannot have the address ${address}: node ${node.name} has it`,
      {
        next: either("Choose another address", withFlags`restore with ${flag("no-address")}`),
      },
    );
  }
}

/** Throws if a pool of addresses for VMs contains the address of a node. */
export function refuseNodeInPool(nodes: KnownNodes, first: string, last: string): void {
  const isInPool = (host: string): boolean =>
    parseIp(host)?.family === 4 && ipv4Number(first) <= ipv4Number(host) && ipv4Number(host) <= ipv4Number(last);
  const node = addressesOfNodes(nodes).find(({ host }) => isInPool(host));
  if (node === undefined) return;
  throw new UserError("INVALID_ARGUMENT", `the pool contains ${node.host}, the address of node ${node.name}`, {
    next: "Choose a pool without it.",
  });
}

/** The address does not matter: a VM moves between nodes, and a daemon may listen on more than it advertises. */
function useOf({ state, members: all, config }: KnownNodes, { protocol, port }: PublishedPort): string | null {
  if (protocol === "udp")
    return port === plainPort || port === encryptedPort ? "workers carry private networks on this port" : null;
  const isAt = (address: string | null): boolean => address !== null && parseAddress(address, 0).port === port;
  const member = all.find(({ address }) => isAt(address));
  if (member !== undefined) return `the daemon of node ${member.name} listens on this port`;
  if (isAt(config.listen) || isAt(config.metrics)) return "this daemon listens on this port";
  const web = webSettingsOf(state);
  if (web.isOn && web.port === port) return "the web console listens on this port";
  const { first, last } = config.diskPorts;
  return first <= port && port <= last ? `workers receive replicas on ports ${first} to ${last} (--disk-ports)` : null;
}

/** A private network is an Ethernet of its own, in which no node has its address. */
function addressesOnBridges(state: ReplicatedState, { network, nics }: SpecPatch): readonly BridgeAddress[] {
  return nicsOf({ driver: "qemu", ...(network && { network }), ...(nics && { nics }) }).flatMap((nic) => {
    const bridge = nic.bridge ?? state.networks.get(nic.network ?? "")?.bridge;
    return bridge === undefined ? [] : (nic.addresses ?? []).map((address) => ({ bridge, address: hostOf(address) }));
  });
}

function workersOnBridge({ workers }: ReplicatedState, bridge: string): readonly { name: string; host: string }[] {
  return workers.keys().flatMap((node) => {
    const worker = workers.get(node);
    return addressesOnBridge(worker, bridge).map((host) => ({ name: worker?.name ?? node, host }));
  });
}

function addressesOfNodes({ state, members: all }: KnownNodes): readonly { name: string; host: string }[] {
  const ofWorkers = state.workers.keys().flatMap((node) => {
    const { name = node, overlay } = state.workers.get(node) ?? {};
    return overlay?.address === undefined ? [] : [{ name, host: overlay.address }];
  });
  return [...all.map(({ name, address }) => ({ name, host: parseAddress(address, 0).host })), ...ofWorkers];
}

function isSameIp(one: string, other: string): boolean {
  const left = parseIp(one);
  const right = parseIp(other);
  return left !== null && left.family === right?.family && left.value === right.value;
}
