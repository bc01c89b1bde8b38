/** `cluster web`: the settings of the web console, and where the voters serve it. */

import { isIP } from "node:net";
import { isAbsolute } from "node:path";
import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import type { Phrase } from "../../../base/phrase.ts";
import { isLoopback } from "../../../base/loopback-address.ts";
import { roles } from "../../../core/state-machine/model/access/role.ts";
import { type OidcSettings, type WebSettings, webKey } from "../../../core/state-machine/model/access/web-record.ts";
import { webSettingsOf } from "../../../core/state-machine/state/logins.ts";
import { signingPin } from "../../../core/state-machine/state/query.ts";
import { type Member, allVoters } from "../../../core/raft/configuration.ts";
import { configurationInForce } from "../../../core/raft/state.ts";
import type * as messages from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { DialNode } from "../../host/connections.ts";
import { tryCall } from "../../host/member-call.ts";
import { certificateOf, type Certificates } from "../../membership/certificates.ts";
import type { WebDuty } from "../../web/web-duty.ts";
import { OidcProvider } from "./oidc-provider.ts";
import { executeAsked, memberTimeOf, readAs, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { sortedProjects } from "../../../core/state-machine/model/access/project-rights.ts";
import { askedProjects } from "../projects/asked-projects.ts";

export interface WebParts extends ServiceParts {
  readonly webDuty: Pick<WebDuty, "status">;
  readonly dialNode: DialNode;
  readonly certificates: Certificates;
}

export type WebHandlers = Pick<ServiceHandlers["cluster"], "getWeb" | "setWeb">;

export function webHandlers(parts: WebParts): WebHandlers {
  const { groupMember, requests, certificates } = parts;
  return {
    getWeb: async (_asked, context) => (requireCluster(parts), statusOf(parts, context)),
    async setWeb(asked, context) {
      await readAs(parts, { consistent: true }, context);
      for (const { projects } of asked.oidc?.roles ?? []) askedProjects(projects);
      const { oidc } = changedSettings(webSettingsOf(groupMember.state), asked);
      if (asked.oidc !== null && oidc !== undefined) await new OidcProvider().check(oidc);
      if (asked.isOn === true) await certificates.settle(timeoutOf(context));
      if (asked.isOn === true && signingPin(groupMember.state) === null)
        throw new UserError("WRONG_STATE", "the nodes of this cluster have no keys, so it can have no users", {
          next: "Run `blixard cluster secure`.",
        });
      const command = {
        kind: "web-set",
        settings: changedSettings(webSettingsOf(groupMember.state), asked),
      } as const;
      const { value } = await executeAsked<{ readonly changed: boolean }>(parts, asked, command, context);
      await requests.linearize(timeoutOf(context));
      return value;
    },
  };
}

/** Returns the address at which a user sets a password with a token; empty if nobody serves the console. */
export async function welcomeLink(
  parts: WebParts,
  name: string,
  secret: string,
  context: CallContext,
): Promise<string> {
  const { isOn, urls = [] } = webSettingsOf(parts.groupMember.state);
  if (!isOn) return "";
  const url =
    urls[0] ?? (parts.webDuty.status.url || (await serversOf(parts, context)).find((server) => server.url)?.url);
  return url === undefined ? "" : `${url}/welcome#${name}.${secret}`;
}

async function statusOf(parts: WebParts, context: CallContext): Promise<Init<messages.WebStatus>> {
  const { state } = parts.groupMember;
  const servers = webSettingsOf(state).isOn ? await serversOf(parts, context) : [];
  const {
    isOn,
    port,
    loginMs,
    urls = [],
    proxies = [],
    files = null,
    oidc,
    requiresFactor = false,
  } = webSettingsOf(state);
  const authority = files === null ? state.web.get(webKey)?.authority : undefined;
  return {
    isOn,
    port,
    loginSeconds: loginMs / 1000,
    urls,
    proxies,
    files,
    requiresFactor,
    servers,
    oidc:
      oidc === undefined ? null : { ...oidc, clientSecret: "", roles: [...oidc.roles, ...(oidc.projectRoles ?? [])] },
    authority: authority === undefined ? "" : certificateOf(authority).toString(),
    authorityNames: authority?.names ?? [],
  };
}

function serversOf(
  { groupMember, dialNode, webDuty }: WebParts,
  context: CallContext,
): Promise<readonly Partial<messages.WebServer>[]> {
  const settingsIndex = groupMember.state.web.get(webKey)?.settingsIndex ?? 0;
  const ask = async ({ id, name }: Member): Promise<Partial<messages.WebServer>> => {
    const member = id === groupMember.raft.self ? null : dialNode(id, memberTimeOf(context));
    const status = await tryCall(member, ({ cluster }) => cluster.nodeStatus({}));
    const web = id === groupMember.raft.self ? webDuty.status : status?.web;
    if (web === undefined || web === null) return { name, state: "unknown" };
    return web.state === "off" || web.settingsIndex < settingsIndex ? { name, state: "starting" } : { ...web, name };
  };
  const voters = allVoters(configurationInForce(groupMember.raft).configuration);
  return Promise.all(voters.toSorted((one, other) => (one.name < other.name ? -1 : 1)).map(ask));
}

export function changedSettings(before: WebSettings, asked: Omit<messages.SetWebRequest, "request">): WebSettings {
  const urls = asked.urls?.values.map(originOf) ?? before.urls ?? [];
  const proxies = asked.proxies?.values.map(proxyOf) ?? before.proxies ?? [];
  const files = asked.files === null ? before.files : filesOf(asked.files);
  const oidc = asked.oidc === null ? before.oidc : oidcOf(asked.oidc, before.oidc);
  const loginMs = asked.loginSeconds === null ? before.loginMs : asked.loginSeconds * 1000;
  if (loginMs < 1_000 || loginMs > 30 * 86_400_000)
    throw wrong(`a login cannot last ${loginMs / 1000} s`, "Give 1s to 720h.");
  if ((asked.port ?? 0) > 65_535) throw wrong(`there is no port ${asked.port}`, "Give 0 to 65535.");
  if (urls.length > 16 || proxies.length > 16) throw wrong("there are too many URLs or proxies", "Give at most 16.");
  return {
    isOn: asked.isOn ?? before.isOn,
    port: asked.port ?? before.port,
    loginMs,
    ...(urls.length > 0 && { urls }),
    ...(proxies.length > 0 && { proxies }),
    ...(files && { files }),
    ...(oidc && { oidc }),
    ...((asked.requiresFactor ?? before.requiresFactor) === true && { requiresFactor: true }),
  };
}

function originOf(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === "https:" && url.href === `${url.origin}/` && text.length <= 300) return url.origin;
  throw wrong(
    `${quoted(text)} is not an address for the console`,
    "Give https://HOST or https://HOST:PORT, without a path.",
  );
}

function proxyOf(text: string): string {
  if (isIP(text) !== 0 && !text.includes("%")) return text;
  throw wrong(`${quoted(text)} is not an IP address`, "Give the address from which the proxy connects to the nodes.");
}

function filesOf({ certificate, key }: messages.WebFiles): WebSettings["files"] {
  if (certificate === "" && key === "") return undefined;
  if (isAbsolute(certificate) && isAbsolute(key)) return { certificate, key };
  throw wrong("the certificate and its key each need an absolute path", "Every voter must have both files.");
}

/** With the same issuer, what the request leaves out stays. A secret never goes to another issuer. */
function oidcOf(asked: messages.OidcProvider, before: OidcSettings | undefined): OidcSettings | undefined {
  const isEmpty = [asked.issuer, asked.clientId, asked.clientSecret, asked.groupsClaim].join("") === "";
  if (isEmpty && asked.roles.length === 0) return undefined;
  const issuer = asked.issuer || (before?.issuer ?? "");
  const kept = issuer === before?.issuer ? before : undefined;
  const url = URL.canParse(issuer) ? new URL(issuer) : null;
  const isSafe = url?.protocol === "https:" || (url?.protocol === "http:" && isLoopback(url.hostname));
  if (!isSafe || url.search + url.hash + url.username + url.password !== "" || url.pathname.includes("/.well-known/"))
    throw wrong(
      `${quoted(issuer)} is not an issuer`,
      "Give its https address, without /.well-known/openid-configuration.",
    );
  const clientId = asked.clientId || (kept?.clientId ?? "");
  const clientSecret = asked.clientSecret || kept?.clientSecret;
  const { roles: mapped = [], projectRoles = [] } = asked.roles.length > 0 ? rolesOf(asked.roles) : (kept ?? {});
  if (clientId === "") throw wrong("the provider needs the id of a client", withFlags`Give ${flag("oidc-client")}.`);
  if (mapped.length + projectRoles.length === 0)
    throw wrong("no group has a role, so nobody could log in", withFlags`Give ${flag("oidc-role")} GROUP=ROLE.`);
  const groupsClaim = asked.groupsClaim || (kept?.groupsClaim ?? "groups");
  return {
    issuer,
    clientId,
    groupsClaim,
    roles: mapped,
    ...(clientSecret !== undefined && { clientSecret }),
    ...(projectRoles.length > 0 && { projectRoles }),
  };
}

function rolesOf(asked: readonly messages.OidcRole[]): Pick<OidcSettings, "roles" | "projectRoles"> {
  return {
    roles: asked.filter(({ projects }) => projects.length === 0).map(roleOf),
    projectRoles: asked
      .filter(({ projects }) => projects.length > 0)
      .map((one) => ({ ...roleOf(one), projects: sortedProjects(one.projects) })),
  };
}

function roleOf({ group, role: text }: messages.OidcRole): OidcSettings["roles"][number] {
  const role = roles.find((one) => one === text);
  if (role !== undefined && group !== "") return { group, role };
  throw wrong(`${quoted(`${group}=${text}`)} does not give a role to a group`, `The roles are ${roles.join(", ")}.`);
}

const quoted = (text: string): string => JSON.stringify(text.slice(0, 100));

function wrong(message: string, next: string | Phrase): UserError {
  return new UserError("INVALID_ARGUMENT", message, { next });
}
