/** The ids by which events name keys, API tokens and logins. */

/** Names a credential by the beginning of its SHA-256. The ids of API tokens have the same form. */
export function credentialId(kind: "key" | "token" | "login", sha256: string): string {
  return `${kind}:${sha256.slice(0, 12)}`;
}
