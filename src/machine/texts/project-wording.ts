/** Texts about projects, from level 5 on; see `wording.ts`. */

import { counted } from "../../base/counted.ts";
import { titleOf } from "../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

const units: Readonly<Record<string, string>> = {
  memoryMib: "MiB of memory",
  diskMib: "MiB of disk",
  vms: "VMs, services and tasks",
};

type Limit = number | null;

const amountOf = (resource: string, amount: number): string =>
  resource === "cpus" ? counted(amount, "CPU") : `${amount} ${units[resource]}`;

export const projectWordings = {
  "project-exists": (name: string) => `project ${name} exists; change it with \`blixard project set ${name}\``,
  "project-missing": (name: string) => `there is no project ${name}; create it with \`blixard project create ${name}\``,
  "too-many-projects": (most: number) => `a cluster has at most ${most} projects`,
  "project-in-use": (name: string, count: number) =>
    `project ${name} is in use by ${count} ${count === 1 ? "workload" : "workloads"}; give them another project first`,
  "project-full": (name: string, vm: string, resource: string, more: number, used: number, limit: number) =>
    `project ${name} uses ${used} of ${amountOf(resource, limit)}, and ${titleOf(vm)} needs ${more} more; raise the limit with \`blixard project set ${name}\``,
  "project-limits": (cpus: Limit, memoryMib: Limit, diskMib: Limit, vms: Limit) =>
    Object.entries({ cpus, memoryMib, diskMib, vms })
      .flatMap(([resource, limit]) => (limit === null ? [] : [`at most ${amountOf(resource, limit)}`]))
      .join("; ") || "no limits",
} as const satisfies Readonly<Record<string, Wording>>;
