/** The answer of `cluster web`. */

import { X509Certificate } from "node:crypto";
import type { WebServer, WebStatus } from "../../../transport/messages.generated.ts";
import { formatDuration } from "../../../client/values/duration.ts";
import type { Answer } from "../../terminal/answer.ts";
import { unlessHidden, withHiddenAsNull } from "../hidden-fields.ts";
import { type Column, renderTable } from "../table.ts";
import { webProblems } from "../../../client/logins/web-change.ts";

const columns: readonly Column<WebServer>[] = [
  { heading: "NODE", cell: ({ name }) => name },
  { heading: "STATE", cell: ({ state }) => (state === "unknown" ? "no answer" : state) },
  { heading: "ADDRESS", cell: ({ url }) => url },
  { heading: "RUNS AS", cell: (server) => (server.url === "" ? server.user : userOf(server)) },
];

const userOf = (server: WebServer): string => unlessHidden(server, "user", server.user || "the user of the daemon");

export function webAnswer(status: WebStatus): Answer {
  const { isOn, port, loginSeconds, urls, proxies, files, oidc, authority, authorityNames, requiresFactor } = status;
  const servers = status.servers.map(({ settingsIndex: _index, ...server }) => withHiddenAsNull(server, server));
  const fingerprint = authority === "" ? "" : new X509Certificate(authority).fingerprint256;
  const groups = oidc?.roles
    .map(({ group, role, projects }) => `${group}=${role}${projects.length === 0 ? "" : `:${projects.join()}`}`)
    .join(", ");
  const certificate = files === null ? "from the authority of the console" : `${files.certificate}, with ${files.key}`;
  const fields = [
    ["port", port === 0 ? "a free one on each node" : String(port)],
    ["also at", urls.join(", ")],
    ["proxies", unlessHidden(status, "proxies", proxies.join(", "))],
    ["certificate", unlessHidden(status, "files", certificate)],
    ["authority", authority === "" ? "" : `valid only for ${authorityNames.join(", ")}`],
    ["SHA-256", fingerprint],
    ["logins last", formatDuration(loginSeconds * 1000)],
    ["passwords", requiresFactor ? "need a second factor" : ""],
    ["provider", unlessHidden(status, "oidc", oidc === null ? "" : `${oidc.issuer}, client ${oidc.clientId}`)],
    ["roles", oidc === null ? "" : `${groups} (claim ${oidc.groupsClaim})`],
  ].flatMap(([label = "", value]) => (value === "" ? [] : [`  ${label.padEnd(13)}${value}`]));
  const provider = oidc && {
    issuer: oidc.issuer,
    clientId: oidc.clientId,
    groupsClaim: oidc.groupsClaim,
    roles: oidc.roles.map(({ projects, ...role }) => (projects.length === 0 ? role : { ...role, projects })),
  };
  const json = { isOn, port, loginSeconds, urls, proxies, files, oidc: provider, authority, authorityNames, servers };
  return {
    json: withHiddenAsNull(status, { ...json, requiresFactor }),
    notes: isOn
      ? webWarnings(status).map((text) => `warning: ${text}`)
      : ["switch it on with `blixard cluster web --on`"],
    text: (paint) =>
      isOn
        ? ["the web console is on", ...fields, "", renderTable(columns, status.servers, paint)].join("\n")
        : "the web console is off",
  };
}

export function webWarnings({ servers }: Pick<WebStatus, "servers">): readonly string[] {
  const restricted = servers.filter(({ restriction }) => restriction !== "");
  const texts = restricted.map(
    ({ name, restriction }) => `${name} serves the web console only on loopback: ${restriction}`,
  );
  return [...texts, ...webProblems(servers)];
}
