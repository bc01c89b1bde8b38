/** What the HTTPS console reads from a request: its site, its source and its cookies. */

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import { parseIp } from "../../base/ip-address.ts";
import type { Route } from "./route.ts";

/** Returns why the request may come from another site, or null. `urls`: the further origins of the console. */
export function foreignRequest(headers: IncomingHttpHeaders, route: Route | undefined, urls: readonly string[]) {
  const { host, origin, "sec-fetch-site": site = "none", "sec-fetch-dest": destination } = headers;
  const refusal = "the console answers no other site";
  if (origin !== undefined && origin !== `https://${host}` && !urls.includes(origin)) return refusal;
  if (site === "none" || site === "same-origin") return null;
  // A link from another site may open a page, which is the same for everybody. Another port is another site, too.
  return destination === "document" && route?.may === "anyone" && route.method === "GET" ? null : refusal;
}

export function isAmong(address: string, addresses: readonly string[]): boolean {
  const own = parseIp(address);
  return addresses.map(parseIp).some((other) => other?.value === own?.value && other?.family === own?.family);
}

/** An IPv6 socket shows IPv4 addresses in a form of its own. */
export const plainAddress = (address = ""): string => address.replace(/^::ffff:(?=\d+\.)/i, "");

/** Returns the browser's IP address. Believes only those entries of `X-Forwarded-For` that `proxies` have appended. */
export function sourceOf(peer: string | undefined, headers: IncomingHttpHeaders, proxies: readonly string[]): string {
  const forwarded = String(headers["x-forwarded-for"] ?? "").split(",");
  let source = plainAddress(peer);
  while (isAmong(source, proxies)) {
    const client = plainAddress(forwarded.pop()?.trim());
    if (parseIp(client) === null) break;
    source = client;
  }
  return source;
}

/** With this prefix, browsers refuse a cookie that another host has set, or that came without TLS. */
const cookieNames = { login: "__Host-blixard", device: "__Host-blixard-device", oidc: "__Host-blixard-oidc" } as const;
type Cookie = keyof typeof cookieNames;

const secretForm = /^[\w.-]{20,200}$/;
const wellFormed = (text = ""): string => (secretForm.test(text) ? text : "");

/** Returns "" if there is none. */
export function cookieOf({ headers }: Pick<IncomingMessage, "headers">, cookie: Cookie): string {
  const prefix = `${cookieNames[cookie]}=`;
  const pairs = (headers.cookie ?? "").split(";").map((pair) => pair.trim());
  return wellFormed(pairs.find((pair) => pair.startsWith(prefix))?.slice(prefix.length));
}

export function bearerOf({ headers }: Pick<IncomingMessage, "headers">): string {
  return wellFormed(/^Bearer +(.*)$/i.exec(headers.authorization ?? "")?.[1]);
}

export function setCookie(response: ServerResponse, cookie: Cookie, value: string, lifeMs: number): void {
  const life = `Max-Age=${Math.max(0, Math.ceil(lifeMs / 1000))}`;
  response.appendHeader(
    "set-cookie",
    `${cookieNames[cookie]}=${value}; Path=/; ${life}; Secure; HttpOnly; SameSite=Strict`,
  );
}
