/** Reads the database after a restart, and verifies every checksum and every count. */

import type { GroupId } from "../core/raft/message.ts";
import type { Connection } from "./disk/connection.ts";
import { damaged } from "./disk/disk-error.ts";
import { openRows, readStates } from "./rows/group-rows.ts";
import type { RowFiles } from "./rows/row-files.ts";
import type { AppliedState, Row, OnRows } from "./storage.ts";

/** The rows of a group, and the state up to which they were applied. */
export interface LoadedRows {
  readonly applied: AppliedState;
  readonly rows: readonly Row[];
}

/**
 * Reads every group that has rows. `onRows`: see `Storage.load`. `background` is a second connection, for checks that
 * run at the same time.
 */
export async function loadRows(
  connection: Connection,
  background: Connection | null,
  directory: string,
  files: RowFiles,
  onRows?: OnRows,
  only?: GroupId,
): Promise<ReadonlyMap<GroupId, LoadedRows>> {
  const [checked, loaded] = await Promise.allSettled([
    background && checkStructure(background, directory),
    readGroups(connection, directory, files, onRows, only),
  ]);
  if (checked.status === "rejected") throw checked.reason;
  if (loaded.status === "rejected") throw loaded.reason;
  return loaded.value;
}

async function readGroups(
  connection: Connection,
  directory: string,
  files: RowFiles,
  onRows?: OnRows,
  only?: GroupId,
): Promise<ReadonlyMap<GroupId, LoadedRows>> {
  const found = new Map<GroupId, LoadedRows>();
  for (const group of (await readStates(connection, directory)).keys()) {
    if (only !== undefined && group !== only) continue;
    const opened = await openRows(connection, directory, files, group);
    const rows: Row[] = [];
    try {
      for (let page = await opened.rows.next(); page !== null; page = await opened.rows.next()) {
        if (onRows !== undefined) onRows(group, page);
        else for (const row of page) rows.push(row);
      }
    } finally {
      await opened.close();
    }
    found.set(group, { applied: opened.applied, rows });
  }
  return found;
}

/**
 * Runs SQLite's own check, which finds errors that row checksums cannot: pages that are lost or used twice. Also
 * refuses rows of a group that does not exist, because they would never be read.
 */
async function checkStructure(connection: Connection, directory: string): Promise<void> {
  const [answer] = await connection.all<{ quick_check: string }>("PRAGMA quick_check(1)");
  if (answer?.quick_check !== "ok")
    throw damaged(directory, "the pages of the database", (answer?.quick_check ?? "no answer").replaceAll("\n", ", "));
  const [stray] = await connection.all<{ grp: string }>(
    "SELECT grp FROM rows WHERE grp NOT IN (SELECT grp FROM state) LIMIT 1",
  );
  if (stray !== undefined)
    throw damaged(directory, "table rows", `it has a group ${stray.grp} that the table state does not have`, stray.grp);
}
