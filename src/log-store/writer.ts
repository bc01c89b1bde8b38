/** Writes rows with the only writing connection to the database. */

import { setImmediate } from "node:timers/promises";

import type { GroupId } from "../core/raft/message.ts";
import type { Connection, Prepared } from "./disk/connection.ts";
import { sealState, type StoredState } from "./rows/record.ts";
import { packRows } from "./rows/row-pack.ts";
import { doorColumns, dropRows } from "./schema.ts";
import type { RowWrite, RowsToWrite } from "./storage.ts";

/** Limits for the rows that are packed at once. More would block the event loop, and no client waits for this write. */
const atOnce = { rows: 1024, letters: 1024 * 1024 } as const;

export interface RowsWrite extends StoredState {
  readonly group: GroupId;
  readonly rows: RowsToWrite;
  /** Delete the group's rows in the database first. */
  readonly replaces: boolean;
  /** Generation of these rows; see `RowFile`. */
  readonly generation: number;
  /** A file may contain other rows of the group, so deletions must be stored. */
  readonly hides: boolean;
}

export interface Written {
  readonly bytes: number;
  readonly rows: number;
}

export class RowWriter {
  readonly #connection: Connection;
  #statement: Prepared | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Writes all changes in one transaction, which is durable when the promise resolves. Each statement is awaited, so
   * that no COMMIT follows a failed one.
   */
  async write(writes: readonly RowsWrite[]): Promise<Written> {
    // In key order, changes of the same database page are consecutive, so SQLite processes each page once.
    for (const { rows } of writes) for (const step of rows.arrange?.() ?? []) await setImmediate(step);
    await this.#connection.exec("BEGIN IMMEDIATE");
    const written = { bytes: 0, rows: 0 };
    for (const write of writes) {
      if (write.replaces) await dropRows(this.#connection, write.group);
      await this.#put(write, written);
    }
    await this.#connection.exec("COMMIT");
    return written;
  }

  async #put(write: RowsWrite, written: { bytes: number; rows: number }): Promise<void> {
    const { group, rows, generation, hides } = write;
    const sealed = sealState(group, write);
    this.#statement ??= await this.#connection.prepare(
      `INSERT INTO door VALUES (${doorColumns.map(() => "?").join(", ")})`,
    );
    let isFirst = true;
    for (const portion of portionsOf(rows)) {
      if (!isFirst) await setImmediate();
      isFirst = false;
      const { puts, putCount, putSum, drops } = packRows(group, portion, hides);
      written.bytes += puts?.length ?? 0;
      written.rows += putCount;
      await this.#statement.run([group, puts, putCount, putSum, generation, drops, sealed.value, sealed.sum]);
    }
  }
}

/** Divides rows into portions that are packed at once. Yields at least one portion, even if it is empty. */
function* portionsOf(rows: Iterable<RowWrite>): Generator<readonly RowWrite[]> {
  let portion: RowWrite[] = [];
  let letters = 0;
  for (const row of rows) {
    if (portion.length === atOnce.rows || letters >= atOnce.letters) {
      yield portion;
      portion = [];
      letters = 0;
    }
    portion.push(row);
    letters += row.value?.length ?? 0;
  }
  yield portion;
}
