/** The projects that an admin gives to a user, an API token or a group. */

import { UserError } from "../../../base/errors.ts";
import { projectRightsLevel } from "../../../machine/model/level.ts";
import { parseName } from "../../../machine/model/names.ts";
import { mostProjects, type Projects, sortedProjects } from "../../../machine/model/access/project-rights.ts";
import { requireLevel, type ServiceParts } from "../service-parts.ts";

/** Returns the field `projects` of a command; no field for an empty list. */
export function askedProjects(parts: ServiceParts, asked: readonly string[]): { readonly projects?: Projects } {
  if (asked.length === 0) return {};
  requireLevel(parts, projectRightsLevel, "users can be limited to projects");
  const projects = sortedProjects(asked.map((name) => parseName(name, "project name")));
  if (projects.length <= mostProjects) return { projects };
  throw new UserError("INVALID_ARGUMENT", `a role can hold for at most ${mostProjects} projects`, {
    next: "Give the role for the whole cluster, or add a second user.",
  });
}
