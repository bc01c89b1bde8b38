/** Verifies tokens for the HTTP API (`model/access/api-token.ts`). */

import { lowerRole } from "../model/access/api-token.ts";
import { commonProjects, projectsField } from "../model/access/project-rights.ts";
import type { Holder } from "./logins.ts";
import { getUser } from "./query.ts";
import type { ReplicatedState } from "./state.ts";

/** Returns the user `name` with the rights that the token gives, if this user has a valid token with this hash. */
export function holderOfApiToken(
  state: ReplicatedState,
  name: string,
  sha256: string,
  dateMs: number,
): Holder | undefined {
  const { user } = getUser(state, name) ?? {};
  const token = user?.apiTokens?.find((one) => one.sha256 === sha256);
  if (user === undefined || token === undefined || dateMs >= token.expiresAtMs) return undefined;
  const projects = commonProjects(token.projects, user.projects);
  if (projects?.length === 0) return undefined;
  return { name, role: lowerRole(token.role, user.role), number: user.number, ...projectsField(projects) };
}
