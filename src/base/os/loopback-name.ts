/** Debian maps the name of a machine to 127.0.1.1, so a daemon that listens on this name is out of reach for others. */

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { isLoopback } from "../loopback-address.ts";
import { within } from "../time-limits.ts";
import { fallBack } from "./expected-errors.ts";

const lookupMs = 2_000;

/** Returns the loopback address that a host is or resolves to here; null if it has another one, or none. */
export async function loopbackAddressOf(host: string): Promise<string | null> {
  if (isIP(host) !== 0) return isLoopback(host) ? host : null;
  const found = await within(lookupMs, lookup(host, { all: true }).catch(fallBack([], "ENOTFOUND", "EAI_AGAIN")), []);
  return found.every(({ address }) => isLoopback(address)) ? (found[0]?.address ?? null) : null;
}
