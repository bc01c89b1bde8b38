/**
 * The web console (row X7): its settings, its certificate authority, and the logins of browsers. The state has only
 * hashes of passwords and of the secrets of logins.
 */

import { isBoolean, isCount, isListOf, isMessage, isName, isOneOf, isSha256, isShape } from "../check-value.ts";
import { type Check, type Shape, orNull, shape } from "../check-value.ts";
import type { Name } from "../names.ts";
import type { OutsideCredential } from "./outside-credential.ts";
import { type Role, roles } from "./role.ts";
import { type FactorProof, proofChecks } from "./second-factor.ts";
import { areProjects, type Projects } from "./project-rights.ts";

export interface OidcSettings {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecret?: OutsideCredential;
  /** The claim that lists the groups of a user. */
  readonly groupsClaim: string;
  readonly roles: readonly { readonly group: string; readonly role: Role }[];
  /** The groups whose role holds only in some projects. */
  readonly projectRoles?: readonly { readonly group: string; readonly role: Role; readonly projects: Projects }[];
}

export interface WebSettings {
  readonly isOn: boolean;
  /** 0: each node chooses a free port. */
  readonly port: number;
  /** How long a login is valid. */
  readonly loginMs: number;
  /** Further origins at which browsers reach the console, such as that of a reverse proxy. */
  readonly urls?: readonly string[];
  /** IP addresses of reverse proxies that are trusted to forward the client's address. */
  readonly proxies?: readonly string[];
  /** Paths on each voter. Without them, the authority of the console certifies the nodes. */
  readonly files?: { readonly certificate: string; readonly key: string };
  readonly oidc?: OidcSettings;
  /** A password alone opens no login. */
  readonly requiresFactor?: true;
}

export interface WebAuthority {
  /** DER in base64. */
  readonly certificate: string;
  /** The private key, encrypted with the seal key. */
  readonly sealedKey: string;
  /** The host names and IP addresses for which it can sign. */
  readonly names: readonly string[];
}

/** The only row of the table `web`. */
export interface WebRecord {
  readonly settings: WebSettings;
  /** The entry that has changed the settings last. */
  readonly settingsIndex: number;
  readonly authority?: WebAuthority & { readonly index: number };
}

export const webKey = "web";
export const defaultWebSettings: WebSettings = { isOn: false, port: 8443, loginMs: 12 * 3_600_000 };

/** A login, keyed by the SHA-256 of its secret. */
export interface LoginRecord {
  readonly name: string;
  /** The user's `UserRecord.number`. */
  readonly number: number;
  readonly expiresAtMs: number;
}

/** In each of the commands that open or end a login, `login` is the SHA-256 of its secret. */
export type WebCommand =
  | { readonly kind: "web-set"; readonly settings: WebSettings }
  /** `after` is the index of the authority that this one replaces. */
  | { readonly kind: "web-authority"; readonly authority: WebAuthority; readonly after: number | null }
  /** Uses up the token of the user, whose hash is `sha256`. `password` is a hash, too. */
  | {
      readonly kind: "web-password";
      readonly name: Name;
      readonly sha256: string;
      readonly password: string;
      readonly login: string;
    }
  /** A daemon has verified the password against the hash `password`. */
  | ({
      readonly kind: "web-login";
      readonly name: Name;
      readonly password: string;
      readonly login: string;
    } & FactorProof)
  /** A daemon has verified the answer of the provider. A new user gets the first of `names` that is free. */
  | {
      readonly kind: "web-oidc-login";
      readonly issuer: string;
      readonly subject: string;
      readonly names: readonly Name[];
      readonly role: Role;
      readonly projects?: Projects;
      readonly login: string;
    }
  /** Gives the login `from` another secret. It ends at the same time as before. */
  | { readonly kind: "web-move"; readonly from: string; readonly login: string }
  | { readonly kind: "web-logout"; readonly login: string };

/** `value` of an accepted command that opens a login. */
export interface LoginOpened {
  readonly name: string;
  /** 0: a password was set, but opens no login without a second factor. */
  readonly expiresAtMs: number;
}

const kind = isMessage;
const isRole = isOneOf(...roles);
const isCertificate: Check = (value) =>
  typeof value === "string" && /^[A-Za-z0-9+/=]{1,65536}$/.test(value) ? null : "must be a certificate in base64";
const areGroupRoles = isListOf(isShape(shape({ group: isMessage, role: isRole })), 100);
const isOidc = isShape(
  shape(
    {
      issuer: isMessage,
      clientId: isMessage,
      groupsClaim: isMessage,
      roles: (value) => (Array.isArray(value) && value.length === 0 ? null : areGroupRoles(value)),
    },
    {
      clientSecret: isMessage,
      projectRoles: isListOf(isShape(shape({ group: isMessage, role: isRole, projects: areProjects })), 100),
    },
  ),
);
const settingsShape = shape(
  { isOn: isBoolean, port: isCount(0, 65_535), loginMs: isCount(1_000, 30 * 86_400_000) },
  {
    urls: isListOf(isMessage, 16),
    proxies: isListOf(isMessage, 16),
    oidc: isOidc,
    requiresFactor: (value) => (value === true ? null : "must be true"),
    files: isShape(shape({ certificate: isMessage, key: isMessage })),
  },
);
const authorityShape = shape({ certificate: isCertificate, sealedKey: isMessage, names: isListOf(isMessage, 256) });

export const webShapes: readonly (readonly [string, Shape])[] = [
  ["web-set", shape({ kind, settings: isShape(settingsShape) })],
  ["web-authority", shape({ kind, authority: isShape(authorityShape), after: orNull(isCount(1)) })],
  ["web-password", shape({ kind, name: isName, sha256: isSha256, password: isMessage, login: isSha256 })],
  ["web-login", shape({ kind, name: isName, password: isMessage, login: isSha256 }, proofChecks)],
  [
    "web-oidc-login",
    shape(
      { kind, issuer: isMessage, subject: isMessage, names: isListOf(isName, 4), role: isRole, login: isSha256 },
      { projects: areProjects },
    ),
  ],
  ["web-move", shape({ kind, from: isSha256, login: isSha256 })],
  ["web-logout", shape({ kind, login: isSha256 })],
];
