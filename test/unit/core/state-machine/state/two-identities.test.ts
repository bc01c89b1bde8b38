/** A program sends a request with the key of a user, and again without a key on the machine of a daemon. */

import { describe, expect, test } from "vitest";
import type { Command, Reply } from "../../../../../src/core/state-machine/model/commands.ts";
import { sharedRequestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { clientOfLocal, clientOfUser } from "../../../../../src/core/state-machine/model/access/requester.ts";
import { rowsOf, stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { findReply } from "../../../../../src/core/state-machine/state/session.ts";
import { StateLog, name } from "../state-log.ts";

const commandOf = (value: string): Command => ({ kind: "kv-put", key: "/a", value });

function put(log: StateLog, client: string, value = "1", sequence = 1): Reply {
  return log.send({ client, sequence, acknowledged: sequence, command: commandOf(value) }).reply;
}

describe.each([
  [clientOfUser(2, "a"), clientOfLocal("a")],
  [clientOfLocal("a"), clientOfUser(2, "a")],
  [clientOfUser(2, "u3:a"), clientOfLocal("u3:a")],
])("first as %s, then as %s", (first, second) => {
  test("the second attempt gets the first reply, also after a restart", () => {
    const log = StateLog.started(sharedRequestLevel);
    const reply = put(log, first);
    expect(put(log, second)).toEqual(reply);
    const envelope = { client: second, sequence: 1, acknowledged: 1, command: commandOf("1") };
    expect(findReply(stateFromRows([...rowsOf(log.state)]), envelope, log.index + 1)).toEqual(reply);
  });

  test("a session may change between both at each request", () => {
    const log = StateLog.started(sharedRequestLevel);
    for (let sequence = 1; sequence <= 40; sequence++)
      for (const client of sequence % 3 === 0 ? [second, first] : [first, second])
        expect(put(log, client, "1", sequence)).toMatchObject({ value: { version: sequence } });
  });

  test("an attempt that comes after the reply was acknowledged is refused", () => {
    const log = StateLog.started(sharedRequestLevel);
    for (const sequence of [1, 2]) put(log, first, "1", sequence);
    expect(put(log, second)).toMatchObject({ code: "SESSION_EXPIRED" });
  });

  test("another request with the same id is applied", () => {
    const log = StateLog.started(sharedRequestLevel);
    put(log, first);
    expect(put(log, second, "2")).toMatchObject({ value: { version: 2 } });
  });

  test("below this level both attempts are applied, as older versions do", () => {
    const log = StateLog.started(sharedRequestLevel - 1);
    put(log, first);
    expect(put(log, second)).toMatchObject({ value: { version: 2 } });
  });
});

test("two users share no request", () => {
  const log = StateLog.started(sharedRequestLevel);
  put(log, clientOfUser(2, "a"));
  expect(put(log, clientOfUser(3, "a"))).toMatchObject({ value: { version: 2 } });
});

test("a user cannot prevent its removal by using the id of an administrator", () => {
  const log = StateLog.started(sharedRequestLevel);
  log.accept({ kind: "user-add", name: name("anna"), role: "operator", sha256: "1".repeat(64), ttlMs: 60_000 });
  put(log, clientOfUser(2, "a"), "1", 9);
  const command: Command = { kind: "user-remove", name: name("anna") };
  expect(log.send({ client: "a", sequence: 1, acknowledged: 1, command }).reply.ok).toBe(true);
});

test("a session that is displaced leaves the view", () => {
  const log = StateLog.started(sharedRequestLevel);
  put(log, clientOfUser(2, "a"));
  for (let at = 0; at < 10_000; at++) put(log, `other-${at}`);
  expect(log.state.userSessions.size).toBe(0);
});

test("a change of users by an admin is applied once", () => {
  const log = StateLog.started(sharedRequestLevel);
  const add = { kind: "user-add", role: "admin", sha256: "1".repeat(64), ttlMs: 60_000 } as const;
  log.accept({ ...add, name: name("anna") });
  const request = { sequence: 1, acknowledged: 1, command: { ...add, name: name("ben") } };
  const { reply } = log.send({ ...request, client: clientOfUser(2, "a") });
  expect(log.send({ ...request, client: "a" }).reply).toEqual(reply);
});
