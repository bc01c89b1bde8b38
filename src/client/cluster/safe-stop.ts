/**
 * `node stop --safely`: checks whether the cluster can work without the node, by asking each voter.
 *
 * Several nodes may be asked to stop at the same time. Each announces its stop before it asks the others, and does not
 * count on nodes that have announced theirs. So of two such nodes, the later one does not count on the earlier one.
 */

import { commitIndices, stopRefusal } from "../../core/state-machine/model/cluster/stop-refusal.ts";
import { UserError } from "../../base/errors.ts";
import { ignore, recover } from "../../base/os/expected-errors.ts";
import { realClock } from "../session/clock.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { surveyNodes } from "./node-survey.ts";
import { isShard } from "./shard-health.ts";

/**
 * Time for a voter to apply what was committed at the first look. Under load, a voter is always a few entries behind,
 * and on a slow disk each of its writes takes seconds.
 */
const catchUpMs = 8_000;
const pauseMs = 100;

/**
 * Resolves when the node may stop and no longer leads. Throws `UserError WRONG_STATE` if the cluster needs the node.
 */
export async function prepareStop(daemon: DaemonSession, nodeId: string): Promise<void> {
  await announce(daemon, false);
  try {
    await awaitPermission(daemon, nodeId);
    await transferLeadership(daemon);
  } catch (error) {
    // If the withdrawal fails, too, the announcement expires.
    await announce(daemon, true).catch(ignore("UserError"));
    throw error;
  }
}

/**
 * The first release does not support announcements. There, two nodes that stop at the same time may cost the quorum.
 */
async function announce(daemon: DaemonSession, withdraw: boolean): Promise<void> {
  await daemon
    .once((client, options) => client.cluster.announceStop({ withdraw }, options))
    .catch(recover(undefined, "NOT_IMPLEMENTED"));
}

async function awaitPermission(daemon: DaemonSession, nodeId: string): Promise<void> {
  let endMs: number | undefined;
  let targets: ReadonlyMap<string, number> | undefined;
  for (;;) {
    const nodes = await daemon.read(surveyNodes);
    endMs ??= realClock.now() + catchUpMs;
    targets ??= commitIndices(nodes);
    const refusal = stopRefusal(nodes, nodeId, targets);
    if (refusal === null) break;
    if (!refusal.passing || realClock.now() >= endMs)
      throw new UserError("WRONG_STATE", refusal.message, { node: nodeId, next: refusal.next });
    await realClock.sleep(pauseMs);
  }
}

async function transferLeadership(daemon: DaemonSession): Promise<void> {
  const { groups } = await daemon.read((client, options) => client.cluster.nodeStatus({}, options));
  const led = groups.filter(({ role, members }) => role === "leader" && members.length > 1);
  const transfers = led.map(async (own) => {
    const scope = isShard(own) ? { group: own.group } : {};
    const request = { node: "", ...scope };
    const { leaderId } = await daemon.once((client, options) => client.cluster.transferLeadership(request, options));
    if (leaderId === "")
      throw new UserError("NO_LEADER", "leadership was given up, but no new leader is known yet; the node still runs", {
        ...scope,
        next: "See `blixard cluster health`, then try again.",
      });
  });
  await Promise.all(transfers);
}
