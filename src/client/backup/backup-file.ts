/**
 * A backup file: lines of JSON. The first is the head, the last the checksum (SHA-256) of all lines before it. The file
 * gets its final name when it is complete.
 */

import { createHash } from "node:crypto";
import { stat } from "node:fs/promises";
import { UserError } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import type { BackupHead, BackupRow } from "../../daemon/services/backups/backup-head.ts";
import type { BackupChunk } from "../../transport/messages.generated.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import { fileTooLarge, readBoundedFile, smallFileMib } from "../../base/os/bounded-file.ts";
import { refuseEncrypted, withKey } from "./encrypted-store.ts";
import { directoryStore, type Draft, type FileStore, firstLine } from "./file-store.ts";

interface Row {
  readonly table: string;
  readonly key: string;
  readonly value: string;
}

/** The content of a backup. */
export interface Backup {
  readonly head: BackupHead;
  /** The rows of `meta`. */
  readonly rows: readonly Row[];
  /** The rows of each of the shards that the head names. */
  readonly shards: readonly (readonly Row[])[];
}

export interface WrittenBackup {
  readonly head: BackupHead;
  readonly rows: number;
  readonly bytes: number;
}

/** Writes a file that only its owner can read. An existing file is replaced only if `replace` is set. */
export async function writeBackup(
  path: string,
  chunks: AsyncIterable<BackupChunk>,
  replace: boolean,
  key?: BackupKey,
): Promise<WrittenBackup> {
  const file = await withKey(directoryStore(), key).create(path, replace);
  const written = await writeBackupFile(file, chunks, {}, async () => {});
  return key === undefined ? written : { ...written, bytes: file.bytes };
}

/** `more` is added to the head. */
export async function writeBackupFile(
  file: Draft,
  chunks: AsyncIterable<BackupChunk>,
  more: object,
  verify: (path: string) => Promise<void>,
): Promise<WrittenBackup> {
  try {
    const hash = createHash("sha256");
    let bytes = 0;
    let rows = 0;
    let last = false;
    let head: BackupHead | null = null;
    const line = async (text: string): Promise<void> => {
      const data = Buffer.from(`${text}\n`);
      hash.update(data);
      bytes += data.length;
      await file.append(data);
    };
    for await (const chunk of chunks) {
      if (chunk.head.length > 0) {
        head = JSON.parse(chunk.head.toString()) as BackupHead;
        await line(JSON.stringify({ blixard: "backup", ...head, ...more }));
        continue;
      }
      const page = chunk.rows.toString();
      rows += (JSON.parse(page) as unknown[]).length;
      if (!chunk.last) await line(page);
      last = chunk.last;
    }
    if (head === null || !last)
      throw new UserError("UNREACHABLE", "the backup ended before its last page", { next: "Try again." });
    await file.append(Buffer.from(`${JSON.stringify({ rows, sha256: hash.digest("hex") })}\n`));
    await file.publish(verify);
    return { head, rows, bytes };
  } finally {
    await file.close();
  }
}

/** Reads and verifies a whole backup. `UserError BACKUP_DAMAGED` says what is wrong. */
export async function readBackup(path: string, store?: FileStore): Promise<Backup> {
  const damaged = (what: string): UserError => {
    return new UserError("BACKUP_DAMAGED", `${path} cannot be restored: ${what}`, {
      next: "Nothing was changed. Use another backup.",
    });
  };
  const data = await readWhole(path, store, damaged);
  refuseEncrypted(path, parseJson(data.toString("utf8", 0, data.indexOf(10))));
  const body = data.subarray(0, data.lastIndexOf(10, data.length - 2) + 1);
  const end = parseJson(data.subarray(body.length).toString()) as { rows?: unknown; sha256?: unknown } | undefined;
  if (body.length === 0 || typeof end?.sha256 !== "string") throw damaged("its end is missing");
  if (createHash("sha256").update(body).digest("hex") !== end.sha256) throw damaged("its checksum is wrong");
  const lines = linesOf(body);
  const head = parseJson(lines.next().value ?? "") as (BackupHead & { blixard?: unknown }) | undefined;
  if (head?.blixard !== "backup") throw damaged("it is not a backup");
  if (![1, 2, 3].includes(head.format))
    throw damaged(`it has format ${String(head.format)}, which this version does not support`);
  if ((head.format === 3) !== Array.isArray(head.shards)) throw damaged("its head does not say which shards it has");
  const groups: [Row[], ...Row[][]] = [[], ...(head.shards ?? []).map(() => [])];
  for (const line of lines)
    for (const [table, key, value, shard = 0] of parseJson(line) as BackupRow[])
      groups[shard]?.push({ table, key, value });
  const count = groups.reduce((sum, { length }) => sum + length, 0);
  if (count !== end.rows) throw damaged(`it has ${count} rows, not ${String(end.rows)}`);
  const [rows, ...shards] = groups;
  const lacking = shards.findIndex((some) => !some.some(({ table }) => table === "share"));
  if (lacking !== -1) throw damaged(`it lacks the rows of shard-${lacking + 1}`);
  return { head, rows, shards };
}

/** The file is read into memory as a whole. */
const backupLimitMib = 4_095;
const pipeLimitMib = 2_048;

/** A large file is read only if it begins like the backup of a cluster. It may be a disk, or the backup of a VM. */
async function readWhole(path: string, store: FileStore | undefined, damaged: (what: string) => Error) {
  // A path of a user may be a pipe, which has no size.
  if (store === undefined && !(await stat(path)).isFile()) return readBoundedFile(path, pipeLimitMib);
  const file = await (store ?? directoryStore()).open(path);
  try {
    if (file.bytes > smallFileMib * 2 ** 20) {
      const head = parseJson((await firstLine(file)).toString()) as { readonly blixard?: unknown } | undefined;
      refuseEncrypted(path, head);
      if (head?.blixard !== "backup") throw damaged("it is not the backup of a cluster");
    }
    if (file.bytes > backupLimitMib * 2 ** 20) throw fileTooLarge(path, backupLimitMib);
    return store === undefined ? readBoundedFile(path, backupLimitMib) : await file.read(0, file.bytes);
  } finally {
    await file.close();
  }
}

/** All lines together may be longer than a string can be. */
function* linesOf(body: Buffer): Generator<string, undefined> {
  for (let start = 0, end = body.indexOf(10); end !== -1; start = end + 1, end = body.indexOf(10, start))
    yield body.toString("utf8", start, end);
}
