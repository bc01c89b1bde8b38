/** Decides which proxy is meant for a URL, and which hosts are private. */

import { lookup } from "node:dns/promises";
import { BlockList, isIP } from "node:net";
import { within } from "../time-limits.ts";
import { fallBack } from "./expected-errors.ts";
import { isExempt, proxyUrlIn } from "./proxy-variables.ts";

/** Behind a proxy, the name server of a machine may never answer for foreign names. */
const lookupMs = 2_000;

const privateRanges = new BlockList();
for (const range of [
  "0.0.0.0/8",
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  "169.254.0.0/16",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "::/127",
  "fc00::/7",
  "fe80::/10",
]) {
  const [network = "", bits] = range.split("/");
  privateRanges.addSubnet(network, Number(bits), familyOf(network));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

const hostIn = ({ hostname }: URL): string => hostname.replaceAll(/[[\]]/g, "");

/** Returns true for a loopback, link-local or private address, which a proxy elsewhere may be unable to reach. */
export function isPrivateAddress(address: string): boolean {
  return privateRanges.check(address, familyOf(address));
}

/** Resolves to true if the host of the URL is known to have a private address. */
export async function hasPrivateHost(url: URL): Promise<boolean> {
  const host = hostIn(url);
  if (isIP(host) !== 0) return isPrivateAddress(host);
  const addresses = lookup(host, { all: true }).catch(fallBack([], "ENOTFOUND", "EAI_AGAIN"));
  const found = await within(lookupMs, addresses, []);
  return found.some(({ address }) => isPrivateAddress(address));
}

/**
 * Returns the proxy that the usual variables name for a URL. As in curl, those in lower case have precedence. Throws
 * `INVALID_CONFIG` if it is no HTTP proxy.
 */
export function proxyFor(url: URL, environment: NodeJS.ProcessEnv): string | undefined {
  const read = (name: string): string => environment[name.toLowerCase()] || environment[name] || "";
  const own = url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  // ALL_PROXY often names a SOCKS proxy for other programs, which must not stop backups and notifications.
  const variable = read(own) === "" && !/^\s*socks/i.test(read("ALL_PROXY")) ? "ALL_PROXY" : own;
  const value = read(variable);
  return value === "" || isExempt(url, read("NO_PROXY")) ? undefined : proxyUrlIn(variable, value);
}
