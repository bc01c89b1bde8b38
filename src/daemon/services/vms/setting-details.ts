/** The settings of a VM as the field `details` of its view has them. Everybody who may see the VM gets these. */

import { guestIdOf, withoutOrigin } from "../../../core/state-machine/model/vms/guest-identity.ts";
import type { SpecPatch, VmRecord, VmSpec } from "../../../core/state-machine/model/records.ts";
import { withFirstBootSettings, withNextSettings } from "../../../core/state-machine/model/vms/vm-size.ts";
import {
  type SettingName,
  settingNames,
  settingValue,
  vmSettings,
} from "../../../core/state-machine/model/vms/vm-settings.ts";

/** Fields that the view has itself, that have another name in it, or that may contain secrets. */
const elsewhere = ["driver", "image", "cpus", "memoryMib", "diskMib", "health", "cloudInit"] as const;

export interface SettingDetails extends Partial<Omit<VmSpec, (typeof elsewhere)[number]>> {
  readonly hostname?: string | undefined;
  readonly sshKeys?: readonly string[] | undefined;
  /** Only clones and restored VMs have it. With it, a restore finds out that the guest of its backup exists already. */
  readonly guestId?: string | undefined;
  /** The secret settings that the VM has, or gets at its next start. */
  readonly hiddenSettings?: readonly SettingName[] | undefined;
  /** What the VM gets at its next start. It never has `cloudInit`, which may contain secrets. */
  readonly nextStart?: (Pick<VmSpec, "cpus" | "memoryMib"> & SpecPatch) | undefined;
  /** The value of `start` in a file of `apply` that changes nothing; see `isStarted`. */
  readonly start?: boolean | null;
}

const fields = [...new Set(settingNames.flatMap((name) => vmSettings[name].fields))].filter(
  (field) => !(elsewhere as readonly string[]).includes(field),
);
const secrets = settingNames.filter((name) => vmSettings[name].isSecret === true);

export function settingDetails(vm: VmRecord): SettingDetails {
  const { spec, next } = withFirstBootSettings(vm);
  const wanted = withNextSettings(vm).spec;
  const given = wanted.cloudInit && { ...wanted, cloudInit: withoutOrigin(wanted.cloudInit) };
  const hidden = given === undefined ? [] : secrets.filter((name) => settingValue(name, given) !== null);
  const nextStart = next && { ...next.settings, cpus: next.cpus, memoryMib: next.memoryMib };
  const details: Record<string, unknown> = {};
  for (const field of fields) if (spec[field] !== undefined) details[field] = spec[field];
  if (spec.isPinChosen === true) details["isPinChosen"] = true;
  if (spec.restoredFrom !== undefined) details["restoredFrom"] = spec.restoredFrom;
  return Object.assign(details, publicParts(spec), {
    hiddenSettings: hidden.length === 0 ? undefined : hidden,
    guestId: guestIdOf(wanted.cloudInit),
    nextStart,
    start: isStarted(vm),
  });
}

function publicParts({ cloudInit = {} }: VmSpec): Pick<NonNullable<VmSpec["cloudInit"]>, "hostname" | "sshKeys"> {
  const { hostname, sshKeys } = cloudInit;
  return { ...(hostname === undefined ? {} : { hostname }), ...(sshKeys === undefined ? {} : { sshKeys }) };
}

/**
 * Returns true if the VM runs or will, also after a move or with the cluster, and false if a user has stopped it.
 * Null: it is paused, or has ended by itself.
 */
export function isStarted(vm: VmRecord): boolean | null {
  const { desired, observed, generation, observedGeneration, migration } = vm;
  if (desired === "stopped" && vm.startsWithCluster === true) return true;
  if (desired !== "running") return desired === "paused" ? null : migration?.restart === true;
  return observedGeneration === generation && (observed === "stopped" || observed === "failed") ? null : true;
}
