/** Texts about processors, firmware and versions of QEMU, from level 5 on; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

const ofHost = withFlags`the guest has the processor of its worker (${flag("cpu")} host, or a start by an earlier release)`;

const featureWords = (feature: string): string =>
  feature === "oob" ? "the QMP capability oob" : `the block driver ${feature}`;

export const processorWordings = {
  "guest-not-continued": (vm: string, worker: string, why: string) =>
    withHints(
      `${titleOf(vm)} cannot move with its memory: worker ${worker} ${why}`,
      withFlags`move it without ${flag("live")}, which restarts it`,
    ),
  "guest-unknown": (vm: string, worker: string) =>
    `${titleOf(vm)} cannot migrate live now: its worker ${worker} has not said which machine the guest has; see \`blixard worker list\`, and try again`,
  "setting-needs-pc": (vm: string, setting: string) =>
    withHints(
      `${titleOf(vm)} cannot have the setting ${setting}: it needs a VM that boots from a disk image or an ISO image`,
      withFlags`give one with ${flag("image")}`,
    ),
  "nvram-needs-disk": (vm: string) =>
    withHints(
      `${titleOf(vm)} needs a disk, because the variables of UEFI and the state of a TPM are stored with it`,
      withFlags`add ${flag("disk")} SIZE`,
    ),
  "cd-needs-iso": (image: string) =>
    `the image ${image} is not an ISO image, so it does not fit into a CD drive; \`blixard image list\` shows the others`,

  // These texts follow the name of a worker.
  "without-machine": (version: string, machine: string) => `has QEMU ${version}, which lacks the machine ${machine}`,
  "other-accelerator": (has: string, needed: string) =>
    `runs guests ${has === "kvm" ? "with" : "without"} KVM, and this one runs ${needed === "kvm" ? "with" : "without"} it`,
  "other-qemu": (has: string, runs: string, machine: string) =>
    `has QEMU ${has}, the guest runs in QEMU ${runs}, and its machine ${machine} differs between releases`,
  "older-qemu": (has: string, runs: string) =>
    `has QEMU ${has}, the guest runs in QEMU ${runs}, and QEMU moves no guest to an older release`,
  "other-uefi": (has: number, needed: number) =>
    has === 0
      ? "has no firmware for UEFI (package ovmf)"
      : `has a firmware for UEFI of ${has / 1024} KiB, and the guest has one of ${needed / 1024} KiB`,
  "without-swtpm": () => "has no emulator for a TPM (package swtpm)",
  "without-replica-support": (...features: string[]) =>
    `has a QEMU without ${features.map(featureWords).join(" and ")}, which a VM with a replica needs`,
  "without-firewall": (problem: string) => `cannot enforce firewall rules: ${problem}`,
  "other-vendor": (has: string, needed: string) => `has a processor of ${has}, and the guest runs on one of ${needed}`,
  "without-model": (model: string) => `lacks the processor model ${model}, with which the guest was started`,
  "other-processor": (has: string, needed: string) => withFlags`has the processor ${has}, not ${needed}, and ${ofHost}`,
  "without-features": (count: number, ...first: string[]) =>
    withFlags`lacks the processor features ${first.join(", ")}${count > first.length ? ` and ${count - first.length} more` : ""}, and ${ofHost}`,
} as const satisfies Readonly<Record<string, Wording>>;
