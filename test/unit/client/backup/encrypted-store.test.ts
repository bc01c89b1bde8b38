/** Encrypted files come back byte for byte, or are refused with the reason (row D10). */

import { createDecipheriv, hkdfSync } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import { chunkBytes, chunkOverheadBytes, endBytes } from "../../../../src/client/backup/encrypted-format.ts";
import { encryptedStore, withKey } from "../../../../src/client/backup/encrypted-store.ts";
import { directoryStore, type FileStore } from "../../../../src/client/backup/file-store.ts";
import { headOf, newFileName } from "../../../../src/client/backup/schedule-folder.ts";
import { BackupKey } from "../../../../src/base/os/backup-key.ts";
import { sampleBytes, seed } from "../../../seeds.ts";

const root = fs.mkdtempSync(join(tmpdir(), "blixard-encrypted-"));
afterAll(() => fs.rmSync(root, { recursive: true }));
const key = BackupKey.random();
const store = withKey(directoryStore(), key);
const recordBytes = chunkBytes + chunkOverheadBytes;

async function written(parts: readonly Buffer[], path = join(root, "file")): Promise<Buffer> {
  const draft = await store.create(path, true, 0, { takenMs: 7 });
  for (const part of parts) await draft.append(part);
  await draft.publish(async () => {});
  await draft.close();
  expect(draft.bytes).toBe(fs.statSync(path).size);
  return fs.readFileSync(path);
}

/** Reads all of a file with these bytes. Returns the content, or the code and text of the error. */
async function read(stored: Buffer, name = "file", using = (inner: FileStore) => withKey(inner, key)) {
  const file = { bytes: stored.length, close: async () => {} };
  const open = async () => ({ ...file, read: async (at: number, length: number) => stored.subarray(at, at + length) });
  try {
    const opened = await using({ ...directoryStore(), open }).open(name);
    return await opened.read(0, opened.bytes);
  } catch (error) {
    const { code, message } = error as { code: string; message: string };
    return `${code}: ${message}`;
  }
}

const startOf = (stored: Buffer): number => stored.indexOf(10) + 1 + 16;

test(`any ranges of any file are read as they were written (seed ${seed})`, async () => {
  const size = fc.oneof(fc.nat(3 * chunkBytes), fc.constantFrom(0, 1, chunkBytes - 1, chunkBytes, 2 * chunkBytes));
  const ranges = fc.array(fc.tuple(size, size), { minLength: 1 });
  const property = fc.property(fc.array(size, { maxLength: 4 }), ranges, async (sizes, wanted) => {
    const parts = sizes.map((bytes) => sampleBytes(bytes));
    const content = Buffer.concat(parts);
    await written(parts);
    const file = await store.open(join(root, "file"));
    expect(file.bytes).toBe(content.length);
    for (const [at, length] of [...wanted, [0, content.length + 1] as const])
      expect((await file.read(at, length)).equals(content.subarray(at, at + length))).toBe(true);
    await file.close();
  });
  await fc.assert(property, { seed, numRuns: 30 });
});

test("node:crypto alone decrypts a chunk, as the reference describes it", async () => {
  const content = sampleBytes(chunkBytes + 5);
  const stored = await written([content]);
  const { salt } = JSON.parse(stored.toString("latin1", 0, stored.indexOf(10)));
  const secret = Buffer.from(key.recoveryKey.split("-").slice(2, 10).join(""), "hex");
  const fileKey = Buffer.from(hkdfSync("sha256", secret, salt, "blixard backup file 1", 32));
  const record = stored.subarray(startOf(stored) + recordBytes, -endBytes);
  const decipher = createDecipheriv("aes-256-gcm", fileKey, Buffer.from("000000000000000000000100", "hex"));
  decipher.setAuthTag(record.subarray(-16));
  expect(Buffer.concat([decipher.update(record.subarray(6, -16)), decipher.final()])).toEqual(content.subarray(-5));
  expect((await written([content])).includes(record)).toBe(false);
});

test("the label is readable without the key, and the content is not", async () => {
  const stored = await written([Buffer.from("the password is swordfish")]);
  expect(await headOf(directoryStore(), join(root, "file"))).toMatchObject({ takenMs: 7, keyId: key.id });
  expect(stored.includes("swordfish")).toBe(false);
});

test("a wrong key is refused by name", async () => {
  const other = BackupKey.random();
  expect(await read(await written([sampleBytes(9)]), "file", (inner) => withKey(inner, other))).toBe(
    `BACKUP_KEY_WRONG: the key is wrong: file is encrypted with the key ${key.id}, not with ${other.id}`,
  );
});

test("a change of any byte is refused by name", async () => {
  const stored = await written([sampleBytes(100)]);
  for (let at = 0; at < stored.length; at += 1)
    for (const bit of [1, 0x80]) {
      const changed = Buffer.from(stored);
      changed[at]! ^= bit;
      expect(await read(changed), `byte ${at}`).toMatch(/^BACKUP_DAMAGED: .* was changed/);
    }
});

test("a file that is cut anywhere is refused by name", async () => {
  const small = await written([sampleBytes(100)]);
  const large = await written([sampleBytes(2 * chunkBytes)]);
  const cuts = [
    ...Array.from(small, (_, length) => small.subarray(0, length)),
    ...[0, 1, 2].map((chunks) => large.subarray(0, startOf(large) + chunks * recordBytes)),
  ];
  for (const cut of cuts) expect(await read(cut), `${cut.length} bytes`).toMatch(/^BACKUP_DAMAGED: .* is cut off/);
  const withEnd = Buffer.concat([large.subarray(0, startOf(large) + recordBytes), large.subarray(-endBytes)]);
  expect(await read(withEnd)).toMatch(`${recordBytes} bytes were cut out`);
});

test("exchanged chunks are refused by name, and so are those with new numbers or of another file", async () => {
  const content = sampleBytes(2 * chunkBytes);
  const stored = await written([content]);
  const other = await written([content]);
  const start = startOf(stored);
  const chunk = (file: Buffer, at: number) => file.subarray(start + at * recordBytes, start + (at + 1) * recordBytes);
  const fileOf = (...chunks: Buffer[]) =>
    Buffer.concat([stored.subarray(0, start), ...chunks, stored.subarray(-endBytes)]);
  const first = chunk(stored, 0);
  const second = chunk(stored, 1);
  expect(content.equals((await read(fileOf(first, second))) as Buffer)).toBe(true);
  expect(await read(fileOf(second, first))).toMatch("its chunks were exchanged: chunk 1 is in the place of chunk 0");
  expect(await read(fileOf(first.subarray(0, 6), second.subarray(6), second))).toMatch("chunk 0 was changed");
  expect(await read(fileOf(first, chunk(other, 1)))).toMatch("chunk 1 was changed");
});

test("the file of a schedule is refused under the name of another one", async () => {
  const [db, web] = ["db", "web"].map((vm) => newFileName({ vm, takenMs: 0, tag: "00000000" })) as [string, string];
  const stored = await written([Buffer.from("db")], join(root, db));
  expect(await read(stored, web)).toMatch(`it was exchanged: it was written as ${db}`);
  expect(String(await read(stored, "a-copy"))).toBe("db");
});

test("a file in clear is accepted only from the time before its schedule was encrypted", async () => {
  const clear = Buffer.from('{"blixard":"vm"}\n');
  const since = (inner: FileStore) => encryptedStore(inner, { key: async () => key, sinceMs: 5_000 });
  const named = (takenMs: number): string => newFileName({ vm: "db", takenMs, tag: "00000000" });
  expect(await read(clear, named(4_000), since)).toEqual(clear);
  for (const refused of [read(clear, named(5_000), since), read(clear, "file", since), read(clear, named(0))])
    expect(await refused).toMatch(/^BACKUP_KEY_WRONG: .* is not encrypted/);
});

test(`a recovery key is read with any blanks and case, and refused with a wrong digit (seed ${seed})`, async () => {
  const made = BackupKey.ofFile(Buffer.alloc(32, 1), "f");
  const { recoveryKey } = made;
  expect(BackupKey.ofFile(Buffer.from(` ${recoveryKey.toUpperCase().replaceAll("-", "-\n")}\r\n`), "f").id).toBe(
    made.id,
  );
  for (let at = "blixard-key-".length; at < recoveryKey.length; at += 1) {
    const typed = `${recoveryKey.slice(0, at)}${recoveryKey[at] === "0" ? "1" : "0"}${recoveryKey.slice(at + 1)}`;
    expect(() => BackupKey.ofFile(Buffer.from(typed), "f")).toThrow("the recovery key in f is incomplete or mistyped");
  }
  const property = fc.property(fc.uint8Array({ maxLength: 80, size: "max" }), (bytes) => {
    const ofFile = (content: Uint8Array): BackupKey => BackupKey.ofFile(Buffer.from(content), "f");
    if (bytes.length < 32) return void expect(() => ofFile(bytes)).toThrow("fewer than 32 bytes");
    expect(BackupKey.parse(ofFile(bytes).recoveryKey).id).toBe(ofFile(bytes).id);
    expect(ofFile(Buffer.concat([bytes, Buffer.alloc(1)])).id).not.toBe(ofFile(bytes).id);
  });
  await fc.assert(property, { seed });
});
