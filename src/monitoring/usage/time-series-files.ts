/**
 * The time series of a worker, with one file for each. A series in use is in memory, and `save` writes its changes. So
 * the series stays complete while the disk is full, and a crash loses only what came after the last `save`.
 */

import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { SerialQueues } from "../../base/serial-queue.ts";
import { recover } from "../../base/os/expected-errors.ts";
import { withFile } from "../../base/os/open-file.ts";
import { draftSuffix, writeWhole } from "../../base/os/whole-file.ts";
import { TimeSeries } from "./time-series.ts";

/** An unused time series is evicted from memory after this many calls of `save`. */
const idleSaves = 3;

export class TimeSeriesFiles {
  readonly #directory: string;
  readonly #loaded = new Map<string, { readonly timeSeries: TimeSeries; unusedSaves: number }>();
  /** By the id of the time series. */
  readonly #queues = new SerialQueues<string>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns the ids of all time series. */
  async list(): Promise<readonly string[]> {
    const names = await readdir(this.#directory).catch(recover([], "ENOENT"));
    const ids = names.map((name) => (name.endsWith(draftSuffix) ? name.slice(0, -draftSuffix.length) : name));
    return [...new Set([...ids, ...this.#loaded.keys()])];
  }

  /** Reads or changes a time series. A missing or damaged file gives an empty one. */
  use<T>(id: string, work: (timeSeries: TimeSeries) => T): Promise<T> {
    return this.#queues.run(id, async () => work(await this.#load(id)));
  }

  /** Merges another worker's time series into the local one. Resolves when the result is durable. */
  receive(id: string, other: TimeSeries): Promise<void> {
    return this.#queues.run(id, async () => {
      const timeSeries = await this.#load(id);
      timeSeries.merge(other);
      timeSeries.noteUnwritten();
      await this.#write(id, timeSeries, true);
    });
  }

  /** Deletes a time series. If `send` is given, it gets the encoded series first, and must succeed. */
  remove(id: string, send?: (bytes: Buffer) => Promise<unknown>): Promise<void> {
    return this.#queues.run(id, async () => {
      if (send !== undefined) await send((await this.#load(id)).encode());
      this.#loaded.delete(id);
      for (const ending of ["", draftSuffix]) await rm(join(this.#directory, id + ending), { force: true });
    });
  }

  /**
   * Writes all changes, one file after the other, because the writes of the log need the same threads. Returns the
   * first error, or null. What has failed is written by a later call.
   */
  async save(): Promise<Error | null> {
    let failure: Error | null = null;
    for (const [id, entry] of Array.from(this.#loaded)) {
      const saveOne = async (): Promise<void> => {
        if (this.#loaded.get(id) !== entry) return;
        if (entry.timeSeries.hasChanges) await this.#write(id, entry.timeSeries, false);
        else if (++entry.unusedSaves >= idleSaves) this.#loaded.delete(id);
      };
      await this.#queues.run(id, saveOne).catch((error: Error) => (failure ??= error));
    }
    return failure;
  }

  async #load(id: string): Promise<TimeSeries> {
    let entry = this.#loaded.get(id);
    if (entry === undefined) {
      const bytes = await readFile(join(this.#directory, id)).catch(recover(null, "ENOENT"));
      entry = { timeSeries: (bytes && TimeSeries.decode(bytes)) ?? new TimeSeries(), unusedSaves: 0 };
      this.#loaded.set(id, entry);
    }
    entry.unusedSaves = 0;
    return entry.timeSeries;
  }

  async #write(id: string, timeSeries: TimeSeries, flush: boolean): Promise<void> {
    const path = join(this.#directory, id);
    const changes = timeSeries.takeChanges();
    try {
      if (changes !== null) return await writeInPlace(path, changes);
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      await writeWhole(path, timeSeries.encode(), flush ? "intact" : "volatile");
    } catch (error) {
      timeSeries.noteUnwritten();
      throw error;
    }
  }
}

async function writeInPlace(path: string, changes: NonNullable<ReturnType<TimeSeries["takeChanges"]>>): Promise<void> {
  await withFile(path, "r+", async (file) => {
    for (const { offset, bytes } of changes) await file.write(bytes, 0, bytes.length, offset);
  });
}
