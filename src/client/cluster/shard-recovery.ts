/** `cluster recover --group`: founds a shard anew that has lost its majority, while the cluster runs. */

import type { RecoverShardResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export interface LostShard {
  readonly group: string;
  readonly empty: boolean;
}

/** Changes nothing. Throws what the recovery would throw. */
export function planShardRecovery(daemon: DaemonSession, lost: LostShard): Promise<RecoverShardResponse> {
  return daemon.read((client, options) => client.cluster.recoverShard({ ...lost, dryRun: true }, options));
}

export function beginShardRecovery(daemon: DaemonSession, lost: LostShard): Promise<RecoverShardResponse> {
  return daemon.write((client, request, options) => client.cluster.recoverShard({ ...lost, request }, options));
}

export function waitForShard(daemon: DaemonSession, group: string, founderId: string): Promise<OpenedShard> {
  return daemon.wait<OpenedShard>(
    async (client, options) => {
      const status = await client.cluster.clusterStatus({ read: { consistent: true } }, options);
      const nameOf = (id: string): string => status.group?.members.find((member) => member.id === id)?.name ?? id;
      const shard = status.sharding?.shards.find((one) => one.group === group);
      const founder = nameOf(founderId);
      if (shard?.state !== "open") return { done: false, state: `${founder} founds ${group}` };
      return { done: true, value: { id: shard.id, founder, voters: shard.voterIds.map(nameOf) } };
    },
    `${group} to open`,
    "The recovery goes on; see `blixard cluster status`. If its founder is lost, too, run this command again.",
  );
}

export interface OpenedShard {
  /** The id of its new Raft group. */
  readonly id: string;
  readonly founder: string;
  readonly voters: readonly string[];
}
