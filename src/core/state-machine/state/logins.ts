/** Questions about the web console and its logins (`web-record.ts`). */

import type { Role } from "../model/access/role.ts";
import { type LoginRecord, type WebSettings, defaultWebSettings, webKey } from "../model/access/web-record.ts";
import { type User, getUser, listUsers } from "./query.ts";
import type { ReplicatedState } from "./state.ts";
import { type Projects, projectsField } from "../model/access/project-rights.ts";

export interface Holder {
  readonly name: string;
  readonly role: Role;
  readonly number: number;
  readonly projects?: Projects;
}

export function webSettingsOf(state: ReplicatedState): WebSettings {
  return state.web.get(webKey)?.settings ?? defaultWebSettings;
}

/** Returns the user for whom the secret with this hash stands at this time. */
export function holderOf(state: ReplicatedState, sha256: string, dateMs: number): Holder | undefined {
  const login = state.logins.get(sha256);
  if (login === undefined || dateMs >= login.expiresAtMs) return undefined;
  const { user } = getUser(state, login.name) ?? {};
  if (user?.number !== login.number) return undefined;
  return { name: login.name, role: user.role, number: user.number, ...projectsField(user.projects) };
}

/** Returns all logins with their keys, also the expired ones. */
export function listLogins(state: ReplicatedState): readonly (readonly [string, LoginRecord])[] {
  return state.logins.keys().map((key) => [key, state.logins.get(key) as LoginRecord]);
}

/** Returns the user whom a provider of OpenID Connect knows as `subject`. */
export function oidcUserOf(state: ReplicatedState, issuer: string, subject: string): User | undefined {
  return listUsers(state).find(({ user: { oidc } }) => oidc?.issuer === issuer && oidc.subject === subject);
}
