/** Texts about changed settings and names of VMs, from level 4 on; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { counted } from "../../../base/counted.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";
import { transitionText } from "./state-text.ts";

export const settingsWordings = {
  "vm-in-transition": (vm: string, observed: string, desired: string) =>
    `${transitionText(vm, observed, desired)}; its CPUs and memory can be changed when it runs or has stopped`,
  "vm-not-stopped": (vm: string, observed: string, desired: string) =>
    `${transitionText(vm, observed, desired, "stopped")}; only a stopped VM can be renamed`,
  "vm-without-cd": (vm: string) => `${titleOf(vm)} has no CD to boot from; insert one with \`vm set --cdrom\``,
  "vm-not-off-for-cd": (vm: string) => `${titleOf(vm)} is not stopped; restart it to boot from its CD`,
  "vm-without-iso": (vm: string) => `${titleOf(vm)} has no ISO image`,
  "vm-only-with-iso": (vm: string) => `${titleOf(vm)} has no disk, and boots only from its ISO image`,
  "iso-in-use": (vm: string) => `${titleOf(vm)} has a process; its ISO image can be removed when it has stopped`,
  "iso-removed": (image: string) => `without the ISO image ${image}`,
  "size-without-room": (vm: string, worker: string, why: string) =>
    `${titleOf(vm)} cannot become larger: its worker ${worker} ${why}`,
  "size-without-live-move": () => "gets other CPUs or memory at its next start, and cannot migrate live until then",
  "resources-without-live-move": () => "uses folders or devices of its worker, so it cannot migrate live",
  "resources-need-pc": (image: string) =>
    `only VMs that boot from a disk image or an ISO image can use folders and devices of a worker; ${image} has a kernel of its own`,
  "disk-not-named": (vm: string) =>
    withHints(`${titleOf(vm)} has several disks`, withFlags`name one with ${flag("volume")}`),
  "disk-missing": (vm: string, disk: string) => `${titleOf(vm)} has no disk ${disk}`,
  "disk-is-first": (vm: string, disk: string) =>
    `${titleOf(vm)} was created with its disk ${disk}, which cannot be detached`,
  "disk-attached": (vm: string, disk: string) =>
    `${titleOf(vm)} uses its disk ${disk}; detach it first with \`blixard volume detach\``,
  "disk-named": (disk: string) => `disk ${disk}`,
  "disks-need-qemu": (vm: string, driver: string) =>
    `${titleOf(vm)} is run by the driver ${driver}; only microVMs of qemu can have several disks`,
  "disk-exists": (vm: string, disk: string) => `${titleOf(vm)} already has a disk ${disk}`,
  "too-many-disks": (vm: string, limit: number) => `${titleOf(vm)} has ${limit} disks, and cannot have more`,
  "disk-added": (disk: string, diskMib: number) => `disk ${disk} with ${diskMib} MiB`,
  "vm-resized": (cpus: number, memoryMib: number) => `${counted(cpus, "CPU")}, ${memoryMib} MiB memory`,
  "vm-resized-later": (cpus: number, memoryMib: number) =>
    `${counted(cpus, "CPU")}, ${memoryMib} MiB memory from its next start on`,
  "vm-relabelled": (labels: string) => (labels === "" ? "no labels" : `labels ${labels}`),
  "vm-restart-changed": (when: string) => `restart ${when}`,
  "settings-in-transition": (vm: string, observed: string, desired: string, settings: string) =>
    `${transitionText(vm, observed, desired)}; ${settings} can be changed when it runs or has stopped`,
  "settings-contradict": (vm: string, problem: string) => `${titleOf(vm)} cannot have these settings: ${problem}`,
  "settings-without-place": (vm: string, worker: string, why: string) =>
    `${titleOf(vm)} cannot have these settings on its worker: ${worker} ${why}; choose others, or move it first`,
  "owner-without-filter": (vm: string, worker: string, why: string) =>
    `${titleOf(vm)} is on ${worker}, which ${why}; fix that, or move it first`,
  "replica-without-filter": (vm: string, worker: string, why: string) =>
    `the replica of ${titleOf(vm)} is on ${worker}, which ${why}; fix that, or drain ${worker} first`,
  "settings-without-live-move": () => "gets other settings at its next start, and cannot migrate live until then",
  "image-stays": (vm: string, image: string) =>
    `${titleOf(vm)} cannot change to the image ${image}: only a kernel can replace a kernel, and an ISO image another one with the same firmware; \`vm set --eject\` removes an ISO image; for others, create a second VM`,
  "settings-changed": (atOnce: string, later: string) =>
    [atOnce, later === "" ? "" : `${later} from its next start on`].filter((text) => text !== "").join("; "),
  /** `change` is a `settings-changed`. Rules are separated by spaces. */
  "rules-changed": (change: string, added: string, removed: string) =>
    [change, added && `new firewall rules: ${added}`, removed && `removed firewall rules: ${removed}`]
      .filter((text) => text !== "")
      .join("; "),
  /** For a change from or to `all` or `none`. */
  "firewall-changed": (change: string, allowed: string, former: string) =>
    `${change}; the firewall allows ${allowed}, formerly ${former}`,
  "access-confirmed": (settings: string) => `its worker has confirmed: ${settings}`,
  "pin-chosen": () => "it stays pinned to its worker, also with a replica or in Ceph",
  "vm-renamed": (name: string) => `former name ${name}`,
} as const satisfies Readonly<Record<string, Wording>>;
