/** Backup: all applied rows of all groups, each read in one transaction (row O7). */

import { setImmediate as nextTurn } from "node:timers/promises";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import { shardOf, type Layout } from "../../../core/state-machine/model/kv/shard-layout.ts";
import { withoutCredentials } from "../../../core/state-machine/state/omitted-credentials.ts";
import type { BackupChunk, BackupRequest } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { build } from "../../host/build.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { readAs, type ServiceParts, timeoutOf } from "../service-parts.ts";
import type { BackupHead, BackupRow } from "./backup-head.ts";
import { openSnapshots, unreadable } from "./backup-snapshots.ts";
import type { GroupSnapshot, SnapshotParts, Snapshots } from "./backup-snapshots.ts";

export interface BackupParts extends ServiceParts, SnapshotParts {}

/** The backup reports an unreadable shard after this time, or shortly before the deadline of the client. */
const shardsWithinMs = 30_000;

/**
 * Streams a backup that includes everything applied when the request arrived. Rows reach the disk later, so this waits
 * until they are there. All formats have one head and then pages of rows, so older clients write complete files, too.
 */
export async function* backUp(
  parts: BackupParts,
  { read, withKeys }: BackupRequest,
  context: CallContext,
): AsyncIterable<Init<BackupChunk>> {
  const deadline = monotonicClock() + Math.min(shardsWithinMs, 0.8 * timeoutOf(context));
  const { stale } = await readAs(parts, read, context);
  const snapshots = await openSnapshots(parts, { isConsistent: stale !== true, deadline, signal: context.signal });
  try {
    yield { head: Buffer.from(JSON.stringify(headOf(parts, snapshots))) };
    for (const [shard, snapshot] of snapshots.groups.entries())
      yield* pagesOf(snapshot, shard, snapshots.layout, withKeys);
    yield { rows: Buffer.from("[]"), last: true };
  } finally {
    await Promise.all(snapshots.groups.map((snapshot) => snapshot.close()));
  }
}

function headOf(parts: BackupParts, { layout, groups: [meta, ...others] }: Snapshots): BackupHead {
  const { groupMember } = parts;
  const { index, term, configuration } = meta.applied;
  // The rows may be older than the state but never newer. So the level in the header is at least that of the rows,
  // and programs that do not support them refuse the backup.
  const level = levelOf(groupMember.state);
  const shards = others.map(({ group, applied }) => ({ group, index: applied.index, term: applied.term }));
  return {
    format: layout !== null ? 3 : level === 1 ? 1 : 2,
    level,
    version: build.version,
    clusterId: parts.clusterId(),
    epoch: parts.epoch(),
    group: meta.group,
    node: groupMember.raft.self,
    index,
    term,
    configuration,
    timeMs: Date.now(),
    ...(layout !== null && { shards }),
  };
}

/** Leaves out the keys that the group has given away and not deleted yet. */
async function* pagesOf(snapshot: GroupSnapshot, shard: number, layout: Layout | null, withKeys: boolean) {
  for (;;) {
    const read = await snapshot.next().catch((error: unknown) => {
      throw shard === 0 ? error : unreadable(shard, error);
    });
    if (read.length === 0) return;
    const rows = read
      .filter(({ table, key }) => layout === null || table !== "kv" || shardOf(key, layout) === shard)
      .map((row) => (withKeys ? row : { ...row, value: withoutCredentials(row.table, row.value) }))
      .map(({ table, key, value }): BackupRow => (shard === 0 ? [table, key, value] : [table, key, value, shard]));
    if (rows.length > 0) yield { rows: Buffer.from(JSON.stringify(rows)), last: false };
    // The reader holds megabytes of rows, and returns them without a turn of the event loop.
    await nextTurn();
  }
}
