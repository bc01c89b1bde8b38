/** Compares the settings of a VM with those that a user wants (`apply`). */

import { type Need, type SettingName, settingNames, settingValue, vmSettings } from "../../model/vms/vm-settings.ts";
import { disksOf, rootDisk } from "../../model/disks/volume-layout.ts";
import type { VmRecord, VmSpec } from "../../model/records.ts";
import type { NewDisk } from "../../model/disks/vm-disks.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import { copyOfSpec } from "./vm-spec.ts";
import { hidden } from "../../model/access/hidden-secret.ts";

export interface Difference {
  readonly setting: SettingName;
  readonly is: unknown;
  readonly wanted: unknown;
  /** Whether `cpus`, `memory_mib` and the other single fields of `VmSetRequest` can change it. */
  readonly changeable: boolean;
  readonly needs: Need;
}

/**
 * Returns what differs. `asked` has the defaults that follow from its image, except for the size of its disk.
 * `imageDigest` is the content of the image that the user demands, if any.
 */
export function differencesOf(vm: VmRecord, asked: VmSpec, imageDigest?: string): readonly Difference[] {
  const present = withNextSettings(vm).spec;
  const wanted = copyOfSpec(asked);
  const valueOf = (name: SettingName, spec: VmSpec): unknown =>
    name === "image" && imageDigest !== undefined
      ? `${spec.image}@sha256:${spec.imageDigest}`
      : settingValue(name, spec);
  return settingNames.flatMap((setting): readonly Difference[] => {
    const { needs, isKept, isSecret } = vmSettings[setting];
    const is = valueOf(setting, present);
    const named = valueOf(setting, wanted);
    const want = setting === "volume" ? withDisks(is as NewDisk[], named as NewDisk[]) : named;
    if (JSON.stringify(is) === JSON.stringify(want) || (isKept === true && !want)) return [];
    // Password hashes are salted, so they cannot be compared.
    if (setting === "password-file" && is !== null) return [];
    const values = isSecret === true ? { is: is === null ? null : hidden, wanted: hidden } : { is, wanted: want };
    return [{ setting, ...values, changeable: hasOwnField(setting, present, wanted), needs }];
  });
}

/** Disks that the user does not name stay. */
function withDisks(present: readonly NewDisk[], named: readonly NewDisk[]): readonly NewDisk[] {
  return [...new Map([...present, ...named].map((disk) => [disk.name, disk])).values()];
}

function hasOwnField(setting: SettingName, present: VmSpec, wanted: VmSpec): boolean {
  if (present.run !== undefined) return false;
  if (setting !== "disk") return ["cpus", "memory", "label", "restart"].includes(setting);
  const first = disksOf(present).find(({ port }) => port === 0);
  return first?.name === rootDisk && first.diskMib < (settingValue("disk", wanted) as number);
}
