/** Texts that describe the details of events; see `wording.ts`. */

import { counted } from "../../../base/counted.ts";
import type { Wording } from "./phrase.ts";

/** Why a workload is asked to stop or to start, if no plain `vm stop` or `vm start` has caused it. */
export const causeTexts = {
  migration: "for a migration",
  preemption: "to make room for another workload",
  arrival: "after its migration",
  resumption: "after its pause",
} as const;

export type Cause = keyof typeof causeTexts;

export const eventWordings = {
  "vm-placed": (strategy: string, desired: string) => `placed by ${strategy}, wanted ${desired}`,
  /** `worker` is null if the node is not a worker at this time. */
  "vm-moved": (node: string, worker: string | null) =>
    worker === null ? `from ${node}` : `from worker ${worker} (${node})`,
  "moved-live": () => "after its live migration, without a reboot",
  "asked-for": (cause: Cause) => causeTexts[cause],
  "by-force": () => "by force",
  "guest-killed": killText,
  again: () => "again",
  /** Describes how a VM ended. Unknown details are null and are left out. */
  "vm-end": (how: string | null, code: number | null, signal: string | null, failure: string | null) =>
    [how, code === null ? null : `code ${code}`, signal === null ? null : `signal ${signal}`, failure]
      .filter((detail) => detail !== null)
      .join(", "),
  /** `drivers`, `labels` and `bridges` are lists separated by spaces. */
  "worker-offer": (
    cpus: number,
    memoryMib: number,
    diskMib: number,
    drivers: string,
    labels: string | null,
    bridges: string | null,
  ) =>
    `${counted(cpus, "CPU")}, ${memoryMib} MiB memory, ${diskMib} MiB disk, drivers ${drivers}${labels === null ? "" : `, labels ${labels}`}${bridges === null ? "" : `, bridges ${bridges}`}`,
  "lease-not-renewed": () => "no renewal came in time",
  "machine-off": (operator: string) => `the machine is off, says ${operator}`,
  "bound-vms-stay": (why: string, vms: string, count: number, worker: string) =>
    `${why}; ${vms} ${count === 1 ? "stays" : "stay"} on ${worker}`,
  "bound-vms-kept": (vms: string) => `it has a lease again, and has kept ${vms}`,
  "vm-survived": (worker: string, vm: string, asserted: string) =>
    `${worker} still ran ${vm} and has ended it; its machine was not off, as said by ${asserted}`,
  "vm-frozen": (seconds: number) => `for at least ${seconds} s, because its worker had no lease`,
  token: (tokenId: string) => `token ${tokenId}`,
  "image-content": (digest: string) => `sha256:${digest}`,
  "member-at": (role: string, address: string) => `${role} at ${address}`,
  "trace-violation": (seq: number, detail: string) => `line ${seq} of its trace: ${detail}`,
  "recovered-with": (member: string) => `with ${member} alone`,
} as const satisfies Readonly<Record<string, Wording>>;

/** Says that an orderly stop had to kill the guest of a VM. */
export function killText(vm: string, afterMs: number): string {
  const seconds = Number((afterMs / 1000).toFixed(1));
  return `its guest did not shut down within ${seconds} s, and was killed; \`blixard vm set ${vm} --stop-timeout DURATION\` gives it more time`;
}
