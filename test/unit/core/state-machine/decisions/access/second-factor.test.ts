import { expect, test } from "vitest";
import { defaultWebSettings } from "../../../../../../src/core/state-machine/model/access/web-record.ts";
import { factorLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { withoutCredentials } from "../../../../../../src/core/state-machine/state/omitted-credentials.ts";
import { getUser } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";

const hash = (number: number): string => number.toString(16).padStart(64, "0");
const anna = name("anna");
const settings = { ...defaultWebSettings, isOn: true };
const required = { kind: "web-set", settings: { ...settings, requiresFactor: true } } as const;
const factor = { sealed: "first-secret", step: 100, recovery: [hash(901), hash(902)] };
const login = (at: number, proof = {}) =>
  ({ kind: "web-login", name: anna, password: "h1", login: hash(at), ...proof }) as const;
const code = (step: number, sealed = factor.sealed) => ({ code: { sealed, step } });
const reset = { kind: "factor-reset", name: anna } as const;
const refused = /^UNAUTHENTICATED/;

function started(level = factorLevel): StateLog {
  const log = StateLog.started(level);
  log.accept({ kind: "web-set", settings });
  log.accept({ kind: "user-add", name: anna, role: "viewer", sha256: hash(0), ttlMs: 60_000 });
  log.accept({ kind: "web-password", name: anna, sha256: hash(0), password: "h1", login: hash(1) });
  return log;
}

function enrolled(): StateLog {
  const log = started();
  log.accept(login(2, { factor }));
  return log;
}

test("a cluster below the level has no factors", () => {
  const log = started(factorLevel - 1);
  for (const command of [required, login(2, { factor }), login(2, code(1)), reset])
    expect(log.refuse(command)).toMatch(/^INVALID_ARGUMENT/);
});

test("a new factor ends the other logins, and a password alone opens none", () => {
  const log = enrolled();
  expect(log.state.logins.keys()).toEqual([hash(2)]);
  expect(log.refuse(login(3))).toMatch(refused);
});

test("a code works once, also after a restart, and no earlier one works after it", () => {
  const log = enrolled();
  expect(log.refuse(login(3, code(100)))).toMatch(refused);
  log.accept(login(3, code(102)));
  for (const step of [101, 102]) expect(StateLog.restarted(log).refuse(login(4, code(step)))).toMatch(refused);
  expect(log.refuse(login(4, code(103, "another-secret")))).toMatch(refused);
});

test("a recovery code works once", () => {
  const log = enrolled();
  log.accept(login(3, { recovery: hash(901) }));
  for (const used of [901, 903]) expect(log.refuse(login(4, { recovery: hash(used) }))).toMatch(refused);
  log.accept(login(4, { recovery: hash(902) }));
});

test("a factor is replaced only by someone who shows it", () => {
  const log = enrolled();
  const second = { sealed: "second-secret", step: 101, recovery: [hash(903)] };
  expect(log.refuse(login(3, { factor: second }))).toMatch(refused);
  log.accept(login(3, { factor: second, ...code(101) }));
  for (const proof of [code(102), { recovery: hash(901) }]) expect(log.refuse(login(4, proof))).toMatch(refused);
});

test.each([
  ["the user has a factor", enrolled, []],
  ["one is required", started, [required]],
])("a link sets the password and opens no login if %s", (_, start, commands) => {
  const log = start();
  for (const command of commands) log.accept(command);
  log.accept({ kind: "user-token", name: anna, sha256: hash(50), ttlMs: 60_000 });
  log.accept({ kind: "web-password", name: anna, sha256: hash(50), password: "h1", login: hash(3) });
  expect(log.state.logins.keys()).toEqual([]);
  expect(log.refuse(login(4))).toMatch(refused);
});

test("a reset ends the logins, and lifts no requirement", () => {
  const log = enrolled();
  log.accept(reset);
  expect(log.state.logins.keys()).toEqual([]);
  log.accept(login(3));
  log.accept(required);
  expect(log.refuse(login(4))).toMatch(refused);
  log.accept(login(4, { factor }));
});

test("a new seal does not bring a replaced secret back", () => {
  const log = enrolled();
  log.accept({ kind: "factor-seal", name: anna, former: "older-secret", sealed: "resealed" });
  expect(getUser(log.state, anna)?.user.factor).toEqual(factor);
});

test("a backup in clear has the factor without its secret", () => {
  const stored = withoutCredentials("credential", JSON.stringify(getUser(enrolled().state, anna)));
  expect(stored).not.toContain(factor.sealed);
  expect(JSON.parse(stored).user.factor.recovery).toEqual(factor.recovery);
});
