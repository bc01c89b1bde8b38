/** Converts between the names of processor models and QEMU's option `-cpu`. Added features follow after dots. */

import type { Accelerator, hostModel as hostInState } from "../../core/state-machine/model/vms/qemu-record.ts";

export const hostModel: typeof hostInState = "host";

/**
 * Level 3 of the x86-64 psABI, which some distributions need, with AES, random numbers and a timer that always runs.
 * QEMU has no such model: its own ones with AVX2 have features that only one maker has, or that it cannot emulate.
 */
export const genericModel = {
  name: "x86-64-v3",
  base: "qemu64-v1",
  features: [
    "popcnt",
    "sse4.1",
    "sse4.2",
    "ssse3",
    "abm",
    "avx",
    "avx2",
    "bmi1",
    "bmi2",
    "f16c",
    "fma",
    "movbe",
    "xsave",
    "aes",
    "pclmulqdq",
    "rdrand",
    "rdtscp",
    "fsgsbase",
    "arat",
    "xsaveopt", // without it, an emulated guest cannot switch `xsave` on, and Linux hangs
  ],
} as const;

const genericOption = [genericModel.base, ...genericModel.features.map((feature) => `+${feature}`)].join(",");

/** Returns the value of `-cpu`. With `isStrict`, QEMU ends if it cannot give the guest all features of the model. */
export function processorOption(model: string, accelerator: Accelerator, isStrict: boolean): string {
  if (model === hostModel) return accelerator === "kvm" ? "host,+x2apic" : "max";
  const [base = "", ...added] = model.split(".");
  const features = added.map((feature) => `+${feature}`);
  return [base === genericModel.name ? genericOption : base, ...features, ...(isStrict ? ["enforce"] : [])].join(",");
}

/** Follows the value of `-cpu`. QEMU's manual ("Hyper-V Enlightenments") describes them; all can migrate. */
export const hypervOptions =
  "hv-relaxed,hv-vapic,hv-spinlocks=0x1fff,hv-vpindex,hv-runtime,hv-time,hv-synic,hv-stimer,hv-reset,hv-tlbflush,hv-ipi";

/** Returns the model of a value of `-cpu`, also of those that earlier releases wrote. */
export function modelOf(option: string): string {
  const [base = "", ...rest] = option.replace(genericOption, genericModel.name).split(",");
  if (base === "max" || base === hostModel) return hostModel;
  return [base, ...rest.filter((word) => word.startsWith("+")).map((word) => word.slice(1))].join(".");
}
