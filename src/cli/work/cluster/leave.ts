/** `cluster leave`: removes the daemon that receives the request, by its id. */

import { UserError } from "../../../base/errors.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { removed } from "../../views/cluster/membership-view.ts";
import { prepareExit } from "../../../client/cluster/shard-exit.ts";

export async function leaveCluster(daemon: DaemonSession): Promise<Answer> {
  const { nodeId, name, clusterId } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  if (clusterId === "") {
    throw new UserError("NOT_INITIALIZED", `node ${name} is not in a cluster`, {
      node: nodeId,
      next: "There is nothing to leave.",
    });
  }
  const withinMs = await prepareExit(daemon, [nodeId]);
  return removed(
    name,
    await daemon.once((client, options) => client.cluster.removeMember({ node: nodeId }, options), withinMs),
  );
}
