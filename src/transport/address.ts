/**
 * Parser for addresses of daemons: `host:port`, where host is an IPv4 address, an IPv6 address in brackets or a name.
 */

import { isIPv4, isIPv6 } from "node:net";
import { UserError } from "../base/errors.ts";
import { isLoopback, isUnspecified } from "../base/loopback-address.ts";
import type { PortRange } from "../core/state-machine/model/networks/port-ranges.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
  readonly family: "ipv4" | "ipv6" | "name";
}

export const defaultAddress = "127.0.0.1:7100";

const form = /^(?:\[([^\]]*)\]|([^:]*)):(.*)$/;
const label = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/i;
const looksLikeIPv4 = /^[0-9.]+$/;

function refuse(text: string, why: string): never {
  // The input may be long or contain any characters, so show it shortened and quoted.
  const shown = JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
  throw new UserError("INVALID_ARGUMENT", `${shown} is not an address: ${why}`, {
    next: "Give host:port, for example 127.0.0.1:7001, [::1]:7001 or node1.example.org:7001.",
  });
}

function parsePort(text: string, portText: string, lowestPort: number): number {
  if (!/^[0-9]{1,5}$/.test(portText)) refuse(text, "the port must be a number");
  const port = Number(portText);
  if (port < lowestPort || port > 65535) refuse(text, `the port must be from ${lowestPort} to 65535`);
  return port;
}

function isHostName(host: string): boolean {
  return host.length <= 253 && !looksLikeIPv4.test(host) && host.split(".").every((part) => label.test(part));
}

/**
 * Parses an address; throws `UserError INVALID_ARGUMENT`. `localhost` becomes 127.0.0.1, which avoids a name lookup and
 * an attempt with IPv6. `lowestPort: 0` allows port 0 (any free port), which is useful only for listening.
 */
export function parseAddress(text: string, lowestPort: 0 | 1 = 1): Address {
  const match = form.exec(text);
  if (match === null) return refuse(text, "it must have the form host:port");
  const [, bracketed, plain, portText = ""] = match;
  // Check only texts with several colons: the first call of `isIPv6` takes Node.js 5 ms.
  if (bracketed === undefined && portText.includes(":") && isIPv6(text))
    refuse(text, "an IPv6 address goes in brackets, followed by a port");
  const port = parsePort(text, portText, lowestPort);
  if (bracketed !== undefined) {
    if (!isIPv6(bracketed) || bracketed.includes("%")) refuse(text, "what is in brackets must be an IPv6 address");
    return { host: bracketed, port, family: "ipv6" };
  }
  const host = plain ?? "";
  if (host === "") refuse(text, "the host is missing");
  if (host.toLowerCase() === "localhost") return { host: "127.0.0.1", port, family: "ipv4" };
  if (isIPv4(host)) return { host, port, family: "ipv4" };
  if (!isHostName(host)) refuse(text, "the host must be an IPv4 address, an IPv6 address in brackets or a host name");
  return { host, port, family: "name" };
}

/** Parses an IP address that may lack its port. */
export function parseDataAddress(text: string, usualPort: number): Address {
  const host = isIPv6(text) ? `[${text}]` : text;
  const address = parseAddress(host.includes(":") && !host.endsWith("]") ? host : `${host}:${usualPort}`);
  if (address.family !== "name" && !isUnspecified(address.host)) return address;
  throw new UserError("INVALID_ARGUMENT", `${text} is not the IP address of one machine`, {
    next: "Give the address that the machine has on the second network, such as 198.51.100.2.",
  });
}

/** Formats an address as `host:port`. */
export function formatAddress({ host, port, family }: Address): string {
  return family === "ipv6" ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Compares two addresses in their canonical form. Host names have no case. */
export function isSameAddress(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

/** Returns the canonical form of an address for metrics. They are not encrypted, so it must be a loopback address. */
export function metricsAddress(text: string): string {
  const address = parseAddress(text, 0);
  if (isLoopback(address.host)) return formatAddress(address);
  throw new UserError("INVALID_CONFIG", `${text} would send metrics to other machines without encryption`, {
    next: "Give a loopback address. The port of a daemon serves /metrics to other machines by TLS.",
  });
}

/** Formats an address as a target for grpc-js. Numeric addresses bypass its resolver. */
export function dialTarget(address: Address): string {
  const scheme = { ipv4: "ipv4", ipv6: "ipv6", name: "dns" }[address.family];
  return `${scheme}:${formatAddress(address)}`;
}

/** Parses `7200-7299`. */
export function parsePortRange(text: string): PortRange {
  const [first = 0, last = 0] = /^(\d{1,5})-(\d{1,5})$/.exec(text)?.slice(1).map(Number) ?? [];
  if (first >= 1 && first <= last && last <= 65_535) return { first, last };
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text)} is not a range of ports`, {
    next: "Give the first and the last port, such as 7200-7299.",
  });
}
