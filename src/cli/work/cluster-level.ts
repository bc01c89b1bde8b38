/** Asks for the level of the cluster. An older daemon ignores the fields of a request that it does not know. */

import { UserError } from "../../base/errors.ts";
import { pcFields, pcLevel } from "../../machine/model/pc-settings.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function clusterLevel(daemon: Pick<DaemonSession, "read">): Promise<number> {
  return (await daemon.read((asked, options) => asked.cluster.clusterStatus({}, options))).level || 1;
}

/** Throws if one of the VMs has settings of a PC, and the cluster is too old for them. */
export async function requirePcLevel(
  daemon: Pick<DaemonSession, "read">,
  requests: readonly Init<VmCreateRequest>[],
): Promise<void> {
  const request = requests.find((one) => pcFields.some((field) => one[field]));
  const level = request === undefined ? pcLevel : await clusterLevel(daemon);
  if (level >= pcLevel) return;
  throw new UserError(
    "WRONG_STATE",
    `the firmware, the TPM and the devices of VM ${request?.name} need level ${pcLevel}, and the cluster is at level ${level}`,
    { next: "Upgrade all nodes, and run `blixard cluster upgrade --finish`." },
  );
}
