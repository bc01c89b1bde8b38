/**
 * Network interfaces of VMs as users write them: `user`, `lan`, `lan,address=10.100.0.9`, `bridge=br0`,
 * `bridge=br0,vlan=7,address=10.0.0.5/24,address=fd00::5/64,gateway=10.0.0.1`.
 */

import { UserError } from "../../base/errors.ts";
import type { Nic, VmNetwork } from "../../core/state-machine/model/records.ts";
import { parseName } from "../values/name.ts";

const form =
  "NETWORK[,address=ADDRESS][,mac=MAC], user[,mac=MAC] or bridge=NAME[,vlan=N][,mac=MAC][,address=ADDRESS/BITS][,gateway=ADDRESS][,dns=ADDRESS]";
/** Words that can be repeated, for IPv4 and IPv6. */
const lists: Readonly<Record<string, "addresses" | "gateways" | "dns">> = {
  address: "addresses",
  gateway: "gateways",
  dns: "dns",
};

/** Throws `UserError INVALID_ARGUMENT`. The daemon checks the values. */
export function parseNic(text: string): Nic {
  const nic: { bridge?: string; vlan?: number; mac?: string } & Partial<
    Record<"addresses" | "gateways" | "dns", string[]>
  > = {};
  const [first = "", ...others] = text.split(",");
  const isNamed = !first.includes("=");
  for (const pair of isNamed ? others : [first, ...others]) {
    const at = pair.indexOf("=");
    const word = pair.slice(0, at);
    const value = pair.slice(at + 1);
    const list = Object.hasOwn(lists, word) ? lists[word] : undefined;
    if (at < 1 || value === "") throw notNetwork(text);
    if (list !== undefined) (nic[list] ??= []).push(value);
    else if (word === "bridge" && nic.bridge === undefined && !isNamed) nic.bridge = value;
    else if (word === "mac" && nic.mac === undefined) nic.mac = value.toLowerCase().replaceAll("-", ":");
    else if (word === "vlan" && nic.vlan === undefined && /^\d{1,4}$/.test(value)) nic.vlan = Number(value);
    else throw notNetwork(text);
  }
  if (!isNamed && nic.bridge === undefined) throw notNetwork(text);
  if (!isNamed || first === "user") return nic;
  const { mac: _, addresses = [], ...foreign } = nic;
  if (addresses.length > 1 || Object.keys(foreign).length > 0) throw notNetwork(text);
  return { network: parseName(first, "network"), ...nic };
}

function notNetwork(text: string): UserError {
  return new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not a network`, {
    next: `Write ${form}.`,
  });
}

/**
 * Returns the fields of a request. One interface with the settings that the first release knows is sent in its form, so
 * that clusters of every level accept it.
 */
export function networkFields(nics: readonly Nic[]): { readonly network: VmNetwork | null; readonly nics: Nic[] } {
  const [{ bridge, vlan, mac, addresses = [], gateways = [], dns } = {}, ...others] = nics;
  const address = addresses[0];
  const gateway = gateways[0];
  const isPlain =
    others.length === 0 &&
    nics[0]?.network === undefined &&
    vlan === undefined &&
    mac === undefined &&
    dns === undefined &&
    addresses.length < 2 &&
    gateways.length < 2 &&
    ![address, gateway].some((one) => one?.includes(":"));
  if (!isPlain) return { network: null, nics: [...nics] };
  const network = bridge === undefined ? null : { bridge, ...(address && { address }), ...(gateway && { gateway }) };
  return { network, nics: [] };
}
