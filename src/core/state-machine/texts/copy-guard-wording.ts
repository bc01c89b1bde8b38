/** Texts of the guards of copies, and of starts without the volume, from level 7 on; see `wording.ts`. */

import { kindOf, shortName, titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

export const copyGuardWordings = {
  "problem-with-advice": (problem: string, advice: string) => `${problem}. ${advice}`,
  "vm-names": (names: string, count: number, unnamed: number) =>
    `${count === 1 ? "VM" : "VMs"} ${names}${unnamed === 0 ? "" : ` and ${unnamed} more`}`,
  "disk-unconfirmed": (vm: string, owner: string, keeper: string) =>
    `worker ${owner} does not confirm that it has the disk of VM ${vm}, so the copy on ${keeper} is kept`,
  "await-owner": (vm: string, owner: string) => `Try again when ${owner} answers. See \`blixard vm status ${vm}\`.`,
  "failover-cancelled": (vm: string, owner: string, why: string) =>
    `worker ${owner} does not answer, and with these settings ${titleOf(vm)} could not fail over: ${why}`,
  "would-be-bound": (owner: string) => `it would be pinned to ${owner}`,
  "await-failover": (vm: string, owner: string) =>
    `Try again when ${owner} answers, or when ${titleOf(vm)} has another worker. See \`blixard ${kindOf(vm)} status ${shortName(vm)}\`.`,
  "last-copy-there": (worker: string, vms: string, silent: string) =>
    `worker ${worker} has the newest data of ${vms} that can be reached, because there is no answer from ${silent}`,
  "start-from-copy": (vm: string, owner: string) =>
    `Start ${owner}, or let the VM fail over to its copy: \`blixard vm start ${vm} --wait\`. Then repeat this command.`,
  "start-from-older-copy": (vm: string, owner: string) =>
    `Start ${owner}. If it is lost for good, start the VM from its copy: \`blixard vm start ${vm} --accept-data-loss\`. Then repeat this command.`,
  "only-copy-there": (worker: string, vms: string) =>
    `worker ${worker} keeps a disk of ${vms} that may have data which no other copy has`,
  "clone-or-forget": (vm: string, worker: string) =>
    `\`blixard vm clone ${vm} NEW-NAME --from ${worker}\` creates a VM with that disk. \`blixard vm status ${vm}\` says how to release it afterwards.`,
  "failover-there": (worker: string, vms: string) =>
    `${vms} could not fail over any more: worker ${worker} has the replica, and no other worker can take it`,
  "add-worker-for-copy": (vm: string) =>
    `Add a worker with capacity for the copy, or start one that has failed. A VM needs none after \`blixard vm set ${vm} --replicas 1\`.`,
  "copy-to-silent": (vms: string, worker: string) =>
    `the replica of ${vms} is in sync, and might move to worker ${worker}, which does not answer`,
  "await-worker": (worker: string) =>
    `Start ${worker}, or wait until \`blixard worker list\` shows that it has failed.`,
  "source-missing": (vm: string, worker: string, others: string) =>
    `worker ${worker} has no copy of the disk of VM ${vm}, or has failed; ${others === "" ? "no copy can be reached" : `copies are on ${others}`}`,
  "source-unknown": (vm: string, workers: string) =>
    `it is not known which copy of the disk of VM ${vm} is the newest: there are copies on ${workers}. Choose one with \`blixard vm start ${vm} --accept-data-loss --from WORKER\``,
  "source-unfit": (vm: string, worker: string, why: string) =>
    `VM ${vm} cannot start from its copy on ${worker}, which ${why}. Give ${worker} what it lacks, for example by stopping other VMs there, or with \`blixard worker undrain ${worker}\``,
  "not-registered": () => "is not registered as a worker",
  "source-differs": (vm: string, worker: string) => `VM ${vm} must start from its copy on worker ${worker}`,
  "disk-given-up-for": (worker: string, source: string) =>
    `it may start from the copy on worker ${source}; its disk is kept on worker ${worker}`,
} as const satisfies Readonly<Record<string, Wording>>;
