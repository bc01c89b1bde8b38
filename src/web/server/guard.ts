/** Decides which requests the server answers: only those of its own page, in a browser that has the token. */

import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";

/** Any port is allowed, because `ssh -L` may choose another one. */
const localHost = /^(127\.0\.0\.1|localhost)(:\d{1,5})?$/;

/** Returns why the request may be cross-site, or null. Other names for 127.0.0.1 are refused (DNS rebinding). */
export function foreignSite({ host = "", origin }: IncomingHttpHeaders): string | null {
  if (!localHost.test(host)) return "this web console answers only at 127.0.0.1 and localhost";
  return origin === undefined || origin === `http://${host}` ? null : "this web console answers no other site";
}

export function hasToken({ authorization = "" }: IncomingHttpHeaders, token: string): boolean {
  const hash = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(hash(authorization), hash(`Bearer ${token}`));
}

/** `isFrame`: the console or the screen. Their libraries create `<style>` elements, and the page embeds them. */
export function safetyHeaders(isFrame: boolean): Readonly<Record<string, string>> {
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    `style-src 'self'${isFrame ? " 'unsafe-inline'" : ""}`,
    "connect-src 'self'",
    "img-src 'self' data:",
    "frame-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    `frame-ancestors ${isFrame ? "'self'" : "'none'"}`,
  ];
  return {
    "content-security-policy": policy.join("; "),
    "x-content-type-options": "nosniff",
    "cross-origin-resource-policy": "same-origin",
    "referrer-policy": "same-origin",
    "cache-control": "no-store",
  };
}
