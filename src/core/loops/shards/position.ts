/** The position of a watch over several shards: for each shard an index of its log, as in `1:420,2:97`. */

import { UserError } from "../../../base/errors.ts";
import { mostShards } from "../../state-machine/model/kv/shard-layout.ts";

export function positionText(indexes: ReadonlyMap<number, number | null>): string {
  const pairs = [...indexes].sort(([one], [other]) => one - other);
  return pairs.map(([shard, index]) => `${shard}:${index ?? 0}`).join(",");
}

export function parsePosition(text: string): Map<number, number> {
  const indexes = new Map<number, number>();
  for (const pair of text.split(",")) {
    const [shard = NaN, index = NaN] = /^(\d{1,2}):(\d{1,15})$/.exec(pair)?.slice(1).map(Number) ?? [];
    if (!(shard <= mostShards) || indexes.has(shard)) {
      throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not a position`, {
        next: "Give the position of the last message or listing that you have, unchanged.",
      });
    }
    indexes.set(shard, index);
  }
  return indexes;
}
