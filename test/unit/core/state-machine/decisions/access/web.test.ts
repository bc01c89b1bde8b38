import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { webLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { defaultWebSettings } from "../../../../../../src/core/state-machine/model/access/web-record.ts";
import { holderOf } from "../../../../../../src/core/state-machine/state/logins.ts";
import { StateLog, name } from "../../state-log.ts";

const hash = (number: number): string => number.toString(16).padStart(64, "0");
const anna = name("anna");
const oidc = { issuer: "https://id.example", clientId: "c", groupsClaim: "groups" };
const settings = {
  ...defaultWebSettings,
  isOn: true,
  oidc: { ...oidc, roles: [{ group: "g", role: "admin" }] },
} as const;
const add: Command = { kind: "user-add", name: anna, role: "viewer", sha256: hash(0), ttlMs: 60_000 };
const setPassword: Command = { kind: "web-password", name: anna, sha256: hash(0), password: "h1", login: hash(1) };
const login = (at: number, password = "h1"): Command => ({ kind: "web-login", name: anna, password, login: hash(at) });
const holder = (log: StateLog, at: number) => holderOf(log.state, hash(at), log.timeMs);

function started(): StateLog {
  const log = StateLog.started(webLevel);
  for (const command of [{ kind: "web-set", settings } as const, add]) log.accept(command);
  return log;
}

test("a cluster below the level refuses the commands", () => {
  expect(StateLog.started(webLevel - 1).refuse({ kind: "web-set", settings })).toMatch(/^INVALID_ARGUMENT/);
});

test("the token sets one password, before it expires", () => {
  const log = started();
  const late = started();
  expect(log.refuse({ ...setPassword, sha256: hash(9) })).toContain("not the latest token");
  log.accept(setPassword);
  expect(holder(StateLog.restarted(log), 1)).toMatchObject({ name: "anna", role: "viewer" });
  expect(log.refuse({ ...setPassword, login: hash(2) })).toContain("was used already");
  late.timeMs += 60_000;
  expect(late.refuse(setPassword)).toContain("has expired");
});

test("a login that was verified against a former password is refused", () => {
  const log = started();
  expect(log.refuse(login(2))).toMatch(/^UNAUTHENTICATED/);
  log.accept(setPassword);
  expect(log.refuse(login(2, "h0"))).toMatch(/^UNAUTHENTICATED/);
});

test("a user has the latest 16 logins, and expired ones are deleted", () => {
  const log = started();
  log.accept(setPassword);
  for (let at = 2; at <= 20; at++) {
    log.timeMs += 1_000;
    log.accept(login(at));
  }
  expect(log.state.logins.keys()).toEqual(Array.from({ length: 16 }, (_, at) => hash(at + 5)));
  log.timeMs += settings.loginMs + 1_000;
  expect(holder(log, 20)).toBeUndefined();
  log.accept(login(21));
  expect(log.state.logins.keys()).toEqual([hash(21)]);
});

test("a login moves once, and gains no time by it", () => {
  const log = started();
  log.accept(setPassword);
  const before = log.state.logins.get(hash(1));
  log.timeMs += 60_000;
  log.accept({ kind: "web-move", from: hash(1), login: hash(2) });
  expect([holder(log, 1), log.state.logins.get(hash(2))]).toEqual([undefined, before]);
  expect(log.refuse({ kind: "web-move", from: hash(1), login: hash(3) })).toMatch(/^UNAUTHENTICATED/);
  log.timeMs += settings.loginMs;
  expect(log.refuse({ kind: "web-move", from: hash(2), login: hash(3) })).toMatch(/^UNAUTHENTICATED/);
});

test("logins end with their user and with the console", () => {
  const ends: readonly Command[] = [
    { kind: "user-remove", name: anna },
    { kind: "web-set", settings: { ...settings, isOn: false } },
    { kind: "web-logout", login: hash(1) },
  ];
  for (const end of ends) {
    const log = started();
    for (const command of [setPassword, end]) log.accept(command);
    expect(log.state.logins.size, end.kind).toBe(0);
  }
});

test("a provider cannot claim a user of this cluster, or one of another issuer", () => {
  const log = started();
  const names = [anna, name("anna-2"), name("anna-3")];
  const asked = { kind: "web-oidc-login", issuer: oidc.issuer, subject: "s", names, role: "admin" } as const;
  expect(log.refuse({ ...asked, names: [anna], login: hash(1) })).toMatch(/^ALREADY_EXISTS/);
  log.accept({ ...asked, login: hash(1) });
  expect(holder(log, 1)).toMatchObject({ name: "anna-2", role: "admin" });
  const issuer = "https://other.example";
  expect(log.refuse({ ...asked, issuer, login: hash(2) })).toMatch(/^CONFLICT/);
  log.accept({ kind: "web-set", settings: { ...settings, oidc: { ...settings.oidc, issuer } } });
  log.accept({ ...asked, issuer, login: hash(2) });
  expect([holder(log, 1), holder(log, 2)?.name]).toEqual([undefined, "anna-3"]);
});

test("of two authorities that are made at the same time, the first counts", () => {
  const log = started();
  const authority = { certificate: "AAAA", sealedKey: "AAAA", names: ["n1"] };
  log.accept({ kind: "web-authority", authority, after: null });
  expect(log.refuse({ kind: "web-authority", authority, after: null })).toMatch(/^CONFLICT/);
});
