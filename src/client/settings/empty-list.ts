/** An empty list in a file, a plan or a dialog, where that would widen the access to a VM (`ifEmpty` in the table). */

import { UserError } from "../../base/errors.ts";
import { type SettingName, settingNames, vmSettings } from "../../core/state-machine/model/vms/vm-settings.ts";

/** The settings whose last item cannot be taken out. */
export const guardedLists: readonly SettingName[] = settingNames.filter(
  (name) => typeof vmSettings[name].ifEmpty === "object",
);

/**
 * Throws if a list that is given empty would change the VM, or leave a new one open. `present` has the items that it
 * has now, or is null for a new VM. A list that has only its default stays as it is.
 */
export function refuseEmptyList(name: SettingName, present: readonly unknown[] | null): void {
  const { ifEmpty } = vmSettings[name];
  if (typeof ifEmpty !== "object") return;
  const { meaning, usual, next, isRefusedForNew = false } = ifEmpty;
  if (present === null ? !isRefusedForNew : present.every((item) => item === usual)) return;
  throw new UserError("INVALID_ARGUMENT", `${name} is empty, which would ${meaning}`, { next });
}
