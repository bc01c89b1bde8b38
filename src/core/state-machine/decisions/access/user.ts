/** Decisions about users and their keys. */

import type { LoginToken, TokenIssued, UserCommand } from "../../model/access/credential-record.ts";
import { userSubject } from "../../model/access/credential-record.ts";
import { accept, refuse, type Decision, type Write } from "../../model/decision.ts";
import type { LoginRecord } from "../../model/access/web-record.ts";
import type { FactorCommand } from "../../model/access/second-factor.ts";
import { recordEvent } from "../../state/events.ts";
import { listLogins } from "../../state/logins.ts";
import type { User } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Moment } from "../../model/moment.ts";
import { decideApiToken } from "./api-token.ts";
import { projectsField } from "../../model/access/project-rights.ts";
import { grantRefusal } from "./project-rights.ts";

/** Maximum number of users, and of keys for each. */
const userLimit = 1_000;
const keyLimit = 16;

type Command<K extends UserCommand["kind"]> = Extract<UserCommand, { kind: K }>;

export function decideUser(
  state: ReplicatedState,
  command: Exclude<UserCommand, FactorCommand>,
  moment: Moment,
): Decision {
  const { name } = command;
  const { keys = [], user } = state.credentials.get(userSubject(name)) ?? {};
  if (command.kind === "user-add")
    return user === undefined ? decideAdd(state, command, moment) : refuse("ALREADY_EXISTS", "user-exists", name);
  if (user === undefined) return refuse("NOT_FOUND", "user-missing", name);
  const known = { name, keys, user };
  switch (command.kind) {
    case "user-token": {
      if (user.oidc !== undefined) return refuse("WRONG_STATE", "user-of-provider", name);
      const token = tokenOf(command, moment);
      return accept(issued(command, moment), userWrite({ ...known, user: { ...user, token } }));
    }
    case "user-login":
      return decideLogin(known, command, moment);
    case "api-token-create":
    case "api-token-revoke":
      return decideApiToken(state, known, command, moment);
    case "user-role":
      return decideRole(state, known, command);
    case "user-remove": {
      const ends = loginEnds(state, ({ number }) => number === user.number);
      return accept({ changed: true }, { table: "credential", key: userSubject(name), record: null }, ...ends);
    }
  }
}

/** Returns the writes that delete the chosen logins of the web console. */
export function loginEnds(
  state: ReplicatedState,
  isChosen: (login: LoginRecord, key: string) => boolean,
): readonly Write[] {
  return listLogins(state).flatMap(([key, login]) =>
    isChosen(login, key) ? { table: "login", key, record: null } : [],
  );
}

/** Returns a refusal if the cluster has the maximum number of users, otherwise null. */
export function fullRefusal(state: ReplicatedState): Decision | null {
  const users = state.credentials.keys().filter((subject) => subject.startsWith(userSubject("")));
  return users.length >= userLimit ? refuse("OVERLOADED", "too-many-users", userLimit) : null;
}

/** Returns null if `sha256` is the hash of the valid token of the user. */
export function tokenRefusal({ name, user: { token } }: User, sha256: string, { nowMs }: Moment): Decision | null {
  if (token === null) return refuse("WRONG_STATE", "login-token-used", name);
  if (token.sha256 !== sha256) return refuse("CONFLICT", "login-secret-wrong", name);
  return nowMs >= token.expiresAtMs ? refuse("WRONG_STATE", "login-token-expired", name) : null;
}

function decideAdd(state: ReplicatedState, command: Command<"user-add">, moment: Moment): Decision {
  const { name, role, projects } = command;
  const user = { number: moment.index, role, token: tokenOf(command, moment), ...projectsField(projects) };
  const refusal = fullRefusal(state) ?? grantRefusal(state, role, projects);
  return refusal ?? accept(issued(command, moment), userWrite({ name, keys: [], user }));
}

function decideRole(state: ReplicatedState, known: User, command: Command<"user-role">): Decision {
  const { role } = command;
  const { projects: before, ...others } = known.user;
  const projects = command.projects === null ? undefined : (command.projects ?? before);
  const changed = role !== known.user.role || projects?.join() !== before?.join();
  const user = { ...others, role, ...projectsField(projects) };
  return grantRefusal(state, role, projects) ?? accept({ changed }, userWrite({ ...known, user }));
}

/** A login may be repeated with the same key, because the reply may have been lost. */
function decideLogin(known: User, { sha256, publicKey }: Command<"user-login">, moment: Moment): Decision {
  const { name, keys, user } = known;
  if (keys.includes(publicKey)) return accept({ changed: false });
  const refusal = tokenRefusal(known, sha256, moment);
  if (refusal !== null) return refusal;
  if (keys.length >= keyLimit) return refuse("OVERLOADED", "too-many-keys", name, keyLimit);
  const write = userWrite({ name, keys: [...keys, publicKey], user: { ...user, token: null } });
  return accept({ changed: true }, write);
}

type Issue = Command<"user-add" | "user-token">;

function tokenOf({ sha256, ttlMs }: Issue, { nowMs }: Moment): LoginToken {
  return { sha256, expiresAtMs: nowMs + ttlMs };
}

function issued({ sha256, ttlMs }: Issue, { dateMs }: Moment): TokenIssued {
  return { sha256, expiresAtMs: dateMs + ttlMs };
}

export function userWrite({ name, keys, user }: User): Write {
  return { table: "credential", key: userSubject(name), record: { keys, user } };
}

export function userEvent(subject: string, what: string): Write {
  return recordEvent({ kind: "user", what, subject, node: null, text: "" });
}
