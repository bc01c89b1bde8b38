/** Logins by OpenID Connect, at a real provider on loopback. */

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type IncomingMessage, type ServerResponse, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Provider } from "oidc-provider";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Answer, type ConsoleSite, cookieIn, sharesIn, useConsole } from "../support/console-cluster.ts";
import { expectRefusal } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { hasBrowser, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const clientSecret = "secret-of-the-client";
const server = createServer();
const accounts = new Map<string, object>();
/** The subject whom the provider takes the next browser for. */
let subject = "";
let site: ConsoleSite;
let issuer: string;

function startProvider(returnUrl: string): void {
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
  const provider = new Provider(issuer, {
    clients: [{ client_id: "blixard", client_secret: clientSecret, redirect_uris: [returnUrl] }],
    jwks: { keys: [key] },
    claims: { openid: ["sub"], profile: ["preferred_username"], groups: ["groups", "hasgroups"] },
    features: { devInteractions: { enabled: false } },
    pkce: { required: () => true },
    ttl: { Interaction: 600, Grant: 600, Session: 600, AccessToken: 600, IdToken: 600, AuthorizationCode: 600 },
    findAccount: (_context, sub) => ({ accountId: sub, claims: () => ({ sub, ...accounts.get(sub) }) }),
  });
  const interact = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { params } = await provider.interactionDetails(request, response);
    const grant = new provider.Grant({ accountId: subject, clientId: "blixard" });
    grant.addOIDCScope(String(params["scope"]));
    const result = { login: { accountId: subject }, consent: { grantId: await grant.save() } };
    await provider.interactionFinished(request, response, result);
  };
  const answer = provider.callback();
  server.on("request", (request, response) =>
    request.url?.startsWith("/interaction/") ? interact(request, response) : answer(request, response),
  );
}

beforeAll(async () => {
  [site] = await Promise.all([start(), once(server.listen(0, "127.0.0.1"), "listening")]);
  issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  startProvider(`${site.urlOf()}/oidc`);
  const file = join(run.directory, "client-secret");
  writeFileSync(file, `${clientSecret}\n`);
  const roles = ["--oidc-role", "staff=viewer", "--oidc-role", "cn=ops=operator"];
  await site.web("--oidc-issuer", issuer, "--oidc-client", "blixard", "--oidc-secret-file", file, ...roles);
});

afterAll(() => void server.close().closeAllConnections());

/** Follows the redirections as a browser does, until the provider sends it back. */
async function visitProvider(
  sub: string,
  claims: object,
): Promise<{ readonly cookie: string; readonly query: string }> {
  accounts.set((subject = sub), claims);
  const begun = await site.ask("/session/oidc-begin", { as: null, body: {} });
  let url = new URL(JSON.parse(begun.text).value.url);
  const jar = new Map<string, string>();
  while (url.origin === issuer) {
    const { headers } = await fetch(url, { redirect: "manual", headers: { cookie: [...jar.values()].join("; ") } });
    for (const line of headers.getSetCookie()) jar.set(line.split("=")[0]!, line.split(";")[0]!);
    url = new URL(headers.get("location") ?? expect.unreachable(`no redirection at ${url}`), url);
  }
  return { cookie: cookieIn(begun, "__Host-blixard-oidc"), query: url.search };
}

const finish = ({ cookie, query }: { readonly cookie: string; readonly query: string }): Promise<Answer> =>
  site.ask("/session/oidc-finish", { as: { cookie }, body: { query } });
const logIn = async (sub: string, claims: object): Promise<Answer> => finish(await visitProvider(sub, claims));
const userOf = async (answer: Answer) =>
  JSON.parse((await site.ask("/session", { as: sharesIn(answer) })).text).value.user;
const userNames = async (): Promise<readonly string[]> =>
  (await site.cluster.any.json(["user", "list"])).users.map(({ name }: { name: string }) => name);

test.skipIf(!hasBrowser)("a browser logs in at the provider, and returns to its page", async () => {
  accounts.set((subject = "s-1"), { preferred_username: "Zoë.Ng@example.org", groups: ["staff", "cn=ops"] });
  const tab = await open(wide, "/workers", { as: null });
  await tab.press(`Log in with ${new URL(issuer).host}`);
  await tab.sees("zoe-ng", "header");
  expect(tab.page.url()).toBe(`${site.urlOf()}/workers`);
  const { users } = await site.cluster.any.json(["user", "list"]);
  expect(users).toContainEqual(expect.objectContaining({ name: "zoe-ng", role: "operator", issuer }));
});

test("issuer and subject are the identity, not the name", async () => {
  const first = await userOf(await logIn("s-2", { preferred_username: "root-admin", groups: ["staff"] }));
  expect(first).toEqual({ name: expect.stringMatching(/^root-admin-[0-9a-f]{6}$/), role: "viewer" });
  const renamed = await logIn("s-2", { preferred_username: "other", groups: ["cn=ops"] });
  expect(await userOf(renamed)).toEqual({ name: first.name, role: "operator" });
  expectRefusal(await site.cluster.any.process(["user", "token", first.name]), 6, "WRONG_STATE", /OpenID Connect/);
  await site.cluster.any.json(["user", "remove", first.name]);
  expect(await userOf(renamed)).toBeNull();
});

test("a user without a mapped group gets nothing, and loses what a former group gave", async () => {
  for (const groups of [undefined, [], ["guests", "admin"]]) {
    const answer = await logIn("s-3", { preferred_username: "guest", groups });
    expect([answer.status, cookieIn(answer)]).toEqual([403, ""]);
  }
  expect(await userNames()).not.toContain("guest");
  const member = await logIn("s-3", { preferred_username: "guest", groups: ["staff"] });
  expect(await userOf(member)).toEqual({ name: "guest", role: "viewer" });
  expect((await logIn("s-3", { preferred_username: "guest", groups: [] })).status).toBe(403);
  expect(await userOf(member)).toBeNull();
  expect(await userNames()).not.toContain("guest");
});

test("a user whose groups the provider leaves out is refused with the reason, and keeps everything", async () => {
  const member = await logIn("s-6", { preferred_username: "many", groups: ["staff"] });
  const refused = await logIn("s-6", { preferred_username: "many", hasgroups: true });
  expect([refused.status, cookieIn(refused), refused.text]).toEqual([403, "", expect.stringContaining("than 200")]);
  expect(await userOf(member)).toEqual({ name: "many", role: "viewer" });
  expect((await logIn("s-7", { preferred_username: "none" })).text).toContain("sends no claim");
});

test("only the browser that has begun a login can finish it, and only once", async () => {
  const claims = { preferred_username: "paul", groups: ["staff"] };
  const own = await visitProvider("s-4", claims);
  const other = await visitProvider("s-4", claims);
  for (const cookie of ["", other.cookie]) expect((await finish({ ...own, cookie })).status).toBe(401);
  expect((await finish({ ...own, query: own.query.replace(/code=[^&]+/, "code=made-up") })).status).toBe(401);
  expect((await finish(own)).status).toBe(200);
  expect((await finish(own)).status).toBe(401);
});

test("no answer has the client secret; a wrong issuer is refused; other roles end the logins", async () => {
  const { any } = site.cluster;
  expect(JSON.stringify(await site.web()) + any.log).not.toContain(clientSecret);
  const wrong = ["--oidc-issuer", `${issuer}/nothing`, "--oidc-client", "blixard", "--oidc-role", "staff=admin"];
  expectRefusal(await any.process(["cluster", "web", ...wrong]), 1, "FAILED", /cannot be used/);
  const claims = { preferred_username: "ida", groups: ["staff"] };
  const before = await logIn("s-5", claims);
  await site.web("--oidc-role", "staff=admin");
  expect(await userOf(before)).toBeNull();
  expect(await userOf(await logIn("s-5", claims))).toEqual({ name: "ida", role: "admin" });
  await site.web("--oidc-role", "staff=viewer", "--oidc-role", "cn=ops=operator");
});

test("a group can have its role in some projects only", async () => {
  for (const project of ["shop", "blog"]) await site.cluster.any.json(["project", "create", project]);
  const { oidc } = await site.web("--oidc-role", "cn=shop=operator:shop");
  expect(oidc.roles).toEqual([{ group: "cn=shop", role: "operator", projects: ["shop"] }]);
  const answer = await logIn("s-9", { preferred_username: "pia", groups: ["cn=shop"] });
  const { value } = await site.call("Project.Rows", {}, { name: "pia", password: "", ...sharesIn(answer) });
  expect(value).toMatchObject([{ name: "shop" }]);
});
