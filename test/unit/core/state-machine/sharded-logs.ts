/** The logs of `meta` and its shards, for tests that play the daemons by hand. */

import type { Command, KvOperation } from "../../../../src/core/state-machine/model/commands.ts";
import { parentOf, shardOf } from "../../../../src/core/state-machine/model/kv/shard-layout.ts";
import type { ShardFound, ShardParted, ShareRecord } from "../../../../src/core/state-machine/model/kv/shard-record.ts";
import { foundingRows, shareOfChild } from "../../../../src/core/state-machine/shard-rows.ts";
import { getShard } from "../../../../src/core/state-machine/state/shards.ts";
import { stateFromRows } from "../../../../src/core/state-machine/state/state.ts";
import { StateLog } from "./state-log.ts";

export const put = (key: string, value = "1"): KvOperation => ({ kind: "kv-put", key, value });

/** Returns a key that is in these shards when there are 1, 2, … of them. */
export const keyIn = (...shards: readonly number[]): string =>
  Array.from({ length: 200 }, (_, at) => `/d${at}/k`).find((key) =>
    shards.every((shard, at) => shardOf(key, { count: at + 1, depth: 1 }) === shard),
  )!;

export function foundedFrom(source: StateLog, share: ShareRecord): StateLog {
  const rows = [...foundingRows(source.state, share)].flat();
  const log = new StateLog(stateFromRows(rows));
  for (const row of rows) log.rows.set(`${row.table} ${row.key}`, row);
  // Each log names its clients by its indexes.
  log.index = source.index + 10_000 * share.shard;
  return log;
}

export class ShardedLogs {
  readonly meta = StateLog.started(5);
  /** By number; 0 is `meta`. */
  readonly logs = [this.meta];

  plan(shard: number, founder = "n1"): Command {
    const since = getShard(this.meta.state, shard)?.changedIndex ?? 0;
    return { kind: "shard-plan", shard, since, founder, voters: ["n1", "n2"], learners: [], preferred: null };
  }

  /** Takes all steps but the last, and returns that. */
  found(): Command {
    const { meta, logs } = this;
    const shard = logs.length;
    const parent = logs[parentOf(shard)]!;
    const layout = { count: shard, depth: 1 };
    meta.accept({ kind: "shards-set", count: shard });
    meta.accept(this.plan(shard));
    const { group } = meta.accept<ShardFound>({ kind: "shard-found", shard, node: "n1" });
    const { parted } = parent.accept<ShardParted>({ kind: "shard-part", ...layout });
    logs.push(foundedFrom(parent, shareOfChild(parent.state, layout)));
    return { kind: "shard-open", shard, group, parted, opened: logs[shard]!.index };
  }

  split(times = 1): this {
    for (let round = 0; round < times; round++) this.meta.accept(this.found());
    return this;
  }

  group(shard: number): string {
    return getShard(this.meta.state, shard)!.group!;
  }
}
