/** Hashes of passwords: `scrypt$LOG2N$R$P$SALT$HASH`. The cost is stored with each, so that it can be raised. */

import { createHmac, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { UserError } from "../../../base/errors.ts";

/** 32 MiB of memory. */
const cost = "15$8$3";
const shortest = 12;
const longest = 256;
/** The hash for users without a password, so that they take as long as others. No password has it. */
const nobodys = `scrypt$${cost}$${"A".repeat(22)}$${"A".repeat(43)}`;

export function requireGoodPassword(password: string): void {
  const { length } = [...password];
  if (length >= shortest && length <= longest) return;
  throw new UserError("INVALID_ARGUMENT", `a password needs ${shortest} to ${longest} characters`, {
    next: "Several words make a good one.",
  });
}

export function hashPassword(password: string): Promise<string> {
  return hashLike(`scrypt$${cost}$${randomBytes(16).toString("base64url")}`, password);
}

export async function isPassword(password: string, hash = nobodys): Promise<boolean> {
  return isSame(await hashLike(hash, password), hash);
}

function hashLike(model: string, password: string): Promise<string> {
  const [name, log2N, r, p, salt = ""] = model.split("$");
  const options = { N: 2 ** Number(log2N), r: Number(r), p: Number(p), maxmem: 2 ** 28 };
  // Keyboards encode some letters in different ways.
  return new Promise((resolve, reject) =>
    scrypt(password.normalize("NFKC"), salt, 32, options, (error, key) =>
      error === null ? resolve([name, log2N, r, p, salt, key.toString("base64url")].join("$")) : reject(error),
    ),
  );
}

/** Returns a token which proves that a browser has logged in with the password that has this hash. */
export function deviceToken(hash: string, id = randomBytes(16).toString("base64url")): string {
  return `${id}.${createHmac("sha256", hash).update(id).digest("base64url")}`;
}

export function isDeviceToken(token: string, hash: string | undefined): boolean {
  return isSame(deviceToken(hash ?? nobodys, token.split(".")[0]), token) && hash !== undefined;
}

/** Compares in constant time. */
export function isSame(one: string, other: string): boolean {
  const a = Buffer.from(one);
  const b = Buffer.from(other);
  return a.length === b.length && timingSafeEqual(a, b);
}
