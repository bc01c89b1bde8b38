/** The routes with which a browser logs in and out. They only pass on what it sends: the daemon decides. */

import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { renderSVG } from "uqr";
import type { WebOrders } from "../../daemon/host/web-process.ts";
import type { FactorQuestion, WebLogin } from "../../transport/messages.generated.ts";
import type { LoginQuestion, LoginState, NewLogin, OtherConsole } from "../login-data.ts";
import { cookieOf, setCookie, sourceOf } from "./console-guard.ts";
import { loginSecretOf, sharesOf } from "./login-shares.ts";
import { type Exchange, type Route, fieldsOf, sendJson } from "./route.ts";
import type { Visitor } from "./visitor.ts";
import type { Visitors } from "./visitors.ts";

export interface LoginParts {
  readonly visitors: Pick<Visitors, "daemon" | "userOf">;
  readonly orders: () => Pick<WebOrders, "proxies" | "provider">;
}

const deviceMs = 400 * 86_400_000;
/** Time limit for a login at the OpenID Connect provider. */
const providerMs = 15 * 60_000;

export function loginRoutes(parts: LoginParts): readonly Route[] {
  const post = (path: string, handle: (parts: LoginParts, exchange: Exchange) => Promise<void>): Route => {
    return { method: "POST", path, may: "anyone", mostBodyBytes: 8_192, handle: (exchange) => handle(parts, exchange) };
  };
  return [
    { method: "GET", path: "/session", may: "anyone", handle: (exchange) => sendState(parts, exchange) },
    { method: "GET", path: "/session/nodes", may: "viewer", handle: (...asked) => sendNodes(parts, ...asked) },
    post("/session/password", byPassword),
    post("/session/link", byLink),
    post("/session/oidc-begin", beginAtProvider),
    post("/session/oidc-finish", finishAtProvider),
    post("/session/move", byTicket),
    post("/session/end", logOut),
  ];
}

async function sendState({ visitors, orders }: LoginParts, { request, response }: Exchange): Promise<void> {
  const user = await visitors.userOf(loginSecretOf(request));
  const value: LoginState = { user: user && { name: user.name, role: user.role }, provider: orders().provider };
  sendJson(response, 200, { value });
}

async function sendNodes({ visitors }: LoginParts, { request, response }: Exchange, { link }: Visitor): Promise<void> {
  const { servers } = await link.session.read((daemon, options) => daemon.cluster.getWeb({}, options));
  const { ticket } = await visitors.daemon.cluster.createLoginTicket({ secret: loginSecretOf(request) });
  // A browser that reaches this node on loopback is on its machine, so it may reach other loopback consoles, too.
  const isLocal = servers.some(({ name, restriction }) => name === link.status.name && restriction !== "");
  const value: readonly OtherConsole[] = servers
    .filter(({ name, url, restriction }) => name !== link.status.name && url !== "" && (restriction === "" || isLocal))
    .map(({ name, url }) => ({ name, url, ticket }));
  sendJson(response, 200, { value });
}

const source = ({ orders }: LoginParts, { request }: Exchange): string =>
  sourceOf(request.socket.remoteAddress, request.headers, orders().proxies);

async function byPassword(parts: LoginParts, exchange: Exchange): Promise<void> {
  const fields = await fieldsOf(exchange);
  const asked = { name: fields.text("name"), password: fields.text("password"), source: source(parts, exchange) };
  const device = cookieOf(exchange.request, "device");
  const codes = { code: fields.text("code"), enrolment: fields.text("enrolment"), newCode: fields.text("newCode") };
  const request = { ...asked, ...codes, device, wantsFactor: fields.flag("wantsFactor") };
  sendLogin(exchange.response, await parts.visitors.daemon.cluster.passwordLogin(request));
}

async function byLink(parts: LoginParts, exchange: Exchange): Promise<void> {
  const fields = await fieldsOf(exchange);
  const asked = { name: fields.text("name"), password: fields.text("password"), tokenSecret: fields.text("secret") };
  const { cluster } = parts.visitors.daemon;
  sendLogin(exchange.response, await cluster.setPassword({ ...asked, source: source(parts, exchange) }));
}

async function byTicket(parts: LoginParts, exchange: Exchange): Promise<void> {
  const asked = { ticket: (await fieldsOf(exchange)).text("ticket"), source: source(parts, exchange) };
  sendLogin(exchange.response, await parts.visitors.daemon.cluster.moveLogin(asked));
}

/** The provider sends the browser to a page, whose script finishes the login. So all cookies can be strict. */
const returnUrl = ({ request: { headers } }: Exchange): string => `${headers.origin ?? `https://${headers.host}`}/oidc`;

async function beginAtProvider({ visitors }: LoginParts, exchange: Exchange): Promise<void> {
  await fieldsOf(exchange);
  const seed = randomBytes(32).toString("base64url");
  const { url } = await visitors.daemon.cluster.beginOidcLogin({ seed, url: returnUrl(exchange) });
  setCookie(exchange.response, "oidc", seed, providerMs);
  sendJson(exchange.response, 200, { value: { url } });
}

async function finishAtProvider(parts: LoginParts, exchange: Exchange): Promise<void> {
  const query = new URLSearchParams((await fieldsOf(exchange)).text("query"));
  const asked = { seed: cookieOf(exchange.request, "oidc"), url: `${returnUrl(exchange)}?${query}` };
  setCookie(exchange.response, "oidc", "", 0);
  const { cluster } = parts.visitors.daemon;
  sendLogin(exchange.response, await cluster.finishOidcLogin({ ...asked, source: source(parts, exchange) }));
}

/** The browser forgets the login also if the cluster cannot record its end. */
async function logOut(parts: LoginParts, exchange: Exchange): Promise<void> {
  await fieldsOf(exchange);
  setCookie(exchange.response, "login", "", 0);
  const asked = { secret: loginSecretOf(exchange.request), source: source(parts, exchange) };
  await parts.visitors.daemon.cluster.logout(asked);
  sendJson(exchange.response, 200, { value: {} });
}

function sendLogin(response: ServerResponse, login: WebLogin): void {
  const { secret, name, expiresAtMs, device, question, recoveryCodes } = login;
  if (secret === "") {
    const value: NewLogin = { name, key: "", ...(question && { question: questionOf(question) }) };
    return sendJson(response, 200, { value });
  }
  const { cookie, key } = sharesOf(secret);
  setCookie(response, "login", cookie, expiresAtMs - Date.now());
  if (device !== "") setCookie(response, "device", device, deviceMs);
  const value: NewLogin = { name, key, ...(recoveryCodes.length > 0 && { recoveryCodes }) };
  sendJson(response, 200, { value });
}

function questionOf({ asksCode, isLost, enrolment: sealed, uri }: FactorQuestion): LoginQuestion {
  if (sealed === "") return { asksCode, isLost };
  const picture = `data:image/svg+xml,${encodeURIComponent(renderSVG(uri, { border: 4 }))}`;
  return { asksCode, isLost, enrolment: { sealed, secret: new URL(uri).searchParams.get("secret") ?? "", picture } };
}
