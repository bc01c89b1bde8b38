/** Network interfaces of VMs, as all parts of the program see them. */

import { hostOf, ipv4Number } from "../../../../base/ip-address.ts";
import type { Nic, PublishedPort, VmSpec } from "../records.ts";

/** The address that QEMU's user network gives to every guest. Only the guest itself can use it. */
export const userAddress = "10.0.2.15";

/** UDP ports of the tunnels of plain and of encrypted networks. */
export const plainPort = 7100;
export const encryptedPort = 7101;

/** MAC addresses in private networks begin with this. */
export const derivedMacPrefix = "52:56:";

/** Returns the network interfaces of a VM. A VM that names none has one on QEMU's user network. */
export function nicsOf(spec: Pick<VmSpec, "driver" | "network" | "nics" | "offline" | "nicSlots">): readonly Nic[] {
  const { nicSlots } = spec;
  const nics = listedNics(spec);
  return nicSlots === undefined ? nics : nics.map((nic, index) => ({ ...nic, slot: nicSlots[index] ?? index }));
}

/** Returns the interfaces as users name them, without their slots. */
export function listedNics(spec: Pick<VmSpec, "driver" | "network" | "nics" | "offline">): readonly Nic[] {
  const { driver, network, nics, offline } = spec;
  if (driver !== "qemu" || offline === true) return [];
  if (nics !== undefined) return nics;
  if (network === undefined) return [{}];
  const { bridge, address, gateway } = network;
  return [
    {
      bridge,
      ...(address === undefined ? {} : { addresses: [address] }),
      ...(gateway === undefined ? {} : { gateways: [gateway] }),
    },
  ];
}

/** Returns whether the interface is in a private network, which workers tunnel between their machines. */
export function isOverlay({ network, bridge }: Nic): boolean {
  return network !== undefined && bridge === undefined;
}

export function isOnUserNetwork({ network, bridge }: Nic): boolean {
  return network === undefined && bridge === undefined;
}

/** Returns the interface to which all workers forward the published ports. Without it, only the owner listens. */
export function portNic({ nics }: Pick<VmSpec, "nics">): Nic | undefined {
  return nics?.find(isOverlay);
}

/** Returns the published ports that QEMU forwards itself. */
export function userNetworkPorts(spec: VmSpec): readonly PublishedPort[] {
  return portNic(spec) === undefined ? (spec.publish ?? []) : [];
}

/**
 * Returns the MAC address of the interface at this index. By default it is derived from the uuid and the slot, so it
 * is the same on every worker. In a private network it contains the IPv4 address, so it is as unique as that.
 */
export function macOf(nic: Nic, index: number, uuid: string): string {
  const { mac, slot = index, addresses: [address] = [] } = nic;
  if (mac !== undefined) return mac;
  if (isOverlay(nic) && address !== undefined) {
    const bytes = hostOf(address).split(".");
    return `${derivedMacPrefix}${bytes.map((byte) => Number(byte).toString(16).padStart(2, "0")).join(":")}`;
  }
  const digits = uuid.replaceAll("-", "").slice(-6);
  return `52:54:0${slot}:${digits.slice(0, 2)}:${digits.slice(2, 4)}:${digits.slice(4, 6)}`;
}

/** MTU of guests in a private network. It allows for the overhead of VXLAN over IPv6 with encryption. */
export const overlayMtu = 1380;

export const tapPrefix = "bln";

/** Returns the address of an interface in a private network, without its prefix length. */
export function overlayAddress({ addresses: [address = ""] = [] }: Nic): string {
  return hostOf(address);
}

/** Returns the name of the tap device of an interface in a private network. It is as unique as its address. */
export function tapOf(nic: Nic, uuid: string): string {
  const address = ipv4Number(overlayAddress(nic)).toString(16).padStart(8, "0");
  return `${tapPrefix}${address}${uuid.slice(-4)}`;
}

/** Returns the domain in which the VMs of a private network have their names. */
export function domainOf(network: string): string {
  return `${network}.internal`;
}
