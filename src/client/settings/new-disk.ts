/** Further disks of VMs as users write them: `data=10GiB`. The daemon checks the form of the names. */

import { Flags } from "@oclif/core";
import { UserError } from "../../base/errors.ts";
import type { NewDisk } from "../../core/state-machine/model/disks/vm-disks.ts";
import { diskBounds, parseMebibytes } from "../values/size.ts";

export const volumeFlag = Flags.string({
  description: "The disk that gets the size of --disk, if the VM has several, for example root.",
  dependsOn: ["disk"],
  helpValue: "NAME",
});

/** Throws `UserError INVALID_ARGUMENT`. */
export function parseNewDisk(text: string): NewDisk {
  const at = text.indexOf("=");
  if (at > 0) return { name: text.slice(0, at), diskMib: parseDiskSize(text.slice(at + 1)) };
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 40))} is not a disk`, {
    next: "Give NAME=SIZE, for example data=10GiB.",
  });
}

export function parseDiskSize(text: string): number {
  return parseMebibytes(text, { ...diskBounds, least: 1 });
}
