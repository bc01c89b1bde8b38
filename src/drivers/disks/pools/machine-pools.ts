/**
 * The pools of this machine. `pools.json` in the data directory lists them, so they are known without a quorum, and
 * stay with the disks when the machine joins as a new node.
 */

import { readFile } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { hungDaemonMs, within } from "../../../base/time-limits.ts";
import type { PoolAccess } from "../../driver.ts";
import { writeJson } from "../../run-directory.ts";
import { canReflink } from "../snapshots/reflink.ts";
import { isFileError } from "../volumes/volume-transfer.ts";
import { findNodeDirectories, type NodeDirectory } from "./node-directories.ts";
import { makePoolDirectory, poolDirectory, type PoolMarker, removePoolDirectory, spaceAt } from "./pool-directory.ts";
import { examinePoolPath, normalPoolPath } from "./pool-path.ts";
import { PoolWatch, type PoolWatchOptions } from "./pool-watch.ts";

const listFile = "pools.json";

interface ListedPool {
  readonly name: string;
  /** As the admin has named it. */
  readonly path: string;
  readonly directory: string;
  readonly sizeMib: number;
}

export interface MachinePool extends ListedPool {
  readonly watch: PoolWatch;
}

export interface NewPool extends PoolMarker {
  readonly path: string;
  /** Default: the size that the pool has, or the free space. */
  readonly sizeMib?: number | undefined;
  /** Space used by existing disks in `path` that the pool may adopt. The default size includes it. */
  readonly foundMib?: number;
  /** The disk of the pool is lost, so the pool is made again, without its files. */
  readonly isNewDisk?: boolean | undefined;
}

export interface AddedPool {
  /** Files can share blocks, so snapshots and clones take no time. */
  readonly sharesBlocks: boolean;
  readonly notes: readonly string[];
}

type Options = Pick<PoolWatchOptions, "recover" | "stallMs"> & { readonly dataDir: string };

export class MachinePools {
  readonly #options: Options;
  readonly #changes = new SerialQueue();
  #pools: readonly MachinePool[];

  private constructor(options: Options, listed: readonly ListedPool[]) {
    this.#options = options;
    this.#pools = listed.map((pool) => this.#watched(pool));
  }

  /** Touches no pool. After damage to the list, its pools are unavailable until they are added again. */
  static async open(options: Options, warn: (problem: string) => void): Promise<MachinePools> {
    const path = join(options.dataDir, listFile);
    try {
      const listed: unknown = JSON.parse(await readFile(path, "utf8"));
      if (Array.isArray(listed) && listed.every(isListedPool)) return new MachinePools(options, listed);
      warn(`${path} is damaged`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") warn(`${path}: ${(error as Error).message}`);
    }
    return new MachinePools(options, []);
  }

  get all(): readonly MachinePool[] {
    return this.#pools;
  }

  named(name: string): MachinePool | undefined {
    return this.#pools.find((pool) => pool.name === name);
  }

  at(directory: string): MachinePool | undefined {
    return this.#pools.find((pool) => pool.directory === directory);
  }

  /** `wanted` returns the name of the pool of a VM, or null for the data directory. */
  access(wanted: () => string | null): PoolAccess {
    const watchAt = (directory: string): PoolWatch => (this.at(directory) ?? unknownPool(`in ${directory}`)).watch;
    return {
      wanted: () => {
        const name = wanted();
        return name === null ? null : (this.named(name) ?? unknownPool(name)).directory;
      },
      require: (directory) => watchAt(directory).require("read"),
      async confirm(directory, use = "write") {
        await watchAt(directory).check();
        watchAt(directory).require(use);
      },
      bounded: (directory, work, lane) => this.at(directory)?.watch.bounded(work, lane) ?? work(),
    };
  }

  /** Returns the directories that any node has made below `path`. It changes nothing. */
  async survey(asked: string): Promise<readonly NodeDirectory[]> {
    const path = normalPoolPath(asked);
    return inTime(path, () => findNodeDirectories(path));
  }

  /** Adds a pool, or gives one that exists another size. */
  add(asked: NewPool): Promise<AddedPool> {
    return this.#changes.run(async () => {
      const { pool: name, cluster, node } = asked;
      const path = normalPoolPath(asked.path);
      const present = this.named(name);
      if (present !== undefined && present.path !== path)
        throw new UserError("ALREADY_EXISTS", `the pool ${name} of this worker is in ${present.path}`, {
          next: `Give the new pool another name, and move the VMs with \`blixard vm migrate --storage\`.`,
        });
      const directory = present?.directory ?? poolDirectory(path, node);
      await present?.watch.check();
      const problem = present?.watch.problem ?? null;
      // Otherwise the empty mount point would become the pool, and its disks would count as lost.
      if (problem !== null && asked.isNewDisk !== true)
        throw new UserError("POOL_UNAVAILABLE", `the pool ${name} ${problem}`, {
          next: `Mount or repair it. If its disk is lost, mount a new one, and run \`blixard pool add ${name} ${path} --new-disk\`.`,
        });
      const isNew = present === undefined || problem !== null;
      const { space, ...added } = await inTime(path, async () => {
        const notes = await examinePoolPath(path, this.#options.dataDir);
        if (isNew) await makePoolDirectory(directory, { cluster, node, pool: name });
        return { notes, sharesBlocks: await canReflink(directory), space: await spaceAt(directory) };
      });
      const usableMib = Math.min(space.totalMib, space.freeMib + (asked.foundMib ?? 0));
      const listed = { name, path, directory, sizeMib: asked.sizeMib ?? (isNew ? usableMib : present.sizeMib) };
      const pool = present === undefined ? this.#watched(listed) : { ...present, ...listed };
      await pool.watch.check();
      await this.#store([...this.#pools.filter((other) => other !== present), pool]);
      return added;
    });
  }

  /** The caller has made sure that no VM has files in the pool. One that is unavailable is only forgotten. */
  remove(name: string): Promise<void> {
    return this.#changes.run(async () => {
      const pool = this.named(name);
      if (pool === undefined) return;
      await this.#store(this.#pools.filter((other) => other !== pool));
      await pool.watch.check();
      if (pool.watch.problem === null) await inTime(pool.path, () => removePoolDirectory(pool.directory));
    });
  }

  #watched(pool: ListedPool): MachinePool {
    const { recover, stallMs } = this.#options;
    return { ...pool, watch: new PoolWatch({ name: pool.name, directory: pool.directory, recover, stallMs }) };
  }

  async #store(pools: readonly MachinePool[]): Promise<void> {
    const listed = pools.map(({ name, path, directory, sizeMib }) => ({ name, path, directory, sizeMib }));
    await writeJson({ path: this.#options.dataDir }, listFile, listed, "durable");
    this.#pools = pools;
  }
}

function isListedPool(value: Partial<ListedPool> | null): value is ListedPool {
  const { name, path, directory, sizeMib } = value ?? {};
  return [name, path, directory].every((text) => typeof text === "string") && Number.isSafeInteger(sizeMib);
}

function unknownPool(which: string): never {
  throw new UserError("POOL_UNAVAILABLE", `this worker has no pool ${which}`, {
    next: "Mount its disk, and add it with `blixard pool add`.",
  });
}

/** Runs `work` with a timeout on a directory that has no `PoolWatch`, and turns its failures into `UserError`s. */
async function inTime<T>(path: string, work: () => Promise<T>): Promise<T> {
  const next = "Check that the disk is mounted and works, and that the user of the daemon may write there.";
  const done = await within(
    hungDaemonMs,
    work().then((result) => ({ result })),
    null,
  ).catch((error: unknown) => {
    throw isFileError(error)
      ? new UserError("DISK_FAILED", `${path} cannot be used: ${error.message}`, { next })
      : error;
  });
  if (done === null) throw new UserError("POOL_UNAVAILABLE", `${path} has not answered in time`, { next });
  return done.result;
}
