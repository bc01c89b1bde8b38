/** Reads the groups of a user from the claims of a provider of OpenID Connect. */

import { UserError } from "../../../base/errors.ts";

type Claims = Readonly<Record<string, unknown>>;

/**
 * Returns null if the claim is absent, as it is at most providers for a user without groups. A name with dots that no
 * claim has is a path, such as Keycloak's `realm_access.roles`.
 */
export function groupsIn(claims: Claims, name: string): readonly string[] | null {
  const value = fieldOf(claims, name) ?? name.split(".").reduce(fieldOf, claims) ?? null;
  return value === null ? null : [value].flat().filter((group) => typeof group === "string");
}

function fieldOf(object: unknown, name: string): unknown {
  const hasField = typeof object === "object" && object !== null && Object.hasOwn(object, name);
  return hasField ? (object as Claims)[name] : undefined;
}

/** Throws if the claims leave the user's groups unknown. Unlike an empty list, that must not revoke any rights. */
export function requireKnownGroups(claims: Claims, name: string): void {
  // Google has no groups, so mail addresses serve as groups. Other providers let users enter any address.
  if (name === "email" && String(claims["email_verified"]) === "false")
    throw new UserError("FORBIDDEN", "your mail address decides your role, and the provider has not verified it", {
      next: "Verify the address at the provider, and log in again.",
    });
  // `_claim_names` lists the claims that are kept elsewhere (OpenID Connect Core, 5.6.2).
  const isElsewhere = fieldOf(claims["_claim_names"], name) !== undefined;
  const isWithheld = isElsewhere || (name === "groups" && claims["hasgroups"] === true);
  if (!isWithheld || groupsIn(claims, name) !== null) return;
  throw new UserError(
    "FORBIDDEN",
    "the provider has left your groups out of the login, as Entra ID does for a user with more than 200",
    { next: "Ask an admin to let the provider send only the groups that are assigned to this application." },
  );
}

/** Returns the refusal of a user whose groups give no role. */
export function noRoleRefusal(groups: readonly string[] | null, name: string): UserError {
  const ask = "Ask an admin to add you to one of the groups that `blixard cluster web` shows";
  if (groups !== null)
    return new UserError("FORBIDDEN", "none of your groups has a role in this cluster", { next: `${ask}.` });
  return new UserError(
    "FORBIDDEN",
    `the provider names no groups of yours: it sends no claim ${JSON.stringify(name)}`,
    {
      next: `${ask}, or to let the provider send this claim.`,
    },
  );
}
