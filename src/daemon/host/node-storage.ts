/** Opens the storage of a node, in the formats that its level allows. */

import { newestLevel } from "../../core/state-machine/model/level.ts";
import { firstFormat } from "../../log-store/schema.ts";
import { openSqliteStorage } from "../../log-store/sqlite.ts";
import type { FencedStorage } from "../../log-store/storage.ts";
import type { DaemonConfig } from "./config.ts";

/** Returns the data format of a cluster at `level`. Programs that do not support the level refuse this format. */
export function formatOf(level: number): number {
  return firstFormat + level - 1;
}

/** `onLogWrite` is called with the duration of each write of the log. */
export function openStorage(config: DaemonConfig, onLogWrite: (ms: number) => void): Promise<FencedStorage> {
  const { dataDir: directory, newestLevel: level } = config;
  return openSqliteStorage({ directory, newestFormat: formatOf(level), onLogWrite });
}

/** Opens the storage of a stopped node. */
export function openStorageIn(directory: string, level = newestLevel): Promise<FencedStorage> {
  return openSqliteStorage({ directory, newestFormat: formatOf(level) });
}
