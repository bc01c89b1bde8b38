/** Asks for the level of the cluster. An older daemon ignores the fields of a request that it does not know. */

import { UserError } from "../../base/errors.ts";
import { levelTooLow, stopTimeoutLevel } from "../../machine/model/level.ts";
import { firewallLevel } from "../../machine/model/networks/firewall.ts";
import { pcFields, pcLevel } from "../../machine/model/vms/pc-settings.ts";
import { machineTypeLevel } from "../../machine/model/vms/qemu-record.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import type { DaemonSession } from "../session/daemon-session.ts";

export async function clusterLevel(daemon: Pick<DaemonSession, "read">): Promise<number> {
  return (await daemon.read((client, options) => client.cluster.clusterStatus({}, options))).level || 1;
}

const laterSettings = [
  { fields: ["allow"], level: firewallLevel, what: "the firewall rules" },
  { fields: ["machineType"], level: machineTypeLevel, what: "the settings for the machine type" },
  { fields: pcFields, level: pcLevel, what: "the firmware, the TPM and the devices" },
  { fields: ["stopTimeoutMs", "startOrder"], level: stopTimeoutLevel, what: "the stop timeout and the start order" },
] as const;

/** Throws if one of the VMs has settings for which the cluster is too old. */
export async function requireSettingLevels(
  daemon: Pick<DaemonSession, "read">,
  requests: readonly Init<VmCreateRequest>[],
): Promise<void> {
  for (const { fields, level: needed, what } of laterSettings) {
    const request = requests.find((one) => fields.some((field) => [one[field]].flat().some(Boolean)));
    const level = request === undefined ? needed : await clusterLevel(daemon);
    if (level >= needed) continue;
    throw new UserError(
      "WRONG_STATE",
      `${what} of VM ${request?.name} need level ${needed}, and the cluster is at level ${level}`,
      { next: "Upgrade all nodes, and run `blixard cluster upgrade --finish`." },
    );
  }
}

/** Throws if the leader confirms a lower level. `what` says what is possible from the level `needed` on. */
export async function requireClusterLevel(
  daemon: Pick<DaemonSession, "read">,
  needed: number,
  what: string,
): Promise<void> {
  const { level } = await daemon.read((client, options) =>
    client.cluster.clusterStatus({ read: { consistent: true } }, options),
  );
  if (level < needed) throw levelTooLow(level || 1, needed, what);
}
