/** The name with which this machine greets a mail server. Strict ones refuse `localhost`, and short names. */

import { lookup, lookupService } from "node:dns/promises";
import { isIPv6 } from "node:net";
import { hostname } from "node:os";
import { within } from "../../base/time-limits.ts";

const lookupMs = 3_000;

/** Returns the host name with its domain, or null if the machine has none. */
export async function ownDomainName(): Promise<string | null> {
  const name = hostname();
  if (name.includes(".")) return isDomainName(name) ? name : null;
  const full = await within(lookupMs, canonicalName(name), "");
  return full.toLowerCase().startsWith(`${name.toLowerCase()}.`) && isDomainName(full) ? full : null;
}

/** Returns the greeting of a machine without a fully qualified domain name (RFC 5321, 4.1.3 and 4.1.4). */
export function addressLiteral(address: string): string {
  return isIPv6(address) ? `[IPv6:${address.replace(/%.*/, "")}]` : `[${address}]`;
}

/** Debian and Ubuntu keep the domain only in /etc/hosts, in the first name of the address of the host name. */
async function canonicalName(name: string): Promise<string> {
  try {
    return (await lookupService((await lookup(name)).address, 0)).hostname;
  } catch {
    // The resolver does not know the name or its address.
    return "";
  }
}

function isDomainName(name: string): boolean {
  return /^([a-z\d]([a-z\d-]*[a-z\d])?\.)+[a-z][a-z\d-]*$/i.test(name) && !/^localhost\d?\.|\.localdomain$/i.test(name);
}
