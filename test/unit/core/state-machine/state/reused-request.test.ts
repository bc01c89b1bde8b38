/**
 * From level 3 on, the use of one request id for two different requests is an error, and the sessions of programs that
 * write rarely are kept longer.
 */

import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Command, Envelope } from "../../../../../src/core/state-machine/model/commands.ts";
import { encodeEnvelope } from "../../../../../src/core/state-machine/envelope.ts";
import { kvGet } from "../../../../../src/core/state-machine/state/query.ts";
import { digest, rowsOf, stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog } from "../state-log.ts";
import { countSessions } from "./session-count.ts";

const put = (value: string, key = "/a"): Command => ({ kind: "kv-put", key, value });

function request(client: string, sequence: number, command: Command, more: Partial<Envelope> = {}): Envelope {
  return { client, sequence, acknowledged: 1, command, ...more };
}

const operations: readonly Command[] = [
  put("one"),
  put("two"),
  put("two", "/b"),
  // Long enough that the value is not decoded.
  put(`${"x".repeat(200)}1`),
  put(`${"x".repeat(200)}2`),
  put("é"),
  { kind: "kv-put-if-absent", key: "/a", value: "one" },
  { kind: "kv-cas", key: "/a", value: "one", ifVersion: 1 },
  { kind: "kv-cas", key: "/a", value: "one", ifVersion: 2 },
  { kind: "kv-cas", key: "/a", value: "one", ifValue: "one" },
  { kind: "kv-delete", key: "/a" },
  { kind: "kv-delete", key: "/a", ifVersion: 1 },
];

describe("at level 3 a request id that was used", () => {
  test("answers a repetition of the same operation, and refuses any other", () => {
    for (const first of operations) {
      const log = StateLog.started(3);
      const { reply } = log.send(request("c", 1, first));
      const before = digest(log.state);
      for (const each of [log, StateLog.restarted(log)]) {
        for (const again of operations) {
          const applied = each.send(request("c", 1, again, { opened: 1 }));
          if (again === first) expect(applied.reply).toEqual(reply);
          else expect(applied.reply).toMatchObject({ ok: false, code: "REQUEST_ID_REUSED" });
          expect(applied.changes).toEqual([]);
        }
        expect(digest(each.state)).toBe(before);
      }
    }
  });

  test("has a refusal that says what to do", () => {
    const log = StateLog.started(3);
    log.send(request("counter", 7, put("one")));
    expect(log.send(request("counter", 7, put("two"))).reply).toMatchObject({
      message:
        "request 7 of the client counter was another one, so this one was not applied; give each request the next sequence, and each start of a program a new random client id",
    });
  });

  test("answers a command in which a daemon fills in new fields, by the hash of the client's request", () => {
    const log = StateLog.started(3);
    const token = (tokenId: string): Command => ({
      kind: "token-create",
      tokenId,
      sha256: "a".repeat(64),
      ttlMs: 1_000,
      name: "n2" as never,
    });
    const { reply } = log.send(request("c", 1, token("t1"), { request: 5 }));
    expect(reply.ok).toBe(true);
    expect(log.send(request("c", 1, token("t2"), { request: 5 })).reply).toEqual(reply);
    expect(log.send(request("c", 1, token("t2"), { request: 6 })).reply).toMatchObject({ code: "REQUEST_ID_REUSED" });
    // The daemon did not know yet that the cluster was at level 3 when it wrote the command.
    expect(log.send(request("c", 1, token("t2"))).reply).toEqual(reply);
  });

  test("answers any operation if it was used before level 3", () => {
    const log = StateLog.started(2);
    const { reply } = log.send(request("c", 1, put("one")));
    log.accept({ kind: "cluster-level", level: 3 });
    log.send(request("c", 2, put("two")));
    for (const each of [log, StateLog.restarted(log)]) {
      expect(each.send(request("c", 1, put("other"))).reply).toEqual(reply);
      expect(each.send(request("c", 2, put("other"))).reply).toMatchObject({ code: "REQUEST_ID_REUSED" });
    }
  });

  test("is remembered for a key with many versions", () => {
    for (const version of [2 ** 25 - 2, 2 ** 25 - 1, 2 ** 40]) {
      const rows = [...rowsOf(StateLog.started(3).state), { table: "kv", key: "/a", value: `[${version},1,1,"v"]` }];
      const log = new StateLog(stateFromRows(rows));
      for (const row of rows) log.rows.set(`${row.table} ${row.key}`, row);
      log.index = 1;
      const { reply } = log.send(request("c", 1, put("one")));
      expect(reply).toMatchObject({ value: { version: version + 1 } });
      const restarted = StateLog.restarted(log);
      expect(digest(restarted.state)).toBe(digest(log.state));
      for (const each of [log, restarted]) {
        expect(each.send(request("c", 1, put("one"))).reply).toEqual(reply);
        expect(each.send(request("c", 1, put("two"))).reply).toMatchObject({ code: "REQUEST_ID_REUSED" });
      }
    }
  });
});

test("the hash of an operation does not depend on its place in memory", async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...operations), fc.nat(7), fc.boolean(), (command, shift, isLong) => {
      const alone = StateLog.started(3);
      const among = StateLog.started(3);
      const payload = Buffer.from(encodeEnvelope(request("c", 1, command)));
      const run = Buffer.concat([Buffer.alloc((isLong ? 8_000 : 0) + shift), payload, Buffer.alloc(3)]);
      const start = run.length - payload.length - 3;
      alone.append(payload);
      among.append({ run, start, end: start + payload.length } as never);
      expect(digest(among.state)).toBe(digest(alone.state));
    }),
  );
});

describe("at level 3, when 20,000 clients have written once each,", () => {
  function crowded(uses: number): StateLog {
    const log = StateLog.started(3);
    for (let sequence = 1; sequence <= uses; sequence += 1) log.send(request("seldom", sequence, put("v")));
    for (let at = 0; at < 20_000; at += 1) log.send(request(`once-${at}`, 1, put("v")));
    return log;
  }

  test("the session of a program that has written twice still exists", () => {
    const log = crowded(2);
    expect(countSessions(log.state)).toBe(10_000);
    for (const each of [log, StateLog.restarted(log)]) {
      expect(each.send(request("seldom", 2, put("v"))).changes).toEqual([]);
      expect(each.send(request("seldom", 3, put("v"), { acknowledged: 3, opened: 2 })).reply.ok).toBe(true);
      expect(kvGet(each.state, "/a")?.version).toBe(20_003);
    }
  });

  test("a program that has written once may write again", () => {
    const log = crowded(1);
    expect(log.send(request("seldom", 1, put("v"), { opened: 1 })).reply).toMatchObject({ code: "SESSION_EXPIRED" });
    expect(log.send(request("seldom", 2, put("v"), { acknowledged: 2, opened: 2 })).reply.ok).toBe(true);
  });

  test("a restarted node displaces the same sessions", () => {
    const log = crowded(2);
    const restarted = StateLog.restarted(log);
    for (let at = 0; at < 20; at += 1) {
      for (const each of [log, restarted]) each.send(request(`more-${at}`, 1 + (at % 3), put("v")));
      expect(digest(restarted.state)).toBe(digest(log.state));
    }
  });
});

test("at level 3 programs that write often displace each other when they are more than half of all", () => {
  const log = StateLog.started(3);
  for (let at = 0; at < 10_100; at += 1)
    for (const sequence of [1, 2]) log.send(request(`often-${at}`, sequence, put("v")));
  expect(countSessions(log.state)).toBe(10_000);
  expect(log.send(request("often-0", 3, put("v"), { opened: 1 })).reply).toMatchObject({ code: "SESSION_EXPIRED" });
  expect(log.send(request("often-10099", 2, put("v"))).changes).toEqual([]);
});
