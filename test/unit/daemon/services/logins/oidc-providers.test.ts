/** Logins at a provider on loopback that has the habits of Google, Entra ID, Keycloak or Authentik (row X7). */

import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import type { OidcSettings } from "../../../../../src/core/state-machine/model/access/web-record.ts";
import { OidcProvider } from "../../../../../src/daemon/services/logins/oidc-provider.ts";

const keys = generateKeyPairSync("ec", { namedCurve: "P-256" });
const seed = "s".repeat(32);
const clientId = "12-ab.apps.example";

interface Habits {
  /** The way in which it accepts the secret. `raw`: basic authentication that it does not decode. */
  readonly accepts?: readonly ("basic" | "raw" | "form")[];
  readonly refusalStatus?: number;
  readonly secret?: string;
  readonly metadata?: object;
  readonly token?: object;
  readonly userinfo?: object;
  readonly groupsClaim?: string;
}

async function startProvider(habits: Habits) {
  const {
    accepts = ["basic", "form"],
    refusalStatus = 401,
    secret = "TEST-se_cr.et~",
    groupsClaim = "groups",
  } = habits;
  const attempts: string[] = [];
  const idToken = (nonce: unknown): string => {
    const iat = Math.floor(Date.now() / 1_000);
    const claims = { iss: issuer, aud: clientId, sub: "s", iat, exp: iat + 600, nonce, ...habits.token };
    const signed = [{ alg: "ES256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
    const signature = sign("sha256", Buffer.from(signed.join(".")), {
      key: keys.privateKey,
      dsaEncoding: "ieee-p1363",
    });
    return [...signed, signature.toString("base64url")].join(".");
  };
  const server = createServer(async (request, response) => {
    const answer = (body: object, status = 200) =>
      void response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (request.url === "/keys") return answer({ keys: [keys.publicKey.export({ format: "jwk" })] });
    if (request.url === "/userinfo") return answer({ sub: "s", ...habits.userinfo });
    if (request.url !== "/token") return answer({ issuer, ...endpoints, ...habits.metadata });
    const form = new URLSearchParams(await text(request));
    const raw = atob(request.headers.authorization?.slice("Basic ".length) ?? "");
    const basic = decodeURIComponent(raw.replaceAll("+", " "));
    const logins = { raw, basic, form: `${form.get("client_id")}:${form.get("client_secret")}` };
    attempts.push([raw && "header", form.has("client_secret") && "form"].filter(Boolean).join(" and "));
    if (!accepts.some((way) => logins[way] === `${clientId}:${secret}`))
      return answer({ error: "invalid_client", error_description: "the secret has expired" }, refusalStatus);
    // The test passes the nonce as the code.
    answer({ token_type: "Bearer", access_token: "a", id_token: idToken(form.get("code")) });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const issuer = `${origin}/application/o/blixard/`;
  const endpoints = {
    authorization_endpoint: `${origin}/authorize`,
    token_endpoint: `${origin}/token`,
    userinfo_endpoint: `${origin}/userinfo`,
    jwks_uri: `${origin}/keys`,
    id_token_signing_alg_values_supported: ["ES256"],
    token_endpoint_auth_methods_supported: ["client_secret_post", "client_secret_basic"],
  };
  const roles = ["ops", "anna@example.org"].map((group) => ({ group, role: "admin" as const }));
  const settings: OidcSettings = { issuer, clientId, clientSecret: secret, groupsClaim, roles };
  const logIn = async () => {
    const provider = new OidcProvider();
    const asked = new URL(await provider.begin(settings, seed, `${origin}/oidc`)).searchParams;
    return provider.finish(settings, seed, `${origin}/oidc?code=${asked.get("nonce")}&state=${asked.get("state")}`);
  };
  return { settings, attempts, logIn };
}

const odd = "a+b/c=%41 :ä";

test.each<[string, Habits, string[]]>([
  ["does not decode the header, like Google", { accepts: ["raw", "form"] }, ["header"]],
  ["does not decode it, with a secret that needs it", { accepts: ["raw", "form"], secret: odd }, ["header", "form"]],
  ["offers both methods, and accepts only the header", { accepts: ["basic"], secret: odd }, ["header"]],
  ["offers both, and accepts only the form", { accepts: ["form"], refusalStatus: 400 }, ["header", "form"]],
  ["offers only the form", { metadata: { token_endpoint_auth_methods_supported: ["client_secret_post"] } }, ["form"]],
  ["names no methods", { metadata: { token_endpoint_auth_methods_supported: undefined } }, ["header"]],
])("the secret is accepted by a provider that %s", async (_, habits, expected) => {
  const { logIn, attempts } = await startProvider({ ...habits, token: { groups: ["ops"] } });
  expect([(await logIn()).role, attempts]).toEqual(["admin", expected]);
});

test("a refused secret is a matter for an admin, with the reason of the provider", async () => {
  const { logIn } = await startProvider({ accepts: [] });
  await expect(logIn()).rejects.toMatchObject({
    message: expect.stringContaining("(invalid_client: the secret has expired)"),
    place: { next: expect.stringContaining("--oidc-secret-file") },
  });
});

const overage = { _claim_names: { groups: "src1" }, _claim_sources: { src1: { endpoint: "http://127.0.0.1:1/" } } };
const email = "anna@example.org";

test.each<[string, Habits, RegExp]>([
  ["Entra ID points to the groups", { token: overage }, /more than 200/],
  ["Entra ID only says that there are groups", { token: { hasgroups: true } }, /more than 200/],
  ["the userinfo points to the groups", { userinfo: overage }, /more than 200/],
  ["the address is not verified", { groupsClaim: "email", token: { email, email_verified: false } }, /not verified/],
])("the role is unknown if %s", async (_, habits, reason) => {
  const { logIn } = await startProvider(habits);
  await expect(logIn()).rejects.toMatchObject({ code: "FORBIDDEN", message: expect.stringMatching(reason) });
});

test.each<[string, Habits]>([
  ["app roles of Entra ID beside too many groups", { groupsClaim: "roles", token: { ...overage, roles: ["ops"] } }],
  ["a verified address of Google", { groupsClaim: "email", token: { email, email_verified: true } }],
  ["groups of Authentik, which verifies no address", { token: { groups: ["ops"], email, email_verified: false } }],
  ["realm roles of Keycloak", { groupsClaim: "realm_access.roles", userinfo: { realm_access: { roles: ["ops"] } } }],
  ["a claim whose name has dots", { groupsClaim: "https://a.test/groups", token: { "https://a.test/groups": "ops" } }],
  ["groups that only the userinfo has", { token: overage, userinfo: { groups: ["ops"] } }],
])("a role comes from %s", async (_, habits) => {
  expect((await (await startProvider(habits)).logIn()).role).toBe("admin");
});

test("an absent claim differs from one without a known group", async () => {
  const identities = [{}, { groups: ["/ops"] }].map(async (token) => (await startProvider({ token })).logIn());
  expect(await Promise.all(identities)).toMatchObject([
    { role: null, groups: null },
    { role: null, groups: ["/ops"] },
  ]);
});

test("the settings are refused for Authentik without the last slash, or without a signing key", async () => {
  const { settings } = await startProvider({});
  await expect(new OidcProvider().check({ ...settings, issuer: settings.issuer.slice(0, -1) })).rejects.toThrow(
    `calls itself "${settings.issuer}"`,
  );
  const keyless = await startProvider({ metadata: { id_token_signing_alg_values_supported: ["HS256"] } });
  await expect(new OidcProvider().check(keyless.settings)).rejects.toThrow("with the client secret");
});
