/**
 * Gives VMs their addresses in networks. The entry that brings a VM into a network completes its interfaces, and they
 * stay so until the VM is deleted or a user changes them. So a start, a move or a failover decides nothing here.
 */

import { hostOf, ipv4Number, ipv4Text } from "../../../../base/ip-address.ts";
import { isOverlay } from "../../model/networks/nic.ts";
import { isRefusal, refuse, type Refused, type Write } from "../../model/decision.ts";
import { levelOf, poolLevel } from "../../model/level.ts";
import {
  addressesOnBridge,
  type NetworkRecord,
  overlayProblem,
  prefixOf,
  vmAddresses,
} from "../../model/networks/network-record.ts";
import type { Nic, VmRecord, VmSpec, WorkerRecord } from "../../model/records.ts";
import { addressKey, networkProblem, nicCopy } from "../../model/networks/vm-network.ts";
import { reservedSpecs } from "../../model/vms/vm-size.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";

/**
 * Returns the specification with complete interfaces. Unless it names another address, `vm` keeps the one that it has.
 * A complete specification does not change. `connectionTaken` checks whether a named address is free.
 */
export function withAddresses(state: ReplicatedState, spec: VmSpec, vm?: VmRecord): VmSpec | Refused {
  if (spec.nics?.some(({ network }) => network !== undefined) !== true) return spec;
  const nics: Nic[] = [];
  for (const asked of spec.nics) {
    const nic = asked.network === undefined ? asked : completed(state, spec, asked, vm);
    if (isRefusal(nic)) return nic;
    nics.push(nic);
  }
  const isOpen = nics.some(({ network = "" }) => state.networks.get(network)?.internal !== true);
  const whole = { ...spec, nics: isOpen && nics.every(isOverlay) ? [...nics, {}] : nics };
  const problem = networkProblem(whole);
  return problem === null ? whole : refuse("INVALID_ARGUMENT", "settings-contradict", spec.name, problem);
}

function completed(state: ReplicatedState, spec: VmSpec, asked: Nic, vm: VmRecord | undefined): Nic | Refused {
  const { network: name = "", mac, addresses: [named] = [] } = asked;
  const network = state.networks.get(name);
  if (network === undefined) return refuse("NOT_FOUND", "network-missing", name);
  const { project, bridge, vlan, gateway, dns } = network;
  if (project !== undefined && project !== spec.project)
    return refuse("CONFLICT", "network-of-project", spec.name, name, project);
  const { first, last } = vmAddresses(network);
  const address = named ?? keptAddress(vm, name) ?? freeAddress(state, network);
  if (address === null) return refuse("NO_CAPACITY", "network-full", name, last - first + 1);
  const host = hostOf(address);
  const number = ipv4Number(hostOf(address));
  const whole = `${host}/${prefixOf(network)}`;
  if (number < first || number > last || (address !== host && address !== whole))
    return refuse("INVALID_ARGUMENT", "address-outside", address, name, network.range, ipv4Text(first), ipv4Text(last));
  const gateways = gateway === undefined ? undefined : [gateway];
  return nicCopy({ network: name, bridge, vlan, mac, addresses: [whole], gateways, dns } as Nic);
}

function keptAddress(vm: VmRecord | undefined, name: string): string | undefined {
  const nics = vm === undefined ? [] : reservedSpecs(vm).flatMap((spec) => spec.nics ?? []);
  return nics.filter(({ network }) => network === name).at(-1)?.addresses?.[0];
}

/** Returns the first address behind `lastAddress` that no VM has, or null. */
function freeAddress(state: ReplicatedState, network: NetworkRecord): string | null {
  const { first, last } = vmAddresses(network);
  const count = last - first + 1;
  const start = network.lastAddress === undefined ? 0 : ipv4Number(network.lastAddress) - first + 1;
  const link = { ...network, network: network.name };
  const others = otherMachines(state, network);
  for (let step = 0; step < count; step += 1) {
    const number = first + ((start + step) % count);
    if (others.has(ipv4Text(number))) continue;
    if (!state.connected.has(addressKey(link, { family: 4, value: BigInt(number) }))) return ipv4Text(number);
  }
  return null;
}

/** Returns the known addresses of other machines on a pool's bridge, including workers that joined later. */
function otherMachines(state: ReplicatedState, { bridge, dns = [] }: NetworkRecord): ReadonlySet<string> {
  if (bridge === undefined || levelOf(state) < poolLevel) return new Set();
  const workers = state.workers.keys().map((node) => state.workers.get(node));
  return new Set([
    ...dns,
    ...workers.flatMap((worker) => worker?.overlay?.address ?? []),
    ...workers.flatMap((worker) => addressesOnBridge(worker, bridge)),
  ]);
}

/** Returns the rows of the networks whose next free address the complete specification takes. */
export function addressWrites(state: ReplicatedState, { nics = [] }: VmSpec): readonly Write[] {
  return nics.flatMap(({ network: name, addresses: [address = ""] = [] }): readonly Write[] => {
    const network = name === undefined ? undefined : state.networks.get(name);
    if (network === undefined || freeAddress(state, network) !== hostOf(address)) return [];
    return [{ table: "network", key: network.name, record: { ...network, lastAddress: hostOf(address) } }];
  });
}

/** Returns why the worker cannot take part in a private network of the VM, or null. */
export function overlayMissing(state: ReplicatedState, worker: WorkerRecord, { nics = [] }: VmSpec): Phrase | null {
  for (const { network = "" } of nics.filter(isOverlay)) {
    const record = state.networks.get(network);
    const problem = record === undefined ? null : overlayProblem(worker, record);
    if (problem !== null) return problem;
  }
  return null;
}
