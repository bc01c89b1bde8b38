/**
 * Tokens with which users log in: name, secret and pin, separated by dots. The cluster keeps only a hash of the secret.
 * The pin is the SHA-256 of the public key of the certificate authority: with it, the user verifies the cluster before
 * the secret is sent.
 */

import { createHash, randomBytes } from "node:crypto";
import { UserError } from "../../base/errors.ts";

export interface LoginToken {
  readonly name: string;
  readonly secret: string;
  /** In hexadecimal digits. */
  readonly pin: string;
}

export const createSecret = (): string => randomBytes(24).toString("base64url");

export const hashOfSecret = (secret: string): string => createHash("sha256").update(secret).digest("hex");

export function formatToken({ name, secret, pin }: LoginToken): string {
  return [name, secret, Buffer.from(pin, "hex").toString("base64url")].join(".");
}

export function parseToken(text: string): LoginToken {
  const [, name, secret, pin] = /^([a-z0-9-]{1,63})\.([\w-]{32})\.([\w-]{43})$/.exec(text.trim()) ?? [];
  if (name !== undefined && secret !== undefined && pin !== undefined)
    return { name, secret, pin: Buffer.from(pin, "base64url").toString("hex") };
  throw new UserError("INVALID_ARGUMENT", "this is not the token of a user", {
    next: "An administrator makes one with `blixard user add NAME` or `blixard user token NAME`.",
  });
}
