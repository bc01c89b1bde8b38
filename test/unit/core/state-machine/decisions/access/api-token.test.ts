import { expect, test } from "vitest";
import type { ApiTokenCommand } from "../../../../../../src/core/state-machine/model/access/api-token.ts";
import { apiTokenLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { holderOfApiToken } from "../../../../../../src/core/state-machine/state/api-tokens.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { getUser } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";

const hash = (number: number): string => String(number).padStart(2, "0").repeat(32);
const ci = name("ci");
const addUser = { kind: "user-add", name: ci, role: "operator", sha256: hash(99), ttlMs: 60_000 } as const;
const create = (number: number, more: object = {}): ApiTokenCommand => ({
  kind: "api-token-create",
  name: ci,
  sha256: hash(number),
  ttlMs: 60_000,
  ...more,
});
const revoke = (number: number): ApiTokenCommand => ({
  kind: "api-token-revoke",
  name: ci,
  id: name(hash(number).slice(0, 12)),
});
const roleOf = (log: StateLog, number: number, user = "ci") =>
  holderOfApiToken(log.state, user, hash(number), log.timeMs)?.role;

function started(level = apiTokenLevel): StateLog {
  const log = StateLog.started(level);
  log.accept(addUser);
  return log;
}

test("a token has its own role, and never more than its user", () => {
  const log = started();
  log.accept(create(1));
  log.accept(create(2, { role: "viewer" }));
  expect(log.refuse(create(3, { role: "admin" }))).toBe("INVALID_ARGUMENT ci is operator, so a token cannot be admin");
  expect([1, 2, 3].map((number) => roleOf(StateLog.restarted(log), number))).toEqual(["operator", "viewer", undefined]);
  log.accept({ kind: "user-role", name: ci, role: "viewer" });
  expect(roleOf(log, 1)).toBe("viewer");
  log.accept({ kind: "user-role", name: ci, role: "admin" });
  expect(roleOf(log, 1)).toBe("operator");
});

test("a token stands for its user only, and the token for a login is no API token", () => {
  const log = started();
  log.accept({ ...addUser, name: name("root"), role: "admin" });
  log.accept(create(1));
  expect([roleOf(log, 1, "root"), roleOf(log, 99)]).toEqual([undefined, undefined]);
});

test("a token ends when it expires, is revoked or replaced, or its user is removed", () => {
  const log = started();
  for (const command of [create(1, { ttlMs: 1_000 }), create(2), create(3), create(4, { replaces: hash(3) })])
    log.accept(command);
  log.timeMs += 999;
  expect(roleOf(log, 1)).toBe("operator");
  log.timeMs += 1;
  log.accept(revoke(2));
  expect(log.refuse(revoke(2))).toBe("NOT_FOUND user ci has no API token 020202020202");
  expect([1, 2, 3, 4].map((number) => roleOf(log, number))).toEqual([undefined, undefined, undefined, "operator"]);
  log.accept({ kind: "user-remove", name: ci });
  expect(log.refuse(create(5))).toBe("NOT_FOUND there is no user ci");
  log.accept(addUser);
  expect(roleOf(log, 4)).toBeUndefined();
});

test("a user has at most 32 tokens, and expired ones make room", () => {
  const log = started();
  for (let number = 1; number <= 32; number += 1) log.accept(create(number));
  expect(log.refuse(create(33))).toBe("CONFLICT user ci has 32 API tokens; revoke one first");
  log.timeMs += 60_000;
  log.accept(create(33));
  expect(getUser(log.state, "ci")?.user.apiTokens).toHaveLength(1);
});

test("events name a token by its id", () => {
  const log = started();
  const { index } = log;
  log.accept(create(1));
  log.accept(revoke(1));
  expect(eventsAfter(log.state, index, 10).events).toMatchObject([
    { kind: "user", what: "api-token-created", subject: "ci", text: "010101010101, as operator" },
    { kind: "user", what: "api-token-revoked", subject: "ci" },
  ]);
});

test("a token lasts a year at most, and needs its level", () => {
  expect(started().refuse(create(1, { ttlMs: 366 * 86_400_000 }))).toMatch(/^INVALID_ARGUMENT/);
  expect(started(apiTokenLevel - 1).run(create(1)).ok).toBe(false);
});

test("a user of a provider of OpenID Connect gets no token, which would keep the role that the provider withdraws", () => {
  const log = started();
  const roles = [{ group: "ops", role: "admin" }] as const;
  const oidc = { issuer: "https://id.example.org", clientId: "blixard", groupsClaim: "groups", roles };
  log.accept({ kind: "web-set", settings: { isOn: true, port: 8443, loginMs: 60_000, oidc } });
  const olga = name("olga");
  const { issuer } = oidc;
  log.accept({ kind: "web-oidc-login", issuer, subject: "s", names: [olga], role: "admin", login: hash(50) });
  expect(log.refuse(create(1, { name: olga }))).toMatch(/^WRONG_STATE user olga logs in by OpenID Connect/);
});
