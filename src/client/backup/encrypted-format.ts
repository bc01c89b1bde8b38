/**
 * Format of an encrypted file, around the archive of a VM or the backup of a cluster. It is the STREAM construction
 * (Hoang, Reyhanitabar, Rogaway, Vizár 2015) with AES-256-GCM, under a key that HKDF-SHA-256 derives for each file from
 * a random salt.
 *
 *     {"blixard":"encrypted", …}     the label: a line of JSON in clear, with what is needed to find and prune the file
 *     tag                            authenticates the label
 *     number, ciphertext, tag        for each 64 KiB of content
 *     length, tag, "blixard-end\n"   authenticates the end, with the length of the content
 *
 * A nonce has the number of the chunk and, in its last byte, the kind of the record. So no record is valid in another
 * position. A chunk repeats its number in clear only so that an error can tell a moved chunk from a changed one.
 */

import { createCipheriv, createDecipheriv } from "node:crypto";
import { freeMemory } from "../../base/chunk-memory.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import type { FileLabel } from "./file-store.ts";

export const chunkBytes = 64 * 1024;
export const tagBytes = 16;
const numberBytes = 6;
export const chunkOverheadBytes = numberBytes + tagBytes;
export const endMarker = Buffer.from("blixard-end\n");
export const endBytes = numberBytes + tagBytes + endMarker.length;

const kinds = { chunk: 0, end: 1, label: 2 } as const;
const nothing = Buffer.alloc(0);

export interface EncryptedLabel extends FileLabel {
  readonly blixard: "encrypted";
  readonly format: 1;
  readonly keyId: string;
  /** 32 bytes in hexadecimal digits. */
  readonly salt: string;
  /** The name that a schedule has given the file. */
  readonly name?: string;
}

/** Size of the chunks of a file with this much content. */
export function storedBytesOf(contentBytes: number): number {
  return contentBytes + Math.ceil(contentBytes / chunkBytes) * chunkOverheadBytes;
}

/** Writes and reads the records of one file. Reading returns null for a record that is not authentic. */
export class FileCipher {
  readonly #key: Buffer;

  constructor(key: BackupKey, salt: string) {
    this.#key = key.derive(salt, "blixard backup file 1");
  }

  sealLabel(line: Buffer): Buffer {
    return this.#seal(kinds.label, 0, nothing, line).subarray(numberBytes);
  }

  isLabel(line: Buffer, tag: Buffer): boolean {
    return this.#open(kinds.label, Buffer.concat([Buffer.alloc(numberBytes), tag]), line) !== null;
  }

  /** Writes the record of a chunk to the beginning of `into`, and returns it. */
  sealChunk(number: number, content: Buffer, into: Buffer): Buffer {
    return this.#seal(kinds.chunk, number, content, nothing, into);
  }

  /** The caller must compare the returned number with the chunk's index. It may free the content. */
  openChunk(record: Buffer): { readonly number: number; readonly content: Buffer } | null {
    return this.#open(kinds.chunk, record, nothing);
  }

  sealEnd(contentBytes: number): Buffer {
    return Buffer.concat([this.#seal(kinds.end, contentBytes, nothing, nothing), endMarker]);
  }

  /** Returns the length of the content. The caller must check `endMarker`. */
  openEnd(record: Buffer): number | null {
    return this.#open(kinds.end, record.subarray(0, numberBytes + tagBytes), nothing)?.number ?? null;
  }

  #seal(kind: number, number: number, content: Buffer, associated: Buffer, into?: Buffer): Buffer {
    const record = into?.subarray(0, content.length + chunkOverheadBytes) ?? Buffer.alloc(chunkOverheadBytes);
    const cipher = createCipheriv("aes-256-gcm", this.#key, nonceOf(kind, number), { authTagLength: tagBytes });
    const ciphertext = cipher.setAAD(associated).update(content);
    cipher.final();
    record.writeUIntBE(number, 0, numberBytes);
    record.set(ciphertext, numberBytes);
    record.set(cipher.getAuthTag(), numberBytes + content.length);
    freeMemory(ciphertext);
    return record;
  }

  #open(kind: number, record: Buffer, associated: Buffer): { number: number; content: Buffer } | null {
    if (record.length < chunkOverheadBytes) return null;
    const number = record.readUIntBE(0, numberBytes);
    const decipher = createDecipheriv("aes-256-gcm", this.#key, nonceOf(kind, number), { authTagLength: tagBytes });
    decipher.setAAD(associated).setAuthTag(record.subarray(-tagBytes));
    const content = decipher.update(record.subarray(numberBytes, -tagBytes));
    try {
      decipher.final();
    } catch {
      // The authentication tag does not match.
      return null;
    }
    return { number, content };
  }
}

function nonceOf(kind: number, number: number): Buffer {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(number, 11 - numberBytes, numberBytes);
  nonce[11] = kind;
  return nonce;
}
