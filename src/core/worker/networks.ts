/**
 * Derives from the state what a worker needs for its networks. The plan says which workers are in a network. It never
 * tells a kernel which host has a VM: kernels learn that, so a lagging worker cannot install a stale location.
 */

import { ipv4Text, parseIp, rangeOf } from "../../base/ip-address.ts";
import { isFiltered, opensPort } from "../state-machine/model/networks/firewall.ts";
import type {
  ClosedPort,
  LocalGuest,
  NetworkMember,
  NetworkPlan,
  NetworkPort,
} from "../state-machine/model/networks/network-plan.ts";
import { hasNoProcess } from "../state-machine/decisions/vms/vm-patch.ts";
import {
  type NetworkRecord,
  overlayProblem,
  serviceAddress,
  workerAddress,
} from "../state-machine/model/networks/network-record.ts";
import type { Nic, NodeId, VmRecord, VmSpec } from "../state-machine/model/records.ts";
import { reservedSpecs } from "../state-machine/model/vms/vm-size.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { holders } from "../state-machine/state/views.ts";
import {
  encryptedPort,
  isOnUserNetwork,
  isOverlay,
  macOf,
  nicsOf,
  overlayAddress,
  plainPort,
  portNic,
  tapOf,
} from "../state-machine/model/networks/nic.ts";

/** Hypervisors drop packets on the usual ports of VXLAN. Policies of ESP select by port, so encryption has its own. */
export function tunnelPort({ encrypted }: NetworkRecord): number {
  return encrypted === true ? encryptedPort : plainPort;
}

/** Returns a plan for each network that the worker is in. */
export function networkPlans(state: ReplicatedState, self: NodeId): readonly NetworkPlan[] {
  return [...state.networkVms.keys()].sort().flatMap((name) => {
    const network = state.networks.get(name);
    return network === undefined || network.bridge !== undefined ? [] : (planFor(state, network, self) ?? []);
  });
}

/**
 * Takes the ports at which the daemon listens out of a plan. The network process outlives the daemon. It would open
 * such a port when the daemon stops, and the daemon could not start again.
 */
export function withoutDaemonPorts(
  plan: NetworkPlan,
  daemon: readonly { readonly host: string; readonly port: number }[],
): { readonly plan: NetworkPlan; readonly withheld: readonly ClosedPort[] } {
  const isApart = (host: string, address: string): boolean =>
    parseIp(host)?.family === 4 && host !== address && host !== "0.0.0.0" && address !== "0.0.0.0";
  const isOfDaemon = ({ protocol, address, port }: NetworkPort): boolean =>
    protocol === "tcp" && daemon.some((own) => own.port === port && !isApart(own.host, address));
  return {
    plan: { ...plan, ports: plan.ports.filter((port) => !isOfDaemon(port)) },
    withheld: plan.ports.filter(isOfDaemon).map((port) => ({ ...port, error: daemonPortError })),
  };
}

/** The `error` of a port that `withoutDaemonPorts` has taken out. */
export const daemonPortError = "the daemon listens there";

/**
 * Returns the workers in a network: those that have one of its VMs, or all if one of these publishes a port. A network
 * without ports whose VMs are all stopped has none, so that it costs no processes.
 */
export function membersOf(
  state: ReplicatedState,
  network: NetworkRecord,
  vms = vmsIn(state, network.name),
): readonly NetworkMember[] {
  const hasPorts = portsOf(network, vms).length > 0;
  if (!hasPorts && vms.every((vm) => vm.desired === "stopped" && vm.migration === undefined && hasNoProcess(vm)))
    return [];
  const nodes = hasPorts ? state.workers.keys() : new Set(vms.flatMap(holders));
  return [...nodes].sort().flatMap((node) => {
    const worker = state.workers.get(node);
    if (worker === undefined || overlayProblem(worker, network) !== null) return [];
    const host = worker.overlay?.address;
    const address = workerAddress(network, worker);
    return host === undefined || address === null ? [] : [{ node, host, address, mac: workerMac(address) }];
  });
}

export function vmsIn(state: ReplicatedState, network: string): readonly VmRecord[] {
  return [...(state.networkVms.get(network) ?? [])].sort().flatMap((name) => state.vms.get(name) ?? []);
}

function planFor(state: ReplicatedState, network: NetworkRecord, node: NodeId): NetworkPlan | null {
  const { name, number, range } = network;
  const vms = vmsIn(state, name);
  const members = membersOf(state, network, vms);
  const self = members.find((member) => member.node === node);
  if (self === undefined) return null;
  const guests = vms.filter((vm) => holders(vm).includes(node)).flatMap((vm) => guestsOf(vm, name));
  const hosts = new Map(members.map((member) => [member.node, member.host]));
  const locations = vms.flatMap((vm) =>
    interfacesIn(vm.spec, vm.uuid, name).map(({ mac }) => [mac, hosts.get(vm.owner)]),
  );
  const zones = new Set([name, ...guests.flatMap(({ networks }) => networks)]);
  return {
    name,
    number,
    range,
    isEncrypted: network.encrypted === true,
    port: tunnelPort(network),
    workerRange: upperHalf(range),
    serviceAddress: serviceAddress(network),
    self,
    peers: members.filter((member) => member !== self),
    guests,
    places: Object.fromEntries(locations.filter(([, host]) => host !== undefined)),
    names: Object.fromEntries(
      [...zones].map((zone) => [zone, namesIn(zone, zone === name ? vms : vmsIn(state, zone))]),
    ),
    ports: portsOf(network, vms).filter((port) => opensPort(state.vms.get(port.vm)?.spec.allow, port)),
  };
}

function interfacesIn(spec: VmSpec, uuid: string, network: string): readonly { nic: Nic; mac: string }[] {
  return nicsOf(spec).flatMap((nic, index) =>
    isOverlay(nic) && nic.network === network ? [{ nic, mac: macOf(nic, index, uuid) }] : [],
  );
}

/** A process begins before the state has its settings, so the interfaces of the next start count, too. */
function guestsOf(vm: VmRecord, network: string): readonly LocalGuest[] {
  const { uuid } = vm;
  const guests = reservedSpecs(vm).flatMap((spec) => {
    const networks = nicsOf(spec).flatMap((nic) => (isOverlay(nic) ? (nic.network ?? []) : []));
    const common = { name: spec.name, uuid, networks, hasWayOut: nicsOf(spec).some(isOnUserNetwork) };
    return interfacesIn(spec, uuid, network).map(({ nic, mac }) => ({
      ...common,
      ...(isFiltered(spec.allow) && { allow: spec.allow }),
      tap: tapOf(nic, uuid),
      mac,
      address: overlayAddress(nic),
    }));
  });
  return [...new Map(guests.map((guest) => [`${guest.tap} ${guest.mac}`, guest])).values()];
}

function namesIn(network: string, vms: readonly VmRecord[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    vms.flatMap(({ spec, uuid }) =>
      interfacesIn(spec, uuid, network)
        .slice(0, 1)
        .map(({ nic }) => [spec.name, overlayAddress(nic)]),
    ),
  );
}

function portsOf({ name }: NetworkRecord, vms: readonly VmRecord[]): readonly NetworkPort[] {
  return vms.flatMap(({ spec }) => {
    const nic = spec.publish === undefined ? undefined : portNic(spec);
    if (nic?.network !== name) return [];
    return (spec.publish ?? []).map((port) => ({ ...port, vm: spec.name, guestAddress: overlayAddress(nic) }));
  });
}

function workerMac(address: string): string {
  return ["02", "b1", ...address.split(".").map((byte) => Number(byte).toString(16).padStart(2, "0"))].join(":");
}

function upperHalf(range: string): string {
  const { first, size, bits } = rangeOf(range);
  return `${ipv4Text(first + size / 2)}/${bits + 1}`;
}
