/**
 * A backup file: lines of JSON. The first is the head, the last the checksum (SHA-256) of all lines before it. The file
 * gets its final name when it is complete.
 */

import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { UserError } from "../../errors.ts";
import type { BackupHead } from "../../node/services/backup-head.ts";
import type { BackupChunk } from "../../transport/messages.generated.ts";
import type { Answer } from "../terminal/answer.ts";
import { directoryStore, type Draft, type FileStore } from "./file-store.ts";

interface Row {
  readonly table: string;
  readonly key: string;
  readonly value: string;
}

/** The content of a backup. */
export interface Backup {
  readonly head: BackupHead;
  readonly rows: readonly Row[];
}

/** Writes a file that only its owner can read. An existing file is replaced only if `replace` is set. */
export async function writeBackup(path: string, chunks: AsyncIterable<BackupChunk>, replace: boolean): Promise<Answer> {
  const file = await directoryStore().create(path, replace);
  const { head, rows, bytes } = await writeBackupFile(file, chunks, {}, async () => {});
  return backedUp(path, head, rows, bytes);
}

/** `more` is added to the head. */
export async function writeBackupFile(
  file: Draft,
  chunks: AsyncIterable<BackupChunk>,
  more: object,
  verify: (path: string) => Promise<void>,
): Promise<{ readonly head: BackupHead; readonly rows: number; readonly bytes: number }> {
  try {
    const hash = createHash("sha256");
    let [bytes, rows, last] = [0, 0, false];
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

function backedUp(path: string, head: BackupHead, rows: number, bytes: number): Answer {
  const { clusterId, epoch, level = 1, group, index, term } = head;
  return {
    json: { file: path, clusterId, epoch, level, group, index, term, rows, bytes },
    notes: ["the backup contains no disks of VMs; write them with `blixard vm backup --all DIRECTORY`"],
    text: () => `${path}: ${rows} rows of group ${group} at index ${index}, level ${level}, ${bytes} bytes`,
  };
}

/** Reads and verifies a whole backup. `UserError BACKUP_DAMAGED` says what is wrong. */
export async function readBackup(path: string, store?: FileStore): Promise<Backup> {
  const damaged = (what: string): UserError => {
    return new UserError("BACKUP_DAMAGED", `${path} cannot be restored: ${what}`, {
      next: "Nothing was changed. Use another backup.",
    });
  };
  // A path of a user may be a pipe, which has no size.
  const file = await store?.open(path);
  const data = await (file?.read(0, file.bytes).finally(() => file.close()) ?? readFile(path));
  const body = data.subarray(0, data.lastIndexOf(10, data.length - 2) + 1);
  const end = parsed(data.subarray(body.length).toString()) as { rows?: unknown; sha256?: unknown } | undefined;
  if (body.length === 0 || typeof end?.sha256 !== "string") throw damaged("its end is missing");
  if (createHash("sha256").update(body).digest("hex") !== end.sha256) throw damaged("its checksum is wrong");
  const [first, ...pages] = body.toString().trimEnd().split("\n");
  const head = parsed(first ?? "") as (BackupHead & { blixard?: unknown }) | undefined;
  if (head?.blixard !== "backup") throw damaged("it is not a backup");
  if (head.format !== 1 && head.format !== 2)
    throw damaged(`it has format ${String((head as BackupHead).format)}, which this version does not support`);
  const rows = pages.flatMap((page) =>
    (parsed(page) as [string, string, string][]).map(([table, key, value]) => ({ table, key, value })),
  );
  if (rows.length !== end.rows) throw damaged(`it has ${rows.length} rows, not ${String(end.rows)}`);
  return { head, rows };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
