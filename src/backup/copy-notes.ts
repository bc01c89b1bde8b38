/** What a clone or a restored VM lacks of its original, and what it shares with it. */

import { withFlags } from "../base/flagged-text.ts";
import type { VmResponse } from "../transport/messages.generated.ts";
import type { Copy } from "./copy-settings.ts";
import { originOf } from "../machine/model/vms/guest-identity.ts";
import type { Text } from "../machine/texts/phrase.ts";
import { networkNotes } from "../client/networks/network-text.ts";

export interface CopiedVm extends Copy {
  readonly created: VmResponse;
}

/** `publishName` is the name of that setting in the front end. */
export function copyNotes({ spec, leftOut, created }: CopiedVm, publishName?: string): readonly Text[] {
  const { name, cloudInit, folders = [] } = spec;
  const keepsName = originOf(cloudInit) !== undefined && cloudInit?.hostname !== name;
  return [
    ...leftOut.map(({ text, phrase }) => (phrase === undefined ? `left out ${text}` : withFlags`left out ${phrase}`)),
    ...(leftOut.some(({ setting }) => setting === "network") ? networkNotes(created, publishName) : []),
    ...(keepsName ? [`its guest keeps the host name ${cloudInit?.hostname} and its SSH host keys`] : []),
    ...folders.map(({ path }) => `it can write to the folder ${path} of its worker, like the original`),
  ];
}
