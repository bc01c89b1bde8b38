/** Reads a consistent snapshot of a group's stored rows, for a follower that is behind. */

import { UserError } from "../base/errors.ts";
import { SerialQueue } from "../base/serial-queue.ts";
import type { GroupId } from "../core/raft/message.ts";
import { Connection } from "./disk/connection.ts";
import { fromDisk } from "./disk/disk-error.ts";
import { openRows, type OpenedRows } from "./rows/group-rows.ts";
import type { MergedPosition } from "./rows/merged-rows.ts";
import { PageMemory } from "./rows/page-memory.ts";
import type { RowFiles } from "./rows/row-files.ts";
import type { RowPage } from "./rows/row-page.ts";
import type { AppliedState, Row, SnapshotCursor, SnapshotReader } from "./storage.ts";

/** A reader prevents checkpoints from completing. So it is closed if the write-ahead log is too large at a check. */
export interface SnapshotLimit {
  readonly checkEveryMs: number;
  readonly mostWalBytes: number;
  readonly walBytes: () => number;
}

/** What the reader needs, and how long it may stay open. `onClose` is called when it is closed. */
interface ReaderOptions {
  readonly database: string;
  readonly directory: string;
  readonly files: RowFiles;
  readonly group: GroupId;
  readonly limit: SnapshotLimit | null;
  readonly onClose: () => void;
}

export class SqliteSnapshotReader implements SnapshotReader {
  readonly applied: AppliedState;
  readonly #connection: Connection;
  readonly #directory: string;
  readonly #group: GroupId;
  readonly #opened: OpenedRows;
  readonly #timer: NodeJS.Timeout | undefined;
  #buffered: RowPage | null = null;
  /** Number of rows of `buffered` that were returned, and the position of that page. */
  #taken = 0;
  #begin: MergedPosition;
  #rewound: SnapshotCursor | undefined;
  #ended: UserError | undefined;
  readonly #queue = new SerialQueue();
  #closing: Promise<void> | undefined;

  readonly #onClose: () => void;

  private constructor(connection: Connection, options: ReaderOptions, opened: OpenedRows) {
    this.#connection = connection;
    this.#directory = options.directory;
    this.#group = options.group;
    this.#onClose = options.onClose;
    this.applied = opened.applied;
    this.#opened = opened;
    this.#begin = opened.rows.position;
    const { limit } = options;
    if (limit !== null) this.#timer = setInterval(() => this.#check(limit), limit.checkEveryMs).unref();
  }

  /** Begins the read transaction from which all pages come. No file of rows may be deleted until that is done. */
  static async open(options: ReaderOptions): Promise<SqliteSnapshotReader> {
    const { directory, group } = options;
    const connection = await Connection.open(options.database, "read", 5000);
    try {
      await connection.exec("PRAGMA query_only = ON; BEGIN");
      return new SqliteSnapshotReader(
        connection,
        options,
        await openRows(connection, directory, options.files, group, new PageMemory()),
      );
    } catch (error) {
      await connection.close();
      throw fromDisk(directory, `reading a snapshot of group ${group}`, error);
    }
  }

  async next(maxBytes: number): Promise<readonly Row[]> {
    return (await this.nextPacked(maxBytes))?.rows() ?? [];
  }

  nextPacked(maxBytes: number): Promise<RowPage | null> {
    return this.#queue.run(() => this.#page(maxBytes));
  }

  async #page(maxBytes: number): Promise<RowPage | null> {
    if (this.#ended !== undefined) throw this.#ended;
    if (this.#taken === (this.#buffered?.length ?? 0)) await this.#fill();
    if (this.#buffered === null) return null;
    const page = this.#buffered.part(this.#taken, maxBytes);
    this.#taken += page.length;
    return page;
  }

  /** Reads the next page. After `rewind`, skips the rows that were already returned before the cursor. */
  async #fill(): Promise<void> {
    const { skip } = this.#rewound ?? { skip: 0 };
    this.#begin = this.#opened.rows.position;
    this.#rewound = undefined;
    this.#buffered = await this.#read();
    this.#taken = this.#buffered === null ? 0 : skip;
    // The cursor was at the end of its page.
    if (this.#buffered?.length === skip) await this.#fill();
  }

  cursor(): SnapshotCursor {
    return this.#rewound ?? { position: this.#begin, skip: this.#taken };
  }

  rewind(cursor: SnapshotCursor): void {
    void this.#queue.run(() => {
      this.#opened.rows.position = cursor.position as MergedPosition;
      this.#buffered = null;
      this.#taken = 0;
      this.#rewound = cursor;
    });
  }

  async #read(): Promise<RowPage | null> {
    try {
      return await this.#opened.rows.next();
    } catch (error) {
      throw fromDisk(this.#directory, `reading a snapshot of group ${this.#group}`, error);
    }
  }

  #check({ walBytes, mostWalBytes }: SnapshotLimit): void {
    if (walBytes() <= mostWalBytes) return;
    const why = `it held back more than ${mostWalBytes / 2 ** 20} MiB of the write-ahead log`;
    this.#ended ??= new UserError("TIMEOUT", `the snapshot of group ${this.#group} was closed: ${why}`, {
      group: this.#group,
      next: "Try again when there are fewer writes, or over a faster connection.",
    });
    void this.close();
  }

  close(): Promise<void> {
    this.#ended ??= new UserError("FAILED", `the snapshot of group ${this.#group} is closed`, { group: this.#group });
    clearInterval(this.#timer);
    this.#closing ??= this.#queue.run(() => this.#release()).finally(this.#onClose);
    return this.#closing;
  }

  async #release(): Promise<void> {
    await this.#opened.close();
    await this.#connection.close();
  }
}
