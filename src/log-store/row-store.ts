/**
 * Stores the rows of all groups. A restart reads a file much faster than SQLite, but a file cannot be changed in place.
 * So most rows of a large group are in an immutable file, and the database has the changes since, including deletions.
 *
 * `write` commits the changed rows of a group, its applied index and the reference to its file in one transaction. A
 * new file comes from the `Gatherer` or from a staged snapshot. It takes effect with the transaction that refers to it,
 * and the former file is deleted only afterwards.
 *
 * A crash therefore leaves the rows of exactly one applied index for each group, and perhaps a file to which nothing
 * refers. The caller must not overlap calls; only snapshots are read, and rows moved to files, at the same time.
 */

import { assert } from "../base/assert.ts";
import type { GroupId } from "../core/raft/message.ts";
import { Checkpointer } from "./checkpoint.ts";
import type { Connection } from "./disk/connection.ts";
import { Gatherer } from "./gatherer.ts";
import type { Lane } from "./lane.ts";
import { loadRows, type LoadedRows } from "./load.ts";
import type { StoredState } from "./rows/record.ts";
import type { RowFile } from "./rows/row-file.ts";
import type { RowFiles } from "./rows/row-files.ts";
import { type SnapshotLimit, SqliteSnapshotReader } from "./snapshot-reader.ts";
import { StagedRows } from "./rows/staged-rows.ts";
import type { Row, RowsToWrite, OnRows } from "./storage.ts";
import { RowWriter, type RowsWrite } from "./writer.ts";

const nothing: StoredState = {
  applied: { index: 0, term: 0, configuration: { voters: [], learners: [] }, configurationIndex: 0 },
  sequence: 0,
  file: null,
};

/** A larger snapshot goes to a file. Inserting its rows would take longer, and writers may wait for a new shard. */
const stagedFileBytes = 256 * 1024;

export interface RowsChange extends Omit<StoredState, "file"> {
  readonly group: GroupId;
  readonly rows: RowsToWrite;
  /**
   * Delete all rows of the group first. The rows that were staged with this token replace them; none if it is empty.
   */
  readonly replaces?: string;
}

export interface RowStoreParts {
  readonly directory: string;
  /** Path of the database, and two connections to it: one for writes, one for background work. */
  readonly database: string;
  readonly connection: Connection;
  readonly background: Connection;
  readonly files: RowFiles;
  readonly states: ReadonlyMap<GroupId, StoredState>;
  /** Queue for all jobs that must not overlap. */
  readonly lane: Lane;
  /** Smallest size of rows for which a file is created. */
  readonly fileBytes: number;
  readonly gathersWhenAsked: boolean;
}

export class RowStore {
  readonly gatherer: Gatherer;
  readonly #parts: RowStoreParts;
  readonly #writer: RowWriter;
  readonly #checkpointer: Checkpointer;
  readonly #readers = new Set<SqliteSnapshotReader>();
  readonly #staged = new Map<GroupId, StagedRows>();
  readonly #states: Map<GroupId, StoredState>;
  /** Generation of the rows that are being written. */
  #generation: number;
  #wasLoaded = false;

  constructor(parts: RowStoreParts) {
    this.#parts = parts;
    this.#states = new Map(parts.states);
    this.#generation = Math.max(0, ...[...this.#states.values()].map(({ file }) => file?.generation ?? 0)) + 1;
    this.#writer = new RowWriter(parts.connection);
    this.#checkpointer = new Checkpointer(parts.database, parts.background, (job) =>
      parts.lane.run("a checkpoint", job),
    );
    this.gatherer = new Gatherer({ ...parts, store: this });
  }

  of(group: GroupId): StoredState {
    return this.#states.get(group) ?? nothing;
  }

  /** The first call also checks the structure of the database. Later, the background connection has other work. */
  load(onRows?: OnRows, only?: GroupId): Promise<ReadonlyMap<GroupId, LoadedRows>> {
    const { connection, background, directory, files } = this.#parts;
    const checking = only === undefined || !this.#wasLoaded ? background : null;
    this.#wasLoaded = true;
    return loadRows(connection, checking, directory, files, onRows, only);
  }

  /** Writes all changes in one transaction. They are durable when the promise resolves. */
  async write(changes: readonly RowsChange[]): Promise<void> {
    const writes: RowsWrite[] = [];
    for (const change of changes) writes.push(await this.#toWrite(change));
    const { bytes, rows } = await this.#writer.write(writes);
    for (const write of writes) await this.#note(write);
    this.#checkpointer.wrote(bytes, rows);
    this.gatherer.wrote(bytes);
  }

  async #toWrite({ replaces, ...change }: RowsChange): Promise<RowsWrite> {
    const { group, rows } = change;
    if (replaces === undefined) {
      const { file } = this.of(group);
      return {
        ...change,
        rows: this.gatherer.recordingNames(group, rows),
        file,
        replaces: false,
        generation: this.#generation,
        hides: file !== null || this.gatherer.isAbout(group),
      };
    }
    const staged = replaces === "" ? undefined : this.#staged.get(group);
    const { file, rows: others } = (await staged?.finish(this.#generation)) ?? { file: null, rows: [] };
    this.#staged.delete(group);
    this.gatherer.forget(group);
    this.#generation += 1;
    return {
      ...change,
      file,
      rows: [...others, ...rows],
      replaces: true,
      generation: this.#generation,
      hides: file !== null,
    };
  }

  /** Updates the state of a group after a durable write, and deletes its former file. */
  async #note({ group, applied, sequence, file }: RowsWrite): Promise<void> {
    const former = this.of(group).file;
    this.#states.set(group, { applied, sequence, file });
    if (former !== null && former.number !== file?.number) await this.#parts.files.remove(former);
  }

  /** Opens the present rows for copying to a file. Returns their generation; later writes belong to the next one. */
  async openToGather(group: GroupId): Promise<{ readonly reader: SqliteSnapshotReader; readonly generation: number }> {
    const reader = await this.openSnapshot(group, null);
    return { reader, generation: this.#generation++ };
  }

  /** Replaces the file of the group by `file`. */
  async exchange(group: GroupId, file: RowFile): Promise<void> {
    const write = {
      ...this.of(group),
      file,
      group,
      rows: [],
      replaces: false,
      generation: this.#generation,
      hides: true,
    };
    await this.#writer.write([write]);
    await this.#note(write);
  }

  async openSnapshot(group: GroupId, limit: SnapshotLimit | null): Promise<SqliteSnapshotReader> {
    const { database, directory, files } = this.#parts;
    const reader: SqliteSnapshotReader = await SqliteSnapshotReader.open({
      database,
      directory,
      files,
      group,
      limit,
      onClose: () => this.#readers.delete(reader),
    });
    this.#readers.add(reader);
    return reader;
  }

  isStaged(group: GroupId, token: string): boolean {
    return this.#staged.get(group)?.token === token;
  }

  async stage(group: GroupId, token: string, rows: Iterable<Row>, first: boolean): Promise<void> {
    assert(first || this.isStaged(group, token), "the pages of a snapshot follow its first page");
    let staged = this.#staged.get(group);
    if (first || staged === undefined) {
      await staged?.abandon();
      staged = new StagedRows(token, this.#parts.files, Math.min(this.#parts.fileBytes, stagedFileBytes));
      this.#staged.set(group, staged);
    }
    await staged.add(group, rows);
  }

  get fileBytes(): number {
    return [...this.#states.values()].reduce((sum, { file }) => sum + (file?.bytes ?? 0), 0);
  }

  /** Ends all background work. */
  async settled(): Promise<void> {
    await this.gatherer.stop();
    for (const reader of this.#readers) await reader.close();
    await this.#checkpointer.settled();
  }

  /** Closes the database. Call it when no job is running. */
  async close(): Promise<void> {
    for (const staged of this.#staged.values()) await staged.abandon();
    await this.#parts.background.close();
    await this.#parts.connection.close();
    await this.#checkpointer.close();
  }
}
