/** Users, API tokens and groups that are limited to projects (row Y8). They exist from level 7 on. */

import { kindOf } from "../../../../base/workload-name.ts";
import { type Check, isListOf, isName } from "../check-value.ts";

/** Sorted names of projects. Where the list is absent, the role holds for the whole cluster. */
export type Projects = readonly string[];

/** Maximum number of projects per user, token or group. The log entry of each request contains the list. */
export const mostProjects = 32;

export const areProjects: Check = isListOf(isName, mostProjects);

export const sortedProjects = (projects: Projects): Projects => [...new Set(projects)].sort();

/** Returns the field `projects` of a record; no field for the whole cluster. */
export function projectsField(projects: Projects | undefined): { readonly projects?: Projects } {
  return projects === undefined ? {} : { projects };
}

/** Returns the projects that both allow. The result may be empty. */
export function commonProjects(one: Projects | undefined, other: Projects | undefined): Projects | undefined {
  return one === undefined || other === undefined ? (one ?? other) : one.filter((name) => other.includes(name));
}

/** Only VMs qualify. Services and tasks run directly on workers, so project users have no access to them. */
export function isInProjects(
  { name, project }: { readonly name: string; readonly project?: string | undefined },
  projects: Projects,
): boolean {
  return kindOf(name) === "vm" && project !== undefined && projects.includes(project);
}
