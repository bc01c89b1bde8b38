/**
 * A user can start a VM from its CD once, to rescue or install its system. The record names the generation for which
 * that holds. A pause, a resume and a live migration keep the process, so they pass it on to their generation. Every
 * other new generation, also after a reboot of the guest or a failover, starts from the disk without a further rule.
 */

import { refuse, type Refused } from "../../model/decision.ts";
import type { VmRecord } from "../../model/records.ts";
import { withNextSettings } from "../../model/vms/vm-size.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { findImage } from "./image.ts";

export function bootsFromCd({ cdGeneration, generation }: VmRecord): boolean {
  return cdGeneration === generation;
}

/** Returns the VM whose next generation continues the present process. */
export function keepingCdBoot<Vm extends VmRecord>(vm: Vm): Vm {
  return bootsFromCd(vm) ? { ...vm, cdGeneration: vm.generation + 1 } : vm;
}

/** Returns the VM whose next generation starts from its CD: that of `cdrom`, or else its installer. */
export function withCdBoot(state: ReplicatedState, vm: VmRecord): VmRecord | Refused {
  const { name, cdrom, boot, image, imageDigest } = withNextSettings(vm).spec;
  const hasInstaller = boot === undefined && findImage(state, image, imageDigest)?.manifest.iso !== undefined;
  if (cdrom === undefined && !hasInstaller) return refuse("WRONG_STATE", "vm-without-cd", name);
  return { ...vm, cdGeneration: vm.generation + 1 };
}
