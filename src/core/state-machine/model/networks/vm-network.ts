/**
 * Network interfaces of VMs. Each is connected to a bridge of the worker, which the operator creates, to a private
 * network (`network-record.ts`), or to QEMU's user network. Bridges with the same name are one network on all workers,
 * so a VM keeps its addresses when it moves.
 */

import { isCount, isIpv4, isListOf, isName, isObject, isShape, shape, type Check } from "../check-value.ts";
import { hostOf, type IpAddress, parseIp } from "../../../../base/ip-address.ts";
import { derivedMacPrefix, isOnUserNetwork, isOverlay, macOf, nicsOf, userAddress } from "./nic.ts";
import type { Nic, VmNetwork, VmRecord, VmSpec, WorkerRecord } from "../records.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";

export const nicLimit = 8;
const addressLimit = 8;

/** Maximum number of addresses in a report. */
const foundLimit = 16;

/**
 * Accepts names of network devices: at most 15 characters (IFNAMSIZ), and none that has a special meaning in a path or
 * an option.
 */
export const isDeviceName: Check = (value) =>
  typeof value === "string" && /^[A-Za-z0-9][A-Za-z0-9_.-]{0,14}$/.test(value)
    ? null
    : "must be the name of a network device: 1 to 15 letters, digits, '_', '.' and '-'";

/** Accepts an address with its prefix length, such as `10.0.0.5/24`. */
export const isCidr: Check = (value) => {
  const [address, bits = "", ...rest] = typeof value === "string" ? value.split("/") : [];
  return isIpv4(address) === null && /^([0-9]|[12][0-9]|3[0-2])$/.test(bits) && rest.length === 0
    ? null
    : "must be an IPv4 address with its prefix length";
};

/** Returns what is wrong with a value as a network, or null. */
export const isNetwork: Check = isShape(shape({ bridge: isDeviceName }, { address: isCidr, gateway: isIpv4 }));

export const isIp: Check = (value) =>
  typeof value === "string" && parseIp(value) !== null ? null : "must be an IPv4 or IPv6 address";

/** Accepts the addresses that a guest has reported. It may have none. */
export const isFoundAddresses: Check = (value) =>
  Array.isArray(value) && value.length === 0 ? null : isListOf(isIp, foundLimit)(value);

/** Accepts the address of a host with its prefix length, such as `10.0.0.5/24` or `fd00::5/64`. */
const isHostAddress: Check = (value) => {
  const [address = "", bits = "", ...rest] = typeof value === "string" ? value.split("/") : [];
  const ip = parseIp(address);
  const width = ip?.family === 4 ? 32 : 128;
  if (ip === null || !/^(0|[1-9]\d{0,2})$/.test(bits) || Number(bits) > width || rest.length > 0)
    return "must be an address with its prefix length, such as 10.0.0.5/24 or fd00::5/64";
  const hosts = (1n << BigInt(width - Number(bits))) - 1n;
  const host = ip.value & hosts;
  const isShared = host === 0n || (ip.family === 4 && host === hosts);
  return isShared && Number(bits) < width - 1 ? "must be the address of a host, not of its network" : null;
};

const isMac: Check = (value) =>
  typeof value === "string" && /^[0-9a-f][02468ace](:[0-9a-f]{2}){5}$/.test(value) && value !== "00:00:00:00:00:00"
    ? null
    : "must be the MAC address of one device, such as 52:54:00:12:34:56";

const nicChecks = {
  bridge: isDeviceName,
  vlan: isCount(1, 4094),
  mac: isMac,
  addresses: isListOf(isHostAddress, addressLimit),
  gateways: isListOf(isIp, 2),
  dns: isListOf(isIp, addressLimit),
};
const isPlainNic = isShape(shape({}, nicChecks));

/** Accepts an IPv4 address with or without a prefix length, because the network defines the length. */
const isNetworkAddress: Check = (value) => (isCidr(value) === null ? null : isIpv4(value));
const isNetworkNic = isShape(shape({ network: isName }, { ...nicChecks, addresses: isListOf(isNetworkAddress, 1) }));

/** Accepts the interfaces of the levels that have no networks. */
export const arePlainNics: Check = isListOf(isPlainNic, nicLimit);

export const areNics: Check = isListOf(
  (value) => (isObject(value) && Object.hasOwn(value, "network") ? isNetworkNic(value) : isPlainNic(value)),
  nicLimit,
);

/** Checks the network together with the driver and the published ports. */
export function networkProblem(spec: VmSpec): string | null {
  const { network, nics, driver, publish = [] } = spec;
  if (spec.offline === true && (driver !== "qemu" || (network ?? nics) !== undefined || publish.length > 0))
    return "can be offline only with the driver qemu, and without networks and published ports";
  const { nicSlots } = spec;
  const count = nicsOf({ ...spec, offline: false }).length;
  if (nicSlots !== undefined && (nicSlots.length !== count || new Set(nicSlots).size !== count))
    return "needs a slot of its own for each interface";
  if (network === undefined && nics === undefined) return null;
  const networks = (nics ?? []).flatMap((nic) => nic.network ?? []);
  if (driver !== "qemu")
    return `cannot put a VM of the driver ${driver} ${networks.length > 0 ? "into a network" : "on a bridge"}`;
  if (new Set(networks).size < networks.length) return "cannot be in a network twice";
  if (nics?.some((nic) => nic.network !== undefined && nic.mac?.startsWith(derivedMacPrefix)))
    return `cannot choose a MAC address that begins with ${derivedMacPrefix} in a network, which gives these itself`;
  if (network !== undefined && nics !== undefined) return "cannot have both fields network and nics";
  const all = nicsOf(spec);
  const onUser = all.filter(isOnUserNetwork);
  if (all.length > nicLimit) return `cannot have more than ${nicLimit} interfaces, including its way out`;
  if (publish.length > 0 && onUser.length === 0 && !all.some(isOverlay))
    return "cannot publish ports of a VM on a bridge, which has an address of its own there";
  if (onUser.length > 1) return "cannot be on the user network twice";
  for (const nic of nics ?? []) {
    const problem = nic.network === undefined ? nicProblem(nic) : null;
    if (problem !== null) return problem;
  }
  const taken = connectionsFor(spec, "").map(({ key }) => key);
  return new Set(taken).size === taken.length ? null : "has an address twice on a bridge";
}

function nicProblem({ bridge, vlan, addresses = [], gateways = [], dns = [] }: Nic): string | null {
  if (bridge === undefined)
    return vlan === undefined && addresses.length + gateways.length + dns.length === 0
      ? null
      : "needs a bridge for a VLAN, an address, a gateway or a name server";
  const families = new Set(addresses.map((address) => parseIp(hostOf(address))?.family));
  const gatewayFamilies = gateways.map((gateway) => parseIp(gateway)?.family);
  if (new Set(gatewayFamilies).size < gateways.length) return "has two gateways of one kind";
  if (gatewayFamilies.some((family) => !families.has(family))) return "has a gateway without an address of its kind";
  return dns.length > 0 && addresses.length === 0 ? "has a name server without an address" : null;
}

export function nicCopy({ network, bridge, vlan, mac, addresses, gateways, dns }: Nic): Nic {
  return {
    ...(network === undefined ? {} : { network }),
    ...(bridge === undefined ? {} : { bridge }),
    ...(vlan === undefined ? {} : { vlan }),
    ...(mac === undefined ? {} : { mac }),
    ...(addresses === undefined ? {} : { addresses: [...addresses] }),
    ...(gateways === undefined ? {} : { gateways: [...gateways] }),
    ...(dns === undefined ? {} : { dns: [...dns] }),
  };
}

export function networkCopy({ bridge, address, gateway }: VmNetwork): VmNetwork {
  return { bridge, ...(address === undefined ? {} : { address }), ...(gateway === undefined ? {} : { gateway }) };
}

/** Returns why the worker cannot provide the VM's network, or null. The text follows the name of the worker. */
export function bridgeMissing(worker: WorkerRecord, spec: VmSpec): Phrase | null {
  const missing = nicsOf(spec).find(({ bridge }) => bridge !== undefined && worker.bridges?.includes(bridge) !== true);
  return missing?.bridge === undefined ? null : phrase("without-bridge", missing.bridge);
}

/** An address that only one VM on a bridge or in a private network may have. */
export interface Connection {
  /** The link and the address, in canonical form. */
  readonly key: string;
  readonly nic: Nic;
  /** For people. */
  readonly address: string;
}

/** Returns the addresses of a VM on bridges and in networks: the fixed ones, and the MAC addresses. */
export function connectionsFor(spec: VmSpec, uuid: string): readonly Connection[] {
  return nicsOf(spec).flatMap((nic, index) => {
    if (isOnUserNetwork(nic)) return [];
    const mac = macOf(nic, index, uuid);
    // A MAC address that is derived from the IPv4 address needs no uniqueness check of its own.
    const isDerived = isOverlay(nic) && nic.mac === undefined;
    return [
      ...(isDerived ? [] : [{ key: `${linkOf(nic)} ${mac}`, nic, address: mac }]),
      ...(nic.addresses ?? [])
        .map(hostOf)
        .map((address) => ({ key: addressKey(nic, parseIp(address) as IpAddress), nic, address })),
    ];
  });
}

type Link = Pick<Nic, "network" | "bridge" | "vlan">;

/** No name of a bridge contains a slash. */
export function linkOf({ network, bridge, vlan = 0 }: Link): string {
  return bridge === undefined ? `network/${network}` : `${bridge} ${vlan}`;
}

export function addressKey(link: Link, { family, value }: IpAddress): string {
  return `${linkOf(link)} ${family}:${value}`;
}

/**
 * Returns the addresses to show. Those that networks have assigned come first, and are always known. If there are any,
 * the address on QEMU's user network is omitted, because it would mislead.
 */
export function shownAddresses(vm: VmRecord): readonly string[] {
  const assigned = nicsOf(vm.spec).flatMap(({ network, addresses = [] }) => (network === undefined ? [] : addresses));
  if (assigned.length === 0) return addressesOf(vm);
  return [...new Set([...assigned.map(hostOf), ...addressesOf(vm).filter((address) => address !== userAddress)])];
}

/** Returns the known addresses of a guest: those that it reported, or those that the user defined. */
export function addressesOf(vm: VmRecord): readonly string[] {
  const { spec, addresses } = vm;
  if (addresses !== undefined && addresses.generation === vm.generation && vm.observed === "running")
    return addresses.found;
  return nicsOf(spec).flatMap((nic) => (isOnUserNetwork(nic) ? [userAddress] : (nic.addresses ?? []).map(hostOf)));
}
