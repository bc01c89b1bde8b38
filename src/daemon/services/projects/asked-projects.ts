/** The projects that an admin gives to a user, an API token or a group. */

import { UserError } from "../../../base/errors.ts";
import { parseName } from "../../../core/state-machine/model/names.ts";
import {
  mostProjects,
  type Projects,
  sortedProjects,
} from "../../../core/state-machine/model/access/project-rights.ts";

/** Returns the field `projects` of a command; no field for an empty list. */
export function askedProjects(asked: readonly string[]): { readonly projects?: Projects } {
  if (asked.length === 0) return {};
  const projects = sortedProjects(asked.map((name) => parseName(name, "project name")));
  if (projects.length <= mostProjects) return { projects };
  throw new UserError("INVALID_ARGUMENT", `a role can hold for at most ${mostProjects} projects`, {
    next: "Give the role for the whole cluster, or add a second user.",
  });
}
