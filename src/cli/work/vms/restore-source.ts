/** `vm restore` and `backup files` take a file, or the name of a VM. */

import { existsSync } from "node:fs";
import type { LookupFlags } from "../../../client/backup/backup-lookup.ts";
import { isFileInS3 } from "../../../client/backup/backup-search.ts";
import { UserError } from "../../../base/errors.ts";
import { isNameForm } from "../../../client/values/name.ts";

/** Returns whether the argument is the name of a VM, whose backup must be searched. */
export function namesVm(argument: string, { at, from, schedule, source, endpoint }: LookupFlags): boolean {
  return (at ?? from ?? schedule ?? source) !== undefined || (endpoint !== undefined && !isFileInS3(argument));
}

/** Returns whether the argument is no file, and has the form of a name. */
export function couldNameVm(argument: string): boolean {
  return isNameForm(argument) && !existsSync(argument);
}

/** Throws if the argument is no file, and could be the name of a VM. */
export function refuseNameAsFile(argument: string): void {
  if (!couldNameVm(argument)) return;
  throw new UserError("NOT_FOUND", `cannot use ${argument}: there is no such file or directory`, {
    next: `To restore VM ${argument} from a scheduled backup, run \`blixard vm restore ${argument} --at latest\`, with --name NEW-NAME for a new VM or --in-place for its disks. \`blixard backup list\` shows the backups, and \`blixard snapshot list ${argument}\` its snapshots.`,
  });
}
