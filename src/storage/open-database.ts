/** Prepares the database before it is used. */

import { UserError } from "../base/errors.ts";
import { journalBytes } from "./checkpoint.ts";
import type { Connection } from "./disk/connection.ts";
import { fromDisk } from "./disk/disk-error.ts";
import { upgradeFormer } from "./former-format.ts";
import { makeDurable, openDoor, prepareSchema } from "./schema.ts";

/** Initialises a new database, or checks and upgrades an existing one. Returns its format. */
export async function openDatabase(connection: Connection, directory: string, newestFormat: number): Promise<number> {
  // Works only for a database without tables, so it must come first.
  await connection.exec("PRAGMA auto_vacuum = INCREMENTAL");
  await makeDurable(connection, journalBytes);
  await upgradeFormer(connection, directory);
  const format = await prepareSchema(connection, directory, newestFormat);
  await openDoor(connection);
  // Start the write-ahead log from its beginning, so that the remains of a torn transaction are never read as part of
  // it. This may fail on a full disk; then the old log stays, which is harmless.
  await connection.exec("PRAGMA main.wal_checkpoint(TRUNCATE)").catch((error: unknown) => {
    const mapped = fromDisk(directory, "the checkpoint at the start", error);
    if (!(mapped instanceof UserError && mapped.code === "DISK_FULL")) throw mapped;
  });
  return format;
}
