/** Texts about keys of nodes and certificate authorities, from level 4 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export function refusalText(count: number, reason: string): string {
  return count === 1 ? `refused: ${reason}` : `refused ${count} times: ${reason}`;
}

export const credentialWordings = {
  "token-key-differs": (node: string) => `node ${node} is known with another key`,
  "authority-changed": () => "another certificate authority was created at the same time",
  "authority-in-use": () =>
    "this certificate authority signs the certificates of the cluster; create another one first",
  "node-removed": (node: string) => `node ${node} was removed from the cluster`,
  "user-exists": (user: string) => `user ${user} already exists`,
  "user-missing": (user: string) => `there is no user ${user}`,
  "too-many-users": (limit: number) => `the cluster has ${limit} users, and accepts no more`,
  "too-many-keys": (user: string, limit: number) => `user ${user} has ${limit} keys, and can have no more`,
  "user-of-provider": (user: string) => `user ${user} logs in by OpenID Connect, and can have no token`,
  "web-off": () => "the web console is switched off",
  "password-wrong": () => "the name or the password is wrong",
  "code-wrong": () => "the code is wrong, or was used already",
  "provider-changed": () => "the provider of OpenID Connect was changed during the login",
  "login-ended": () => "the login has ended",
  "login-exists": () => "a login has this secret already",
  "login-token-used": (user: string) => `the token for user ${user} was used already`,
  "login-secret-wrong": (user: string) => `this is not the latest token for user ${user}`,
  "login-token-expired": (user: string) => `the token for user ${user} has expired`,
  "api-token": (id: string, role: string) => `${id}, as ${role}`,
  "api-token-role": (user: string, has: string, wanted: string) => `${user} is ${has}, so a token cannot be ${wanted}`,
  "api-token-missing": (user: string, id: string) => `user ${user} has no API token ${id}`,
  "too-many-api-tokens": (user: string, limit: number) => `user ${user} has ${limit} API tokens; revoke one first`,
  "user-role": (role: string) => role,
  /** `rights` is empty for a user who is removed. Both are texts of `rightsInWords`. */
  "user-role-changed": (rights: string, former: string) => `${rights === "" ? "" : `${rights}; `}formerly ${former}`,
  "object-exists": (title: string) => `${title} already exists`,
  "object-changed": (title: string) => `${title} was changed or replaced after it was read`,
  "object-removed": (title: string) => `${title} was removed or renamed after it was read`,
  "name-reused": (title: string) => `${title} is not the one that was read: another one has got its name`,
  "expectation-unusable": (kind: string) => `the field \`expected\` has a condition that does not apply to ${kind}`,
  "request-made": () => "requested",
  "request-done": () => "done",
  "request-failed": (code: string, message: string) => `failed: ${message} (${code})`,
  "request-unknown": (code: string, message: string) => `outcome unknown: ${message} (${code})`,
  /** `part` is a noun and a name, such as `snapshot monday`. */
  "request-about": (part: string, outcome: string) => `${part}: ${outcome}`,
  "request-refused": (code: string, message: string) => refusalText(1, `${message} (${code})`),
  "requests-refused": (count: number, code: string, message: string) => refusalText(count, `${message} (${code})`),
} as const satisfies Readonly<Record<string, Wording>>;
