/** Texts about projects, from level 5 on; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { counted } from "../../../base/counted.ts";
import { titleOf } from "../../../base/workload-name.ts";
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
  "project-ports": (limits: string, ports: string) => `${limits}; ports ${ports}`,
  "project-storage": (limits: string, snapshotMib: Limit, pools: string | null) =>
    [limits, snapshotMib !== null && `at most ${snapshotMib} MiB of snapshots`, pools !== null && `pools ${pools}`]
      .filter(Boolean)
      .join("; "),
  "pool-closed": (vm: string, pool: string, project: string, pools: string) =>
    `${titleOf(vm)} cannot get disk space in pool ${pool}: project ${project} may use only ${pools}; choose such a pool, or let an admin add it with \`blixard project set ${project} --pools\``,
  "project-with-user": (project: string, user: string) =>
    `user ${user} or one of its API tokens is limited to project ${project}; change or remove the user, or revoke the token`,
  "project-with-group": (project: string, group: string) =>
    `the group ${group} of OpenID Connect has a role in project ${project}; change it with \`blixard cluster web --oidc-role\``,
  "project-with-schedule": (project: string, schedule: string) =>
    `schedule ${schedule} backs up project ${project}; change it with \`blixard backup schedule\`, or end it with \`blixard backup remove ${schedule}\``,
  "admin-of-projects": () =>
    "an admin controls the whole cluster, and cannot be limited to projects; choose the role operator or viewer, or no projects",
  "api-token-projects": (user: string, project: string) =>
    `${user} has no rights in project ${project}, so a token cannot have them`,
  "closed-to-projects": (command: string) =>
    `a user of projects cannot make this change (${command}); ask an operator of the whole cluster`,
  "vm-of-others": (vm: string) => `${titleOf(vm)} is in none of your projects`,
  "outside-of-projects": (vm: string, projects: string) =>
    withHints(
      `${titleOf(vm)} must be in one of your projects (${projects})`,
      withFlags`name it with ${flag("project")}`,
    ),
  "driver-closed": (vm: string, driver: string) =>
    `${titleOf(vm)} cannot have the driver ${driver}, which runs programs on a worker; users of projects need the driver qemu`,
  "worker-resources-closed": (vm: string) =>
    withHints(
      `a user of projects cannot give ${titleOf(vm)} folders or devices of a worker`,
      withFlags`leave out ${flag("share")} and ${flag("device")}`,
    ),
  "preempt-closed": (vm: string) =>
    withHints(`a user of projects cannot let ${titleOf(vm)} preempt others`, withFlags`leave out ${flag("preempt")}`),
  "bridge-closed": (vm: string, bridge: string, project: string) =>
    `a user of projects cannot connect ${titleOf(vm)} to the bridge ${bridge}; choose a network of project ${project} from \`blixard network list\``,
  "network-closed": (vm: string, network: string, project: string) =>
    `${titleOf(vm)} cannot join ${network}, which is not a network of project ${project}; choose one from \`blixard network list\`, or ask an admin for one`,
  "port-closed": (vm: string, port: number, project: string, ports: string) =>
    `${titleOf(vm)} cannot publish port ${port}: project ${project} has ${ports === "" ? "no ports" : `only the ports ${ports}`}; an admin gives it ports with \`blixard project set ${project} --ports\``,
} as const satisfies Readonly<Record<string, Wording>>;
