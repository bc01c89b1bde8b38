/** The storage of a node before and after kill -9, and copies of it for tests that damage them. */

import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";

import { UserError } from "../../../src/base/errors.ts";
import { decodeRecord } from "../../../src/log-store/log/log-record.ts";
import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import { comparableGroups } from "../../conformance/storage/naive-storage.ts";
import { loopWrite } from "./loop-write.ts";

/** The latest segment of the log, relative to a directory. */
export const segment = join("log", "0000000001.log");

/** Damage does not depend on the disk, and in memory the tests need no time for each fsync. */
const parent = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();

export class DamagedCopies {
  readonly root = mkdtempSync(join(parent, "blixard-damage-"));
  readonly clean = join(this.root, "clean");
  /** The files after kill -9, when the newest rows are still in the write-ahead log of the database. */
  readonly crashed = join(this.root, "crashed");
  /** The end of the last record in the segment. */
  segmentEnd = 0;
  /** The bytes of the segment that belong to records. The bytes up to the next sector are zeros. */
  readonly covered = new Set<number>();
  /** The mark before the last write was acknowledged. */
  markBefore = Buffer.alloc(0);
  /** What the undamaged files contain. */
  expected: unknown;
  #copies = 0;

  static async make(): Promise<DamagedCopies> {
    const copies = new DamagedCopies();
    await copies.#fill();
    return copies;
  }

  async #fill(): Promise<void> {
    const { clean, crashed } = this;
    const storage = await openSqliteStorage({ directory: clean });
    await storage.setIdentity({ nodeId: "n-1", name: "n1", clusterId: "c-1", incarnation: 1 });
    for (let n = 1; n <= 60; n += 1) {
      await storage.write([loopWrite(n), { ...loopWrite(n), group: "h" }]);
      // This call waits until the writes in progress have ended.
      await storage.identity();
    }
    this.markBefore = readFileSync(join(clean, "mark"));
    // The last write affects only the log, like nearly all writes.
    const { rows: _rows, applied: _applied, ...last } = loopWrite(61);
    await storage.write([last, { ...last, group: "h" }]);
    await storage.identity();
    cpSync(clean, crashed, { recursive: true, filter: (path) => !path.endsWith("-shm") });
    await storage.close();
    const bytes = readFileSync(join(crashed, segment));
    for (
      let at = 0, record = decodeRecord(bytes, 0);
      record !== undefined;
      at = record.end, record = decodeRecord(bytes, at)
    ) {
      this.segmentEnd = bytes.subarray(0, record.end).findLastIndex((byte) => byte !== 0) + 1;
      for (let byte = at; byte < this.segmentEnd; byte += 1) this.covered.add(byte);
    }
    this.expected = await read(clean);
    expect(await this.readAfter(crashed, () => undefined)).toEqual(this.expected);
  }

  copyOf(directory: string): string {
    const copy = join(this.root, `copy-${(this.#copies += 1)}`);
    cpSync(directory, copy, { recursive: true, filter: (path) => !/-shm$|lock\.pid$|reserve$/.test(path) });
    // Filling the reserve of 4 MiB would be a quarter of the work at each start, and the tests start hundreds of times.
    writeFileSync(join(copy, "reserve"), "");
    return copy;
  }

  /** Damages a copy of `from` and reads it. Returns the error code, or the data. */
  async readAfter(from: string, damage: (directory: string) => void | Promise<void>): Promise<unknown> {
    const copy = this.copyOf(from);
    try {
      await damage(copy);
      return await read(copy);
    } catch (error) {
      if (error instanceof UserError) return error.code;
      throw error;
    } finally {
      rmSync(copy, { recursive: true });
    }
  }

  /** Expects that the damage was detected or had no effect. */
  classify(outcome: unknown): "noticed" | "harmless" {
    if (typeof outcome === "string") expect(refusals).toContain(outcome);
    else expect(outcome).toEqual(this.expected);
    return typeof outcome === "string" ? "noticed" : "harmless";
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}

const refusals = ["DATABASE_DAMAGED", "DATA_DIR_FOREIGN", "DISK_FAILED"];

/** Returns identity and groups as a starting node reads them. */
export async function read(directory: string): Promise<unknown> {
  const storage = await openSqliteStorage({ directory });
  try {
    const identity = await storage.identity();
    return { identity, groups: comparableGroups(await storage.load()) };
  } finally {
    await storage.close();
  }
}

export function flip(path: string, bit: number): void {
  const bytes = readFileSync(path);
  const at = Math.floor(bit / 8) % bytes.length;
  bytes[at] = (bytes[at] ?? 0) ^ (1 << (bit % 8));
  writeFileSync(path, bytes);
}
