/** A recovery key is read as people save it, and no backup of an earlier release is lost by that (row D10). */

import { hkdfSync } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { keyedDirectory } from "../../../../src/client/backup/encrypted-store.ts";
import { BackupKey } from "../../../../src/base/os/backup-key.ts";

const key = BackupKey.random();
const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const forms = {
  "with a byte-order mark": (text: string) => utf16(`\ufeff${text}\r\n`),
  "without one": utf16,
  "big-endian": (text: string) => utf16(`\ufeff${text}\n`).swap16(),
};

/** The key that earlier releases have made of every file without a recovery key in UTF-8. */
function keyOfBytes(content: Buffer): BackupKey {
  const Key = BackupKey as unknown as new (secret: Buffer) => BackupKey;
  return new Key(Buffer.from(hkdfSync("sha256", content, "", "blixard backup key file", 32)));
}

async function roundTrip(writing: BackupKey, reading: BackupKey): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-key-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "backup");
  const draft = await keyedDirectory(writing)!.create(path, false);
  await draft.append(Buffer.from("data"));
  await draft.publish(async () => {}).finally(() => draft.close());
  const file = await keyedDirectory(reading)!.open(path);
  return String(await file.read(0, 4).finally(() => file.close()));
}

test.each(Object.entries(forms))("UTF-16 %s is that key, and still opens its former backups", async (_form, encode) => {
  const content = encode(key.recoveryKey);
  const read = BackupKey.ofFile(content, "windows.key");
  expect([await roundTrip(read, key), await roundTrip(keyOfBytes(content), read)]).toEqual(["data", "data"]);
});

test("a mistyped key in UTF-16 encrypts nothing, and only opens its former backups", async () => {
  const content = utf16(key.recoveryKey.slice(0, -7));
  const read = BackupKey.ofFile(content, "windows.key");
  const mistyped = "the recovery key in windows.key is incomplete or mistyped";
  await expect(roundTrip(read, read)).rejects.toThrow(mistyped);
  await expect(roundTrip(key, read)).rejects.toThrow(mistyped);
  expect(await roundTrip(keyOfBytes(content), read)).toBe("data");
});
