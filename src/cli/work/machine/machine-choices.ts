/** The defaults that `init` and `join` take from the machine: its name and its address. */

import { once } from "node:events";
import { connect, isIPv6 } from "node:net";
import { type NetworkInterfaceInfo, hostname, networkInterfaces } from "node:os";
import { readOptionalText } from "../../../base/os/open-file.ts";
import { parseAddress } from "../../../transport/address.ts";

const seedMs = 5_000;

/** Makes the name of a node from a host name. */
export function nodeNameOf(host = hostname()): string {
  const [label = ""] = host.toLowerCase().split(".");
  const name = label
    .replaceAll(/[^a-z0-9]+/g, "-")
    .slice(0, 63)
    .replaceAll(/^-|-$/g, "");
  return name === "" || name === "localhost" ? "n1" : name;
}

type Interfaces = Readonly<Record<string, readonly Pick<NetworkInterfaceInfo, "address" | "internal">[] | undefined>>;

/** Devices of container engines and of libvirt have addresses that only this machine knows. */
const privateDevice = /^(docker|br-|virbr|lxcbr|lxdbr|incusbr|podman|cni|veth)/;

/** Returns the IP address at which other machines most probably reach this one. `routes`: as in `/proc/net/route`. */
export function reachableHost(
  interfaces: Interfaces = networkInterfaces(),
  routes = readOptionalText("/proc/net/route"),
): string {
  const defaults = routes
    .split("\n")
    .map((line) => line.split(/\s+/))
    .filter(([, destination, , , , , , mask]) => destination === "00000000" && mask === "00000000")
    .sort((one, other) => Number(one[6]) - Number(other[6]));
  const preferred = defaults[0]?.[0];
  const found = Object.entries(interfaces)
    .filter(([device]) => device === preferred || !privateDevice.test(device))
    .flatMap(([device, all = []]) => all.map((one) => ({ ...one, device })))
    .filter(({ address, internal }) => !internal && !/^(169\.254\.|fe80:)/.test(address));
  const rank = ({ address, device }: (typeof found)[number]): number =>
    2 * Number(isIPv6(address)) + Number(device !== preferred);
  return found.sort((one, other) => rank(one) - rank(other))[0]?.address ?? "127.0.0.1";
}

/** Returns the address of this machine on the way to `address`; null if nothing accepts a connection there. */
export async function ownHostTowards(address: string): Promise<string | null> {
  const { host, port } = parseAddress(address);
  const socket = connect({ host, port, signal: AbortSignal.timeout(seedMs) }).on("error", () => undefined);
  try {
    await once(socket, "connect");
    return socket.localAddress ?? null;
  } catch {
    // The address cannot be reached, which the join reports.
    return null;
  } finally {
    socket.destroy();
  }
}
