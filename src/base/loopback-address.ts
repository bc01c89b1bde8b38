/** Checks for addresses: loopback addresses, for example, cannot be reached from another machine. */

import { BlockList, isIP } from "node:net";
import { networkInterfaces } from "node:os";

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addAddress("::1", "ipv6");

/**
 * True when `host` is an IP address of the loopback interface. False for every name: only a resolver knows the address
 * of `127.example.org`, and its answer may change.
 */
export function isLoopback(host: string): boolean {
  const family = isIP(host);
  return family !== 0 && loopback.check(host, family === 4 ? "ipv4" : "ipv6");
}

/** True when `host` means every address of the machine. A daemon can listen there, but nobody can connect to it. */
export function isUnspecified(host: string): boolean {
  return host === "0.0.0.0" || (isIP(host) === 6 && /^[0:]+$/.test(host));
}

/** True when `host` is an IP address of this machine. */
export function isOwnAddress(host: string): boolean {
  return ownAddresses()(host);
}

/** Returns `isOwnAddress` for many questions. It asks the kernel only once. */
export function ownAddresses(): (host: string) => boolean {
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return (host) => isLoopback(host) || own.some(({ address }) => address === host);
}
