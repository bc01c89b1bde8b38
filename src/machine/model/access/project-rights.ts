/** Users, API tokens and groups that are limited to projects (row Y8). They exist from level 7 on. */

import { kindOf } from "../../../base/workload-name.ts";
import { type Check, isListOf, isName } from "../check-value.ts";

/** Sorted names of projects. Where the list is absent, the role holds for the whole cluster. */
export type Projects = readonly string[];

/** Of one user, token or group. Each request carries them in the log. */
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

/** Services and tasks run on the workers themselves, so they are closed, also inside a project. */
export function isInProjects(
  { name, project }: { readonly name: string; readonly project?: string | undefined },
  projects: Projects,
): boolean {
  return kindOf(name) === "vm" && project !== undefined && projects.includes(project);
}
