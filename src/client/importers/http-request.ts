/** One GET request, with redirects and proxies. Only commands that download load this module and its HTTP client. */

import type { Readable } from "node:stream";
import { request } from "undici";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { parseUrl, shownUrl } from "../values/url.ts";
import { dispatcherFor } from "../../base/os/outbound-dispatcher.ts";
import { proxyFor } from "../../base/os/proxy-choice.ts";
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
    const pinned = await guard?.(url, proxyFor(url, process.env) !== undefined);
    const dispatcher = dispatcherFor(url, { kind: "strict", pinned });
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
    next: withFlags`Give the checksum of the image with ${flag("sha256")}.`,
  });
}
