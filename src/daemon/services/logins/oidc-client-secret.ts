/**
 * Presents the client secret to a provider of OpenID Connect (RFC 6749, 2.3.1). Providers differ: some accept only the
 * method with which the client was registered, and some do not decode the values of basic authentication.
 */

import type { ClientAuth, CustomFetch } from "openid-client";
import { fallBack } from "../../../base/os/expected-errors.ts";

/** Uses basic authentication, unless the provider offers only the form. */
export function secretProof(secret: string): ClientAuth {
  return ({ token_endpoint_auth_methods_supported: methods = [] }, { client_id: id }, form, headers) => {
    if (methods.includes("client_secret_post") && !methods.includes("client_secret_basic"))
      return addSecret(form, id, secret);
    // This leaves `-`, `.`, `_` and `~` as they are, so most values are the same with and without decoding.
    const login = [id, secret].map(encodeURIComponent).join(":");
    headers.set("authorization", `Basic ${Buffer.from(login).toString("base64")}`);
  };
}

/** Repeats a request whose basic authentication is refused, with the secret in its form. */
export function withFormFallback(fetch: CustomFetch, id: string, secret: string): CustomFetch {
  return async (url, options) => {
    const answer = await fetch(url, options);
    const { authorization = "", ...headers } = options.headers;
    if (!authorization.startsWith("Basic ") || !(await refusesClient(answer))) return answer;
    const form = new URLSearchParams(options.body?.toString());
    addSecret(form, id, secret);
    return fetch(url, { ...options, headers, body: form });
  };
}

export function isClientRefusal(code: unknown): boolean {
  return code === "invalid_client" || code === "unauthorized_client";
}

async function refusesClient(answer: Response): Promise<boolean> {
  if (answer.status !== 400) return answer.status === 401;
  const body = answer.clone().json() as Promise<{ readonly error?: unknown } | null>;
  return isClientRefusal((await body.catch(fallBack(null, "SyntaxError")))?.error);
}

function addSecret(form: URLSearchParams, id: string, secret: string): void {
  form.set("client_id", id);
  form.set("client_secret", secret);
}
