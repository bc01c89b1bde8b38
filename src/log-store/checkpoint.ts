/**
 * Checkpoints of the database's write-ahead log, before it grows large. SQLite's automatic checkpoint runs inside a
 * commit, which then takes tens of milliseconds. Here a second connection copies most of the log while writes continue.
 * Then it copies the small rest between two writes, so that the next write begins at the start of the log. The file
 * keeps its length: overwriting is twice as fast as growing, because a new file length must be made durable as well.
 */

import { open, type FileHandle } from "node:fs/promises";

import { present } from "../base/assert.ts";
import { settlesWithin } from "../base/time-limits.ts";
import { reportedElsewhere } from "../base/os/expected-errors.ts";
import type { Connection } from "./disk/connection.ts";

const pageBytes = 4096;
/** 16 MiB. A checkpoint begins when the log has this many pages. */
const softPages = 4096;

/** 32 MiB. Free pages of the database beyond this number are returned to the file system. */
const keptFreePages = 8192;
const freedAtOnce = 512;

/** Pause between two syncs. SQLite copies some megabytes in this time. */
const betweenSyncsMs = 2;

/** SQLite truncates the write-ahead log to this size when it starts again from its beginning. */
export const journalBytes = 64 * 1024 * 1024;

/** Number of pages in the log. */
interface Progress {
  readonly log: number;
}

export class Checkpointer {
  readonly #database: string;
  readonly #connection: Connection;
  /** Runs a job while no write is in progress. An error in it stops the storage. */
  readonly #between: (job: () => Promise<void>) => Promise<void>;
  #pages = 0;
  #running: Promise<void> | undefined;
  #file: FileHandle | undefined;

  /** `database` is the path; `connection` is a connection for the checkpoints alone. */
  constructor(database: string, connection: Connection, between: (job: () => Promise<void>) => Promise<void>) {
    this.#database = database;
    this.#connection = connection;
    this.#between = between;
  }

  /**
   * Notes a write, and starts a checkpoint if the log may be large. Overestimates the number of pages: each changed row
   * may change a page.
   */
  wrote(bytes: number, rows: number): void {
    this.#pages += 4 + rows + Math.ceil(bytes / pageBytes);
    if (this.#pages < softPages || this.#running !== undefined) return;
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  /** Resolves when no checkpoint is running. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /**
   * Closes the file. Call it after all connections to the database are closed: closing any descriptor of a file removes
   * all POSIX locks (fcntl) that this process has on it.
   */
  async close(): Promise<void> {
    await this.#file?.close();
  }

  async #run(): Promise<void> {
    try {
      const now = await this.#progress("NOOP");
      if (now.log < softPages) {
        this.#pages = now.log;
        return;
      }
      await this.#copy();
    } catch (error) {
      // Rejects the promise in the queue of writes, so that no further write begins.
      return await this.#between(() => Promise.reject(error)).catch(reportedElsewhere);
    }
    await this.#between(async () => {
      await this.#progress("PASSIVE");
      // A snapshot reader may have prevented the checkpoint from completing. The next attempt follows after as many
      // pages again.
      this.#pages = 0;
      await this.#shrink();
    }).catch(reportedElsewhere);
  }

  /**
   * Copies pages into the database and syncs them in small portions. SQLite would sync them all at the end, and other
   * writes to the disk would have to wait for that. After a long snapshot these may be 100 MB.
   */
  async #copy(): Promise<void> {
    this.#file ??= await open(this.#database, "r");
    const copying = this.#progress("PASSIVE");
    while (!(await settlesWithin(betweenSyncsMs, copying))) await this.#file.datasync();
    await copying;
  }

  /** Returns some free pages to the file system, a few at a time. The others stay for later writes. */
  async #shrink(): Promise<void> {
    const [free] = await this.#connection.all<{ freelist_count: number }>("PRAGMA main.freelist_count");
    if ((free?.freelist_count ?? 0) > keptFreePages)
      await this.#connection.exec(`PRAGMA main.incremental_vacuum(${freedAtOnce})`);
  }

  async #progress(mode: "NOOP" | "PASSIVE"): Promise<Progress> {
    const [progress] = await this.#connection.all<Progress>(`PRAGMA main.wal_checkpoint(${mode})`);
    return present(progress, "a checkpoint tells how far it came");
  }
}
