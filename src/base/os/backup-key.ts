/**
 * The key of encrypted backups: 32 bytes, from which HKDF derives its id and the key of each file. People keep it as a
 * recovery key, whose last group is a checksum:
 *
 *     blixard-key-3f9a01c2-…-77e0b5d4-9c1e
 */

import { hkdfSync, randomBytes } from "node:crypto";
import { UserError } from "../errors.ts";
import { encodingOf } from "./text-file.ts";

const keyBytes = 32;
const prefix = "blixard-key-";

const hasPrefix = (text: string): boolean => text.replace(/\s/g, "").toLowerCase().includes(prefix);

export class BackupKey {
  /** Names the key in files and messages. It says nothing about the key. */
  readonly id: string;
  readonly #secret: Buffer;
  /** Earlier releases took a file in UTF-16 for random bytes, and encrypted backups with this key. */
  #former: BackupKey | undefined;
  /** Set for such a key if its file has a mistyped recovery key. It only opens those backups. */
  #unfit: UserError | undefined;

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

  /** The file has a recovery key and nothing else, in UTF-8 or UTF-16, or any random bytes. */
  static ofFile(content: Buffer, path: string): BackupKey {
    const source = `the recovery key in ${path}`;
    if (hasPrefix(content.toString())) return BackupKey.parse(content.toString(), source);
    if (content.length < keyBytes)
      throw new UserError("INVALID_ARGUMENT", `the key file ${path} has fewer than ${keyBytes} bytes`, {
        next: "Give a file with a recovery key, or make a new key with `head -c 32 /dev/urandom > NEW-FILE`.",
      });
    const ofBytes = new BackupKey(Buffer.from(hkdfSync("sha256", content, "", "blixard backup key file", keyBytes)));
    // A key has only ASCII characters, so without its zeros it reads the same in each encoding.
    if (!hasPrefix(content.toString().replaceAll("\0", ""))) return ofBytes;
    try {
      const key = BackupKey.parse(new TextDecoder(encodingOf(content)).decode(content).replaceAll("\0", ""), source);
      key.#former = ofBytes;
      return key;
    } catch (error) {
      ofBytes.#unfit = error as UserError;
      return ofBytes;
    }
  }

  /** Whether earlier releases read its file differently, so that `matching` needs the id of the key in use. */
  get isAmbiguous(): boolean {
    return this.#former !== undefined || this.#unfit !== undefined;
  }

  /** Returns the key for what was encrypted with the key `id`: this one, unless its file was read differently then. */
  matching(id: unknown): BackupKey {
    if (this.#former !== undefined && this.#former.id === id) return this.#former;
    if (this.#unfit !== undefined && this.id !== id) throw this.#unfit;
    return this;
  }

  /** Returns the key for a new backup or schedule. */
  forWriting(): BackupKey {
    return this.matching(undefined);
  }

  get recoveryKey(): string {
    return `${prefix}${this.#secret.toString("hex").replace(/.{8}/g, "$&-")}${this.id.slice(0, 4)}`;
  }

  derive(salt: Uint8Array | string, purpose: string, bytes = keyBytes): Buffer {
    return Buffer.from(hkdfSync("sha256", this.#secret, salt, purpose, bytes));
  }
}
