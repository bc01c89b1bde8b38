/**
 * The settings for the first boot of a guest with cloud-init, as its data source NoCloud reads them: files on a disk
 * with the label `cidata`. The files are YAML, in which a string may be written as in JSON.
 */

import { ipv4Text, isInSubnet, rangeOf } from "../../../base/ip-address.ts";
import type { CloudInit } from "../../../core/state-machine/model/vms/cloud-init.ts";
import { machineIdOf, metaDataOf, originOf } from "../../../core/state-machine/model/vms/guest-identity.ts";
import type { Nic } from "../../../core/state-machine/model/records.ts";
import { domainOf, isOnUserNetwork, isOverlay, userAddress } from "../../../core/state-machine/model/networks/nic.ts";
import { isoImage, type IsoFile } from "../../images/iso-image.ts";
import { bootScript } from "./boot-script.ts";
import { type DistantGateway, gatewayScript } from "./gateway-script.ts";

export const seedFile = "seed.iso";

interface Guest {
  readonly name: string;
  readonly uuid: string;
  readonly nics: readonly (Nic & { readonly mac: string })[];
  readonly cloudInit?: CloudInit | undefined;
}

/** Returns the disk. The id of the instance is the uuid, unless the metadata names another one. */
export function seedImage({ name, uuid, nics, cloudInit = {} }: Guest): Buffer {
  const { hostname = name, sshKeys = [], userData = "#cloud-config\n{}\n", networkConfig } = cloudInit;
  const protection = leaseProtection(cloudInit);
  const metaData: Readonly<Record<string, unknown>> = {
    "instance-id": uuid,
    "local-hostname": hostname,
    ...(sshKeys.length === 0 ? {} : { "public-keys": sshKeys }),
    ...(protection === "script-first" && { dsmode: "local" }),
    ...metaDataOf(cloudInit),
  };
  const lines = Object.entries(metaData).map(
    ([key, value]) => `${/^[a-z-]+$/.test(key) ? key : JSON.stringify(key)}: ${JSON.stringify(value)}\n`,
  );
  return isoImage("cidata", [
    file("meta-data", lines.join("")),
    file("user-data", userData),
    file("network-config", networkConfig ?? `${JSON.stringify(networkOf(nics, protection === "mac-first"))}\n`),
    ...vendorData(cloudInit, nics),
  ]);
}

/**
 * Returns how a copy avoids asking for a DHCP lease with the machine ID of its original, which it boots with first.
 *
 * - `script-first`: cloud-init runs the boot script before the network is up. That is no choice for a VM with user
 *   data, whose early steps may need the network.
 * - `mac-first`: the first boot asks with the MAC address. Afterwards the guest asks with its own machine ID, so that
 *   it keeps its lease if a restore gives it another MAC address.
 *
 * A restored VM with user data needs neither: its configuration matches no interface until the script has run.
 */
function leaseProtection(cloudInit: CloudInit): "script-first" | "mac-first" | null {
  if (machineIdOf(cloudInit) === undefined) return null;
  if (cloudInit.userData === undefined) return "script-first";
  return originOf(cloudInit) === undefined && cloudInit.networkConfig === undefined ? "mac-first" : null;
}

/** What the user data defines has precedence over this file. */
function vendorData(cloudInit: CloudInit, nics: Guest["nics"]): readonly IsoFile[] {
  const password = cloudInit.passwordHash === undefined ? [] : [passwordConfig(cloudInit.passwordHash)];
  const origin = nics.length === 0 ? undefined : originOf(cloudInit);
  const machineId = machineIdOf(cloudInit);
  const corrections = {
    macs: origin && { before: origin.macs, now: nics.map(({ mac }) => mac) },
    machineId,
    laterNetwork: leaseProtection(cloudInit) === "mac-first" ? networkOf(nics, false) : undefined,
  };
  const distant = cloudInit.networkConfig === undefined ? nics.flatMap(distantGatewaysOf) : [];
  // The second script may reboot the guest.
  const hooks = [
    ...(distant.length === 0 ? [] : [{ filename: "blixard-gateway", content: gatewayScript(distant) }]),
    ...((origin ?? machineId) === undefined ? [] : [{ filename: "blixard-network", content: bootScript(corrections) }]),
  ];
  if (hooks.length === 0) return password.map((content) => file("vendor-data", content));
  const parts = [
    ...hooks.map((hook) => ({ type: "text/cloud-boothook", ...hook })),
    ...password.map((content) => ({ type: "text/cloud-config", content })),
  ];
  return [file("vendor-data", `#cloud-config-archive\n${JSON.stringify(parts)}\n`)];
}

function distantGatewaysOf(nic: Guest["nics"][number]): readonly DistantGateway[] {
  const { mac, addresses = [], gateways = [] } = nic;
  if (isOverlay(nic) || addresses.length === 0) return [];
  return gateways.filter((gateway) => !isNear(gateway, addresses)).map((gateway) => ({ mac, gateway }));
}

function isNear(gateway: string, addresses: readonly string[]): boolean {
  return addresses.some((address) => isInSubnet(gateway, address));
}

/** Without DHCP, the guest gets no second name server, which would not know the names of VMs. */
const wayOut = { addresses: [`${userAddress}/24`], gateways: ["10.0.2.2"] };

/**
 * Returns the network configuration, version 2. The names of the network devices depend on the machine, so they are
 * found by their addresses.
 */
function networkOf(nics: Guest["nics"], asksByMac: boolean): object {
  const dhcp = { dhcp4: true, ...(asksByMac && { "dhcp-identifier": "mac" }) };
  const ethernets = nics.map((nic, index) => {
    const isWayOut = isOnUserNetwork(nic) && nics.some(isOverlay);
    const { mac, addresses = [], gateways = [], dns = [] } = isWayOut ? { ...nic, ...wayOut } : nic;
    const found = { match: { macaddress: mac } };
    if (isOverlay(nic)) return [`id${index}`, { ...found, dhcp4: true, nameservers: nameServersOf(nic) }];
    if (addresses.length === 0) return [`id${index}`, { ...found, ...dhcp }];
    const routes = gateways.flatMap((gateway) => routesVia(gateway, addresses));
    const named = dns.length === 0 ? {} : { nameservers: { addresses: dns } };
    return [`id${index}`, { ...found, addresses, ...(routes.length === 0 ? {} : { routes }), ...named }];
  });
  return { version: 2, ethernets: Object.fromEntries(ethernets) };
}

/**
 * Hosters give a single address, and a gateway outside of it. Linux refuses such a default route, unless it is marked
 * `on-link` or another route leads to the gateway. cloud-init 22.4 passes the mark only to netplan, so the guest gets
 * both. That version also does not accept `to: default`. Neither helps with ifupdown: see `gateway-script.ts`.
 */
function routesVia(gateway: string, addresses: readonly string[]): readonly object[] {
  const [any, bits] = gateway.includes(":") ? ["::", 128] : ["0.0.0.0", 32];
  const route = { to: `${any}/0`, via: gateway };
  if (isNear(gateway, addresses)) return [route];
  return [
    { to: `${gateway}/${bits}`, via: any, scope: "link" },
    { ...route, "on-link": true },
  ];
}

/**
 * systemd-networkd ignores the domain that DHCP names, and without one systemd-resolved asks no server for `db`.
 * cloud-init accepts a domain only with a server, which has the first address of the range.
 */
function nameServersOf({ network = "", addresses: [address = ""] = [] }: Nic): object {
  return { addresses: [ipv4Text(rangeOf(address).first + 1)], search: [domainOf(network)] };
}

/**
 * By default, cloud-init demands a new password at the first login. It takes a hash that it does not recognize for the
 * password itself, and knows bcrypt as `$2y$`, which computes the same as `$2b$`.
 */
function passwordConfig(hash: string): string {
  const password = hash.replace(/^\$2b\$/, () => "$2y$");
  return `#cloud-config\n${JSON.stringify({ password, chpasswd: { expire: false } })}\n`;
}

function file(name: string, text: string): IsoFile {
  return { name, content: Buffer.from(text) };
}
