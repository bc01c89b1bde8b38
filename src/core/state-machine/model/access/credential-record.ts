/**
 * Keys of nodes and users, and the certificate authorities of the cluster. A key in the table `credential` proves an
 * identity; deleting the row revokes it.
 */

import {
  isCount,
  isIdentifier,
  isMessage,
  isName,
  isOneOf,
  isSha256,
  orNull,
  shape,
  type Check,
  type Shape,
} from "../check-value.ts";
import { type ApiToken, type ApiTokenCommand, apiTokenShapes } from "./api-token.ts";
import type { Name } from "../records.ts";
import { type Role, roles } from "./role.ts";
import { type FactorCommand, factorShapes, type SecondFactor } from "./second-factor.ts";
import { areProjects, type Projects } from "./project-rights.ts";

/** By subject: `node/UUID` or `user/NAME`. */
export interface CredentialRecord {
  /** SHA-256 of the public keys. A user has none before the first login. */
  readonly keys: readonly string[];
  /** Only users have this field. */
  readonly user?: UserRecord;
}

export interface UserRecord {
  /** Index of the entry that added the user. It distinguishes the user from a former one of the same name. */
  readonly number: number;
  readonly role: Role;
  readonly projects?: Projects;
  readonly apiTokens?: readonly ApiToken[];
  /** With this token the user registers a key. Null if it was used. */
  readonly token: LoginToken | null;
  /** Hash of the password for the web console. */
  readonly password?: string;
  readonly factor?: SecondFactor;
  /** The identity of a user who logs in by OpenID Connect. Such a user has no token, key or password. */
  readonly oidc?: { readonly issuer: string; readonly subject: string };
}

export interface LoginToken {
  /** SHA-256 of the secret. */
  readonly sha256: string;
  readonly expiresAtMs: number;
}

/** An authority, by its pin: the SHA-256 of its public key. */
export interface AuthorityRecord {
  /** DER in base64. */
  readonly certificate: string;
  /** The private key, encrypted with the seal key, which is not part of the state. */
  readonly sealedKey: string;
  readonly createdIndex: number;
}

export type CredentialCommand =
  /** Adds an authority. It signs all certificates from now on. `after` is the pin of the one that did so before. */
  | {
      readonly kind: "authority-add";
      readonly pin: string;
      readonly certificate: string;
      readonly sealedKey: string;
      readonly after: string | null;
    }
  /** Removes an authority that does not sign any more. */
  | { readonly kind: "authority-remove"; readonly pin: string }
  /** Sets the only key of the subject. `publicKey` is its SHA-256. */
  | { readonly kind: "credential-set"; readonly subject: string; readonly publicKey: string };

export type UserCommand =
  | ApiTokenCommand
  | FactorCommand
  /** Adds a user, who can register a key with a token. `sha256` is the hash of its secret. */
  | {
      readonly kind: "user-add";
      readonly name: Name;
      readonly role: Role;
      readonly projects?: Projects;
      readonly sha256: string;
      readonly ttlMs: number;
    }
  /** Replaces the token of a user, for a further key. */
  | { readonly kind: "user-token"; readonly name: Name; readonly sha256: string; readonly ttlMs: number }
  /** Registers the key that the owner of the token has proved to have. `publicKey` is its SHA-256. */
  | { readonly kind: "user-login"; readonly name: Name; readonly sha256: string; readonly publicKey: string }
  /** Without `projects`, the user keeps those that it has. Null gives it the whole cluster. */
  | { readonly kind: "user-role"; readonly name: Name; readonly role: Role; readonly projects?: Projects | null }
  | { readonly kind: "user-remove"; readonly name: Name };

/** `value` of an accepted command about credentials. */
export interface CredentialAnswered {
  readonly changed: boolean;
}

/** `value` of an accepted `user-add` or `user-token`. `sha256` is the hash of the secret that is valid. */
export interface TokenIssued {
  readonly sha256: string;
  readonly expiresAtMs: number;
}

export const nodeSubject = (node: string): string => `node/${node}`;
export const userSubject = (name: string): string => `user/${name}`;

const textLimit = 4_096;
const isBase64: Check = (value) =>
  typeof value === "string" && value.length <= textLimit && /^[A-Za-z0-9+/]+={0,2}$/.test(value)
    ? null
    : `must be base64 of at most ${textLimit} characters`;

const isSubject: Check = (value) =>
  typeof value === "string" && value.startsWith("node/") && isIdentifier(value.slice("node/".length)) === null
    ? null
    : "must be node/ID";

const isRole = isOneOf(...roles);
const dayMs = 86_400_000;

export const credentialShapes: readonly (readonly [string, Shape])[] = [
  [
    "authority-add",
    shape({ kind: isMessage, pin: isSha256, certificate: isBase64, sealedKey: isBase64, after: orNull(isSha256) }),
  ],
  ["authority-remove", shape({ kind: isMessage, pin: isSha256 })],
  ["credential-set", shape({ kind: isMessage, subject: isSubject, publicKey: isSha256 })],
  [
    "user-add",
    shape(
      { kind: isMessage, name: isName, role: isRole, sha256: isSha256, ttlMs: isCount(1, dayMs) },
      { projects: areProjects },
    ),
  ],
  ["user-token", shape({ kind: isMessage, name: isName, sha256: isSha256, ttlMs: isCount(1, dayMs) })],
  ["user-login", shape({ kind: isMessage, name: isName, sha256: isSha256, publicKey: isSha256 })],
  ...apiTokenShapes,
  ...factorShapes,
  ["user-role", shape({ kind: isMessage, name: isName, role: isRole }, { projects: orNull(areProjects) })],
  ["user-remove", shape({ kind: isMessage, name: isName })],
];
