/** A temporary directory with a storage whose process can crash. */

import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { openSqliteStorage } from "../../../src/log-store/sqlite.ts";
import type { Storage } from "../../../src/log-store/storage.ts";
import type { StorageUnderTest } from "./storage-contract.ts";

/** Opens a storage that writes every snapshot to a file and merges row files after each write. */
async function openGathering(directory: string): Promise<Storage> {
  const storage = await openSqliteStorage({ directory, fileBytes: 0, gathersWhenAsked: true });
  const write = storage.write.bind(storage);
  storage.write = async (writes) => {
    await write(writes);
    await storage.gather();
  };
  return storage;
}

/**
 * Makes a disk for the contract. A crash copies the files as they are at that moment, and the next storage opens the
 * copy. With `gathers`, row files are merged after every write.
 */
export async function makeSqliteDisk(gathers = false): Promise<StorageUnderTest> {
  const root = await mkdtemp(join(tmpdir(), "blixard-storage-"));
  let generation = 0;
  let storage: Storage | undefined;
  const directory = (): string => join(root, String(generation));
  return {
    async open() {
      return (storage = await (gathers ? openGathering(directory()) : openSqliteStorage({ directory: directory() })));
    },
    async crash() {
      const died = directory();
      generation += 1;
      await cp(died, directory(), {
        recursive: true,
        filter: (path) => !path.endsWith("-shm") && !path.endsWith("lock.pid"),
      });
      await storage?.close();
    },
    destroy: () => rm(root, { recursive: true }),
  };
}
