/**
 * Texts that explain why a worker can or cannot take a VM, and what happened to VMs that had to move; see `wording.ts`.
 * Most of them follow the name of a worker.
 */

import { counted } from "../../../base/counted.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

export const placementWordings = {
  "no-worker": (vm: string) => `no worker is registered, so ${titleOf(vm)} has no place`,
  "no-room": (vm: string, more: number, ...workers: string[]) =>
    `no worker has room for ${titleOf(vm)}: ${workers.join("; ")}${more > 0 ? `; and ${more} more` : ""}`,
  "worker-unfit": (worker: string, node: string, why: string) => `${worker} (${node}) ${why}`,
  "no-room-there": (vm: string, worker: string, node: string, why: string) =>
    `${titleOf(vm)} cannot go to worker ${worker} (${node}): it ${why}`,
  "no-room-to-start": (vm: string, worker: string, node: string, why: string) =>
    `${titleOf(vm)} cannot be started on worker ${worker} (${node}): it ${why}, since a VM that does not run keeps no room; it can be moved`,

  "is-owner": () => "is where it is now",
  "not-active": (admin: string) => `is ${admin}`,
  "without-lease": () => "has lost its lease",
  "no-member": () => "was removed from the cluster",
  "without-driver": (driver: string) => `lacks the driver ${driver}`,
  "without-bridge": (bridge: string) => `has no bridge ${bridge}`,
  "without-label": (label: string) => `lacks the label ${label}`,
  "port-taken": (protocol: string, address: string, port: number, vm: string) =>
    `publishes ${protocol} ${address}:${port} for ${titleOf(vm)}`,
  "port-kept": (port: string, vm: string) => `keeps ${port} for ${titleOf(vm)}, whose replica it has`,
  "without-image": (image: string) => `has not fetched the image ${image} yet`,
  "without-removed-image": (image: string) => `lacks the image ${image}, which was removed from the catalogue`,
  "too-small": (cpus: number, memoryMib: number, neededCpus: number, neededMib: number) =>
    `offers ${counted(cpus, "CPU")} and ${memoryMib} MiB memory in all, and the VM needs ${neededCpus} and ${neededMib} MiB`,
  "anti-affinity": (label: string) => `holds a VM with ${label}`,
  "anti-affinity-of-other": (label: string) => `holds a VM that keeps apart from ${label}`,
  "affinity-missing": (label: string) => `holds no VM with ${label}`,
  "lacks-room": (...resources: string[]) => `has free only ${resources.join(", ")}`,
  "free-cpus": (free: number, needed: number) => `${free} of ${needed} cpus`,
  "free-memory": (free: number, needed: number) => `${free} of ${needed} MiB memory`,
  "free-disk": (free: number, needed: number) => `${free} of ${needed} MiB disk`,

  "passed-over": (would: string, chosen: string) => `would have ${would}; the chosen one ${chosen}`,
  "rank-room": (memoryMib: number, vms: number) => `${memoryMib} MiB free and ${vms} other VMs`,
  "rank-turn": (rank: number) => `turn ${rank}`,
  "rank-spread": (kin: number, label: string, value: string, capacity: string) =>
    `${kin} of its kind in ${label}=${value}, ${capacity}`,
  "rank-local": (label: string, capacity: string) => `${label}, ${capacity}`,
  "rank-remote": (label: string, capacity: string) => `not ${label}, ${capacity}`,
  "rank-risk": (rank: string, vms: number) => `${rank}, but no capacity for the failover of ${counted(vms, "more VM")}`,
  "rank-unmet": (rank: string, unmet: number) => `${rank}, with ${unmet} of the soft wishes open`,

  // These texts follow the word "it".
  "waits-for-preemption": (...vms: string[]) => `waits until ${vms.join(", ")} made way`,
  "preempted-without-place": (by: string, why: string) => `was preempted by ${by} and has no other place: ${why}`,

  predicate: (predicate: string) => `it ${predicate}`,
  "moved-without-place": (why: string) => `it was to move and has no other place: ${why}`,
  "moved-without-return": (why: string, whyNotHere: string) =>
    `it was to move and has no other place: ${why}; and ${whyNotHere}`,
  "live-move-failed": (worker: string, why: string) => `the live migration to worker ${worker} failed: ${why}`,
  preempted: (by: string, priority: number, own: number) => `preempted by ${by} (priority ${priority} over ${own})`,
  "start-unconfirmed": (worker: string, ttlMs: number) =>
    `its start on worker ${worker} was not confirmed within ${ttlMs / 1_000} s`,
  "start-unconfirmed-last": (unconfirmed: string, limit: number) =>
    `${unconfirmed}, the last of ${limit} that were tried`,
  "start-unconfirmed-without-place": (unconfirmed: string, why: string) =>
    `${unconfirmed}, and it has no other place: ${why}`,
  "worker-failed-paused": (worker: string) => `its worker ${worker} failed while it was paused`,
  "worker-failed-last-attempt": (worker: string) => `its worker ${worker} failed, and it has no attempt left`,
} as const satisfies Readonly<Record<string, Wording>>;
