/** What a clone or a restored VM lacks of its original, and what it shares with it. */

import { withFlags } from "../../base/flagged-text.ts";
import type { VmResponse } from "../../transport/messages.generated.ts";
import type { OwnMachineId } from "./copy-identity.ts";
import type { Copy } from "./copy-settings.ts";
import { originOf } from "../../core/state-machine/model/vms/guest-identity.ts";
import type { Text } from "../../core/state-machine/texts/phrase.ts";
import { networkNotes } from "../networks/network-text.ts";

export interface CopiedVm extends Copy {
  readonly created: VmResponse;
  readonly machineId: OwnMachineId;
}

const machineIdNotes: Readonly<Record<OwnMachineId, readonly string[]>> = {
  unneeded: [],
  "by-cloud-init": [
    "at its first boot, cloud-init gives its guest a machine ID of its own and reboots once; a guest without cloud-init keeps the ID, and can take the DHCP address of the original",
  ],
  impossible: [
    "it has no settings for cloud-init, so its guest has the identity of the original, and can take its IP address; before both run in one network, renew /etc/machine-id in the guest, or run sysprep on Windows",
  ],
};

/** `publishName` is the name of that setting in the front end. */
export function copyNotes({ spec, leftOut, created, machineId }: CopiedVm, publishName?: string): readonly Text[] {
  const { name, cloudInit, folders = [] } = spec;
  const keepsName = originOf(cloudInit) !== undefined && cloudInit?.hostname !== name;
  return [
    ...leftOut.map(({ text, phrase }) => (phrase === undefined ? `left out ${text}` : withFlags`left out ${phrase}`)),
    ...(leftOut.some(({ setting }) => setting === "network") ? networkNotes(created, publishName) : []),
    ...(keepsName ? [`its guest keeps the host name ${cloudInit?.hostname} and its SSH host keys`] : []),
    ...machineIdNotes[machineId],
    ...folders.map(({ path }) => `it can write to the folder ${path} of its worker, like the original`),
  ];
}
