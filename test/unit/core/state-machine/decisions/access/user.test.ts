import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { credentialLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { getUser, listUsers } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";

const [one, two, three] = ["1", "2", "3"].map((digit) => digit.repeat(64)) as [string, string, string];
const anna = name("anna");
const add: Command = { kind: "user-add", name: anna, role: "viewer", sha256: one, ttlMs: 60_000 };
const login = (publicKey: string, sha256 = one): Command => ({ kind: "user-login", name: anna, sha256, publicKey });

function started(): StateLog {
  const log = StateLog.started(credentialLevel);
  log.accept(add);
  return log;
}

test("a token registers one key, and its owner may repeat the login", () => {
  const log = started();
  expect(log.refuse(login(two, two))).toBe("CONFLICT this is not the latest token for user anna");
  log.accept(login(two));
  log.accept(login(two));
  expect(log.refuse(login(three))).toBe("WRONG_STATE the token for user anna was used already");
  expect(getUser(StateLog.restarted(log).state, "anna")).toMatchObject({ keys: [two], user: { role: "viewer" } });
});

test("a token expires", () => {
  const log = started();
  log.timeMs += 60_000;
  expect(log.refuse(login(two))).toBe("WRONG_STATE the token for user anna has expired");
});

test("another token replaces the unused one, and adds a key", () => {
  const log = started();
  const another = (sha256: string): Command => ({ kind: "user-token", name: anna, sha256, ttlMs: 60_000 });
  log.accept(another(two));
  expect(log.refuse(login(three))).toContain("not the latest token");
  log.accept(login(one, two));
  log.accept(another(three));
  log.accept(login(two, three));
  expect(getUser(log.state, "anna")?.keys).toEqual([one, two]);
});

test("a removed user loses all keys, and a new one of the same name is another user", () => {
  const log = started();
  log.accept(login(two));
  const former = getUser(log.state, "anna");
  expect(log.refuse(add)).toBe("ALREADY_EXISTS user anna already exists");
  log.accept({ kind: "user-remove", name: anna });
  expect(log.refuse(login(two))).toBe("NOT_FOUND there is no user anna");
  log.accept(add);
  expect(getUser(log.state, "anna")?.keys).toEqual([]);
  expect(getUser(log.state, "anna")?.user.number).not.toBe(former?.user.number);
});

test("events show changes of users, without secrets", () => {
  const log = started();
  log.accept(login(two));
  log.accept({ kind: "user-role", name: anna, role: "admin" });
  log.accept({ kind: "user-role", name: anna, role: "admin" });
  log.accept({ kind: "user-remove", name: anna });
  const events = eventsAfter(log.state, 0, 100).events.filter(({ kind }) => kind === "user");
  expect(events.map(({ what, subject, text }) => `${subject} ${what} ${text}`.trim())).toEqual([
    "anna added viewer",
    "anna logged-in viewer",
    "anna role-changed admin",
    "anna removed",
  ]);
});

test("a key of a node does not belong to the user of the same name", () => {
  const log = started();
  log.accept({ kind: "credential-set", subject: "node/anna", publicKey: three });
  expect(listUsers(log.state).map((user) => [user.name, user.keys])).toEqual([["anna", []]]);
  expect(log.refuse({ kind: "credential-set", subject: "user/anna", publicKey: three })).toContain("must be node/ID");
});

test("a user has at most 16 keys, and a cluster at most 1,000 users", () => {
  const log = started();
  const key = (number: number): string => String(number).padStart(64, "0");
  for (let keys = 0; keys < 16; keys += 1) {
    log.accept(login(key(keys)));
    log.accept({ kind: "user-token", name: anna, sha256: one, ttlMs: 60_000 });
  }
  expect(log.refuse(login(key(16)))).toMatch(/^OVERLOADED/);
  for (let users = 1; users < 1_000; users += 1) log.accept({ ...add, name: name(`u${users}`) });
  expect(log.refuse({ ...add, name: name("more") })).toMatch(/^OVERLOADED/);
});

test("replies tell when a token expires, and whether a role has changed", () => {
  const log = StateLog.started(credentialLevel);
  expect(log.accept(add)).toMatchObject({ expiresAtMs: log.timeMs + 60_000 });
  const promote = () => log.accept({ kind: "user-role", name: anna, role: "admin" });
  expect([promote(), promote()]).toEqual([{ changed: true }, { changed: false }]);
});
