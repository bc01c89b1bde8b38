/** The projects to which a user, an API token or a group is limited (row Y8). There are none below level 7. */

import type { MachineState } from "./state.ts";
import { webSettingsOf } from "./logins.ts";

export function teamProjects(state: MachineState): ReadonlySet<string> {
  const users = [...state.credentials.keys()].flatMap((subject) => state.credentials.get(subject)?.user ?? []);
  const tokens = users.flatMap(({ apiTokens = [] }) => apiTokens);
  const groups = webSettingsOf(state).oidc?.projectRoles ?? [];
  return new Set([...users, ...tokens, ...groups].flatMap(({ projects = [] }) => projects));
}
