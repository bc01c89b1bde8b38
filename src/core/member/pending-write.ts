/**
 * Collects what one group has to write until the disk is free.
 *
 * A write for each step would cost an `fsync` for each. So all changes of term, vote and log that arrive during one
 * write are merged into the next. The changed rows of the state are written separately and later: the log already makes
 * their entries durable, and a row that changes often is then written once.
 *
 * Two rules keep the log and the rows consistent:
 *
 * - A write of rows starts only after the log entries that they depend on were passed to the storage.
 * - The rows of a snapshot are part of the write that replaces the log, so both become durable together.
 *
 * A crash loses what is collected here. This node has not acknowledged these entries as durable, and it computes the
 * rows again from the log.
 */

import { assert } from "../../base/assert.ts";
import type { Entry } from "../../base/entry.ts";
import type { RowChange } from "../state-machine/tables/row-change.ts";
import type { PersistEffect } from "../raft/event.ts";
import type { AppliedState, GroupWrite, HardState } from "../../log-store/storage.ts";
import { ChangedRows } from "./changed-rows.ts";

/** A write that was passed to the storage, with what becomes durable by it. */
export interface StartedWrite {
  readonly write: GroupWrite;
  /** The write completes the persist effects up to this sequence number; null: none. */
  readonly sequence: number | null;
  /** The write contains rows up to this index; null: no rows. */
  readonly rowsIndex: number | null;
  readonly startedMs: number;
}

/**
 * Limits for the delay of rows. Rows wait so that a key that changes often is written once for thousands of changes.
 * Until then their entries stay in the log, and a restart applies them again, so their size is limited.
 */
export interface RowDelayLimits {
  /** Write the rows when this many wait. */
  readonly maxRows: number;
  /** Delay of the rows. If writing them takes much time, the delay grows to at most twenty times this value. */
  readonly maxDelayMs: number;
  /** Write the rows when the log has grown by this many bytes. Default: 64 MiB. */
  readonly maxBytes?: number;
}

/** Share of the time that may be spent on writing rows. The remaining processor and disk time is for the log. */
const shareOfRows = 0.03;
const longestDelay = 20;
const defaultMostBytes = 64 * 1024 * 1024;

export class PendingWrite {
  readonly #group: string;
  readonly #delayLimits: RowDelayLimits;
  #sequence: number | null = null;
  #hardState: HardState | null = null;
  #truncateFrom: number | null = null;
  #entries: Entry[] = [];
  #replace: string | null = null;
  #trimTo: number | null = null;
  #rows = new ChangedRows();
  /** Size of the log entries since rows were last written. */
  #logBytes = 0;
  #rowsSinceMs = Infinity;
  #rowDelayMs: number;
  #writesRows = false;

  constructor(group: string, delayLimits: RowDelayLimits) {
    this.#group = group;
    this.#delayLimits = delayLimits;
    this.#rowDelayMs = delayLimits.maxDelayMs;
  }

  /** Adds a persist effect. `stagedSnapshot` is the token of the staged rows if the effect installs a snapshot. */
  addPersist(effect: PersistEffect, stagedSnapshot: string | null): void {
    this.#sequence = effect.sequence;
    if (effect.hardState !== null) this.#hardState = effect.hardState;
    if (effect.snapshot !== null) {
      this.#replace = stagedSnapshot ?? "";
      this.#entries = [];
      this.#truncateFrom = null;
      this.#resetRows();
      this.#trimTo = null;
    }
    if (effect.truncateFrom !== null) this.#truncate(effect.truncateFrom);
    for (const entry of effect.entries) {
      this.#entries.push(entry);
      this.#logBytes += entry.size;
    }
  }

  /**
   * Removes entries from index `from` on. Entries that were not passed to the storage are dropped; older ones must be
   * truncated on disk.
   */
  #truncate(from: number): void {
    const first = this.#entries[0]?.index ?? Infinity;
    this.#entries = this.#entries.filter((entry) => entry.index < from);
    if (from < first) this.#truncateFrom = Math.min(this.#truncateFrom ?? from, from);
  }

  addRows(changes: readonly RowChange[], nowMs: number): void {
    for (const change of changes) this.#rows.add(change);
    if (this.#rowsSinceMs === Infinity) this.#rowsSinceMs = nowMs;
  }

  /** Writes the rows without delay, because a caller waits for them. */
  writeRowsNow(): void {
    this.#rowDelayMs = 0;
  }

  /** Allows the storage to remove entries up to `index`. */
  addTrim(index: number): void {
    this.#trimTo = Math.max(this.#trimTo ?? 0, index);
  }

  /** True while rows are being written. This also needs processor time of the main thread. */
  get writesRows(): boolean {
    return this.#writesRows;
  }

  /** True when there is something to write to the log. */
  get isDue(): boolean {
    return this.#sequence !== null;
  }

  /** True when the next write of the log includes the rows of a snapshot. */
  get replacesRows(): boolean {
    return this.#replace !== null;
  }

  /**
   * True when rows should be written. False while a write of rows is in progress, and while changes of the log have not
   * been passed to the storage, because the rows may depend on them.
   */
  areRowsDue(nowMs: number): boolean {
    return !this.#writesRows && !this.isDue && this.#rowsDue(nowMs);
  }

  /** When the rows that wait become due; Infinity if none wait, or while others are being written. */
  get rowsDueMs(): number {
    return this.#writesRows ? Infinity : this.#rowsSinceMs + this.#rowDelayMs;
  }

  #rowsDue(nowMs: number): boolean {
    const { maxRows, maxBytes = defaultMostBytes } = this.#delayLimits;
    return nowMs - this.#rowsSinceMs >= this.#rowDelayMs || this.#logBytes >= maxBytes || this.#rows.size >= maxRows;
  }

  /** Returns the changed rows with their current values, and starts a new set. */
  #closeRows(): ChangedRows {
    const rows = this.#rows.close();
    this.#resetRows();
    return rows;
  }

  #resetRows(): void {
    this.#rows = new ChangedRows();
    this.#logBytes = 0;
    this.#rowsSinceMs = Infinity;
  }

  /**
   * Starts a write of all that must be written to the log. `applied` belongs to the rows of a snapshot: it must be
   * given exactly when `replacesRows` is true.
   */
  startWrite(applied: AppliedState | null, nowMs: number): StartedWrite {
    assert(
      (applied !== null) === this.replacesRows,
      "what is applied goes with the rows of a snapshot, and only with them",
    );
    // Entries after the snapshot may have been applied already. The log on disk then begins after them.
    const entries = applied === null ? this.#entries : this.#entries.filter((entry) => entry.index > applied.index);
    const write: { -readonly [Field in keyof GroupWrite]: GroupWrite[Field] } = { group: this.#group };
    if (entries.length > 0) write.entries = entries;
    if (this.#replace !== null && applied !== null) {
      write.replace = true;
      write.stagedSnapshot = this.#replace;
      write.rows = this.#closeRows();
      write.applied = applied;
    }
    if (this.#truncateFrom !== null) write.truncateFrom = this.#truncateFrom;
    if (this.#hardState !== null) write.hardState = this.#hardState;
    if (this.#trimTo !== null) write.trimTo = this.#trimTo;
    const started = { write, sequence: this.#sequence, rowsIndex: applied?.index ?? null, startedMs: nowMs };
    this.#sequence = null;
    this.#hardState = null;
    this.#truncateFrom = null;
    this.#entries = [];
    this.#replace = null;
    this.#trimTo = null;
    return started;
  }

  /** Starts a write of the changed rows. Call it only when `areRowsDue` returns true. */
  startRows(applied: AppliedState, nowMs: number): StartedWrite {
    this.#writesRows = true;
    return {
      write: { group: this.#group, rows: this.#closeRows(), applied },
      sequence: null,
      rowsIndex: applied.index,
      startedMs: nowMs,
    };
  }

  /** Notes that a write is durable, and computes the delay until the next write of rows. */
  written({ sequence, rowsIndex, startedMs }: StartedWrite, nowMs: number): void {
    if (sequence !== null || rowsIndex === null) return;
    this.#writesRows = false;
    const { maxDelayMs } = this.#delayLimits;
    const restMs = (nowMs - startedMs) * (1 / shareOfRows - 1);
    this.#rowDelayMs = Math.min(Math.max(restMs, maxDelayMs), maxDelayMs * longestDelay);
  }
}
