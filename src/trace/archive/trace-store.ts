/** The files that this member stores (`stored-file.ts`). A thread does all work on them. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { startThreadBeside } from "../../base/os/start-thread.ts";
import { ThreadSteps } from "../thread-steps.ts";
import type { TracePiece } from "../transfer/trace-pieces.ts";
import { isOffered } from "./archive-paths.ts";
import { archiveDirectory, type StoredCheckpoint, type StoredFiles, type StoredTrace } from "./stored-file.ts";

export type StoreTask =
  | { readonly kind: "list"; readonly closedOnly: readonly string[] }
  | { readonly kind: "list-archive" }
  | { readonly kind: "read"; readonly path: string; readonly offset: number }
  | { readonly kind: "receive"; readonly data: Uint8Array; readonly isFirst: boolean }
  | { readonly kind: "admit"; readonly expected: StoredTrace | StoredCheckpoint }
  | { readonly kind: "remove"; readonly paths: readonly string[]; readonly members: readonly string[] };

/** An error of the disk of this member, as opposed to one of a member that sends a file. */
export class StoreError extends UserError {}

export class TraceStore {
  readonly #dataDir: string;
  readonly #steps: ThreadSteps<StoreTask>;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.#steps = new ThreadSteps(
      () => startThreadBeside(import.meta.url, "archive-thread", { workerData: dataDir }),
      (reason) =>
        new UserError("DISK_FAILED", `the traces in ${dataDir} cannot be read or copied: ${reason}`, {
          next: "Try again: the node may have removed the file meanwhile. Otherwise check its disk.",
        }),
    );
  }

  get hasArchive(): boolean {
    return existsSync(join(this.#dataDir, archiveDirectory));
  }

  /** The last file of the nodes in `closedOnly` is left out, unless it is in the archive. */
  list(closedOnly: readonly string[]): AsyncIterable<StoredFiles> {
    return this.#steps.run({ kind: "list", closedOnly });
  }

  listArchive(): AsyncIterable<StoredFiles> {
    return this.#steps.run({ kind: "list-archive" });
  }

  /** `path` is one that `list` has returned. */
  read(path: string, offset: number): AsyncIterable<TracePiece> {
    if (isOffered(path)) return this.#steps.run({ kind: "read", path, offset });
    throw new UserError(
      "INVALID_ARGUMENT",
      `${JSON.stringify(path.slice(0, 200))} is not a trace file or a checkpoint`,
      {
        next: "Give a path that Cluster.ListHeldFiles has returned.",
      },
    );
  }

  /**
   * Adds a file to the archive. Calls must not overlap. Returns false if the file is damaged, or has fewer lines than
   * `expected`. Throws `StoreError` if it cannot be written.
   */
  async add(
    expected: StoredTrace | StoredCheckpoint,
    pieces: AsyncIterable<Pick<TracePiece, "data">>,
  ): Promise<boolean> {
    let isFirst = true;
    for await (const { data } of pieces) {
      await this.#change({ kind: "receive", data, isFirst });
      isFirst = false;
    }
    return !isFirst && (await this.#change({ kind: "admit", expected })) === true;
  }

  /** Removes files from the archive. Also removes the check's old copies of the traces of nodes not in `members`. */
  async remove(paths: readonly string[], members: readonly string[]): Promise<void> {
    await this.#change({ kind: "remove", paths, members });
  }

  close(): Promise<void> {
    return this.#steps.close();
  }

  async #change(task: StoreTask): Promise<unknown> {
    try {
      for await (const result of this.#steps.run(task)) return result;
      return undefined;
    } catch (error) {
      throw error instanceof UserError ? new StoreError(error.code, error.message, error.place) : error;
    }
  }
}
