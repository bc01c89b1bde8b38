/** Users and contexts as answers. */

import type { ListUsersResponse, UserInfo, UserTokenResponse } from "../../../transport/messages.generated.ts";
import type { ScrapeDirectory } from "../../../client/monitoring/scrape-directory.ts";
import type { Answer } from "../../terminal/answer.ts";
import type { ContextSummary } from "../../../client/logins/context.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";
import { type Column, renderTable } from "../table.ts";
import type { LoggedIn } from "../../../client/logins/login.ts";
import { rightsInWords } from "../../../core/state-machine/texts/rights-text.ts";

/** The columns of `user list`. */
export const userListing: Listing<UserInfo> = {
  what: "user",
  columns: {
    name: { cell: ({ name }) => name },
    role: { cell: ({ role }) => role },
    projects: { cell: ({ projects }) => projects.join(",") },
    keys: { cell: ({ keys }) => String(keys.length), right: true },
    token: { cell: ({ invited }) => (invited ? "not used" : "") },
    web: {
      cell: ({ hasPassword, hasFactor, issuer }) => (hasPassword ? `password${hasFactor ? ", code" : ""}` : issuer),
    },
  },
  usual: (users) => [
    "name",
    "role",
    ...(users.some(({ projects }) => projects.length > 0) ? ["projects"] : []),
    "keys",
    "token",
    ...(users.some((user) => user.hasPassword || user.issuer) ? ["web"] : []),
  ],
  filters: ["name", "role"],
};

export function userList({ users, freshness }: ListUsersResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(userListing, users, choice);
  return {
    json: { users: shown, freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? ["no user fits the filters"] : [])],
    text: (paint) => renderListing(userListing, shown, choice, paint),
  };
}

/** Prints only the token on stdout, so that scripts can read it. */
export function userToken(name: string, { token, link, expiresAtMs }: UserTokenResponse): Answer {
  const expiresAt = new Date(expiresAtMs).toISOString();
  return {
    json: { token, name, expiresAt, ...(link !== "" && { link }) },
    text: () => token,
    notes: [
      `lets ${name} log in once with \`blixard login\`, until ${expiresAt}`,
      ...(link === "" ? [] : [`or, instead, set a password for the web console at ${link}`]),
    ],
  };
}

export function scrapeDirectory(name: string, { path, targets }: ScrapeDirectory): Answer {
  return {
    json: { name, configuration: path, targets },
    text: () => path,
    notes: ["add it to the configuration of Prometheus, whose user must be able to read the files beside it"],
  };
}

export function roleSet(name: string, role: string, changed: boolean, projects?: readonly string[]): Answer {
  return {
    json: { name, role, changed, ...(projects && { projects }) },
    text: () => `${name} is ${changed ? "" : "already "}${rightsInWords({ role, projects })}`,
  };
}

export function userRemoved(name: string): Answer {
  return { json: { name }, text: () => `user ${name} removed` };
}

export function factorReset(name: string, changed: boolean): Answer {
  return {
    json: { name, changed },
    text: () => (changed ? `the second factor of ${name} is removed` : `${name} has no second factor`),
  };
}

export function loggedIn({ context, user, role, cluster, clockProblems }: LoggedIn): Answer {
  return {
    json: { context, user, role, cluster },
    text: () => `${user} is logged in as ${role}`,
    notes: [...clockProblems, `use this cluster with --context ${context}, or set BLIXARD_CONTEXT=${context}`],
  };
}

const contextColumns: readonly Column<ContextSummary>[] = [
  { heading: "NAME", cell: ({ name }) => name },
  { heading: "USER", cell: ({ user }) => user },
  { heading: "CLUSTER", cell: ({ cluster }) => cluster },
  { heading: "NODES", cell: ({ addresses }) => addresses.join(" ") },
];

export function contextList(contexts: readonly ContextSummary[]): Answer {
  return {
    json: { contexts },
    text: (paint) => (contexts.length === 0 ? null : renderTable(contextColumns, contexts, paint)),
    notes: contexts.length === 0 ? ["you have not logged in to a cluster"] : [],
  };
}
