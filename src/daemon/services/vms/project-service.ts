/** Handlers for projects and their limits. */

import { UserError } from "../../../base/errors.ts";
import type { WorkerAnswered } from "../../../core/state-machine/model/commands.ts";
import { parsePortRanges } from "../../../core/state-machine/model/networks/port-ranges.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import { type ProjectCommand, resources } from "../../../core/state-machine/model/access/project-record.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { noUsage } from "../../../core/state-machine/state/views.ts";
import type { ProjectRequest, ProjectResource, ProjectView } from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import { executeAsked, readAs, requireCluster, type ServiceParts } from "../service-parts.ts";
import { versionOf } from "../../../core/state-machine/state/versions.ts";

export type ProjectHandlers = Pick<
  ServiceHandlers["cluster"],
  "createProject" | "setProject" | "deleteProject" | "listProjects"
>;

export function projectHandlers(parts: ServiceParts): ProjectHandlers {
  const { groupMember } = parts;
  const change = (kind: ProjectCommand["kind"]) => async (asked: ProjectRequest, context: CallContext) => {
    requireCluster(parts);
    const name = parseName(asked.name, "project name");
    const command =
      kind === "project-delete"
        ? { kind, name }
        : { kind, name, limits: limitsOf(asked.limits), ...portsOf(asked), ...storageLimitsOf(asked) };
    const { index, value } = await executeAsked<WorkerAnswered>(parts, asked, command, context);
    const { state } = groupMember;
    const project = state.projects.has(name) ? viewOf(state, name) : null;
    return { index, changed: value.changed, project };
  };
  return {
    createProject: change("project-create"),
    setProject: change("project-set"),
    deleteProject: change("project-delete"),
    async listProjects({ read }, context) {
      const freshness = await readAs(parts, read, context);
      const { state } = groupMember;
      return { freshness, projects: state.projects.keys().map((name) => viewOf(state, name)) };
    },
  };
}

function limitsOf(asked: readonly ProjectResource[]): Readonly<Record<string, number | null>> {
  const unknown = asked.find(({ resource }) => !resources.some((known) => known === resource));
  if (unknown !== undefined)
    throw new UserError("INVALID_ARGUMENT", `there is no resource ${JSON.stringify(unknown.resource.slice(0, 40))}`, {
      next: `Use ${resources.join(", ")}.`,
    });
  return Object.fromEntries(asked.map(({ resource, isLimited, limit }) => [resource, isLimited ? limit : null]));
}

function portsOf({ ports }: ProjectRequest): { readonly ports?: string | null } {
  return ports === null ? {} : { ports: ports === "" ? null : parsePortRanges(ports) };
}

function storageLimitsOf({ snapshots, pools }: ProjectRequest) {
  const names = pools ? pools.split(",").map((pool) => parseName(pool.trim(), "pool name")) : null;
  return {
    ...(snapshots !== null && { snapshotMib: snapshots.isLimited ? snapshots.limit : null }),
    ...(pools !== null && { pools: names }),
  };
}

function viewOf(state: ReplicatedState, name: string): ProjectView {
  const limits = state.projects.get(name) ?? {};
  const usage = state.projectUsage.get(name) ?? noUsage;
  return {
    name,
    version: versionOf(state, "project", name) ?? "",
    id: limits.identity?.id ?? "",
    createdMs: limits.identity?.createdMs ?? 0,
    ports: limits.ports ?? "",
    pools: limits.pools?.join() ?? "",
    snapshots:
      limits.snapshotMib === undefined
        ? null
        : { resource: "snapshotMib", isLimited: true, limit: limits.snapshotMib, used: 0 },
    resources: resources.map((resource) => ({
      resource,
      used: usage[resource],
      isLimited: limits[resource] !== undefined,
      limit: limits[resource] ?? 0,
    })),
  };
}
