/**
 * Moves the rows of a group from the database to a new file when there are many. A restart reads a file in a quarter of
 * the time, and followers can receive its pages unchanged. The file is written in the background from a consistent
 * snapshot. Rows that change in the meantime belong to a later generation and stay in the database. All others are
 * obsolete when the file is complete, and are deleted in small portions.
 */

import { setTimeout as pause } from "node:timers/promises";

import type { GroupId } from "../core/raft/message.ts";
import { reportedElsewhere } from "../base/os/expected-errors.ts";
import type { Connection } from "./disk/connection.ts";
import type { Lane } from "./lane.ts";
import type { RowFile } from "./rows/row-file.ts";
import type { RowFiles } from "./rows/row-files.ts";
import { dropGeneration, keepOnly, type RowName } from "./schema.ts";
import type { SqliteSnapshotReader } from "./snapshot-reader.ts";
import type { RowsToWrite } from "./storage.ts";

const databasePageBytes = 4096;
const pageBytes = 1024 * 1024;
const droppedAtOnce = 4096;
/** If at most this many rows changed while the file was written, all obsolete rows are deleted at once. */
const mostKept = 8192;
/** Share of one processor that this may use. The pauses are limited, because a node that stops waits for their end. */
const share = 0.25;
const longestRestMs = 250;
/**
 * Rows are moved when the database has at least this many times `fileBytes` of them, and at least half as much as the
 * present file.
 */
const minFileMultiple = 8;
/**
 * Smaller share of the time for rows that only replace others: they will probably have changed again before the file is
 * read.
 */
const shareOfChange = 0.1;

/** The row store, which owns the rows. */
interface Gathered {
  of(group: GroupId): { readonly file: RowFile | null };
  openToGather(group: GroupId): Promise<{ readonly reader: SqliteSnapshotReader; readonly generation: number }>;
  exchange(group: GroupId, file: RowFile): Promise<void>;
}

interface Parts {
  readonly connection: Connection;
  readonly lane: Lane;
  readonly files: RowFiles;
  readonly fileBytes: number;
  readonly gathersWhenAsked: boolean;
  readonly store: Gathered;
}

interface Begun {
  readonly group: GroupId;
  readonly reader: SqliteSnapshotReader;
  readonly generation: number;
}

interface Amount {
  readonly bytes: number;
  readonly count: number;
}

/**
 * True when the rows of the database should be merged with those of the file. `rests` is true if this happened
 * recently; then rows that only replace others wait.
 */
export function areWorthAFile(database: Amount, file: Amount, fileBytes: number, rests: boolean): boolean {
  if (database.bytes < Math.max(fileBytes * minFileMultiple, file.bytes / 2)) return false;
  // Rows that replace others cannot be more than those in the file.
  return !rests || database.count > file.count;
}

export class Gatherer {
  readonly #parts: Parts;
  #group: GroupId | undefined;
  /** Names of the rows that changed since the file was begun; at most `mostKept` + 1 of them. */
  #later = new Map<string, RowName>();
  #written = 0;
  /** Until this time, rows are moved only if the state has grown. */
  #restsUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * True while the rows of this group are being moved. A row that is deleted in this time is contained in the new file.
   */
  isAbout(group: GroupId): boolean {
    return this.#group === group;
  }

  /** Returns the rows of a write, and notes their names when they are read. */
  recordingNames(group: GroupId, rows: RowsToWrite): RowsToWrite {
    const later = this.#later;
    if (!this.isAbout(group)) return rows;
    return {
      arrange: () => rows.arrange?.() ?? [],
      *[Symbol.iterator]() {
        for (const row of rows) {
          if (later.size <= mostKept) later.set(`${row.table}\0${row.key}`, { tbl: row.table, key: row.key });
          yield row;
        }
      },
    };
  }

  /** Discards the file in progress, because a snapshot replaces all rows of the group. */
  forget(group: GroupId): void {
    if (this.#group === group) this.#group = undefined;
  }

  /** Notes a write, and starts a check if many bytes were written since the last one. */
  wrote(bytes: number): void {
    const { fileBytes, gathersWhenAsked } = this.#parts;
    this.#written += bytes;
    if (this.#written >= fileBytes && !gathersWhenAsked && this.#running === undefined) void this.gather();
  }

  /** Moves the rows of the largest group to a file if they are many. */
  gather(): Promise<void> {
    this.#running ??= this.#gatherAll()
      // Rejects a job in the queue of writes, so that no further write begins.
      .catch((error: unknown) =>
        this.#parts.lane.run("gathering rows", () => Promise.reject(error)).catch(reportedElsewhere),
      )
      .finally(() => {
        this.#running = undefined;
        this.#group = undefined;
      });
    return this.#running;
  }

  /** Schedules another check. There may be no further write that would cause it. */
  #gatherLater(ms: number): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.gather();
    }, ms).unref();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    await this.#running;
  }

  /**
   * Repeats the check if many rows were written in the meantime, because there may be no further write that would cause
   * it.
   */
  async #gatherAll(): Promise<void> {
    const { lane, fileBytes, gathersWhenAsked } = this.#parts;
    do {
      this.#written = 0;
      const begun = this.#isStopped ? undefined : await lane.run("looking at the rows", () => this.#begin());
      if (begun === undefined) return;
      const beganMs = performance.now();
      await this.#gatherOne(begun);
      const endedMs = performance.now();
      this.#restsUntilMs = endedMs + (endedMs - beganMs) * (1 / shareOfChange - 1);
      if (gathersWhenAsked) return;
    } while (this.#written >= fileBytes);
  }

  async #gatherOne(begun: Begun): Promise<void> {
    const { lane, files, store } = this.#parts;
    const { group, generation } = begun;
    const file = await this.#copy(begun);
    if (file === undefined) return;
    const isTaken = await lane.run("gathering rows", async () => {
      if (this.isAbout(group)) await store.exchange(group, file);
      else await files.remove(file);
      return this.isAbout(group);
    });
    if (!isTaken || (await lane.run("removing rows", () => this.#removeAtOnce(group)))) return;
    let from: RowName | undefined = { tbl: "", key: "" };
    while (from !== undefined && !this.#isStopped) {
      const next: RowName = from;
      from = await this.#whenIdle(() =>
        lane.run("removing rows", () => dropGeneration(this.#parts.connection, group, generation, next, droppedAtOnce)),
      );
    }
  }

  /** Deletes all obsolete rows at once if few rows must be kept. Returns true when none remains. */
  async #removeAtOnce(group: GroupId): Promise<boolean> {
    const { connection } = this.#parts;
    return (
      !this.isAbout(group) ||
      (this.#later.size <= mostKept && (await keepOnly(connection, group, [...this.#later.values()], mostKept)))
    );
  }

  async #begin(): Promise<Begun | undefined> {
    const { connection, files, fileBytes, gathersWhenAsked, store } = this.#parts;
    const [size] = await connection.all<{ pages: number }>(
      "SELECT page_count - freelist_count AS pages FROM pragma_page_count, pragma_freelist_count",
    );
    const [largest] = await connection.all<{ grp: GroupId; rows: number }>(
      "SELECT grp, row_count AS rows FROM state ORDER BY row_count DESC LIMIT 1",
    );
    if (size === undefined || largest === undefined) return undefined;
    const { grp: group, rows } = largest;
    const file = store.of(group).file ?? { bytes: 0, count: 0 };
    const database = { bytes: size.pages * databasePageBytes, count: rows };
    const restMs = gathersWhenAsked ? 0 : this.#restsUntilMs - performance.now();
    if (!areWorthAFile(database, file, fileBytes, restMs > 0)) {
      if (areWorthAFile(database, file, fileBytes, false)) this.#gatherLater(restMs);
      return undefined;
    }
    // The file can wait, whereas a full disk would stop the node.
    if (!(await files.haveSpaceFor(database.bytes + file.bytes))) return undefined;
    const opened = await store.openToGather(group);
    this.#group = group;
    this.#later = new Map();
    return { group, ...opened };
  }

  /** Copies the rows to a new file. Returns undefined if `stop` was called. */
  async #copy({ reader, generation }: Begun): Promise<RowFile | undefined> {
    const { files } = this.#parts;
    const writer = await files.begin();
    try {
      for (;;) {
        const isMore = await this.#whenIdle(async () => {
          const page = await reader.nextPacked(pageBytes);
          if (page !== null) await writer.add(page);
          return page !== null;
        });
        if (!isMore) return await files.finish(writer, generation);
        if (this.#isStopped) return void (await files.abandon(writer));
      }
    } catch (error) {
      await files.abandon(writer);
      throw error;
    } finally {
      await reader.close();
    }
  }

  /** Does a part of the work, then pauses. */
  async #whenIdle<T>(work: () => Promise<T>): Promise<T> {
    const began = performance.now();
    const result = await work();
    if (!this.#isStopped && !this.#parts.gathersWhenAsked)
      await pause(Math.min(longestRestMs, (performance.now() - began) * (1 / share - 1)));
    return result;
  }
}
