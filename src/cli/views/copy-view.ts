/** The answer of `vm clone`, `vm restore` and `vm import`. */

import type { Answer } from "../terminal/answer.ts";
import { networkNotes, vmChanged } from "./vm-view.ts";
import { originOf } from "../../machine/model/guest-identity.ts";
import type { VmResponse } from "../../transport/messages.generated.ts";
import type { Copy } from "../../backup/copy-settings.ts";

export interface CopiedVm extends Copy {
  readonly created: VmResponse;
}

/** Says what the new VM lacks of its original, and what it shares with it. */
export function copyAnswer({ spec, leftOut, created }: CopiedVm, done: string): Answer {
  const { name, cloudInit, folders = [] } = spec;
  const { json, text } = vmChanged(name, done, created);
  const keepsName = originOf(cloudInit) !== undefined && cloudInit?.hostname !== name;
  const notes = [
    ...leftOut.map((one) => `left out ${one.text}`),
    ...(leftOut.some(({ setting }) => setting === "network") ? networkNotes(created) : []),
    ...(keepsName ? [`its guest keeps the host name ${cloudInit?.hostname} and its SSH host keys`] : []),
    ...folders.map(({ path }) => `it can write to the folder ${path} of its worker, like the original`),
  ];
  return { json: { ...(json as object), leftOut }, text, notes };
}
