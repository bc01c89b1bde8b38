/**
 * Keeps the secret of a login in a browser, in two shares of which neither says anything alone.
 *
 * A browser sends a cookie to all ports of its host, also to the published port of a guest. Only the origin of the
 * console, which includes the port, can read its storage, but so can a script that gets into the page. So the storage
 * has a random key, which the page sends in a header, and the cookie has the exclusive or of the key and the secret.
 */

import { randomBytes } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { loginKeyHeader } from "../login-data.ts";
import { cookieOf } from "./console-guard.ts";

const bytesOf = (text: string): Buffer => Buffer.from(text, "base64url");

function combined(one: string, other: string): string {
  const first = bytesOf(one);
  const second = bytesOf(other);
  if (first.length !== second.length) return "";
  return Buffer.from(first.map((byte, at) => byte ^ second.readUInt8(at))).toString("base64url");
}

export function sharesOf(secret: string): { readonly cookie: string; readonly key: string } {
  const key = randomBytes(bytesOf(secret).length).toString("base64url");
  return { cookie: combined(secret, key), key };
}

/** Returns "" if the request lacks a share. */
export function loginSecretOf(request: Pick<IncomingMessage, "headers">): string {
  return combined(cookieOf(request, "login"), String(request.headers[loginKeyHeader] ?? ""));
}
