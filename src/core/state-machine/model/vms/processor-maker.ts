/**
 * With KVM, a guest sees the maker of the real processor, whatever its model is. A model of another maker then gives it
 * a processor that has never existed, and Linux leaves off the defences that the real one needs. Under KVM, QEMU
 * reports the real maker for every model, so the names must tell.
 */

import type { WorkerQemu } from "./qemu-record.ts";

const generic = /^(?:x86-64|qemu64|kvm64)-/;
const makers: Readonly<Record<string, RegExp>> = {
  AuthenticAMD: /^(?:EPYC|Opteron|phenom|athlon)/,
  HygonGenuine: /^Dhyana/,
  CentaurHauls: /^(?:YongFeng|Shijidadao)/,
};

/** Returns whether a guest that starts on this worker may get the model. */
export function suitsProcessor(model: string, { accelerator, vendor }: Pick<WorkerQemu, "accelerator" | "vendor">) {
  if (accelerator !== "kvm" || generic.test(model)) return true;
  // Intel's models have many names, and each generation adds one.
  const maker = Object.keys(makers).find((one) => makers[one]?.test(model)) ?? "GenuineIntel";
  return maker === vendor;
}
