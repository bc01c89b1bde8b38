/**
 * The high-water mark: a small file beside the log with the number of the last acknowledged record.
 *
 * After a restart, a last record with a wrong checksum is ignored, because a power failure may have interrupted its
 * write. But damage on the disk looks the same there, and ignoring that record would lose an acknowledged vote or
 * entry. The mark distinguishes the two cases: it is written after the write of the record has returned, so a log that
 * ends before its mark is damaged.
 *
 * The mark needs no fsync, because an outdated mark is harmless: it only detects less. After a power failure it may be
 * as old as the write-back interval of the kernel, and the records after it are then not protected until the node has
 * started again. After a kill, the last milliseconds may be missing.
 *
 * The file has two slots that are written in turn, each in its own sector and with a checksum. If one is damaged, the
 * other remains.
 */

import { writeSync } from "node:fs";
import { open, type FileHandle } from "node:fs/promises";
import { join } from "node:path";

import { ignore, tryOr } from "../../base/os/expected-errors.ts";
import { syncDirectory } from "../../base/os/own-directory.ts";
import { recordChecksum } from "./checksum.ts";
import { touchPrivate } from "./directory.ts";

/** How long an acknowledged record may be the last one without a mark. */
const soonMs = 5;
const slotBytes = 4096;
const slots = 2;
const fieldBytes = 16;

/** Format of a slot: sequence number as 16 decimal digits, then the checksum as eight hexadecimal digits. */
function slotOf(sequence: number): Buffer {
  const number = String(sequence).padStart(fieldBytes, "0");
  return Buffer.from(`${number} ${recordChecksum("mark", number).toString(16).padStart(8, "0")}\n`, "latin1");
}

function sequenceIn(slot: Buffer): number | undefined {
  const text = slot.toString("latin1", 0, fieldBytes);
  const sequence = /^\d+$/.test(text) ? Number(text) : undefined;
  return sequence !== undefined && slotOf(sequence).equals(slot.subarray(0, slotOf(sequence).length))
    ? sequence
    : undefined;
}

export class HighWaterMark {
  readonly #file: FileHandle;
  readonly #directory: string;
  #written = 0;
  #wanted = 0;
  #slot = 0;
  #timer: NodeJS.Timeout | undefined;

  private constructor(file: FileHandle, directory: string) {
    this.#file = file;
    this.#directory = directory;
  }

  static async open(directory: string): Promise<HighWaterMark> {
    const path = join(directory, "mark");
    await touchPrivate(directory, path);
    return new HighWaterMark(await open(path, "r+"), directory);
  }

  /** Returns the highest valid sequence number in the slots, or undefined if there is none. */
  async read(): Promise<number | undefined> {
    const bytes = Buffer.alloc(slots * slotBytes);
    const { bytesRead } = await this.#file.read(bytes, 0, bytes.length, 0);
    let highest: number | undefined;
    for (let at = 0; at < bytesRead; at += slotBytes) {
      const sequence = sequenceIn(bytes.subarray(at, at + slotBytes));
      if (sequence !== undefined) highest = Math.max(highest ?? 0, sequence);
    }
    return highest;
  }

  /** Writes the whole file and makes it durable, so that later marks need no additional disk space. */
  async begin(sequence: number): Promise<void> {
    const bytes = Buffer.alloc(slots * slotBytes);
    for (let at = 0; at < slots; at += 1) slotOf(sequence).copy(bytes, at * slotBytes);
    await this.#file.write(bytes, 0, bytes.length, 0);
    await this.#file.datasync();
    await syncDirectory(this.#directory);
    this.#written = sequence;
    this.#wanted = sequence;
  }

  /**
   * Schedules a mark for `sequence`, which is durable. The delay is safe because the next record protects this one as
   * well: no record is ever written after a torn one (`log-reader.ts`). So only the last of many records needs a mark.
   */
  keepUpSoon(sequence: number, failed: (error: unknown) => void): void {
    this.#wanted = sequence;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      try {
        this.keepUp();
      } catch (error) {
        failed(error);
      }
    }, soonMs).unref();
  }

  /**
   * Writes the last durable sequence number into the mark, without a sync. The write is synchronous, like that of trace
   * lines: a task in the thread pool costs more than writing 32 bytes.
   */
  keepUp(): void {
    if (this.#wanted === this.#written) return;
    const slot = slotOf(this.#wanted);
    // Alternate the slots, independent of the parity of the sequence number: some numbers are skipped, and the newest
    // slot must not be overwritten.
    this.#slot = (this.#slot + 1) % slots;
    writeSync(this.#file.fd, slot, 0, slot.length, this.#slot * slotBytes);
    this.#written = this.#wanted;
  }

  async close(): Promise<void> {
    clearTimeout(this.#timer);
    // Ignore the error: only the last acknowledged records lack a mark.
    tryOr(() => this.keepUp(), ignore("disk-full"));
    await this.#file.close();
  }
}
