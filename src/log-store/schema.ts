/**
 * Schema of the database, and the statement that writes rows.
 *
 * Rows, their number and the sum of their checksums must change together. So all writes are inserts into the view
 * `door`, whose trigger does the rest: this needs one task in the thread pool for a thousand rows, and no statement can
 * be forgotten. View and trigger are temporary. They belong to the connection and not to the file, so a new program
 * never runs an old trigger.
 */

import { present } from "../base/assert.ts";
import { rowSumModulus } from "./disk/checksum.ts";
import type { Connection } from "./disk/connection.ts";
import { damaged } from "./disk/disk-error.ts";
import { UserError } from "../base/errors.ts";

/** "blxd" in the header of the file identifies databases of blixard. */
const applicationId = 0x626c7864;

/**
 * Format of a new database. Later formats differ only in their number, so that older programs refuse the data (see
 * `FencedStorage`).
 */
export const firstFormat = 3;

const tables: Readonly<Record<string, string>> = {
  state:
    "CREATE TABLE state (grp TEXT PRIMARY KEY, value TEXT NOT NULL, sum INTEGER NOT NULL, row_count INTEGER NOT NULL, row_sum INTEGER NOT NULL) WITHOUT ROWID",
  rows: "CREATE TABLE rows (grp TEXT, tbl TEXT, key TEXT, value TEXT NOT NULL, sum INTEGER NOT NULL, generation INTEGER NOT NULL DEFAULT 0, PRIMARY KEY (grp, tbl, key)) WITHOUT ROWID",
};

/** Columns of `door`, in order. A part that is null is skipped. */
export const doorColumns = [
  "grp",
  "puts", // JSON: [[table, key, value, checksum], …], no key twice
  "put_count",
  "put_sum",
  "generation", // generation of puts
  "drops", // JSON: [[table, key], …], none of them in puts
  "value", // last applied state of the group
  "sum",
] as const;

const mask = rowSumModulus - 1;

const lost = (list: string): string =>
  `(SELECT count(*) AS n, coalesce(sum(r.sum), 0) AS s FROM jsonb_each(${list}) AS j CROSS JOIN rows AS r
    WHERE r.grp = NEW.grp AND r.tbl = j.value ->> 0 AND r.key = j.value ->> 1)`;

const door = `
CREATE TEMP VIEW door AS SELECT ${doorColumns.map((column) => `NULL AS ${column}`).join(", ")};
CREATE TEMP TRIGGER door_opens INSTEAD OF INSERT ON door BEGIN
  INSERT INTO state VALUES (NEW.grp, NEW.value, NEW.sum, 0, 0)
    ON CONFLICT DO UPDATE SET value = excluded.value, sum = excluded.sum;
  UPDATE state SET row_count = row_count - old.n, row_sum = (row_sum - old.s) & ${mask}
    FROM ${lost("NEW.drops")} AS old WHERE grp = NEW.grp AND NEW.drops IS NOT NULL;
  DELETE FROM rows WHERE NEW.drops IS NOT NULL AND grp = NEW.grp
    AND (tbl, key) IN (SELECT j.value ->> 0, j.value ->> 1 FROM jsonb_each(NEW.drops) AS j);
  UPDATE state SET row_count = row_count + NEW.put_count - old.n, row_sum = (row_sum + NEW.put_sum - old.s) & ${mask}
    FROM ${lost("NEW.puts")} AS old WHERE grp = NEW.grp AND NEW.puts IS NOT NULL;
  INSERT INTO rows SELECT NEW.grp, j.value ->> 0, j.value ->> 1, j.value ->> 2, j.value ->> 3, NEW.generation
    FROM jsonb_each(NEW.puts) AS j WHERE true ON CONFLICT DO UPDATE SET value = excluded.value, sum = excluded.sum, generation = excluded.generation;
END;`;

export async function dropRows(connection: Connection, group: string): Promise<void> {
  await connection.all("DELETE FROM rows WHERE grp = ?", [group]);
  await connection.all("UPDATE state SET row_count = 0, row_sum = 0 WHERE grp = ?", [group]);
}

export interface RowName {
  readonly tbl: string;
  readonly key: string;
}

/** SQLite sorts a blob after every text. */
const beyond = { tbl: Uint8Array.of(0), key: Uint8Array.of(0) };

/**
 * Deletes the rows of a group up to a generation, but checks only `atOnce` rows, beginning with `from`. Returns the row
 * after these; undefined at the end.
 */
export async function dropGeneration(
  connection: Connection,
  group: string,
  generation: number,
  from: RowName,
  atOnce: number,
): Promise<RowName | undefined> {
  const [next] = await connection.all<RowName>(
    `SELECT tbl, key FROM rows WHERE grp = ? AND (tbl, key) >= (?, ?) ORDER BY tbl, key LIMIT 1 OFFSET ${atOnce}`,
    [group, from.tbl, from.key],
  );
  const { tbl, key } = next ?? beyond;
  const among = "grp = ?1 AND (tbl, key) >= (?2, ?3) AND (tbl, key) < (?4, ?5) AND generation <= ?6";
  const values = [group, from.tbl, from.key, tbl, key, generation];
  await connection.exec("BEGIN IMMEDIATE");
  await connection.all(
    `UPDATE state SET row_count = row_count - old.n, row_sum = (row_sum - old.s) & ${mask}
    FROM (SELECT count(*) AS n, coalesce(sum(sum), 0) AS s FROM rows WHERE ${among}) AS old WHERE grp = ?1`,
    values,
  );
  await connection.all(`DELETE FROM rows WHERE ${among}`, values);
  await connection.exec("COMMIT");
  return next;
}

/**
 * Deletes all rows of a group except those in `kept`. Returns false, without a change, if other groups have more than
 * `most` rows. SQLite empties a whole table in a tenth of the time that it needs to delete the rows, and writes almost
 * nothing for it. So the few rows that must stay are copied aside first.
 */
export async function keepOnly(
  connection: Connection,
  group: string,
  kept: readonly RowName[],
  most: number,
): Promise<boolean> {
  const [others] = await connection.all<{ count: number }>(
    "SELECT coalesce(sum(row_count), 0) AS count FROM state WHERE grp <> ?",
    [group],
  );
  if (present(others, "a sum is a row").count > most) return false;
  await connection.exec("BEGIN IMMEDIATE; CREATE TEMP TABLE aside AS SELECT * FROM rows WHERE false");
  await connection.all("INSERT INTO aside SELECT * FROM rows WHERE grp < ?1 OR grp > ?1", [group]);
  await connection.all(
    `INSERT INTO aside SELECT r.* FROM json_each(?2) AS j CROSS JOIN rows AS r
    WHERE r.grp = ?1 AND r.tbl = j.value ->> 0 AND r.key = j.value ->> 1`,
    [group, JSON.stringify(kept.map(({ tbl, key }) => [tbl, key]))],
  );
  await connection.exec("DELETE FROM main.rows; INSERT INTO main.rows SELECT * FROM aside");
  await connection.all(
    `UPDATE state SET row_count = now.n, row_sum = now.s & ${mask}
    FROM (SELECT count(*) AS n, coalesce(sum(sum), 0) AS s FROM aside WHERE grp = ?1) AS now WHERE grp = ?1`,
    [group],
  );
  await connection.exec("DROP TABLE aside; COMMIT");
  return true;
}

async function pragma(connection: Connection, name: string): Promise<unknown> {
  const [row] = await connection.all<Record<string, unknown>>(`PRAGMA ${name}`);
  return row === undefined ? undefined : Object.values(row)[0];
}

/** Sets the durability options of the connection, and verifies that SQLite accepted them. */
export async function makeDurable(connection: Connection, journalBytes: number): Promise<void> {
  await connection.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 0;
    PRAGMA journal_size_limit = ${journalBytes}; PRAGMA cache_size = -4096; PRAGMA trusted_schema = OFF; PRAGMA cell_size_check = ON;`);
  const journalMode = await pragma(connection, "journal_mode");
  const synchronous = await pragma(connection, "synchronous");
  if (journalMode === "wal" && synchronous === 2) return;
  const found = `journal_mode ${String(journalMode)}, synchronous ${String(synchronous)}`;
  throw new UserError("DISK_FAILED", `the database refuses to be durable (${found})`, {
    next: "Put the data directory on a local file system; shared memory does not work on network file systems.",
  });
}

/**
 * Creates the tables of a new database. Refuses a database of another program or of an unknown format. Returns the
 * format, which does not change.
 */
export async function prepareSchema(connection: Connection, directory: string, newestFormat: number): Promise<number> {
  const found = await connection.all<{ name: string; sql: string }>(
    "SELECT name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%'",
  );
  const id = await pragma(connection, "application_id");
  const version = await pragma(connection, "user_version");
  if (found.length === 0 && id === 0 && version === 0) {
    await connection.exec(`BEGIN IMMEDIATE; ${Object.values(tables).join("; ")};
      PRAGMA application_id = ${applicationId}; PRAGMA user_version = ${firstFormat}; COMMIT;`);
    return firstFormat;
  }
  if (id !== applicationId) {
    throw new UserError("DATA_DIR_FOREIGN", `the database in ${directory} was made by another program`, {
      next: "Name another data directory; this one is left as it is.",
    });
  }
  if (typeof version !== "number" || version < firstFormat || version > newestFormat) {
    const known = newestFormat === firstFormat ? firstFormat : `${firstFormat} to ${newestFormat}`;
    throw new UserError(
      "DATA_DIR_FOREIGN",
      `the database in ${directory} has format ${String(version)}; this program knows ${known}`,
      {
        next: "Start it with the version of blixard that wrote it, or a newer one.",
      },
    );
  }
  const same = found.length === Object.keys(tables).length && found.every((table) => tables[table.name] === table.sql);
  if (!same) throw damaged(directory, "the schema", "the tables are not those that were made");
  return version;
}

/** Changes the format number durably. */
export async function writeFormat(connection: Connection, format: number): Promise<void> {
  await connection.exec(`PRAGMA user_version = ${format}`);
}

/** Creates the temporary view and trigger. */
export async function openDoor(connection: Connection): Promise<void> {
  await connection.exec(door);
}
