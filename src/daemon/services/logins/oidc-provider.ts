/** Asks the provider of OpenID Connect. The daemon does that itself, so that the web process can claim no identity. */

import { createHash } from "node:crypto";
import type { Configuration, CustomFetch } from "openid-client";
import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { type Name, isName } from "../../../core/state-machine/model/names.ts";
import { type Role, roles } from "../../../core/state-machine/model/access/role.ts";
import { omitted } from "../../../core/state-machine/model/access/outside-credential.ts";
import type { OidcSettings } from "../../../core/state-machine/model/access/web-record.ts";
import {
  mostProjects,
  type Projects,
  sortedProjects,
} from "../../../core/state-machine/model/access/project-rights.ts";
import { isClientRefusal, secretProof, withFormFallback } from "./oidc-client-secret.ts";
import { groupsIn, requireKnownGroups } from "./oidc-groups.ts";

export interface OidcIdentity {
  readonly subject: string;
  /** For a new user, the best first. */
  readonly names: readonly Name[];
  /** Null: the provider has not sent the claim. */
  readonly groups: readonly string[] | null;
  /** Null: none of the groups has a role. */
  readonly role: Role | null;
  /** Absent: the role holds for the whole cluster. */
  readonly projects?: Projects;
}

type Claims = Readonly<Record<string, unknown>> & { readonly sub: string };

/** The library adds the fields with which the provider has refused a request. */
type ProviderError = Error & { readonly error?: unknown; readonly error_description?: unknown };

/** The cause of the library's error if an answer has an unexpected value. */
interface Mismatch {
  readonly attribute?: string;
  readonly body?: { readonly issuer?: unknown };
}

const timeoutS = 8;
const keepMs = 300_000;
const library = () => import("openid-client");

export class OidcProvider {
  #known: { readonly settings: string; readonly atMs: number; readonly found: Promise<Configuration> } | null = null;

  /** Throws if the provider does not describe itself as this issuer, or has no key for its tokens. */
  async check(settings: OidcSettings): Promise<void> {
    const algorithms = (await discover(settings)).serverMetadata().id_token_signing_alg_values_supported;
    if (algorithms?.every((name) => name.startsWith("HS")) !== true) return;
    throw new UserError("FAILED", `the provider at ${settings.issuer} signs its tokens only with the client secret`, {
      next: "Give it a key pair; in Authentik, choose a signing key for the provider.",
    });
  }

  /** Returns the address at which the provider asks the user. */
  async begin(settings: OidcSettings, seed: string, returnUrl: string): Promise<string> {
    const [client, configuration] = await Promise.all([library(), this.#configuration(settings)]);
    const { state, nonce, verifier } = secretsOf(seed);
    const offered = configuration.serverMetadata().scopes_supported ?? ["profile", "email"];
    const scopes = ["profile", "email", "groups"].filter((scope) => offered.includes(scope));
    return client.buildAuthorizationUrl(configuration, {
      redirect_uri: returnUrl,
      scope: ["openid", ...scopes].join(" "),
      state,
      nonce,
      code_challenge: await client.calculatePKCECodeChallenge(verifier),
      code_challenge_method: "S256",
    }).href;
  }

  /** `url` is the address to which the provider has sent the browser back. */
  async finish(settings: OidcSettings, seed: string, url: string): Promise<OidcIdentity> {
    const claims = await this.#claims(settings, seed, url);
    requireKnownGroups(claims, settings.groupsClaim);
    return identityOf(settings, claims);
  }

  async #claims(settings: OidcSettings, seed: string, url: string): Promise<Claims> {
    const [client, configuration] = await Promise.all([library(), this.#configuration(settings)]);
    const { state, nonce, verifier } = secretsOf(seed);
    try {
      const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier, idTokenExpected: true };
      const tokens = await client.authorizationCodeGrant(configuration, new URL(url), checks);
      const claims = tokens.claims() as Claims;
      const mayAsk =
        groupsIn(claims, settings.groupsClaim) === null &&
        configuration.serverMetadata().userinfo_endpoint !== undefined;
      const more = mayAsk ? await client.fetchUserInfo(configuration, tokens.access_token, claims.sub) : {};
      return { ...more, ...claims };
    } catch (error) {
      throw new UserError("UNAUTHENTICATED", `the provider has not confirmed the login: ${reasonOf(error)}`, {
        next: isClientRefusal((error as ProviderError).error)
          ? withFlags`Ask an admin to check ${flag("oidc-client")} and ${flag("oidc-secret-file")} of \`blixard cluster web\`.`
          : "Log in again.",
      });
    }
  }

  /** Caches the discovery. Unauthenticated clients can trigger it, so even a failure is cached for two seconds. */
  #configuration(settings: OidcSettings): Promise<Configuration> {
    const text = JSON.stringify(settings);
    const atMs = performance.now();
    if (this.#known?.settings === text && atMs < this.#known.atMs + keepMs) return this.#known.found;
    const known = { settings: text, atMs, found: discover(settings) };
    known.found.catch(() => (known.atMs = performance.now() - keepMs + 2_000));
    return (this.#known = known).found;
  }
}

async function discover({ issuer, clientId, clientSecret }: OidcSettings): Promise<Configuration> {
  if (clientSecret === omitted)
    throw new UserError("WRONG_STATE", `the cluster lacks its client secret for ${issuer} since a restore`, {
      next: withFlags`An admin gives it to \`blixard cluster web\` with ${flag("oidc-secret-file")}.`,
    });
  const client = await library();
  const url = new URL(issuer);
  const execute = [
    client.enableNonRepudiationChecks,
    ...(url.protocol === "http:" ? [client.allowInsecureRequests] : []),
  ];
  const proof = clientSecret === undefined ? client.None() : secretProof(clientSecret);
  const plainFetch = await createFetch();
  const fetch = clientSecret === undefined ? plainFetch : withFormFallback(plainFetch, clientId, clientSecret);
  const options = { execute, timeout: timeoutS, [client.customFetch]: fetch };
  return client.discovery(url, clientId, undefined, proof, options).catch((error: unknown) => {
    const { attribute, body } = ((error as Error).cause ?? {}) as Mismatch;
    if (attribute === "issuer") {
      const own = JSON.stringify(String(body?.issuer).slice(0, 200));
      throw new UserError("FAILED", `the provider at ${issuer} cannot be used: it calls itself ${own}`, {
        next: withFlags`Give ${flag("oidc-issuer")} exactly as the provider has it, also with its last slash.`,
      });
    }
    throw new UserError("FAILED", `the provider at ${issuer} cannot be used: ${reasonOf(error)}`, {
      next: "Check that the voters reach this issuer, and trust its certificate.",
    });
  });
}

/** The configuration keeps this function for all later requests to the provider. */
async function createFetch(): Promise<CustomFetch> {
  const { OutboundClient } = await import("../../../base/os/outbound-client.ts");
  const outbound = new OutboundClient();
  return (url, { method, headers, body, signal }) =>
    // The only bodies are forms.
    outbound.fetch(new URL(url), { method, headers, body: body?.toString(), signal }).catch((cause: unknown) => {
      // The library passes on only this type of error, which `fetch` throws.
      throw new TypeError("the request failed", { cause });
    });
}

/** Only the browser that has begun a login has the seed, so no other one can finish it. */
function secretsOf(seed: string): Readonly<Record<"state" | "nonce" | "verifier", string>> {
  if (!/^[\w-]{32,64}$/.test(seed))
    throw new UserError("UNAUTHENTICATED", "this browser has not begun a login", { next: "Log in again." });
  const derived = (use: string): string => createHash("sha256").update(`${use} ${seed}`).digest("base64url");
  return { state: derived("state"), nonce: derived("nonce"), verifier: derived("verifier") };
}

export function identityOf(settings: OidcSettings, claims: Claims): OidcIdentity {
  const { issuer, groupsClaim } = settings;
  const groups = groupsIn(claims, groupsClaim);
  const wish = [claims["preferred_username"], claims["email"]].find((one) => typeof one === "string") ?? "";
  const plain = (wish.split("@")[0] ?? "").normalize("NFKD").replaceAll(/\p{M}/gu, "").toLowerCase();
  const name = plain
    .replaceAll(/[^a-z0-9]+/g, "-")
    .slice(0, 40)
    .replaceAll(/^-|-$/g, "");
  const hash = createHash("sha256").update(`${issuer} ${claims.sub}`).digest("hex");
  const names = [name, `${name}-${hash.slice(0, 6)}`, `user-${hash.slice(0, 20)}`].filter(isName);
  return { subject: claims.sub, names, groups, ...rightsOf(settings, groups ?? []) };
}

/** The highest role of the groups counts, in the projects of those groups that give this role. */
function rightsOf(settings: OidcSettings, groups: readonly string[]): Pick<OidcIdentity, "role" | "projects"> {
  for (const role of roles.toReversed()) {
    const gives = (entry: OidcSettings["roles"][number]) => entry.role === role && groups.includes(entry.group);
    if (settings.roles.some(gives)) return { role };
    const projects = sortedProjects(settings.projectRoles?.filter(gives).flatMap((entry) => entry.projects) ?? []);
    if (projects.length > 0) return { role, projects: projects.slice(0, mostProjects) };
  }
  return { role: null };
}

function reasonOf(error: unknown): string {
  const { message, error: code, error_description: description, cause } = error as ProviderError;
  const refusal = [code, description].filter((part) => typeof part === "string").join(": ");
  const detail = refusal !== "" ? refusal : cause instanceof Error ? cause.message : "";
  return `${message}${detail === "" ? "" : ` (${detail})`}`.slice(0, 300);
}
