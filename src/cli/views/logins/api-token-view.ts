/** Tokens for the HTTP API as answers. */

import { present } from "../../../base/assert.ts";
import type { ApiTokenInfo, CreateApiTokenResponse, ListUsersResponse } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Column, renderTable } from "../table.ts";
import { rightsInWords } from "../../../core/state-machine/texts/rights-text.ts";

interface TokenRow {
  readonly name: string;
  readonly id: string;
  readonly role: string;
  readonly projects?: readonly string[];
  readonly label: string | null;
  readonly expiresAt: string;
}

function rowOf(name: string, { id, role, projects, label, expiresAtMs }: ApiTokenInfo): TokenRow {
  return {
    name,
    id,
    role,
    ...(projects.length > 0 && { projects }),
    label: label || null,
    expiresAt: new Date(expiresAtMs).toISOString(),
  };
}

/** Prints only the token on stdout, so that scripts can read it. */
export function apiTokenCreated(name: string, { token, info }: CreateApiTokenResponse): Answer {
  const row = rowOf(name, present(info ?? undefined, "a new token has an id"));
  return {
    json: { token, ...row },
    text: () => token,
    notes: [
      `lets ${name} use the HTTP API as ${rightsInWords(row)} until ${row.expiresAt}; it is shown only once`,
      `revoke it with \`blixard user revoke ${name} ${row.id}\``,
    ],
  };
}

export function apiTokenRevoked(name: string, id: string): Answer {
  return { json: { name, id }, text: () => `API token ${id} of ${name} revoked` };
}

export function apiTokenList({ users, freshness }: ListUsersResponse, nowMs: number): Answer {
  const tokens = users.flatMap(({ name, apiTokens }) => apiTokens.map((token) => rowOf(name, token)));
  const columns: readonly Column<TokenRow>[] = [
    { heading: "USER", cell: ({ name }) => name },
    { heading: "ID", cell: ({ id }) => id },
    { heading: "ROLE", cell: rightsInWords },
    { heading: "LABEL", cell: ({ label }) => label },
    { heading: "EXPIRES", cell: ({ expiresAt }) => (Date.parse(expiresAt) > nowMs ? expiresAt : "expired") },
  ];
  return {
    json: { tokens, freshness: freshnessJson(freshness) },
    text: (paint) => (tokens.length === 0 ? null : renderTable(columns, tokens, paint)),
    notes: [...freshnessNotes(freshness), ...(tokens.length === 0 ? ["there are no API tokens"] : [])],
  };
}
