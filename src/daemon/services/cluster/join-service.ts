/** The call by which this daemon joins a cluster. */

import { exitStatus } from "../../../base/errors.ts";
import type { JoinClusterRequest, JoinClusterResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { seedIsSilent, standingOf } from "../../host/standing.ts";
import type { Membership } from "../../membership/membership.ts";
import type { BroughtDisks } from "../../worker/disks/brought-disks.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";

export interface JoinParts extends ServiceParts {
  readonly self: { readonly id: string; readonly name: string };
  readonly dataDir: string;
  readonly membership: () => Membership;
  readonly brought: BroughtDisks;
  /** Stops the daemon after the response has been sent. With `renew`, a new node with its disks starts in its place. */
  readonly stopSoon: (reason: string, exit?: number, next?: "renew") => void;
}

export async function joinCluster(
  parts: JoinParts,
  { seedAddress, token, standby, keepDisks }: JoinClusterRequest,
  context: CallContext,
): Promise<Init<JoinClusterResponse>> {
  const { id: nodeId, name } = parts.self;
  if (parts.clusterId() !== "") {
    // Check before using the token, or the cluster could add a node that can never replicate its log.
    const node = { nodeId, name, dataDir: parts.dataDir, clusterId: parts.clusterId(), epoch: parts.epoch() };
    const standing = await standingOf({ ...node, retired: null }, { seeds: [seedAddress], token, keepDisks });
    if (standing === "unknown" && keepDisks) throw seedIsSilent([seedAddress]);
    if (standing === "former") {
      parts.stopSoon("it joins as a new node", exitStatus.ok, "renew");
      return { nodeId, restarts: true };
    }
  }
  const joined = await parts.membership().join(seedAddress, token, standby, timeoutOf(context));
  await parts.brought.report();
  return { ...joined, nodeId };
}
