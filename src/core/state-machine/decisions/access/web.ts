/** Decisions about the web console: settings, authority, passwords and logins. */

import { userSubject } from "../../model/access/credential-record.ts";
import { type Decision, type Write, accept, isRefusal, refuse } from "../../model/decision.ts";
import type { Moment } from "../../model/moment.ts";
import { type LoginOpened, type WebCommand, webKey } from "../../model/access/web-record.ts";
import { listLogins, oidcUserOf, webSettingsOf } from "../../state/logins.ts";
import { type User, getUser } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { needsFactor, withProofUsed } from "./second-factor.ts";
import { fullRefusal, loginEnds, tokenRefusal, userEvent, userWrite } from "./user.ts";
import { projectsField } from "../../model/access/project-rights.ts";
import { grantRefusal } from "./project-rights.ts";

type Of<Kind extends WebCommand["kind"]> = Extract<WebCommand, { kind: Kind }>;

/** Maximum number of logins per user. A further login ends the oldest. */
const mostLogins = 16;

export function decideWeb(state: ReplicatedState, command: WebCommand, moment: Moment): Decision {
  if (command.kind === "web-set") return decideSettings(state, command, moment);
  if (command.kind === "web-logout") return decideLogout(state, command);
  if (!webSettingsOf(state).isOn) return refuse("WRONG_STATE", "web-off");
  switch (command.kind) {
    case "web-authority":
      return decideAuthority(state, command, moment);
    case "web-password":
      return decidePassword(state, command, moment);
    case "web-login":
      return decideLogin(state, command, moment);
    case "web-move":
      return decideMove(state, command, moment);
    case "web-oidc-login":
      return decideOidc(state, command, moment);
  }
}

/** Disabling the console ends all logins. New OIDC settings end the OIDC logins, whose roles may change. */
function decideSettings(state: ReplicatedState, { settings }: Of<"web-set">, { index }: Moment): Decision {
  const before = webSettingsOf(state);
  if (JSON.stringify(before) === JSON.stringify(settings)) return accept({ changed: false });
  for (const { role, projects } of settings.oidc?.projectRoles ?? []) {
    const refusal = grantRefusal(state, role, projects);
    if (refusal !== null) return refusal;
  }
  const isOidcChanged = JSON.stringify(before.oidc) !== JSON.stringify(settings.oidc);
  const ends = loginEnds(
    state,
    ({ name }) => !settings.isOn || (isOidcChanged && getUser(state, name)?.user.oidc !== undefined),
  );
  const record = { ...state.web.get(webKey), settings, settingsIndex: index };
  return accept({ changed: true }, { table: "web", key: webKey, record }, ...ends);
}

function decideAuthority(
  state: ReplicatedState,
  { authority, after }: Of<"web-authority">,
  { index }: Moment,
): Decision {
  const web = state.web.get(webKey);
  if (web === undefined || (web.authority?.index ?? null) !== after) return refuse("CONFLICT", "authority-changed");
  return accept({}, { table: "web", key: webKey, record: { ...web, authority: { ...authority, index } } });
}

/** A new factor ends the logins that were opened without it. */
function decideLogin(state: ReplicatedState, command: Of<"web-login">, moment: Moment): Decision {
  const { name, password, login, recovery, factor } = command;
  const before = getUser(state, name);
  // The password may have changed while a daemon verified it.
  if (before?.user.password !== password) return refuse("UNAUTHENTICATED", "password-wrong");
  const known = withProofUsed(state, before, command);
  if (isRefusal(known)) return known;
  const writes = [
    ...(known === before ? [] : [userWrite(known)]),
    ...(recovery === undefined ? [] : [userEvent(name, "recovery-code-used")]),
    ...(factor === undefined ? [] : [userEvent(name, "factor-set")]),
  ];
  return opened(state, known, login, moment, factor === undefined ? mostLogins - 1 : 0, ...writes);
}

/** A new password ends the logins that the former one has opened. Its link does not replace a second factor. */
function decidePassword(state: ReplicatedState, command: Of<"web-password">, moment: Moment): Decision {
  const { name, sha256, password, login } = command;
  const before = getUser(state, name);
  if (before === undefined) return refuse("NOT_FOUND", "user-missing", name);
  const known = { ...before, user: { ...before.user, token: null, password } };
  const writes = [userWrite(known), userEvent(name, "password-set")];
  const refusal = tokenRefusal(before, sha256, moment);
  if (refusal !== null) return refusal;
  if (!needsFactor(state, known.user)) return opened(state, known, login, moment, 0, ...writes);
  const value: LoginOpened = { name, expiresAtMs: 0 };
  return accept(value, ...writes, ...loginEnds(state, ({ number }) => number === known.user.number));
}

/** Issuer and subject identify the user. A name from the provider never selects an existing user. */
function decideOidc(state: ReplicatedState, command: Of<"web-oidc-login">, moment: Moment): Decision {
  const { issuer, subject, names, role, projects, login } = command;
  if (webSettingsOf(state).oidc?.issuer !== issuer) return refuse("CONFLICT", "provider-changed");
  const before = oidcUserOf(state, issuer, subject);
  const name = before?.name ?? names.find((one) => !state.credentials.has(userSubject(one)));
  if (name === undefined) return refuse("ALREADY_EXISTS", "user-exists", names.at(-1) ?? "");
  const number = before?.user.number ?? moment.index;
  const user = { number, role, token: null, oidc: { issuer, subject }, ...projectsField(projects) };
  const known = { name, keys: [], user };
  const refusal = (before === undefined ? fullRefusal(state) : null) ?? grantRefusal(state, role, projects);
  return refusal ?? opened(state, known, login, moment, mostLogins - 1, userWrite(known));
}

function decideMove(state: ReplicatedState, { from, login }: Of<"web-move">, { dateMs }: Moment): Decision {
  const record = state.logins.get(from);
  if (record === undefined || record.expiresAtMs <= dateMs) return refuse("UNAUTHENTICATED", "login-ended");
  if (state.logins.has(login)) return refuse("CONFLICT", "login-exists");
  const { name, expiresAtMs } = record;
  const value: LoginOpened = { name, expiresAtMs };
  const end: Write = { table: "login", key: from, record: null };
  return accept(value, end, { table: "login", key: login, record }, userEvent(name, "web-moved"));
}

function decideLogout(state: ReplicatedState, { login }: Of<"web-logout">): Decision {
  const name = state.logins.get(login)?.name;
  if (name === undefined) return accept({});
  return accept({}, { table: "login", key: login, record: null }, userEvent(name, "web-logout"));
}

/** Opens a login, keeps the latest `kept` others of the user, and deletes the expired ones of all users. */
function opened(
  state: ReplicatedState,
  { name, user: { number } }: User,
  key: string,
  { dateMs }: Moment,
  kept: number,
  ...writes: readonly Write[]
): Decision {
  if (state.logins.has(key)) return refuse("CONFLICT", "login-exists");
  const own = listLogins(state).filter(([, login]) => login.number === number);
  const latestFirst = own.toSorted(([, one], [, other]) => other.expiresAtMs - one.expiresAtMs);
  const surplus = new Set(latestFirst.slice(kept).map(([one]) => one));
  const ends = loginEnds(state, ({ expiresAtMs }, one) => expiresAtMs <= dateMs || surplus.has(one));
  const expiresAtMs = dateMs + webSettingsOf(state).loginMs;
  const value: LoginOpened = { name, expiresAtMs };
  const write: Write = { table: "login", key, record: { name, number, expiresAtMs } };
  return accept(value, ...writes, ...ends, write, userEvent(name, "web-login"));
}
