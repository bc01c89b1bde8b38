/**
 * Encrypts the secrets in the replicated state that only voters may use, such as the private key of the certificate
 * authority. Backups, traces and snapshots do not contain the seal key.
 */

import { type KeyObject, createCipheriv, createDecipheriv, createPrivateKey, randomBytes } from "node:crypto";

const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const tagBytes = 16;

export const createSealKey = (): Buffer => randomBytes(32);

/** Encrypts `key`. `pin` is the hash of its public key; the result can be opened only with the same one. */
export function seal(key: KeyObject, pin: string, sealKey: Buffer): string {
  return sealBytes(key.export({ type: "pkcs8", format: "der" }), pin, sealKey);
}

/** Decrypts a key. Returns null if it was sealed with another seal key. */
export function unseal(text: string, pin: string, sealKey: Buffer): KeyObject | null {
  const key = unsealBytes(text, pin, sealKey);
  return key && createPrivateKey({ key, type: "pkcs8", format: "der" });
}

/** The result can be opened only with the same `label`. */
export function sealBytes(secret: Buffer, label: string, sealKey: Buffer): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(algorithm, sealKey, nonce).setAAD(Buffer.from(label));
  const sealed = [cipher.update(secret), cipher.final()];
  return Buffer.concat([nonce, cipher.getAuthTag(), ...sealed]).toString("base64");
}

export function unsealBytes(text: string, label: string, sealKey: Buffer): Buffer | null {
  const bytes = Buffer.from(text, "base64");
  const nonce = bytes.subarray(0, nonceBytes);
  const tag = bytes.subarray(nonceBytes, nonceBytes + tagBytes);
  try {
    const decipher = createDecipheriv(algorithm, sealKey, nonce, { authTagLength: tagBytes })
      .setAAD(Buffer.from(label))
      .setAuthTag(tag);
    return Buffer.concat([decipher.update(bytes.subarray(nonceBytes + tagBytes)), decipher.final()]);
  } catch {
    // The bytes are damaged, or were sealed with another key.
    return null;
  }
}
