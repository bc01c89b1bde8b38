/** Decides whether a VM can have the settings of a PC (`pc-settings.ts`), and which workers can run it. */

import { refuse, type Refused } from "../../model/decision.ts";
import { hasUefiVariables, needsNvram, pcFields } from "../../model/vms/pc-settings.ts";
import type { VmSpec, WorkerRecord } from "../../model/records.ts";
import { plainSettings } from "../../model/vms/vm-settings.ts";
import { withNvramFirst } from "../../model/disks/volume-layout.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { findImage } from "./image.ts";
import { copyOfSpec } from "./vm-spec.ts";

/** Returns how the VM boots like a PC; undefined if QEMU starts its kernel, or if it has another driver. */
export function bootOf(state: ReplicatedState, spec: VmSpec): VmSpec["boot"] {
  if (spec.driver !== "qemu") return undefined;
  return spec.boot ?? findImage(state, spec.image, spec.imageDigest)?.manifest.boot;
}

/** Returns the machine type of a VM that boots like a PC. Its setting overrides the type of its image. */
export function machineTypeOf(state: ReplicatedState, spec: VmSpec): string | undefined {
  const boot = bootOf(state, spec);
  return boot && (spec.machineType ?? boot.machine);
}

/** Returns why the VM cannot have its settings, or null. Only a change from `before` causes a check. */
export function pcProblem(state: ReplicatedState, spec: VmSpec, before?: VmSpec): Refused | null {
  const { name, cdrom } = spec;
  const field = pcFields.find((one) => spec[one] !== undefined && spec[one] !== before?.[one]);
  if (field === undefined) return null;
  if (bootOf(state, spec) === undefined) {
    const setting = plainSettings.find((one) => one.field === field)?.name ?? field;
    return refuse("INVALID_ARGUMENT", "setting-needs-pc", name, setting);
  }
  if (needsNvram(spec) && spec.diskMib === 0) return refuse("INVALID_ARGUMENT", "nvram-needs-disk", name);
  if (cdrom === undefined || cdrom === before?.cdrom) return null;
  const image = state.images.get(cdrom);
  if (image === undefined) return refuse("NOT_FOUND", "image-missing", cdrom);
  return image.manifest.iso === undefined ? refuse("INVALID_ARGUMENT", "cd-needs-iso", cdrom) : null;
}

/** Returns the specification of a new VM with the NVRAM that it needs, or a refusal. */
export function withPcSettings(state: ReplicatedState, spec: VmSpec): VmSpec | Refused {
  const lacksNvram = needsNvram(spec) && spec.nvram === undefined;
  return pcProblem(state, spec) ?? (lacksNvram ? copyOfSpec(withNvramFirst(spec)) : spec);
}

/** Returns which package the worker lacks for the VM, or null. The text follows the name of the worker. */
export function packageMissing({ qemu }: WorkerRecord, spec: VmSpec): Phrase | null {
  const { lacks = [] } = qemu ?? {};
  if (hasUefiVariables(spec) && lacks.includes("ovmf")) return phrase("other-uefi", 0, 0);
  return spec.tpm === true && lacks.includes("swtpm") ? phrase("without-swtpm") : null;
}
