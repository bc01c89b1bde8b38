/**
 * The key of encrypted backups: 32 bytes, from which HKDF derives its id and the key of each file. People keep it as a
 * recovery key, whose last group is a checksum:
 *
 *     blixard-key-3f9a01c2-…-77e0b5d4-9c1e
 */

import { hkdfSync, randomBytes } from "node:crypto";
import { UserError } from "../base/errors.ts";

const keyBytes = 32;
const prefix = "blixard-key-";

export class BackupKey {
  /** Names the key in files and messages. It says nothing about the key. */
  readonly id: string;
  readonly #secret: Buffer;

  private constructor(secret: Buffer) {
    this.#secret = secret;
    this.id = this.derive("", "blixard backup key id", 8).toString("hex");
  }

  static random(): BackupKey {
    return new BackupKey(randomBytes(keyBytes));
  }

  /** `source` says where the text is from. No error contains the text. */
  static parse(text: string, source = "the recovery key"): BackupKey {
    const plain = text.replace(/\s/g, "").toLowerCase();
    const digits = /^blixard-key-((?:[\da-f]{8}-){8})[\da-f]{4}$/.exec(plain)?.[1]?.replaceAll("-", "");
    const key = digits === undefined ? null : new BackupKey(Buffer.from(digits, "hex"));
    if (key?.recoveryKey === plain) return key;
    throw new UserError("INVALID_ARGUMENT", `${source} is incomplete or mistyped`, {
      next: `Compare it with what \`backup schedule\` has printed: ${prefix} and nine groups of digits.`,
    });
  }

  /** The file has a recovery key and nothing else, or any random bytes. */
  static ofFile(content: Buffer, path: string): BackupKey {
    const text = content.toString();
    if (text.replace(/\s/g, "").toLowerCase().includes(prefix))
      return BackupKey.parse(text, `the recovery key in ${path}`);
    if (content.length < keyBytes)
      throw new UserError("INVALID_ARGUMENT", `the key file ${path} has fewer than ${keyBytes} bytes`, {
        next: "Give a file with a recovery key, or make a new key with `head -c 32 /dev/urandom > NEW-FILE`.",
      });
    return new BackupKey(Buffer.from(hkdfSync("sha256", content, "", "blixard backup key file", keyBytes)));
  }

  get recoveryKey(): string {
    return `${prefix}${this.#secret.toString("hex").replace(/.{8}/g, "$&-")}${this.id.slice(0, 4)}`;
  }

  derive(salt: Uint8Array | string, purpose: string, bytes = keyBytes): Buffer {
    return Buffer.from(hkdfSync("sha256", this.#secret, salt, purpose, bytes));
  }
}
