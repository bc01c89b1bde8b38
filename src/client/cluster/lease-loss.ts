/** Sets what happens to guests at the end of their lease. */

import { UserError } from "../../base/errors.ts";
import type { LeaseLossAction } from "../../machine/model/cluster/cluster-settings.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function setLeaseLoss(daemon: DaemonSession, onLeaseLoss: LeaseLossAction): Promise<void> {
  // A daemon of a former release would ignore the field, and take the request for a reset of the failover time.
  const before = await daemon.read((client, options) => client.cluster.getFailover({}, options));
  if (before.onLeaseLoss === "")
    throw new UserError("WRONG_STATE", "the cluster is below level 9, so it kills guests at the end of their lease", {
      next: "Upgrade all nodes; see `blixard cluster upgrade`.",
    });
  await daemon.write((client, request, options) => client.cluster.setFailover({ request, onLeaseLoss }, options));
}
