/**
 * The process of a VM keeps the processors, the memory and the other parts of the machine with which it was started. If
 * a user changes them meanwhile, `next` has the new ones until another process runs. Until then the VM reserves
 * capacity, ports, addresses and images for both.
 */

import type { VmRecord, VmSpec } from "../records.ts";
import { differingSettings, patched, type SettingName } from "./vm-settings.ts";

export type VmSize = Pick<VmSpec, "cpus" | "memoryMib">;

/** Returns the capacity that the VM needs on its worker. */
export function neededSize({ spec, next }: Pick<VmRecord, "spec" | "next">): VmSize {
  const { cpus, memoryMib } = spec;
  if (next === undefined) return { cpus, memoryMib };
  return { cpus: Math.max(cpus, next.cpus), memoryMib: Math.max(memoryMib, next.memoryMib) };
}

/** Returns the VM as its next process gets it. */
export function withNextSettings<Vm extends VmRecord>(vm: Vm): Vm {
  if (vm.next === undefined) return vm;
  const { next, ...kept } = vm;
  const { cpus, memoryMib, settings } = next;
  return { ...kept, spec: patched(vm.spec, { cpus, memoryMib, ...settings }) } as unknown as Vm;
}

/**
 * Returns the VM as users see it: its settings for the first boot are not pending, because no later start gives them to
 * its guest. They are in `next` only so that the target of a live migration gets the same seed disk as the source.
 */
export function withFirstBootSettings(vm: VmRecord): VmRecord {
  if (vm.next?.settings?.cloudInit === undefined) return vm;
  const { next, ...kept } = vm;
  const { cloudInit, ...settings } = vm.next.settings;
  const spec = patched(vm.spec, { cloudInit });
  const { cpus, memoryMib, generation } = next;
  if (Object.keys(settings).length > 0) return { ...kept, spec, next: { ...next, settings } };
  const isResized = cpus !== spec.cpus || memoryMib !== spec.memoryMib;
  return isResized ? { ...kept, spec, next: { cpus, memoryMib, generation } } : { ...kept, spec };
}

/** Returns false for a process that has begun with `next`, until its worker has reported it as running. */
export function describesProcess({ next }: VmRecord, generation: number): boolean {
  return next === undefined || generation <= next.generation;
}

/** Returns the settings that the guest gets at its next start. */
export function pendingSettings(vm: VmRecord): readonly SettingName[] {
  return vm.next === undefined ? [] : differingSettings(withFirstBootSettings(vm).spec, withNextSettings(vm).spec);
}

/** Returns the specifications whose ports, addresses and images the VM reserves. */
export function reservedSpecs(vm: VmRecord): readonly VmSpec[] {
  return vm.next?.settings === undefined ? [vm.spec] : [vm.spec, withNextSettings(vm).spec];
}
