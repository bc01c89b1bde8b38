/**
 * Upkeep of the closed files of a node's trace: they are compressed, and the oldest are removed when the traces reach
 * their budget. This happens in a thread of low priority. The thread uses synchronous functions, because the
 * asynchronous ones of Node.js would occupy the thread pool, which the log needs for its fsync.
 */

import { statSync } from "node:fs";
import type { Worker } from "node:worker_threads";
import { uncompressedFiles } from "./compression.ts";
import { type Removal, type RemovalRules, storedBytes, storedFiles } from "./removal.ts";
import { startThreadBeside } from "../../base/os/start-thread.ts";
import type { TraceFileName } from "../trace-file-name.ts";
import { bytesPerDay } from "./growth.ts";

/** Delay before the upkeep, because a daemon that starts or has just filled a file has more urgent work. */
const delayMs = 2000;
/**
 * Below this size, the upkeep is postponed, because its thread takes a third as much CPU time as the start of a daemon.
 * A daemon closes such a small file when it joins a cluster.
 */
const smallBytes = 256 * 1024;
/** How long the daemon postpones the upkeep of less than `smallBytes`. */
export const smallFilesMs = 30_000;

export interface UpkeepTask {
  readonly directory: string;
  /** The file that is being written. All files before it are closed. */
  readonly open: TraceFileName;
  /** Null: no file is removed. */
  readonly rules: RemovalRules | null;
}

export type UpkeepReport =
  /** A file was not compressed, or files were not removed. The next attempt follows when the next file is closed. */
  | {
      readonly kind: "failure";
      readonly task: "compressed" | "removed";
      readonly path: string;
      readonly reason: string;
    }
  /** Size of all files when a new one is begun, and how fast they grow, if that is known. */
  | { readonly kind: "use"; readonly bytes: number; readonly bytesPerDay?: number }
  | ({ readonly kind: "removed" } & Removal);

export class TraceUpkeep {
  readonly #directory: string;
  readonly #rules: () => RemovalRules | null;
  readonly #report: (report: UpkeepReport) => void;
  #open: TraceFileName | undefined;
  #timer: NodeJS.Timeout | undefined;
  #thread: Worker | undefined;
  readonly #smallFileDelayMs: number;
  /** True while the upkeep is postponed because the closed files are small. */
  #isDelayed = false;

  /**
   * `rules` is called before each upkeep. It returns null if no file may be removed. Small files are compressed after
   * `smallFileDelayMs`.
   */
  constructor(
    directory: string,
    rules: () => RemovalRules | null,
    report: (report: UpkeepReport) => void,
    smallFileDelayMs = 0,
  ) {
    this.#directory = directory;
    this.#rules = rules;
    this.#report = report;
    this.#smallFileDelayMs = smallFileDelayMs;
  }

  /** Schedules the upkeep of all files before `open`, the file that is being written. */
  filesClosedBefore(open: TraceFileName): void {
    this.#open = open;
    if (this.#thread !== undefined || (this.#timer !== undefined && !this.#isDelayed)) return;
    this.#isDelayed = false;
    this.#startAfter(delayMs);
  }

  #startAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#start(), ms).unref();
  }

  /** Stops the upkeep. Files that are being compressed keep their plain form. */
  stop(): void {
    clearTimeout(this.#timer);
    this.#open = undefined;
    void this.#thread?.terminate();
  }

  #start(): void {
    this.#timer = undefined;
    const directory = this.#directory;
    const rules = this.#rules();
    const open = this.#open;
    if (open === undefined) return;
    const fail = (error: unknown): void =>
      this.#report({ kind: "failure", task: "compressed", path: directory, reason: (error as Error).message });
    try {
      const bytes = storedBytes(directory);
      const growth = bytesPerDay(storedFiles(directory), Date.now(), rules?.mostBytes ?? Infinity);
      this.#report({ kind: "use", bytes, ...(growth !== null && { bytesPerDay: growth }) });
      const isOver = rules !== null && bytes > rules.mostBytes;
      const files = uncompressedFiles(directory, open);
      if (!isOver && files.length === 0) return;
      const isLittle = !isOver && files.reduce((sum, path) => sum + statSync(path).size, 0) < smallBytes;
      this.#isDelayed = isLittle && !this.#isDelayed && this.#smallFileDelayMs > 0;
      if (this.#isDelayed) return this.#startAfter(this.#smallFileDelayMs);
      const workerData: UpkeepTask = { directory, open, rules };
      this.#thread = startThreadBeside(import.meta.url, "upkeep-thread", { workerData });
    } catch (error) {
      return fail(error);
    }
    this.#thread
      .on("message", this.#report)
      .on("error", fail)
      .once("exit", () => {
        this.#thread = undefined;
        if (this.#open !== undefined && this.#open !== open) this.filesClosedBefore(this.#open);
      });
    this.#thread.unref();
  }
}
