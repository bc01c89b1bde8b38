/** Decisions about projects, and the check of their limits. */

import type { Command, WorkerAnswered } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused } from "../../model/decision.ts";
import { storageOf } from "../../model/disks/pool-record.ts";
import {
  type ProjectCommand,
  type ProjectRecord,
  type Resource,
  resources,
} from "../../model/access/project-record.ts";
import { shareOf, shareOfNew } from "../../model/access/project-record.ts";
import { levelOf, projectIdLevel } from "../../model/level.ts";
import type { Moment } from "../../model/moment.ts";
import type { VmSpec } from "../../model/records.ts";
import { recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { noUsage } from "../../state/views.ts";
import { phrase } from "../../texts/wording.ts";
import { webSettingsOf } from "../../state/logins.ts";
import { listNetworks, listUsers } from "../../state/query.ts";
import { newIdentity } from "./project-ids.ts";

const projectLimit = 10_000;

export function decideProject(state: ReplicatedState, command: ProjectCommand, moment: Moment): Decision {
  const { name } = command;
  const before = state.projects.get(name);
  if (command.kind === "project-create") {
    if (before !== undefined) return refuse("ALREADY_EXISTS", "project-exists", name);
    if (state.projects.size >= projectLimit) return refuse("OVERLOADED", "too-many-projects", projectLimit);
  } else if (before === undefined) return refuse("NOT_FOUND", "project-missing", name);
  if (command.kind === "project-delete") {
    const network = listNetworks(state).find(({ project }) => project === name);
    if (network !== undefined) return refuse("WRONG_STATE", "project-with-network", name, network.name);
    const count = state.projectUsage.get(name)?.vms ?? 0;
    if (count > 0) return refuse("WRONG_STATE", "project-in-use", name, count);
    return holderRefusal(state, name) ?? written(name, null, "deleted");
  }
  const wanted = { ...before, ...command.limits };
  const { ports = before?.ports ?? null, pools = before?.pools ?? null } = command;
  const { snapshotMib = before?.snapshotMib ?? null } = command;
  const identity = levelOf(state) < projectIdLevel ? undefined : (before?.identity ?? newIdentity(moment));
  const record: ProjectRecord = {
    ...Object.fromEntries(resources.flatMap((it) => (wanted[it] == null ? [] : [[it, wanted[it]]]))),
    ...(ports !== null && { ports }),
    ...(snapshotMib !== null && { snapshotMib }),
    ...(pools !== null && { pools: [...new Set(pools)].sort() }),
    ...(identity !== undefined && { identity }),
  };
  if (JSON.stringify(before) === JSON.stringify(record)) return accept({ changed: false } satisfies WorkerAnswered);
  return written(name, record, before === undefined ? "created" : "changed");
}

/** A later project of the same name must not inherit the users and the schedules of this one. */
function holderRefusal(state: ReplicatedState, project: string): Refused | null {
  const schedule = state.schedules.keys().find((name) => state.schedules.peek(name)?.settings.project === project);
  if (schedule !== undefined) return refuse("WRONG_STATE", "project-with-schedule", project, schedule);
  const holder = listUsers(state).find(({ user }) =>
    [user, ...(user.apiTokens ?? [])].some(({ projects }) => projects?.includes(project)),
  );
  if (holder !== undefined) return refuse("WRONG_STATE", "project-with-user", project, holder.name);
  const role = webSettingsOf(state).oidc?.projectRoles?.find(({ projects }) => projects.includes(project));
  return role === undefined ? null : refuse("WRONG_STATE", "project-with-group", project, role.group);
}

function written(name: string, record: ProjectRecord | null, what: string): Decision {
  const { cpus = null, memoryMib = null, diskMib = null, vms = null, ports, snapshotMib, pools } = record ?? {};
  const limits = record === null ? "" : phrase("project-limits", cpus, memoryMib, diskMib, vms);
  const withPorts = ports === undefined ? limits : phrase("project-ports", limits, ports);
  const text =
    (snapshotMib ?? pools) === undefined
      ? withPorts
      : phrase("project-storage", withPorts, snapshotMib ?? null, pools?.join(", ") ?? null);
  const event = recordEvent({ kind: "project", what, subject: name, node: null, text });
  return accept({ changed: true } satisfies WorkerAnswered, { table: "project", key: name, record }, event);
}

/** Only these commands make a workload larger, or bring it into a project. */
const growing: ReadonlySet<Command["kind"]> = new Set([
  "vm-create",
  "vm-set",
  "volume-add",
  "volume-grow",
  "shared-layout",
  "volume-layout",
]);

/** Returns a refusal instead of the decision if a project would use more of a resource, and more than its limit. */
export function withinLimits(state: ReplicatedState, command: Command, decision: Decision): Decision {
  const grows = growing.has(command.kind);
  const namesPool = (command.kind === "vm-migrate" || command.kind === "vm-carry") && command.storage !== undefined;
  if (!(grows || namesPool) || !decision.accepted) return decision;
  for (const write of decision.writes) {
    if (write.table !== "vm" || write.record === null) continue;
    const { spec } = write.record;
    const refusal = (grows ? quotaRefusal(state, spec, shareOf(write.record)) : null) ?? poolRefusal(state, spec);
    if (refusal !== null) return refusal;
  }
  return decision;
}

/** Returns why the project's quota does not allow a workload whose total need is `wants`, or null. */
export function quotaRefusal(
  state: ReplicatedState,
  { name, project }: VmSpec,
  wants: Readonly<Record<Resource, number>>,
): Refused | null {
  if (project === undefined) return null;
  const limits = state.projects.get(project);
  if (limits === undefined) return refuse("NOT_FOUND", "project-missing", project);
  const before = state.vms.get(name);
  const had = before?.spec.project === project ? shareOf(before) : noUsage;
  const usage = state.projectUsage.get(project) ?? noUsage;
  for (const resource of resources) {
    const more = wants[resource] - had[resource];
    const used = usage[resource];
    const limit = limits[resource] ?? Infinity;
    if (more > 0 && used + more > limit)
      return refuse("NO_CAPACITY", "project-full", project, name, resource, more, used, limit);
  }
  return null;
}

/** Returns why the project may not have these disks in their pool, or null. Disks that are there already may stay. */
export function poolRefusal(state: ReplicatedState, spec: VmSpec): Refused | null {
  const { name, project = "" } = spec;
  const pool = storageOf(spec);
  const { pools } = state.projects.get(project) ?? {};
  if (pools === undefined || pools.includes(pool)) return null;
  const before = state.vms.get(name)?.spec;
  const hadMib = before?.project === project && storageOf(before) === pool ? shareOfNew(before).diskMib : 0;
  if (shareOfNew(spec).diskMib <= hadMib) return null;
  return refuse("NO_CAPACITY", "pool-closed", name, pool, project, pools.join(", "));
}
