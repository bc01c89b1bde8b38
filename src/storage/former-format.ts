/**
 * Upgrades databases of older formats. In format 1 the database also contained the log, which now has its own files.
 * Format 2 lacks the column `generation` of the rows.
 */

import { rm } from "node:fs/promises";
import { join } from "node:path";

import { present } from "../base/assert.ts";
import { unpackEntries } from "../base/entry.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { GroupId } from "../raft/message.ts";
import { recordChecksum, runChecksum } from "./disk/checksum.ts";
import type { Connection } from "./disk/connection.ts";
import { damaged } from "./disk/disk-error.ts";
import type { LogPart, LogPosition } from "./log/log-record.ts";
import { Log } from "./log/log.ts";
import { sealState, type Sealed } from "./rows/record.ts";
import { applicationId } from "./schema.ts";
import type { AppliedState, HardState, StoredIdentity } from "./storage.ts";

/**
 * In the common log table of format 1, each group had a range of this many ids, in the order in which the groups were
 * created.
 */
const idsPerGroup = 2 ** 40;

interface FormerNode {
  readonly identity: StoredIdentity | null;
  readonly groups: readonly GroupId[];
}

interface FormerGroup {
  readonly hardState: HardState;
  readonly reached: Omit<AppliedState, "configuration">;
  readonly configuration: Configuration;
  readonly start: LogPosition & { readonly chain: number };
  readonly end: { readonly index: number; readonly chain: number };
}

interface FormerRun {
  readonly first: number;
  readonly last: number;
  readonly entries: Uint8Array;
  readonly sum: number;
}

/**
 * Upgrades a database of format 1 or 2 to format 3. Leaves all others unchanged. If it is interrupted, it starts again
 * with the next start of the node.
 */
export async function upgradeFormer(connection: Connection, directory: string): Promise<void> {
  const [found] = await connection.all<{ id: number; version: number }>(
    "SELECT application_id AS id, user_version AS version FROM pragma_application_id, pragma_user_version",
  );
  if (found?.id !== applicationId || found.version > 2) return;
  if (found.version === 1) await moveLog(connection, directory);
  // Former location of snapshots that were being received.
  await rm(join(directory, "staging.db"), { force: true });
  await connection.exec(
    "BEGIN IMMEDIATE; ALTER TABLE rows ADD COLUMN generation INTEGER NOT NULL DEFAULT 0; PRAGMA user_version = 3; COMMIT",
  );
}

/**
 * Upgrades format 1 to 2. Verifies that the stored log is intact, but not that it contains the last acknowledged
 * transaction.
 */
async function moveLog(connection: Connection, directory: string): Promise<void> {
  const [sealed] = await connection.all<Sealed>("SELECT value, sum FROM node");
  const node = unseal<FormerNode>(directory, "node", "table node", sealed);
  const parts: LogPart[] = [];
  const states: (Sealed & { readonly group: GroupId })[] = [];
  for (const [slot, group] of node.groups.entries()) {
    const [state] = await connection.all<Sealed>("SELECT value, sum FROM state WHERE grp = ?", [group]);
    const record = unseal<FormerGroup>(directory, `group\0${group}`, `group ${group}, table state`, state);
    parts.push(...(await logOf(connection, directory, group, slot, record)));
    states.push({
      group,
      ...sealState(group, {
        applied: { ...record.reached, configuration: record.configuration },
        sequence: 0,
        file: null,
      }),
    });
  }
  for (const name of ["log", "mark"]) await rm(join(directory, name), { recursive: true, force: true });
  const log = await Log.open(directory, () => false);
  await log.append({ ...(node.identity === null ? {} : { identity: node.identity }), parts });
  log.acknowledge();
  await log.close();
  await connection.exec("BEGIN IMMEDIATE");
  for (const { group, value, sum } of states)
    await connection.all("UPDATE state SET value = ?, sum = ? WHERE grp = ?", [value, sum, group]);
  await connection.exec("DROP TABLE log; DROP TABLE node; PRAGMA user_version = 2; COMMIT");
}

function unseal<T>(directory: string, name: string, where: string, sealed: Sealed | undefined): T {
  if (sealed === undefined || recordChecksum(name, sealed.value) !== sealed.sum)
    throw damaged(directory, where, "its checksum does not hold");
  return JSON.parse(sealed.value) as T;
}

async function logOf(
  connection: Connection,
  directory: string,
  group: GroupId,
  slot: number,
  record: FormerGroup,
): Promise<readonly LogPart[]> {
  const { start, end, hardState } = record;
  const parts: LogPart[] = [{ group, base: { index: start.index, term: start.term }, hardState }];
  const runs = await connection.all<FormerRun>(
    "SELECT first, last, entries, sum FROM log WHERE id >= ? AND id < ? ORDER BY id",
    [slot * idsPerGroup, (slot + 1) * idsPerGroup],
  );
  let at = { index: start.index, chain: start.chain };
  for (const { first, last, entries: packed, sum } of runs) {
    if (first !== at.index + 1 || runChecksum(group, first, last, packed, at.chain) !== sum) {
      throw damaged(
        directory,
        `group ${group}, table log, entries ${first} to ${last}`,
        "the checksum does not hold",
        group,
      );
    }
    const { term } = present(unpackEntries(packed, first)?.at(-1), "a run whose checksum holds has entries");
    parts.push({ group, run: { first, last, term, packed } });
    at = { index: last, chain: sum };
  }
  if (at.index !== end.index || at.chain !== end.chain)
    throw damaged(directory, `group ${group}, table log`, `it ends at ${at.index} instead of ${end.index}`, group);
  return parts;
}
