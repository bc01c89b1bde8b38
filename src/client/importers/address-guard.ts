/**
 * Restricts the URLs that a server downloads for its users (SSRF protection). Loopback and link-local addresses are
 * refused, because services there often trust every caller.
 */

import { lookup } from "node:dns/promises";
import { UserError } from "../../base/errors.ts";
import { isLocalOnly, parseIp } from "../../base/ip-address.ts";
import { isLoopback } from "../../base/loopback-address.ts";
import { shownUrl } from "../values/url.ts";

/** Resolves to the addresses to which a request may connect. Throws `FORBIDDEN`. */
export type AddressGuard = (url: URL, hasProxy: boolean) => Promise<readonly string[]>;

/** The first 96 bits of IPv6 addresses that stand for an IPv4 address: compatible, mapped, translated, NAT64. */
const embeddingPrefixes = [0n, 0xffffn, 0xffff0000n, 0x64ff9b0000000000000000n];

/** Returns true for a loopback, link-local or unspecified address, and for a text that is not an IP address. */
export function isOffLimits(address: string): boolean {
  const ip = parseIp(address);
  if (ip === null || isLocalOnly(ip)) return true;
  if (ip.family === 6 && !embeddingPrefixes.includes(ip.value >> 32n)) return false;
  const value = ip.value & 0xffffffffn;
  // On Linux, a connection to 0.0.0.0 reaches the local machine.
  return value >> 24n === 0n || isLocalOnly({ family: 4, value });
}

const hostIn = ({ hostname }: URL): string => hostname.replaceAll(/^\[|\]$|\.$/g, "");

/** Returns why no request may go to the URL, or null. `resolved` are the addresses of its name, as far as known. */
export function addressRefusal(url: URL, resolved: readonly string[]): UserError | null {
  const host = hostIn(url);
  const addresses = parseIp(host) === null ? resolved : [host];
  if (!/(^|\.)localhost$/.test(host) && !addresses.some(isOffLimits)) return null;
  return new UserError("FORBIDDEN", `${shownUrl(url)} leads to a loopback or link-local address`, {
    next: "The web console downloads nothing from there. Upload the file instead.",
  });
}

const resolveName = async (name: string): Promise<readonly string[]> =>
  (await lookup(name, { all: true })).map(({ address }) => address);

/**
 * `mirrors` are URLs from the configuration of the server. Those with a loopback address in place of a name are
 * allowed, with exactly their port.
 */
export function addressGuard(mirrors: readonly string[] = [], resolve = resolveName): AddressGuard {
  return async (url, hasProxy) => {
    const host = hostIn(url);
    const isAddress = parseIp(host) !== null;
    if (isLoopback(host) && mirrors.some((mirror) => new URL(mirror).origin === url.origin)) return [host];
    // Ignore a DNS failure behind a proxy, where this machine may be unable to resolve external names.
    const unknown = (error: unknown): Promise<never[]> => (hasProxy ? Promise.resolve([]) : Promise.reject(error));
    const early = addressRefusal(url, []);
    if (early !== null) throw early;
    const addresses = isAddress ? [host] : await resolve(host).catch(unknown);
    const refusal = addressRefusal(url, addresses);
    if (refusal !== null) throw refusal;
    return addresses;
  };
}
