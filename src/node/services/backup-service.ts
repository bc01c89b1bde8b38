/** Backup: all applied rows of the group, read in one transaction (row O7). */

import { setImmediate as nextTurn } from "node:timers/promises";
import { levelOf } from "../../machine/model/level.ts";
import type { Storage } from "../../storage/storage.ts";
import type { BackupChunk, BackupRequest } from "../../transport/messages.generated.ts";
import type { CallContext } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import type { Loop } from "../../shell/loop.ts";
import { openRows } from "../host/rows-on-disk.ts";
import { readAs } from "./service-parts.ts";
import type { ServiceParts } from "./service-parts.ts";
import { build } from "../host/concrete.ts";
import type { BackupHead } from "./backup-head.ts";

/** Time for the rows of a large state to reach the disk. The deadline of the client ends the wait earlier. */
const rowsMs = 600_000;

export interface BackupParts extends ServiceParts {
  readonly storage: Storage;
  readonly loop: Pick<Loop, "writeRowsNow">;
}

const pageBytes = 64 * 1024;

/**
 * Streams a backup that includes everything applied when the request arrived. Rows reach the disk later, so this waits
 * until they are there.
 */
export async function* backUp(
  parts: BackupParts,
  { read }: BackupRequest,
  context: CallContext,
): AsyncIterable<Init<BackupChunk>> {
  await readAs(parts, read, context);
  const { replica, storage, loop } = parts;
  const { group } = replica.raft;
  const reader = await openRows(
    { storage, writeRowsNow: () => loop.writeRowsNow(group) },
    group,
    replica.appliedIndex,
    rowsMs,
    context.signal,
  );
  try {
    const { index, term, configuration } = reader.applied;
    // The rows may be older than the state but never newer. So the level in the header is at least that of the rows,
    // and programs that do not support them refuse the backup.
    const level = levelOf(replica.machine);
    const head: BackupHead = {
      format: level === 1 ? 1 : 2,
      level,
      version: build.version,
      clusterId: parts.clusterId(),
      epoch: parts.epoch(),
      group,
      node: replica.raft.self,
      index,
      term,
      configuration,
      timeMs: Date.now(),
    };
    yield { head: Buffer.from(JSON.stringify(head)) };
    for (;;) {
      const rows = await reader.next(pageBytes);
      yield {
        rows: Buffer.from(JSON.stringify(rows.map(({ table, key, value }) => [table, key, value]))),
        last: rows.length === 0,
      };
      if (rows.length === 0) return;
      // The reader holds megabytes of rows, and returns them without a turn of the event loop.
      await nextTurn();
    }
  } finally {
    await reader.close();
  }
}
