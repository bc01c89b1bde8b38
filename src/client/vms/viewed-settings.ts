/** The settings of a VM, as far as its view has them. */

import type { HealthCheck, VmSpec } from "../../core/state-machine/model/records.ts";
import type { SettingDetails } from "../../daemon/services/vms/setting-details.ts";
import type { VmView } from "../../transport/messages.generated.ts";
import { patched, type SettingName } from "../../core/state-machine/model/vms/vm-settings.ts";

export interface ViewedSettings {
  /** The settings of the VM's current process. */
  readonly present: VmSpec;
  /** The settings that apply from the next start on. */
  readonly wanted: VmSpec;
  /** The VM's secret settings, which `present` and `wanted` omit. */
  readonly hidden: readonly SettingName[];
  /** See `SettingDetails`. */
  readonly start: boolean | null | undefined;
}

export function settingsIn(view: VmView): ViewedSettings {
  const {
    healthCheck,
    hostname,
    sshKeys,
    hiddenSettings = [],
    nextStart = {},
    start,
    ...fields
  } = JSON.parse(view.details || "{}") as SettingDetails & { readonly healthCheck?: HealthCheck };
  const { name, driver, cpus, memoryMib, diskMib } = view;
  const present = {
    ...fields,
    name,
    driver,
    cpus,
    memoryMib,
    diskMib,
    image: view.image || "default",
    health: healthCheck,
    cloudInit: { hostname, sshKeys },
  } as unknown as VmSpec;
  return { present, wanted: patched(present, nextStart), hidden: hiddenSettings, start };
}
