/** Verifies tokens for the HTTP API (`model/api-token.ts`). */

import { lowerRole } from "../model/api-token.ts";
import type { Role } from "../model/role.ts";
import { getUser } from "./query.ts";
import type { MachineState } from "./state.ts";

/** Returns the user `name` with the role that the token gives, if this user has a valid token with this hash. */
export function holderOfApiToken(
  state: MachineState,
  name: string,
  sha256: string,
  dateMs: number,
): { readonly name: string; readonly role: Role; readonly number: number } | undefined {
  const { user } = getUser(state, name) ?? {};
  const token = user?.apiTokens?.find((one) => one.sha256 === sha256);
  if (user === undefined || token === undefined || dateMs >= token.expiresAtMs) return undefined;
  return { name, role: lowerRole(token.role, user.role), number: user.number };
}
