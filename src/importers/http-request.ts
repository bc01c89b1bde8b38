/** One GET request, with redirects and proxies. Only commands that download load this module and its HTTP client. */

import { isIP, type LookupFunction } from "node:net";
import type { Readable } from "node:stream";
import { Agent, type Dispatcher, ProxyAgent, request } from "undici";

import { UserError } from "../base/errors.ts";
import { parseUrl, shownUrl } from "../client/values/url.ts";
import type { AddressGuard } from "./address-guard.ts";

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** Whether a checksum protects the content, so that HTTPS may redirect to a mirror with plain HTTP. */
  readonly isChecked?: boolean;
  /** It is asked before each request, also after a redirect. */
  readonly guard?: AddressGuard | undefined;
}

export interface Response {
  readonly status: number;
  readonly header: (name: string) => string | undefined;
  readonly body: Readable;
}

const mostRedirects = 10;
const redirectStatuses = [301, 302, 303, 307, 308];
/** A connection that is silent for so long counts as broken. */
const timeouts = { headersTimeout: 30_000, bodyTimeout: 30_000 };

/** Calls `use` with the final response, and closes the connection afterwards. */
export async function withResponse<T>(
  first: URL,
  { headers = {}, signal, isChecked = false, guard }: RequestOptions,
  use: (response: Response) => Promise<T>,
): Promise<T> {
  let url = first;
  for (let redirects = 0; redirects <= mostRedirects; redirects += 1) {
    const dispatcher = await dispatcherFor(url, guard);
    try {
      // The client leaves a listener on the signal of a response that is not read, so each request has its own.
      const own = AbortSignal.any([signal]);
      const options = { ...timeouts, dispatcher, signal: own, headers: { "user-agent": "blixard", ...headers } };
      const { statusCode: status, headers: received, body } = await request(url, options);
      // A body that nobody reads reports its end as an error.
      body.on("error", () => undefined);
      const header = (name: string): string | undefined => [received[name]].flat()[0];
      const location = redirectStatuses.includes(status) ? header("location") : undefined;
      if (location === undefined) return await use({ status, header, body });
      url = redirected(url, location, isChecked);
    } finally {
      await dispatcher.destroy();
    }
  }
  throw new UserError("FAILED", `${shownUrl(first)} redirects more than ${mostRedirects} times`, {
    next: "Check the URL in a browser.",
  });
}

function redirected(from: URL, location: string, isChecked: boolean): URL {
  const to = parseUrl(URL.canParse(location, from.href) ? new URL(location, from).href : location);
  if (isChecked || from.protocol === "http:" || to.protocol === "https:") return to;
  throw new UserError("FAILED", `${shownUrl(from)} redirects to ${shownUrl(to)}, which is not encrypted`, {
    next: "Give the checksum of the image with --sha256.",
  });
}

async function dispatcherFor(url: URL, guard: AddressGuard | undefined): Promise<Dispatcher> {
  const proxy = proxyFor(url, process.env);
  const checked = await guard?.(url, proxy !== undefined);
  if (proxy !== undefined) return new ProxyAgent({ uri: proxy, proxyTunnel: url.protocol === "https:" });
  if (checked === undefined) return new Agent();
  // A second question to the name server could get another answer.
  const lookup: LookupFunction = (_name, _options, done) =>
    done(
      null,
      checked.map((address) => ({ address, family: isIP(address) })),
    );
  return new Agent({ connect: { lookup, autoSelectFamily: true } });
}

/** Returns the proxy that the usual variables name for a URL. As in curl, those in lower case have precedence. */
export function proxyFor(url: URL, environment: NodeJS.ProcessEnv): string | undefined {
  const read = (name: string): string => environment[name.toLowerCase()] || environment[name] || "";
  const variable = url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  const value = read(variable);
  const host = url.hostname.replaceAll(/[[\]]/g, "");
  const exempts = (entry: string): boolean => {
    const domain = entry.toLowerCase().replace(/^\*?\./, "");
    return domain === "*" || domain === host || domain === url.host || host.endsWith(`.${domain}`);
  };
  if (
    value === "" ||
    read("NO_PROXY")
      .split(/[\s,]+/)
      .filter(Boolean)
      .some(exempts)
  )
    return undefined;
  const proxy = value.includes("://") ? value : `http://${value}`;
  if (URL.canParse(proxy) && /^https?:/i.test(proxy)) return proxy;
  throw new UserError("INVALID_CONFIG", `${variable} is not the URL of an HTTP proxy`, {
    next: "Set it to a URL such as http://proxy.example:3128, or unset it.",
  });
}
