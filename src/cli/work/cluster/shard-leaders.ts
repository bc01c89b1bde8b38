/** `cluster transfer --group` and `cluster prefer --group`. */

import { Flags } from "@oclif/core";
import { UserError } from "../../../base/errors.ts";
import type { ClusterStatusResponse } from "../../../transport/messages.generated.ts";
import { parseName } from "../../../client/values/name.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import type { Answer } from "../../terminal/answer.ts";
import { nameIn } from "../../../client/cluster/shard-health.ts";

export const groupFlag = Flags.custom<string>({ parse: async (text) => parseName(text, "group") })({
  description: "The group, such as shard-1.",
  helpValue: "GROUP",
  default: "meta",
});

export async function transferShard(daemon: DaemonSession, group: string, node: string): Promise<Answer> {
  const cluster = await statusWith(daemon, group);
  const { leaderId } = await daemon.once((client, options) =>
    client.cluster.transferLeadership({ node, group }, options),
  );
  const name = (id: string): string => nameIn(cluster.group?.members ?? [], id);
  // The former leader reports only that it has stepped down.
  const winner = await daemon.wait<string>(
    async (client, options) => {
      const { groups } = await client.cluster.nodeStatus({ nodeId: leaderId }, options);
      const value = groups.find((own) => own.group === group)?.leaderId ?? "";
      return value === "" ? { done: false, state: "it has no leader" } : { done: true, value };
    },
    `${name(leaderId)} to lead ${group}`,
  );
  if (winner !== leaderId)
    throw new UserError("FAILED", `${name(leaderId)} has not become the leader of ${group}; ${name(winner)} leads`, {
      next: "See `blixard cluster health`, then try again.",
    });
  const preferredId = cluster.sharding?.shards.find((shard) => shard.group === group)?.preferredId ?? "";
  const lasts = preferredId === "" || preferredId === leaderId;
  const instead = `blixard cluster prefer ${name(leaderId) || "NODE"} --group ${group}`;
  return {
    json: { leaderId: leaderId || null, group, preferredId: preferredId || null },
    text: () => `the leader of ${group} is ${name(leaderId) || "not known yet"}`,
    notes: lasts ? [] : [`${name(preferredId)} is preferred, and soon leads again; \`${instead}\` changes that`],
  };
}

/** An empty `node` removes the choice. */
export async function preferInShard(daemon: DaemonSession, group: string, node: string): Promise<Answer> {
  const cluster = await statusWith(daemon, group);
  const { nodeId } = await daemon.once((client, options) => client.cluster.preferLeader({ node, group }, options));
  const name = nameIn(cluster.group?.members ?? [], nodeId);
  return {
    json: { nodeId: nodeId || null, group },
    text: () =>
      nodeId === "" ? `the cluster chooses the leader of ${group}` : `${name} is preferred as leader of ${group}`,
  };
}

/** Returns the cluster status. Throws if `group` is unknown: a daemon without shards would use `meta` instead. */
async function statusWith(daemon: DaemonSession, group: string): Promise<ClusterStatusResponse> {
  const cluster = await daemon.read((client, options) => client.cluster.clusterStatus({}, options));
  const groups = ["meta", ...(cluster.sharding?.shards ?? []).map((shard) => shard.group)];
  if (groups.includes(group)) return cluster;
  throw new UserError("NOT_FOUND", `there is no group ${group}`, { next: `Give one of ${groups.join(", ")}.` });
}
