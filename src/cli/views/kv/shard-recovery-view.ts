/** Output of the recovery of one shard. */

import type { RecoverShardResponse, ShardSurvivor } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { Paint } from "../../terminal/paint.ts";
import { renderTable } from "../table.ts";
import type { OpenedShard } from "../../../client/cluster/shard-recovery.ts";

/** Describes what is left of a shard, and the consequences of its recovery. */
export function survivorsText(group: string, { survivors }: RecoverShardResponse, paint: Paint): string {
  const [best] = survivors;
  if (best === undefined)
    return [
      `No member that answers has keys of ${group}. It begins without them: all are lost, except those of the latest`,
      "batches over several shards. A member that returns later does not bring them back.",
    ].join("\n");
  const table = renderTable<ShardSurvivor>(
    [
      { heading: "SURVIVOR", cell: ({ name }) => name },
      { heading: "TERM", cell: ({ lastTerm }) => lastTerm, right: true },
      { heading: "LAST", cell: ({ lastIndex }) => lastIndex, right: true },
      { heading: "", cell: (one) => (one === best ? { text: "best", tone: "good" } : "") },
    ],
    survivors,
    paint,
  );
  const meaning = [
    `Recovery founds ${group} anew from the log of ${best.name}. Writes after index ${best.lastIndex} that only the other`,
    "members have are lost, also if these return; nobody can know how many there are. VMs and other shards go on.",
  ];
  return `${table}\n\n${meaning.join("\n")}`;
}

export function shardRecovered(group: string, { survivors }: RecoverShardResponse, opened: OpenedShard): Answer {
  const { founder, voters } = opened;
  const empty = survivors.length === 0;
  const origin = empty ? "without its keys" : `from ${founder}`;
  return {
    json: { survivors, recovered: { group, ...opened, empty } },
    text: () => `${group} recovered ${origin}; its voters are ${voters.join(", ")}`,
    notes: ["remove the nodes that are lost with `blixard cluster remove NODE`"],
  };
}
