/** Reads the proxy variables. A URL parser for the web would end the host at a `#` or `\` in the login. */

import { BlockList, isIP } from "node:net";
import { UserError } from "../errors.ts";

/** The login ends at the last `@`. */
const proxyForm = /^(?:(https?):\/\/)?(?:(.*)@)?(\[[\da-f:.]+\]|[^\s/?#\\:@"'[\]]+)(:\d+)?:?(\/.*)?$/is;

/** Returns the URL with an escaped login. The error does not repeat the value, which may contain a password. */
export function proxyUrlIn(variable: string, value: string): string {
  const [, scheme, login, host, port = "", path = "/"] = proxyForm.exec(value.trim()) ?? [];
  // Without a scheme, these are signs of a mistyped one.
  const isDoubtful = scheme === undefined && (path !== "/" || /^\W|^[\w+.-]+(:\/|:?\/\/)/.test(login ?? ""));
  const url = `${scheme ?? "http"}://${login === undefined ? "" : `${escapedLogin(login)}@`}${host}${port}`;
  if (host !== undefined && !isDoubtful && URL.canParse(url)) return url;
  throw new UserError("INVALID_CONFIG", `${variable} is not the URL of an HTTP proxy`, {
    next: "Set it to a URL such as http://proxy.example:3128 or http://USER:PASSWORD@proxy.example:3128, or unset it.",
  });
}

/** As in curl, `%` and two hexadecimal digits are a byte, and any other `%` is itself. */
function escapedLogin(login: string): string {
  return login.replaceAll(/%(?![\da-f]{2})|[^%:]+/gi, (part) => encodeURIComponent(part));
}

/** Returns the value of the header `Proxy-Authorization`, if the URL has a login. */
export function proxyAuthorization({ username, password }: URL): string | undefined {
  if (username === "" && password === "") return undefined;
  // The bytes need not be UTF-8, which `decodeURIComponent` demands.
  const byteOf = (_: string, digits: string): string => String.fromCharCode(Number.parseInt(digits, 16));
  const login = `${username}:${password}`.replaceAll(/%([\da-f]{2})/gi, byteOf);
  return `Basic ${Buffer.from(login, "latin1").toString("base64")}`;
}

/** Returns whether the value of `NO_PROXY` names the host of the URL. */
export function isExempt(url: URL, noProxy: string): boolean {
  const host = bare(url.hostname);
  // A URL does not show the usual port of its scheme.
  const ownPort = Number(url.port || (url.protocol === "https:" ? 443 : 80));
  return (noProxy.toLowerCase().match(/[^\s,]+/g) ?? []).some((whole) => {
    // Only in brackets can an IPv6 address have a port.
    const [, entry = whole, port = ownPort] = /^(\[.*\]|[^:]*):(\d+)$/.exec(whole) ?? [];
    if (Number(port) !== ownPort) return false;
    if (entry === "*") return true;
    if (isIP(host) !== 0) return isInRange(host, bare(entry));
    const domain = bare(entry).replace(/^\*?\./, "");
    return domain === host || host.endsWith(`.${domain}`);
  });
}

const bare = (host: string): string => host.replaceAll(/[[\]]|\.$/g, "");

/** `range` is an address, or has the form 10.0.0.0/8. */
function isInRange(address: string, range: string): boolean {
  const family = isIP(address) === 4 ? "ipv4" : "ipv6";
  const allBits = family === "ipv4" ? 32 : 128;
  const [, network = "", bits = allBits] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
  if (isIP(network) !== isIP(address) || Number(bits) > allBits) return false;
  const list = new BlockList();
  list.addSubnet(network, Number(bits), family);
  return list.check(address, family);
}
