/** Encrypts the files of another store (`encrypted-format.ts`). All that it returns of such a file is authentic. */

import { randomBytes } from "node:crypto";
import { basename } from "node:path";
import { assert } from "../../base/assert.ts";
import { freeMemory, returnMemory, takeMemory } from "../../base/chunk-memory.ts";
import { UserError } from "../../base/errors.ts";
import { flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { parseJson } from "../../base/json.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import {
  chunkBytes,
  chunkOverheadBytes,
  type EncryptedLabel,
  endBytes,
  endMarker,
  FileCipher,
  storedBytesOf,
  tagBytes,
} from "./encrypted-format.ts";
import { directoryStore, type Draft, type FileStore, firstLine, type StoredFile } from "./file-store.ts";
import { parseFileName } from "./schedule-folder.ts";

export interface Encryption {
  /** Called only when a file needs the key. */
  readonly key: () => Promise<BackupKey>;
  /** The schedule wrote unencrypted files until this time. Later ones are refused, as anyone could forge them. */
  readonly sinceMs?: number;
}

const recordBytes = chunkBytes + chunkOverheadBytes;
const recordsAtOnce = 16;
/** Space reserved for the label and the end record. */
const frameBytes = 16 * 1024;

/** Without a key, the store stays as it is. */
export function withKey(store: FileStore, key: BackupKey | undefined): FileStore {
  return key === undefined ? store : encryptedStore(store, { key: async () => key });
}

/** Returns a decrypting store for local files. Without a key, returns undefined, so the reader uses its default. */
export function keyedDirectory(key: BackupKey | undefined): FileStore | undefined {
  return key && withKey(directoryStore(), key);
}

export function encryptedStore(inner: FileStore, encryption: Encryption): FileStore {
  return {
    inner,
    async open(path) {
      const file = await inner.open(path);
      try {
        return await openEncrypted(file, path, encryption);
      } catch (error) {
        await file.close();
        throw error;
      }
    },
    async create(path, replace, mostBytes = 0, about = {}) {
      const key = (await encryption.key()).forWriting();
      const name = basename(path);
      const label: EncryptedLabel = {
        blixard: "encrypted",
        format: 1,
        keyId: key.id,
        salt: randomBytes(32).toString("hex"),
        ...about,
        ...(parseFileName(name) !== null && { name }),
      };
      const draft = await inner.create(path, replace, storedBytesOf(mostBytes) + frameBytes);
      return encryptedDraft(draft, label, new FileCipher(key, label.salt));
    },
    list: (folder) => inner.list(folder),
    remnants: (folder) => inner.remnants(folder),
    remove: (path) => inner.remove(path),
  };
}

function encryptedDraft(draft: Draft, label: EncryptedLabel, cipher: FileCipher): Draft {
  const line = Buffer.from(`${JSON.stringify(label)}\n`);
  const start = Buffer.concat([line, cipher.sealLabel(line)]);
  const chunk = Buffer.allocUnsafeSlow(chunkBytes);
  const records = Buffer.allocUnsafeSlow(recordsAtOnce * recordBytes);
  let contentBytes = 0;
  let sealedBytes = 0;
  let isBegun = false;
  const seal = (content: Buffer): void => {
    const number = Math.ceil(contentBytes / chunkBytes) - 1;
    sealedBytes += cipher.sealChunk(number, content, records.subarray(sealedBytes)).length;
  };
  const flush = async (): Promise<void> => {
    if (!isBegun) await draft.append(start);
    isBegun = true;
    if (sealedBytes > 0) await draft.append(records.subarray(0, sealedBytes));
    sealedBytes = 0;
  };
  return {
    async append(data) {
      for (let done = 0; done < data.length;) {
        const copied = data.copy(chunk, contentBytes % chunkBytes, done);
        done += copied;
        contentBytes += copied;
        if (contentBytes % chunkBytes === 0) seal(chunk);
        if (sealedBytes === records.length) await flush();
      }
      await flush();
    },
    async publish(verify) {
      if (contentBytes % chunkBytes > 0) seal(chunk.subarray(0, contentBytes % chunkBytes));
      await flush();
      await draft.append(cipher.sealEnd(contentBytes));
      await draft.publish(verify);
    },
    close: () => draft.close(),
    get bytes() {
      return draft.bytes;
    },
  };
}

async function openEncrypted(file: StoredFile, path: string, encryption: Encryption): Promise<StoredFile> {
  const line = await firstLine(file);
  const label = parseJson<Partial<EncryptedLabel>>(line.toString()) ?? undefined;
  const end = await file.read(Math.max(0, file.bytes - endBytes), endBytes);
  const hasMarker = end.subarray(-endMarker.length).equals(endMarker);
  if (label?.blixard !== "encrypted" || typeof label.salt !== "string") {
    if (hasMarker) throw damaged(path, "a byte of its label was changed");
    if (label === undefined) throw damaged(path, "it is cut off, or is not a backup");
    if ((parseFileName(basename(path))?.takenMs ?? Infinity) < (encryption.sinceMs ?? 0)) return file;
    throw new UserError("BACKUP_KEY_WRONG", `${path} is not encrypted, so the key cannot prove who has written it`, {
      next: withFlags`If you trust the file, name it or its target (${flag("from")}) without ${flag("key-file")}.`,
    });
  }
  if (label.format !== 1) throw damaged(path, "its label was changed, or has a format of a later version");
  const key = (await encryption.key()).matching(label.keyId);
  const cipher = new FileCipher(key, label.salt);
  const contentBytes = cipher.openEnd(end);
  const start = line.length + tagBytes;
  if (label.keyId !== key.id && contentBytes === null) throw wrongKey(path, label.keyId, key.id);
  if (file.bytes < start + endBytes || (contentBytes === null && !hasMarker)) throw damaged(path, "it is cut off");
  if (!cipher.isLabel(line, await file.read(line.length, tagBytes)))
    throw damaged(path, "a byte of its label was changed");
  if (contentBytes === null || !hasMarker) throw damaged(path, "a byte of its end was changed");
  const surplus = file.bytes - (start + storedBytesOf(contentBytes) + endBytes);
  if (surplus !== 0) throw damaged(path, `${Math.abs(surplus)} bytes were ${surplus < 0 ? "cut out" : "inserted"}`);
  if (parseFileName(basename(path)) !== null && label.name !== basename(path))
    throw damaged(path, `it was exchanged: it was written as ${label.name ?? "a file of no schedule"}`);
  return decryptedFile(file, path, { cipher, start, contentBytes });
}

interface Content {
  readonly cipher: FileCipher;
  /** Position of the first chunk in the file. */
  readonly start: number;
  readonly contentBytes: number;
}

interface Chunk {
  readonly number: number;
  readonly content: Buffer;
}

function decryptedFile(file: StoredFile, path: string, { cipher, start, contentBytes }: Content): StoredFile {
  // The next read often begins in this chunk. So no byte is fetched twice, and a store can read ahead.
  let last: Chunk | null = null;
  return {
    bytes: contentBytes,
    async read(position, length) {
      const until = Math.min(contentBytes, position + length);
      if (until <= position) return Buffer.alloc(0);
      const first = Math.floor(position / chunkBytes);
      const behind = Math.ceil(until / chunkBytes);
      const result = takeMemory(until - position);
      const use = ({ number, content }: Chunk): number => {
        const at = number * chunkBytes - position;
        return content.copy(result, Math.max(0, at), Math.max(0, -at));
      };
      let done = last?.number === first ? use(last) : 0;
      const from = done > 0 ? first + 1 : first;
      const wantedBytes = Math.min(behind * recordBytes, storedBytesOf(contentBytes)) - from * recordBytes;
      const records = from < behind ? await file.read(start + from * recordBytes, wantedBytes) : Buffer.alloc(0);
      for (let number = from; number < behind; number += 1) {
        const at = (number - from) * recordBytes;
        const chunk = cipher.openChunk(records.subarray(at, at + recordBytes));
        if (chunk === null) throw damaged(path, `a byte of chunk ${number} was changed`);
        if (chunk.number !== number)
          throw damaged(path, `its chunks were exchanged: chunk ${chunk.number} is in the place of chunk ${number}`);
        done += use(chunk);
        if (last !== null) freeMemory(last.content);
        last = chunk;
      }
      returnMemory(records);
      assert(done === result.length, "authentic chunks have all the content that the end announces");
      return result;
    },
    close: () => file.close(),
  };
}

/** The error of a reader without a key. `head` is the first line of the file. */
export function refuseEncrypted(path: string, head: unknown): void {
  const { blixard, keyId } = (head ?? {}) as Partial<EncryptedLabel>;
  if (blixard !== "encrypted") return;
  throw new UserError("BACKUP_KEY_WRONG", `${path} is encrypted with the key ${shownId(keyId)}`, {
    next: withFlags`Give ${flag("key-file")} with the file of this key, or with a file that contains its recovery key.`,
  });
}

function wrongKey(path: string, needed: unknown, given: string): UserError {
  const message = `the key is wrong: ${path} is encrypted with the key ${shownId(needed)}, not with ${given}`;
  return new UserError("BACKUP_KEY_WRONG", message, {
    next: sentences(
      "Nothing was changed.",
      withFlags`Give ${flag("key-file")} with the key with which the backup was written.`,
    ),
  });
}

function shownId(id: unknown): string {
  return String(id).slice(0, 16);
}

function damaged(path: string, what: string): UserError {
  return new UserError("BACKUP_DAMAGED", `${path} cannot be used: ${what}`, {
    next: "Nothing was changed. Use another backup.",
  });
}
