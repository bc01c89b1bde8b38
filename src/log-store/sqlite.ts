/**
 * The storage of a node: the log in its own files (`log/log.ts`), and the rows of the groups in SQLite and row files
 * (`row-store.ts`). Clients wait for the log and not for the rows, so each has its own queue of writes.
 *
 * For every group, the applied index of the rows lies between the start and the end of the log. Three rules ensure
 * this:
 *
 * - Rows are written only after the entries that they depend on are durable.
 * - The log is trimmed only up to the applied index of the rows on disk.
 * - A snapshot is written to the log first, and then to the database. After a crash between the two, the next start
 *   ignores that record of the log.
 *
 * So a crash leaves rows that may be old, and a log with all later entries. `load` reports anything else as damage.
 * After the first failed write, the storage writes nothing more, because later writes could succeed although data is
 * lost.
 */

import { stat } from "node:fs/promises";
import { statSync } from "node:fs";
import { join } from "node:path";

import { assert } from "../base/assert.ts";
import { UserError } from "../base/errors.ts";
import type { GroupId } from "../core/raft/message.ts";
import { logUnexpected } from "../base/os/expected-errors.ts";
import { journalBytes } from "./checkpoint.ts";
import { Connection } from "./disk/connection.ts";
import { keepReserve, lockDirectory, prepareDirectory, touchPrivate, type DirectoryLock } from "./disk/directory.ts";
import { damaged, fromDisk } from "./disk/disk-error.ts";
import { partOf } from "./log/group-log.ts";
import { readStates } from "./rows/group-rows.ts";
import { checkIdentityChange } from "./identity.ts";
import { Fate, Lane } from "./lane.ts";
import type { LogPart } from "./log/log-record.ts";
import { Log } from "./log/log.ts";
import type { StoredState } from "./rows/record.ts";
import { RowFiles } from "./rows/row-files.ts";
import { receivedPage } from "./rows/row-page.ts";
import type { SnapshotLimit } from "./snapshot-reader.ts";
import { RowStore, type RowsChange } from "./row-store.ts";
import { firstFormat, makeDurable, openDoor, prepareSchema, writeFormat } from "./schema.ts";
import type {
  AppliedState,
  FencedStorage,
  GroupWrite,
  PackedRows,
  Row,
  SnapshotReader,
  StorageStatus,
  StoredGroup,
  StoredIdentity,
  OnRows,
} from "./storage.ts";
import { recoverWal } from "./wal-check.ts";

const kept = 1000;

/** Statistics about the duration of recent writes. */
class Latency {
  readonly #times = new Float64Array(kept);
  #count = 0;

  add(milliseconds: number): void {
    this.#times[this.#count % kept] = milliseconds;
    this.#count += 1;
  }

  get writes(): number {
    return this.#count;
  }

  /** Returns the requested quantiles of the last 1,000 writes; 0 if there were none. */
  quantiles(...quantiles: readonly number[]): readonly number[] {
    const sorted = this.#times.slice(0, Math.min(this.#count, kept)).sort();
    return quantiles.map((quantile) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * quantile))] ?? 0);
  }
}

const databaseName = "blixard.db";
const busyTimeoutMs = 5000;

export interface SqliteStorageOptions {
  /** The data directory. */
  readonly directory: string;
  /** Newest database format that this program accepts. Default: the format of a new database. */
  readonly newestFormat?: number;
  /** An open snapshot is checked at this interval. Default: 60 s. */
  readonly snapshotCheckMs?: number;
  /** It is closed if the write-ahead log is larger at a check. Default: 256 MiB. */
  readonly snapshotWalBytes?: number;
  /** Smallest size of rows for which a file is created. Default: 4 MiB. */
  readonly fileBytes?: number;
  /** Move rows to files only when `gather` is called. For tests. */
  readonly gathersWhenAsked?: boolean;
  /** Called with the duration of each write of the log. */
  readonly onLogWrite?: (ms: number) => void;
}

/** The storage, with a method for tests. */
export interface SqliteStorage extends FencedStorage {
  /** Moves rows to a file if they are many. */
  gather(): Promise<void>;
}

interface Parts {
  readonly options: SqliteStorageOptions;
  readonly lock: DirectoryLock;
  readonly connection: Connection;
  readonly format: number;
  readonly background: Connection;
  readonly log: Log;
  readonly files: RowFiles;
  readonly states: ReadonlyMap<GroupId, StoredState>;
}

/**
 * Storages that failed. Closing their connections would write to the disk, so they stay open until the process ends,
 * which is soon.
 */
const abandoned: OpenStorage[] = [];

/** True when `directory` contains a database. Changes nothing. */
export function hasDatabase(directory: string): Promise<boolean> {
  return stat(join(directory, databaseName)).then(
    () => true,
    (error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
      throw fromDisk(directory, "looking for a database", error);
    },
  );
}

/** Opens the storage in `directory`, and creates it if necessary. Throws `UserError` if it cannot be used. */
export async function openSqliteStorage(options: SqliteStorageOptions): Promise<SqliteStorage> {
  const { directory } = options;
  const path = join(directory, databaseName);
  await prepareDirectory(directory, databaseName);
  const lock = await lockDirectory(directory);
  const opened: { close(): Promise<void> }[] = [];
  const keep = <T extends { close(): Promise<void> }>(part: T): T => {
    opened.push(part);
    return part;
  };
  try {
    await keepReserve(directory);
    const walDamage = await recoverWal(path);
    if (walDamage !== undefined) throw damaged(directory, walDamage, "the checksum does not hold");
    await touchPrivate(directory, path);
    const connection = keep(await Connection.open(path, "write", busyTimeoutMs));
    const format = await openDatabase(connection, directory, options.newestFormat ?? firstFormat);
    const states = await readStates(connection, directory);
    const log = keep(await Log.open(directory, (group, sequence) => (states.get(group)?.sequence ?? 0) >= sequence));
    const background = keep(await Connection.open(path, "write", busyTimeoutMs));
    await makeDurable(background, journalBytes);
    const files = await RowFiles.open(
      directory,
      [...states.values()].flatMap(({ file }) => file ?? []),
    );
    return new OpenStorage({ options, lock, connection, format, background, log, files, states });
  } catch (error) {
    for (const part of opened) await part.close().catch(logUnexpected);
    await lock.release();
    throw fromDisk(directory, "opening the database", error);
  }
}

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

class OpenStorage implements SqliteStorage {
  /** The data directory. */
  readonly directory: string;
  readonly #lock: DirectoryLock;
  readonly #latency = new Latency();
  readonly #onLogWrite: (ms: number) => void;
  readonly #snapshotLimit: SnapshotLimit;
  readonly #log: Log;
  readonly #rows: RowStore;
  readonly #fate: Fate;
  readonly #logLane: Lane;
  readonly #rowLane: Lane;
  readonly #connection: Connection;
  format: number;
  #closing: Promise<void> | undefined;

  constructor({ options, lock, log, ...parts }: Parts) {
    const { directory, fileBytes = 4 * 1024 * 1024, gathersWhenAsked = false } = options;
    this.directory = directory;
    this.#onLogWrite = options.onLogWrite ?? (() => {});
    this.#snapshotLimit = {
      checkEveryMs: options.snapshotCheckMs ?? 60_000,
      mostWalBytes: options.snapshotWalBytes ?? 256 * 1024 * 1024,
      walBytes: () => sizeOf(join(directory, `${databaseName}-wal`)),
    };
    this.#lock = lock;
    this.#log = log;
    this.#connection = parts.connection;
    this.format = parts.format;
    this.#fate = new Fate((doing, error) => fromDisk(this.directory, doing, error));
    this.#logLane = new Lane(this.#fate);
    this.#rowLane = new Lane(this.#fate);
    this.#rows = new RowStore({
      ...parts,
      directory,
      database: join(directory, databaseName),
      lane: this.#rowLane,
      fileBytes,
      gathersWhenAsked,
    });
  }

  async #enter<T>(lane: Lane, doing: string, job: () => Promise<T>): Promise<T> {
    this.#refuseClosed();
    return await lane.run(doing, job);
  }

  #refuseClosed(): void {
    if (this.#closing !== undefined) throw new UserError("FAILED", `the storage in ${this.directory} is closed`);
  }

  identity(): Promise<StoredIdentity | undefined> {
    return this.#enter(this.#logLane, "reading the identity", () => {
      this.#log.writeHighWaterMark();
      return Promise.resolve(this.#log.identity);
    });
  }

  async setIdentity(identity: StoredIdentity): Promise<void> {
    checkIdentityChange(this.directory, this.#log.identity ?? null, identity);
    await this.#enter(this.#logLane, "writing the identity", async () => {
      await this.#log.append({ identity, parts: [] });
      this.#log.acknowledge();
    });
  }

  setFormat(format: number): Promise<void> {
    return this.#enter(this.#rowLane, "writing the format", async () => {
      await writeFormat(this.#connection, format);
      this.format = format;
    });
  }

  async load(onRows?: OnRows, only?: GroupId): Promise<readonly StoredGroup[]> {
    await this.#logLane.settled();
    return this.#enter(this.#rowLane, "reading the database", async () => {
      const loaded = await this.#rows.load(onRows, only);
      const groups = [...new Set([...this.#log.groups.keys(), ...loaded.keys()])].sort();
      return groups
        .filter((group) => (only ?? group) === group)
        .map((group) => {
          const { applied, rows } = loaded.get(group) ?? { applied: this.#appliedOf(group), rows: [] };
          const log = this.#log.of(group);
          const { start, end, hardState } = log;
          if (start.index > applied.index)
            throw damaged(
              this.directory,
              `group ${group}`,
              `the rows reach entry ${applied.index}, the log begins behind entry ${start.index}`,
              group,
            );
          if (applied.index > end.index)
            throw damaged(
              this.directory,
              `group ${group}`,
              `the rows reach entry ${applied.index}, the log ends at entry ${end.index}`,
              group,
            );
          return { group, hardState, applied, logStart: start, entries: log.entries(), rows };
        });
    });
  }

  async write(writes: readonly GroupWrite[]): Promise<void> {
    this.#refuseClosed();
    const parts = writes.flatMap((write) => partOf(write, this.#appliedOf(write.group)) ?? []);
    const { sequence } = this.#log;
    const rows = writes.flatMap((write) => this.#rowsOf(write, sequence) ?? []);
    // The rows of a snapshot and the log after it become durable together.
    const installs = parts.some((part) => part.installs);
    if (parts.length > 0)
      await this.#enter(this.#logLane, "a write", () => this.#writeLog(parts, installs ? rows : []));
    // The log entries that the rows depend on must be durable first.
    else await this.#logLane.settled();
    if (rows.length > 0 && !installs) await this.#enter(this.#rowLane, "a write of rows", () => this.#writeRows(rows));
    for (const { group, trimTo } of writes) if (trimTo !== undefined) this.#trim(group, trimTo);
  }

  async #writeLog(parts: readonly LogPart[], installed: readonly RowsChange[]): Promise<void> {
    const began = performance.now();
    for (const { group, truncateFrom = Infinity } of parts)
      assert(truncateFrom > this.#appliedOf(group).index, "what is applied is never truncated");
    await this.#log.append({ parts });
    if (installed.length > 0)
      await this.#rowLane.run("a snapshot", () =>
        this.#writeRows(installed.map((write) => ({ ...write, sequence: this.#log.sequence }))),
      );
    this.#log.acknowledge();
    const ms = performance.now() - began;
    this.#latency.add(ms);
    this.#onLogWrite(ms);
  }

  #appliedOf(group: GroupId): AppliedState {
    return this.#rows.of(group).applied;
  }

  #rowsOf(
    { group, rows, applied, replace, stagedSnapshot = "" }: GroupWrite,
    sequence: number,
  ): RowsChange | undefined {
    if (replace !== true && rows === undefined && applied === undefined) return undefined;
    const change = { group, rows: rows ?? [], applied: applied ?? this.#appliedOf(group), sequence };
    if (replace !== true) return change;
    assert(
      stagedSnapshot === "" || this.#rows.isStaged(group, stagedSnapshot),
      "the snapshot was staged under its token",
    );
    return { ...change, replaces: stagedSnapshot };
  }

  async #writeRows(changes: readonly RowsChange[]): Promise<void> {
    for (const { group, applied } of changes) {
      assert(applied.index >= this.#appliedOf(group).index, "the applied index never goes back");
      assert(applied.index <= this.#log.of(group).end.index, "what is applied is in the log or in the snapshot");
    }
    await this.#rows.write(changes);
  }

  #trim(group: GroupId, index: number): void {
    assert(index <= this.#appliedOf(group).index, "the log is never trimmed beyond what is applied");
    this.#log.of(group).trim(index);
  }

  async openSnapshot(group: GroupId): Promise<SnapshotReader> {
    // A group that does not exist is not an error of the disk, so it must not stop the storage.
    const opened = await this.#enter(this.#rowLane, "opening a snapshot", () =>
      this.#rows.openSnapshot(group, this.#snapshotLimit).then(
        (reader) => ({ reader }),
        (error: unknown) => ({ error }),
      ),
    );
    if ("error" in opened) throw opened.error;
    return opened.reader;
  }

  stageSnapshot(group: GroupId, token: string, rows: Iterable<Row>, first: boolean): Promise<void> {
    return this.#enter(this.#rowLane, "staging a snapshot", () => this.#rows.stage(group, token, rows, first));
  }

  gather(): Promise<void> {
    return this.#rows.gatherer.gather();
  }

  openPacked(group: GroupId, bytes: Buffer, checksum?: number): PackedRows {
    return receivedPage(group, bytes, checksum);
  }

  status(): StorageStatus {
    const path = join(this.directory, databaseName);
    const [writeP50Ms = 0, writeP99Ms = 0] = this.#latency.quantiles(0.5, 0.99);
    return {
      databaseBytes: sizeOf(path) + this.#rows.fileBytes,
      walBytes: sizeOf(`${path}-wal`) + this.#log.bytes,
      writeP50Ms,
      writeP99Ms,
      writes: this.#latency.writes,
    };
  }

  close(): Promise<void> {
    this.#closing ??= this.#finish();
    return this.#closing;
  }

  async #finish(): Promise<void> {
    await this.#rows.settled();
    await this.#logLane.settled();
    await this.#rowLane.settled();
    const { failure } = this.#fate;
    if (failure instanceof UserError && failure.code !== "DATABASE_DAMAGED") abandoned.push(this);
    else await this.#rows.close();
    await this.#log.close();
    await this.#lock.release();
  }
}

/** Initialises a new database, or checks and upgrades an existing one. Returns its format. */
async function openDatabase(connection: Connection, directory: string, newestFormat: number): Promise<number> {
  // Works only for a database without tables, so it must come first.
  await connection.exec("PRAGMA auto_vacuum = INCREMENTAL");
  await makeDurable(connection, journalBytes);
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
