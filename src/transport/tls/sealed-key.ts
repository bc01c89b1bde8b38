/**
 * Encrypts the private key of the certificate authority, which is part of the replicated state. Only nodes that have
 * the seal key can sign certificates. Backups, traces and snapshots do not contain it.
 */

import { type KeyObject, createCipheriv, createDecipheriv, createPrivateKey, randomBytes } from "node:crypto";

const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const tagBytes = 16;

export const createSealKey = (): Buffer => randomBytes(32);

/** Encrypts `key`. `pin` is the hash of its public key; the result can be opened only with the same one. */
export function seal(key: KeyObject, pin: string, sealKey: Buffer): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(algorithm, sealKey, nonce).setAAD(Buffer.from(pin));
  const sealed = [cipher.update(key.export({ type: "pkcs8", format: "der" })), cipher.final()];
  return Buffer.concat([nonce, cipher.getAuthTag(), ...sealed]).toString("base64");
}

/** Decrypts a key. Returns null if it was sealed with another seal key. */
export function unseal(text: string, pin: string, sealKey: Buffer): KeyObject | null {
  const bytes = Buffer.from(text, "base64");
  const nonce = bytes.subarray(0, nonceBytes);
  const tag = bytes.subarray(nonceBytes, nonceBytes + tagBytes);
  try {
    const decipher = createDecipheriv(algorithm, sealKey, nonce, { authTagLength: tagBytes })
      .setAAD(Buffer.from(pin))
      .setAuthTag(tag);
    const key = Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]);
    return createPrivateKey({ key, type: "pkcs8", format: "der" });
  } catch {
    // The bytes are damaged, or were sealed with another key.
    return null;
  }
}
