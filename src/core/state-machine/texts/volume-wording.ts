/** Texts about volumes of VMs and their copies, from level 4 on; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

export const volumeWordings = {
  "disk-elsewhere": (vm: string, node: string) =>
    `the disk of ${titleOf(vm)} is on node ${node}, and no other worker has a complete copy`,
  "disk-unknown": (vm: string, worker: string) =>
    `worker ${worker} has not reported yet whether ${titleOf(vm)} has a disk there`,
  "disk-copying": (vm: string, worker: string) => `the disk of ${titleOf(vm)} is being copied to worker ${worker}`,
  "disk-worker-answers": (vm: string, node: string) =>
    `node ${node}, which has the disk of ${titleOf(vm)}, has not lost its lease`,
  "vm-without-disk": (vm: string) => `${titleOf(vm)} has no disk; \`blixard vm set --disk SIZE\` gives it one`,
  "copy-in-deletion": (vm: string, node: string) =>
    `node ${node} is deleting an older copy of the disk of ${titleOf(vm)}`,
  "copy-is-only": (vm: string, node: string) =>
    `node ${node} keeps a copy of the disk of ${titleOf(vm)} that may have data of its own, and a move would replace it`,
  "copy-in-use": (vm: string, node: string) =>
    `the copy at node ${node} is in use: the disk of ${titleOf(vm)} is there or moves there`,
  "copy-is-last": (vm: string) => `${titleOf(vm)} has not started with another disk yet, so every copy is kept`,
  "copy-missing": (node: string) => `node ${node} keeps no such copy of a disk`,
  "copy-kept": (vm: string, node: string) => `the copy of the disk of ${titleOf(vm)} at node ${node} must be kept`,
  "disk-not-moved": (worker: string, why: string) =>
    `it was to move to worker ${worker} and stays where its disk is: ${why}`,
  "disk-not-smaller": (vm: string, diskMib: number) =>
    `the disk of ${titleOf(vm)} has ${diskMib} MiB, and disks cannot become smaller`,
  "disk-without-room": (vm: string, worker: string, freeMib: number, neededMib: number) =>
    `the disk of ${titleOf(vm)} needs ${neededMib} MiB more, and worker ${worker} has ${freeMib} MiB left`,
  "copy-without-room": (vm: string, worker: string, freeMib: number, neededMib: number) =>
    `the replica of the disk of ${titleOf(vm)} needs ${neededMib} MiB more, and its worker ${worker} has ${freeMib} MiB left; offer more with \`blixard worker register\` there, or drain that worker, so that another one gets the copy`,
  "disk-not-revived": (vm: string, disk: string) =>
    `${titleOf(vm)} got another disk ${disk} meanwhile, so nothing was rolled back. Repeat the command`,
  "disk-grown": (diskMib: number) => `its disk has ${diskMib} MiB`,
  "worker-lost": (worker: string) => `worker ${worker} does not answer`,
  "disk-given-up": (worker: string) => `it may start without its disk, which is kept on worker ${worker}`,
  "copy-placed": (worker: string) => `worker ${worker} gets the second copy of its disk`,
  "copy-in-sync": (worker: string) => `the copy of its disk on worker ${worker} is in sync`,
  "copy-moving": (from: string, to: string) =>
    `its replica moves from worker ${from} to ${to}, and stays in sync on ${from} until the new copy is`,
  "copy-excluded": (worker: string, why: string) => `the copy of its disk on worker ${worker} falls behind: ${why}`,
  "disk-failed": (fault: string, worker: string) =>
    `its disk ${fault === "full" ? "stays full" : "fails"}, so it restarts from its second copy on worker ${worker}`,
  "no-copy-in-sync": (vm: string) => `${titleOf(vm)} has no replica in sync`,
  "copy-changed": (vm: string, since: number) => `the replica of ${titleOf(vm)} has changed since entry ${since}`,
  "copy-is-second": (vm: string, node: string) =>
    withHints(`node ${node} has the replica of the disk of ${titleOf(vm)}`, withFlags`set ${flag("replicas")} 1 first`),
  "has-volume": () => "has the disk itself",
  "has-other-copy": () => "has another copy of this disk, or is not a member",
  "no-room-for-copy": (vm: string, ...reasons: string[]) =>
    `no worker can keep a second copy of the disk of ${titleOf(vm)}: ${reasons.join("; ")}`,
  "copies-of-driver": (vm: string, driver: string) =>
    `${titleOf(vm)} has the driver ${driver}, and only the driver qemu can write two copies of a disk`,
  "copies-without-disk": (vm: string) =>
    withHints(`${titleOf(vm)} has no disk that could have a replica`, withFlags`give it one with ${flag("disk")}`),
  "copies-without-live-move": () =>
    withHints(
      "has a replica of its disk",
      withFlags`move it without ${flag("live")}, or set ${flag("replicas")} 1 first`,
    ),

  // Damaged and replaced disks, from level 7 on.
  "disk-damaged": (worker: string, detail: string) => `on ${worker}, ${detail}`,
  "disks-of-file": (disks: string) => `it gets the disks that its file has, which the log had lost: ${disks}`,
  "layout-outdated": (vm: string) => `${titleOf(vm)} has changed since its worker has compared its disks with its file`,
  "disk-not-replaced": (vm: string) =>
    `VM ${vm} moves, or was moved or deleted meanwhile, so its disk is not replaced. Run the command again when \`blixard vm status ${vm}\` shows no move`,
  "vm-protected": (vm: string) =>
    `VM ${vm} is protected, so neither it nor its disks can be deleted. \`blixard vm set ${vm} --unset protect\` removes the protection`,

  // Former workers and their adopted disks, from level 7 on.
  "former-is-member": (node: string) =>
    `node ${node} is still a member, so no other node can bring its disks. Remove it with \`blixard cluster remove ${node} --keep-disks\``,
  "former-has-successor": (node: string, successor: string) =>
    `node ${successor} has adopted the disks of node ${node} already`,
  "disks-brought": (name: string, node: string) => `it has the disks of the former member ${name}, ${node}`,
  "disk-brought": (worker: string) => `it goes on with its disk, which ${worker} has brought`,
  "copy-brought": (worker: string) =>
    `it goes on with its second copy, which ${worker} has brought. No remaining log says that this copy was behind`,
  "brought-disk-differs": (vm: string, worker: string) =>
    `the disk of VM ${vm} on ${worker} is not known to be the newest`,
} as const satisfies Readonly<Record<string, Wording>>;
