/** The logs of `meta` and its shards. Tests take each step of a split or a batch themselves. */

import { finishOf, getBatch } from "../../../../src/core/state-machine/batch-steps.ts";
import type { GroupState } from "../../../../src/core/state-machine/merged-shards.ts";
import type { BatchVote, Envelope, KvOperation, Reply } from "../../../../src/core/state-machine/model/commands.ts";
import { shardLevel } from "../../../../src/core/state-machine/model/level.ts";
import { parentOf, shardOf } from "../../../../src/core/state-machine/model/kv/shard-layout.ts";
import type { ShardFound } from "../../../../src/core/state-machine/model/kv/shard-record.ts";
import { foundingRows, shareOfChild } from "../../../../src/core/state-machine/shard-rows.ts";
import { getShard, layoutOf, partsOf } from "../../../../src/core/state-machine/state/shards.ts";
import { rowsOf, stateFromRows, type ReplicatedState } from "../../../../src/core/state-machine/state/state.ts";
import { StateLog } from "./state-log.ts";

/** Returns a key that is in this shard when there are `count`. */
export const keyIn = (shard: number, count: number, name = "k"): string =>
  Array.from({ length: 200 }, (_, at) => `/d${at}/${name}`).find((key) => shardOf(key, { count, depth: 1 }) === shard)!;

export const put = (key: string, value: string): KvOperation => ({ kind: "kv-put", key, value });

export const snapshotOf = ({ state, index }: StateLog): GroupState => ({
  state: stateFromRows(rowsOf(state)),
  lastIndex: index,
});

/** Returns `key=value@version` for all keys. */
export const keysOf = ({ kv, kvKeys }: ReplicatedState): readonly string[] =>
  [...kvKeys.from("")].map((key) => `${key}=${kv.get(key)?.value}@${kv.get(key)?.version}`);

export class GroupLogs {
  readonly meta = StateLog.started(shardLevel);
  /** By the number of the shard. */
  readonly logs: StateLog[] = [this.meta];
  #clients = 0;

  static withShards(count: number): GroupLogs {
    const groups = new GroupLogs();
    for (let shard = 1; shard <= count; shard += 1) groups.split();
    return groups;
  }

  get shards(): readonly StateLog[] {
    return this.logs.slice(1);
  }

  idOf(shard: number): string {
    return shard === 0 ? "meta" : getShard(this.meta.state, shard)!.group!;
  }

  /** Founds the next shard, which is not open yet. */
  found(voters: readonly string[] = ["n1"]): StateLog {
    const { meta } = this;
    const shard = this.logs.length;
    const [founder = ""] = voters;
    meta.accept({ kind: "shards-set", count: shard });
    meta.accept({ kind: "shard-plan", shard, since: 0, founder, voters, learners: [], preferred: null });
    meta.accept<ShardFound>({ kind: "shard-found", shard, node: founder });
    const parent = this.logs[parentOf(shard)]!;
    const layout = { count: shard, depth: 1 };
    parent.accept({ kind: "shard-part", ...layout });
    const rows = [...foundingRows(parent.state, shareOfChild(parent.state, layout))].flat();
    const child = new StateLog(stateFromRows(rows));
    for (const row of rows) child.rows.set(`${row.table} ${row.key}`, row);
    child.index = parent.index + 1;
    this.logs.push(child);
    return child;
  }

  open(): void {
    const shard = this.logs.length - 1;
    const { index } = this.logs[shard]!;
    this.meta.accept({ kind: "shard-open", shard, group: this.idOf(shard), parted: index - 1, opened: index });
  }

  drop(): void {
    const count = this.logs.length - 1;
    this.logs[parentOf(count)]!.accept({ kind: "shard-drop", count });
  }

  split(voters?: readonly string[]): void {
    this.found(voters);
    this.open();
    this.drop();
  }

  request<Command extends Envelope["command"]>(command: Command): Envelope & { readonly command: Command } {
    return { client: `program-${++this.#clients}`, sequence: 1, acknowledged: 1, command };
  }

  send(envelope: Envelope & { readonly command: KvOperation }): Reply {
    return this.logs[shardOf(envelope.command.key, layoutOf(this.meta.state))]!.send(envelope).reply;
  }

  put(key: string, value: string): void {
    this.send(this.request(put(key, value)));
  }

  /** Takes one step of a batch over several shards with each `next`. */
  *batch(
    operations: readonly KvOperation[],
    { client, sequence }: Pick<Envelope, "client" | "sequence"> = this.request({ kind: "kv-batch", operations }),
  ): Generator<string, void> {
    const { meta } = this;
    const asked = { client, sequence };
    const { index: id } = meta.send({
      ...asked,
      acknowledged: 1,
      command: { kind: "batch-begin", asked, operations },
    }).reply;
    yield "begun";
    const parts = partsOf(meta.state, operations);
    const votes: BatchVote[] = [];
    for (const part of parts) {
      const log = this.logs[part.shard]!;
      const answer = log.accept<object>({ kind: "batch-lock", id, asked, operations: part.operations });
      votes.push({ ...answer, group: part.group!, index: log.index });
      yield `locked ${part.shard}`;
    }
    meta.accept({ kind: "batch-decide", id, votes, isLate: false });
    yield "decided";
    for (const part of parts) {
      this.logs[part.shard]!.accept(finishOf(meta.state, getBatch(meta.state, id)!, part));
      yield `finished ${part.shard}`;
    }
    meta.accept({ kind: "batch-end", id, groups: parts.map(({ group }) => group!) });
  }
}

/** Takes steps until `last` is done, or all are. */
export function stepTo(steps: Iterator<string, void>, last?: string): void {
  for (let step = steps.next(); step.done !== true && step.value !== last; step = steps.next());
}
