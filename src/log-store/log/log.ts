/**
 * The log of a node, in files beside the database: the identity of the node, and the term, vote and entries of every
 * group. Each write is one record, one system call and one fsync, independent of the database.
 *
 * The log consists of segments. Each begins with the data that must survive the deletion of older segments, so these
 * can be deleted when their entries are trimmed. Each start of the node begins a new segment, so no record is ever
 * written after a torn one.
 */

import { statSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";

import { InvariantViolation } from "../../base/assert.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";
import { damaged } from "../disk/disk-error.ts";
import { HighWaterMark } from "../disk/high-water-mark.ts";
import { GroupLog, type ReadRecord, type RecordPosition } from "./group-log.ts";
import { findRecords, readRecord, segmentName, type PlacedRecord } from "./log-reader.ts";
import type { LogPart, LogRecord } from "./log-record.ts";
import { LogSegment } from "./log-segment.ts";
import type { StoredIdentity } from "../storage.ts";
import { writeAgain } from "../disk/write-again.ts";

/** A segment that reaches this size is followed by a new one. */
const segmentBytes = 16 * 1024 * 1024;
/**
 * Older entries are copied to the current segment. Otherwise a group without new entries would keep the segments of all
 * other groups.
 */
const mostSegments = 8;

/** Returns whether the database contains the snapshot that the record `sequence` installs. */
export type IsInstalled = (group: GroupId, sequence: number) => boolean;

export class Log {
  readonly groups = new Map<GroupId, GroupLog>();
  identity: StoredIdentity | undefined;
  /** Number of the last record. */
  sequence = 0;
  readonly #directory: string;
  readonly #highWaterMark: HighWaterMark;
  #sum = 0;
  /** The segment that is being written; undefined until the log is open. */
  #current: LogSegment | undefined;
  /** Number of the last segment that has a first record. */
  #latest = 0;
  /** Segments that still exist, oldest first, up to the last one with a record. */
  #older: number[] = [];
  /** The next segment, which is prepared while the current one is being written. */
  #next: LogSegment | undefined;
  #preparing: Promise<void> | undefined;
  #failure: unknown;

  private constructor(directory: string, highWaterMark: HighWaterMark) {
    this.#directory = directory;
    this.#highWaterMark = highWaterMark;
  }

  /** Reads the log in `directory`/log and begins a new segment. Throws `DATABASE_DAMAGED` if the log is not intact. */
  static async open(directory: string, isInstalled: IsInstalled): Promise<Log> {
    const highWaterMark = await HighWaterMark.open(directory);
    const log = new Log(join(directory, "log"), highWaterMark);
    try {
      await mkdir(log.#directory, { recursive: true, mode: 0o700 });
      await log.#read(directory, isInstalled);
      await highWaterMark.begin(log.sequence);
      await log.#enter(await log.#begin(log.#latest + 1), { parts: [] });
      return log;
    } catch (error) {
      await log.close();
      throw error;
    }
  }

  async #read(directory: string, isInstalled: IsInstalled): Promise<void> {
    const { records, segments } = await findRecords(directory, this.#directory);
    const last = records.at(-1);
    if (last?.record.parts.some(({ group, installs }) => installs === true && !isInstalled(group, last.sequence)))
      records.pop();
    for (const { record, segment, at } of records) {
      try {
        this.#apply(record, { segment, at });
      } catch (error) {
        if (!(error instanceof InvariantViolation)) throw error;
        throw damaged(directory, `segment ${segment} of the log`, error.message);
      }
    }
    const { sequence = 0, sum = 0, segment = 0 } = records.at(-1) ?? {};
    const acknowledged = await this.#highWaterMark.read();
    if (acknowledged === undefined && sequence > 0)
      throw damaged(directory, "the file mark", "it does not tell which write was acknowledged last");
    if ((acknowledged ?? 0) > sequence)
      throw damaged(
        directory,
        "the end of the log",
        `it reaches write ${sequence}, and write ${acknowledged} was acknowledged`,
      );
    await this.#secure(records);
    this.sequence = sequence;
    this.#sum = sum;
    this.#latest = segment;
    this.#older = segments.filter((number) => number < segment);
    if (segment > 0) this.#older.push(segment);
  }

  /**
   * Makes the records that were read durable. Only the last record of each segment may be missing on the disk: the
   * others were durable before the next one was written, and after a failed write the node stops and begins a new
   * segment at its next start.
   */
  async #secure(records: readonly PlacedRecord[]): Promise<void> {
    const last = records.filter(({ segment }, at) => records[at + 1]?.segment !== segment);
    for (const { segment, at, stored } of last)
      await writeAgain(join(this.#directory, segmentName(segment)), at, stored);
  }

  #apply({ identity, parts }: LogRecord, position: RecordPosition): void {
    if (identity !== undefined) this.identity = identity;
    for (const part of parts) this.of(part.group).apply(part, position);
  }

  readonly #recordAt = ({ segment, at }: RecordPosition): ReadRecord => {
    const record = readRecord(join(this.#directory, segmentName(segment)), at);
    if (record === undefined)
      throw damaged(dirname(this.#directory), `segment ${segment} of the log`, `the record at ${at} is gone`);
    return record;
  };

  /** Returns the log of a group; an empty log for a new group. */
  of(group: GroupId): GroupLog {
    let log = this.groups.get(group);
    if (log === undefined) this.groups.set(group, (log = new GroupLog(group, this.#recordAt)));
    return log;
  }

  /**
   * Appends a record, which is durable when the promise resolves. Calls must not overlap. Throws `InvariantViolation`
   * before anything is written if the record violates an invariant.
   */
  async append(record: LogRecord): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    await this.#writeNext({ ...record, parts: record.parts.map((part) => this.of(part.group).toWrite(part)) });
    for (const { group } of record.parts) this.of(group).written();
  }

  async #writeNext(record: LogRecord): Promise<void> {
    const current = this.#current;
    const next = this.#next;
    if (next !== undefined) {
      this.#next = undefined;
      this.#preparing = undefined;
      await current?.close();
      return await this.#enter(next, record);
    }
    if (current !== undefined && current.bytes >= segmentBytes) this.#preparing ??= this.#prepare();
    await this.#write(record);
  }

  /** Continues in a new segment, whose first record is `record`. */
  async #enter(segment: LogSegment, record: LogRecord): Promise<void> {
    this.#current = segment;
    const { number } = segment;
    const heads = [...this.groups.values()].flatMap((log): readonly LogPart[] => {
      const isFar = (log.oldestSegment ?? number) <= number - mostSegments;
      return [log.head(), ...(isFar ? log.copy() : [])];
    });
    await this.#write({
      segment: number,
      ...(this.identity === undefined ? {} : { identity: this.identity }),
      ...record,
      parts: [...heads, ...record.parts],
    });
    this.#latest = number;
    this.#older.push(number);
    // Until the database contains the snapshot, the data that it replaces is still needed.
    if (!record.parts.some((part) => part.installs)) await this.#retire();
  }

  async #write(record: LogRecord): Promise<void> {
    const current = this.#current;
    if (current === undefined) throw new InvariantViolation("a log is written when it is open");
    this.#apply(record, { segment: current.number, at: current.bytes });
    this.#sum = await current.append(record, this.sequence + 1, this.#sum);
    this.sequence += 1;
  }

  async #prepare(): Promise<void> {
    try {
      this.#next = await this.#begin(this.#latest + 1);
    } catch (error) {
      this.#failure = error;
    }
  }

  /**
   * Creates a segment. It reuses the file of an obsolete one if possible: overwriting is twice as fast as appending.
   */
  async #begin(number: number): Promise<LogSegment> {
    const path = join(this.#directory, segmentName(number));
    const [oldest] = this.#older;
    if (oldest !== undefined && oldest < this.#oldestNeeded()) {
      await rename(join(this.#directory, segmentName(oldest)), path);
      this.#older.shift();
    }
    const segment = await LogSegment.begin(path, number);
    await syncDirectory(this.#directory);
    return segment;
  }

  #oldestNeeded(): number {
    return Math.min(this.#latest, ...[...this.groups.values()].map((log) => log.oldestSegment ?? Infinity));
  }

  /** Deletes obsolete segments, oldest first. One of them is kept, so that its file can be used again. */
  async #retire(): Promise<void> {
    const needed = this.#oldestNeeded();
    while ((this.#older[1] ?? Infinity) < needed)
      await rm(join(this.#directory, segmentName(this.#older.shift() ?? 0)), { force: true });
  }

  /** Notes that the last record was acknowledged. The high-water mark follows soon. */
  acknowledge(): void {
    this.#highWaterMark.keepUpSoon(this.sequence, (error) => (this.#failure ??= error));
  }

  /** Writes the high-water mark for the last acknowledged record at once. */
  writeHighWaterMark(): void {
    this.#highWaterMark.keepUp();
  }

  /** Size of all files of the log. */
  get bytes(): number {
    return this.#older.reduce(
      (sum, number) =>
        sum + (statSync(join(this.#directory, segmentName(number)), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
  }

  async close(): Promise<void> {
    await this.#highWaterMark.close();
    await this.#preparing;
    await this.#next?.close();
    await this.#current?.close();
  }
}
