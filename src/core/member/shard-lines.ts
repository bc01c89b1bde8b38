/** Builds the trace lines about shards. They follow from the rows that an entry has changed, so refusals have none. */

import { payloadOf, type Entry } from "../../base/entry.ts";
import type { Applied } from "../state-machine/apply.ts";
import { getBatch } from "../state-machine/batch-steps.ts";
import { decodeEnvelope } from "../state-machine/envelope.ts";
import type { Command } from "../state-machine/model/commands.ts";
import { mostShards, shardOf } from "../state-machine/model/kv/shard-layout.ts";
import { getShard, shareOf, wantedLayout } from "../state-machine/state/shards.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedShardStep, TracedShare } from "../../trace/lines/traced-shard.ts";

const tablesOfShards = new Set(["shard", "share", "batch", "lock"]);

/** Follows the entries that one group member applies. */
export class ShardLines {
  /** One bit for each slot whose writes have a line already. */
  #written = 0;

  /** Call it when a snapshot has replaced the state. */
  restart(): void {
    this.#written = 0;
  }

  /** Returns the line for an entry that was just applied to `machine`, if it has one. */
  lineOf(state: ReplicatedState, entry: Entry, { changes, writes }: Applied): TracedShardStep | undefined {
    if (state.share.size + state.shards.size === 0) return undefined;
    const { index } = entry;
    if (writes.some(isOfShards) || changes.some(isOfShards)) {
      const envelope = decodeEnvelope(payloadOf(entry));
      if ("refused" in envelope) return undefined;
      if (envelope.command.kind === "shard-part") this.#written = 0;
      return stepOf(state, envelope.command, index);
    }
    const depth = shareOf(state)?.depth;
    if (depth === undefined || writes[0]?.table !== "kv") return undefined;
    const before = this.#written;
    for (const write of writes) if (write.table === "kv") this.#written |= 1 << slotOf(write.key, depth);
    if (this.#written === before) return undefined;
    return {
      event: "WriteKeys",
      index,
      slots: slotsOf(
        state,
        writes.flatMap((one) => (one.table === "kv" ? one : [])),
      ),
    };
  }
}

const isOfShards = ({ table }: { readonly table: string }): boolean => tablesOfShards.has(table);

const slotOf = (key: string, depth: number): number => shardOf(key, { count: mostShards, depth });

function slotsOf(state: ReplicatedState, keys: readonly { readonly key: string }[]): readonly number[] {
  const share = shareOf(state);
  const { depth } = share === undefined || share.shard === 0 ? wantedLayout(state) : share;
  return [...new Set(keys.map(({ key }) => slotOf(key, depth)))].sort((one, other) => one - other);
}

const sessionsOf = ({ sessions, singleUse }: ReplicatedState): number => sessions.size + singleUse.size;

function stepOf(state: ReplicatedState, command: Command, index: number): TracedShardStep | undefined {
  switch (command.kind) {
    case "shard-found":
      return { event: "ClaimShard", index, shard: command.shard, child: getShard(state, command.shard)?.group ?? "" };
    case "shard-open": {
      const { group, indexes } = getShard(state, command.shard) ?? {};
      return { event: "OpenShard", index, child: group ?? "", opened: indexes?.opened ?? 0 };
    }
    case "shard-recover":
      return { event: "RecoverShard", index, shard: command.shard };
    case "shard-part":
      return { event: "PartKeys", index, shard: shareOf(state)?.count ?? 0, sessions: sessionsOf(state) };
    case "shard-drop": {
      const { dropping, dropped = 0 } = shareOf(state) ?? {};
      return { event: "DropKeys", index, shard: dropping?.count ?? dropped };
    }
    case "batch-begin":
      return { event: "BeginBatch", index, slots: slotsOf(state, getBatch(state, index)?.operations ?? []) };
    case "batch-lock": {
      const locked = command.operations.filter(({ key }) => state.locks.get(key) === command.id);
      return { event: "LockKeys", index, batch: command.id, slots: slotsOf(state, locked) };
    }
    case "batch-decide": {
      const isCommitted = getBatch(state, command.id)?.outcome?.is === "committed";
      return { event: isCommitted ? "CommitBatch" : "AbortBatch", index, batch: command.id };
    }
    case "batch-finish":
      return { event: "FinishBatch", index, batch: command.id, slots: slotsOf(state, command.operations ?? []) };
    case "batch-end":
      return { event: "EndBatch", index, batch: command.id };
    default:
      return undefined;
  }
}

/** Returns the field by which a line with the whole state says that its group is a shard; for `meta`, no field. */
export function tracedShard(state: ReplicatedState): { readonly shard?: number } {
  const { shard = 0 } = shareOf(state) ?? {};
  return shard === 0 ? {} : { shard };
}

/** Returns the fields that the line `Recover` has for the founding of a shard. */
export function tracedFounding(state: ReplicatedState): { readonly shard?: number; readonly share?: TracedShare } {
  const share = shareOf(state);
  if (share === undefined || share.shard === 0) return {};
  const lockedKeys = new Map<number, { readonly key: string }[]>();
  for (const key of state.locks.keys()) {
    const batch = state.locks.get(key) ?? 0;
    if (lockedKeys.get(batch)?.push({ key }) === undefined) lockedKeys.set(batch, [{ key }]);
  }
  const locks = [...lockedKeys].map(([batch, keys]) => ({ batch, slots: slotsOf(state, keys) }));
  const { shard, count, parted, batchesUpTo, pending } = share;
  return { shard, share: { count, parted, sessions: sessionsOf(state), batchesUpTo, pending, locks } };
}
