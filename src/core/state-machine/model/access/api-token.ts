/** Tokens for the HTTP API. They are part of the record of their user, and so end with it. */

import { type Shape, isCount, isMessage, isName, isOneOf, isSha256, shape } from "../check-value.ts";
import type { Name } from "../records.ts";
import { type Role, roles } from "./role.ts";
import { areProjects, type Projects } from "./project-rights.ts";

export interface ApiToken {
  /** SHA-256 of the whole token. */
  readonly sha256: string;
  /** The token has this role, or that of its user if it is lower. */
  readonly role: Role;
  readonly expiresAtMs: number;
  readonly label?: Name;
  /** The token has only these projects, and only while its user has them. */
  readonly projects?: Projects;
}

export type ApiTokenCommand =
  /** Without `role` or `projects`, it gets those of the user. `replaces`: the hash of a token whose secret was lost. */
  | {
      readonly kind: "api-token-create";
      readonly name: Name;
      readonly sha256: string;
      readonly ttlMs: number;
      readonly role?: Role;
      readonly projects?: Projects;
      readonly label?: Name;
      readonly replaces?: string;
    }
  | { readonly kind: "api-token-revoke"; readonly name: Name; readonly id: Name };

export const longestApiTokenMs = 365 * 86_400_000;

/** People name a token by the beginning of its hash. */
export const idOfToken = ({ sha256 }: Pick<ApiToken, "sha256">): string => sha256.slice(0, 12);

/** What viewers may know about a token. */
export function apiTokenInfo(token: ApiToken) {
  const { role, label = "", expiresAtMs, projects = [] } = token;
  return { id: idOfToken(token), role, label, expiresAtMs, projects };
}

export const lowerRole = (one: Role, other: Role): Role => (roles.indexOf(one) < roles.indexOf(other) ? one : other);

export const apiTokenShapes: readonly (readonly [string, Shape])[] = [
  [
    "api-token-create",
    shape(
      { kind: isMessage, name: isName, sha256: isSha256, ttlMs: isCount(1, longestApiTokenMs) },
      { role: isOneOf(...roles), label: isName, replaces: isSha256, projects: areProjects },
    ),
  ],
  ["api-token-revoke", shape({ kind: isMessage, name: isName, id: isName })],
];

/** The form of a token for the HTTP API. Its fixed beginning lets scanners find one that was published by mistake. */
export const formatApiToken = (user: string, secret: string): string => `blixard_api.${user}.${secret}`;

/** Returns the user whom a token names; undefined if the text is no such token. */
export const userOfApiToken = (text: string): string | undefined => /^blixard_api\.([a-z0-9-]+)\./.exec(text)?.[1];
