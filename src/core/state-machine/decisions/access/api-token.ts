/** Decisions about tokens for the HTTP API. */

import { rightsInWords } from "../../texts/rights-text.ts";
import { type ApiToken, type ApiTokenCommand, idOfToken, lowerRole } from "../../model/access/api-token.ts";
import { userSubject } from "../../model/access/credential-record.ts";
import { type Decision, type Write, accept, refuse } from "../../model/decision.ts";
import type { Moment } from "../../model/moment.ts";
import { recordEvent } from "../../state/events.ts";
import type { User } from "../../state/query.ts";
import { phrase } from "../../texts/wording.ts";
import { projectsField } from "../../model/access/project-rights.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { grantRefusal } from "./project-rights.ts";

/** Maximum number of tokens per user. */
const mostTokens = 32;

export function decideApiToken(
  state: ReplicatedState,
  known: User,
  command: ApiTokenCommand,
  moment: Moment,
): Decision {
  return command.kind === "api-token-create"
    ? decideCreation(state, known, command, moment)
    : decideRevocation(known, command.id);
}

/** Decides the creation of a token, and deletes the user's expired tokens. */
function decideCreation(
  state: ReplicatedState,
  known: User,
  command: Extract<ApiTokenCommand, { kind: "api-token-create" }>,
  { dateMs }: Moment,
): Decision {
  const { name, user } = known;
  const { sha256, ttlMs, role = user.role, projects = user.projects, label, replaces } = command;
  // The provider decides the role of such a user at each login.
  if (user.oidc !== undefined) return refuse("WRONG_STATE", "user-of-provider", name);
  if (lowerRole(role, user.role) !== role) return refuse("INVALID_ARGUMENT", "api-token-role", name, user.role, role);
  const foreign = projects?.find((project) => user.projects?.includes(project) === false);
  if (foreign !== undefined) return refuse("INVALID_ARGUMENT", "api-token-projects", name, foreign);
  const refusal = grantRefusal(state, role, projects);
  if (refusal !== null) return refusal;
  const kept = (user.apiTokens ?? []).filter((token) => token.expiresAtMs > dateMs && token.sha256 !== replaces);
  if (kept.length >= mostTokens) return refuse("CONFLICT", "too-many-api-tokens", name, mostTokens);
  const token: ApiToken = {
    sha256,
    role,
    expiresAtMs: dateMs + ttlMs,
    ...(label === undefined ? {} : { label }),
    ...projectsField(projects),
  };
  return accept(token, tokensWrite(known, [...kept, token]), eventOf(name, "api-token-created", token));
}

function decideRevocation(known: User, id: string): Decision {
  const { name, user } = known;
  const token = user.apiTokens?.find((one) => idOfToken(one) === id);
  if (token === undefined) return refuse("NOT_FOUND", "api-token-missing", name, id);
  const kept = user.apiTokens?.filter((one) => one !== token) ?? [];
  return accept({}, tokensWrite(known, kept), eventOf(name, "api-token-revoked", token));
}

function tokensWrite({ name, keys, user }: User, apiTokens: readonly ApiToken[]): Write {
  return { table: "credential", key: userSubject(name), record: { keys, user: { ...user, apiTokens } } };
}

function eventOf(subject: string, what: string, token: ApiToken): Write {
  const text = phrase("api-token", idOfToken(token), rightsInWords(token));
  return recordEvent({ kind: "user", what, subject, node: null, text });
}
