/** Reads the rows of a group from the database. SQLite joins them to pages. */

import type { GroupId } from "../../core/raft/message.ts";
import type { Connection } from "../disk/connection.ts";
import { RowPage } from "./row-page.ts";
import type { PageSource } from "./row-walk.ts";

/** Largest number of rows in a page. Larger pages would block the event loop, which verifies and merges them. */
const rowsAtOnce = 1024;
/**
 * Size limit for the values of a page, which one additional row may exceed. SQLite limits a value to 1 GB, and the
 * memory of a node is small.
 */
const mostBytes = 4 * 1024 * 1024;

/** Table and key of the last row that was read; null at the beginning. */
type After = readonly [string, string] | null;

const behind = (after: boolean): string => (after ? "AND (tbl, key) > (?2, ?3)" : "");
const rowsIn = (columns: string, after: boolean, limit: string): string =>
  `SELECT ${columns} FROM rows WHERE grp = ?1 ${behind(after)} ORDER BY tbl, key LIMIT ${limit}`;

/**
 * Returns the query for the next page in key order. `after`: the page begins after a given table and key. The query
 * returns null at the end.
 */
function selectPage(after: boolean): string {
  // `octet_length` must be inside the subquery, where it only reads the header of the row. Outside, SQLite would read
  // each value to measure it.
  const ahead = rowsIn("tbl, key, octet_length(value) AS bytes", after, String(rowsAtOnce));
  const fitting = `SELECT count(*) + 1 FROM (SELECT sum(bytes) OVER (ORDER BY tbl, key) AS upto FROM (${ahead})) WHERE upto <= ${mostBytes}`;
  const limit = `(SELECT iif((SELECT sum(bytes) FROM (${ahead})) > ${mostBytes}, (${fitting}), ${rowsAtOnce}))`;
  // A flipped bit can turn a text into a blob with the same bytes, and hence the same checksum, which is a different
  // key for SQLite.
  const sum = "iif(typeof(tbl) = 'text' AND typeof(key) = 'text' AND typeof(value) = 'text', sum, 'not text')";
  const lengths = ["tbl", "key", "value"].map((column) => `octet_length(${column})`).join(" || ' ' || ");
  const row = `${lengths} || ' ' || ${sum} || '\n' || tbl || char(0) || key || char(0) || value`;
  return `SELECT CAST(group_concat(${row}, '') AS BLOB) AS page FROM (${rowsIn("tbl, key, value, sum", after, limit)})`;
}

export class TableRows implements PageSource<After> {
  readonly name = "table rows";
  readonly start = null;
  readonly #connection: Connection;
  readonly #group: GroupId;

  constructor(connection: Connection, group: GroupId) {
    this.#connection = connection;
    this.#group = group;
  }

  async read(after: After): Promise<Buffer | null> {
    const [answer] = await this.#connection.all<{ page: Buffer | null }>(selectPage(after !== null), [
      this.#group,
      ...(after ?? []),
    ]);
    return answer?.page ?? null;
  }

  pageOf(bytes: Buffer): RowPage | undefined {
    return RowPage.of(bytes, true);
  }

  behind(_after: After, page: RowPage): After {
    return page.end;
  }
}
