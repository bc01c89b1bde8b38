/**
 * A disk that uses the real storage on real files. Virtual time stands still while SQLite works, so that a run still
 * depends only on its seed. A crash leaves the files as after a power failure: everything that was synced, and any part
 * of the transaction in progress, which was not yet synced.
 */

import { UserError } from "../../base/errors.ts";
import type { LoadedRows } from "../../log-store/load.ts";
import { openSqliteStorage, type SqliteStorage } from "../../log-store/sqlite.ts";
import type { GroupWrite, Row, Storage, StoredGroup } from "../../log-store/storage.ts";
import type { Chance } from "../world/chance.ts";
import { flipBit, readDiskFiles, tornFiles, writeDiskFiles, type DiskFiles } from "./disk-files.ts";
import type { FoundOnDisk, NodeDisk, WriteFate } from "./node-disk.ts";
import { groupName } from "../world/world.ts";

const snapshotPageBytes = 1024 * 1024;
/** So small that every snapshot becomes a file, and rows are often merged into new files. */
const fileBytes = 1024;
const writesToGather = 16;

export interface SqlDiskOptions {
  readonly directory: string;
  readonly chance: Chance;
  /** Runs a job before virtual time continues, after all earlier jobs. */
  readonly wait: (job: () => Promise<void>) => void;
}

export class SqlDisk implements NodeDisk {
  #writes = 0;
  readonly #options: SqlDiskOptions;
  #storage: SqliteStorage | null = null;
  /** A write that ended in an error. The crash that follows decides what remains of it. */
  #failed: { readonly write: GroupWrite; readonly fate: WriteFate } | null = null;

  constructor(options: SqlDiskOptions) {
    this.#options = options;
  }

  load(then: (found: FoundOnDisk) => void): void {
    this.#options.wait(async () => then(await this.#load()));
  }

  async #load(): Promise<FoundOnDisk> {
    try {
      this.#storage = await openSqliteStorage({
        directory: this.#options.directory,
        fileBytes,
        gathersWhenAsked: true,
      });
      const groups: readonly StoredGroup[] = await this.#storage.load();
      return { kind: "found", stored: groups.find(({ group }) => group === groupName) };
    } catch (error) {
      if (!(error instanceof UserError) || error.code !== "DATABASE_DAMAGED") throw error;
      await this.#closeStorage();
      return { kind: "damaged", what: error.message.replaceAll(this.#options.directory, "its directory") };
    }
  }

  async #closeStorage(): Promise<void> {
    await this.#storage?.close();
    this.#storage = null;
  }

  commit(write: GroupWrite, then: () => void): void {
    this.#options.wait(async () => {
      await this.#storage?.write([write]);
      this.#writes += 1;
      if (this.#writes % writesToGather === 0) await this.#storage?.gather();
      then();
    });
  }

  fail(write: GroupWrite, fate: WriteFate): void {
    this.#failed = { write, fate };
  }

  crash(writes: readonly GroupWrite[], fate: WriteFate): void {
    const last = this.#failed !== null ? { writes: [this.#failed.write], fate: this.#failed.fate } : { writes, fate };
    this.#failed = null;
    this.#options.wait(async () => {
      if (this.#storage === null) return;
      const files = await this.#filesAfterCrash(this.#storage, last.writes, last.fate);
      // Closing the storage would clean up, which a crash does not do, so the files are read before.
      await this.#closeStorage();
      await writeDiskFiles(this.#options.directory, files);
    });
  }

  /**
   * Returns the files as the crash leaves them. A write in progress was not acknowledged, so the high-water mark of the
   * log does not include it.
   */
  async #filesAfterCrash(storage: Storage, writes: readonly GroupWrite[], fate: WriteFate): Promise<DiskFiles> {
    const { directory, chance } = this.#options;
    await storage.identity();
    const before = await readDiskFiles(directory);
    if (writes.length === 0 || fate === "lost") return before;
    for (const write of writes) await storage.write([write]);
    if (fate === "kept") this.#writes += writes.length;
    const after = await readDiskFiles(directory);
    const files = new Map(
      fate === "torn"
        ? tornFiles(
            before,
            after,
            writes.every((write) => write.replace === true),
            chance,
          )
        : after,
    );
    return files.set("mark", before.get("mark") ?? Buffer.alloc(0));
  }

  readSnapshot(then: (snapshot: LoadedRows | undefined) => void): void {
    this.#options.wait(async () => then(await this.#snapshot()));
  }

  async #snapshot(): Promise<LoadedRows | undefined> {
    try {
      const reader = await this.#storage?.openSnapshot(groupName);
      if (reader === undefined) return undefined;
      const rows: Row[] = [];
      for (
        let page = await reader.next(snapshotPageBytes);
        page.length > 0;
        page = await reader.next(snapshotPageBytes)
      )
        rows.push(...page);
      await reader.close();
      return { applied: reader.applied, rows };
    } catch (error) {
      if (error instanceof UserError && (error.code === "NOT_FOUND" || error.code === "DATABASE_DAMAGED"))
        return undefined;
      throw error;
    }
  }

  stage(token: string, rows: readonly Row[], then: () => void): void {
    this.#options.wait(async () => {
      await this.#storage?.stageSnapshot(groupName, token, rows, true);
      then();
    });
  }

  flipBit(lot: number): void {
    const { directory } = this.#options;
    this.#options.wait(async () => await writeDiskFiles(directory, flipBit(await readDiskFiles(directory), lot)));
  }

  wipe(): void {
    this.#options.wait(async () => {
      await this.#closeStorage();
      await writeDiskFiles(this.#options.directory, new Map());
    });
  }

  async close(): Promise<void> {
    await this.#closeStorage();
  }
}
