import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import {
  clientOfLocal,
  clientOfNode,
  clientOfUser,
} from "../../../../../src/core/state-machine/model/access/requester.ts";
import { auditLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { digest, rowsOf, stateFromRows } from "../../../../../src/core/state-machine/state/state.ts";
import { StateLog, create, name, worker } from "../state-log.ts";

const anna = name("anna");
const add: Command = { kind: "user-add", name: anna, role: "admin", sha256: "1".repeat(64), ttlMs: 60_000 };

/** Returns a log in which entry 2 has added a user, and a function that sends a request with this client id. */
function started(level = auditLevel) {
  const log = StateLog.started(level);
  if (level === auditLevel) log.accept(add);
  let sequence = 0;
  const ask = (client: string, command: Command) =>
    log.send({ client, sequence: (sequence += 1), acknowledged: 1, command }).reply;
  const shown = (since = log.index - 1): readonly string[] =>
    eventsAfter(log.state, since, 100).events.map(({ kind, what, subject, text, by, request }) =>
      [kind, what, subject, text, `by ${by}`, request].filter(Boolean).join(" "),
    );
  return { log, ask, shown };
}

test("events name the user, an administrator on the machine, or nobody", () => {
  const { log, ask, shown } = started();
  ask(clientOfUser(2, "a"), worker("n1"));
  ask(clientOfLocal("a"), create("web"));
  ask(clientOfNode("a"), { kind: "vm-stop", name: name("web"), force: false });
  expect(shown(2)).toEqual([
    expect.stringMatching(/^worker registered n1 .* by anna a\/1$/),
    expect.stringMatching(/^vm created web .* by @local a\/2$/),
    "vm stop-asked web by null",
  ]);
  expect(digest(stateFromRows(rowsOf(log.state)))).toBe(digest(log.state));
});

test("a user is named also in the event of the own removal, and nobody else later", () => {
  const { log, ask, shown } = started();
  ask(clientOfUser(2, "a"), { kind: "user-remove", name: anna });
  expect(shown()).toEqual(["user removed anna by anna a/1"]);
  log.accept(add);
  ask(clientOfUser(2, "a"), worker("n1"));
  expect(shown()).toEqual([expect.stringContaining("by user #2")]);
});

test("each request of a user has an event, also if it was refused, but not those about keys of the tree", () => {
  const { ask, shown } = started();
  const user = clientOfUser(2, "a");
  ask(user, { kind: "user-token", name: anna, sha256: "2".repeat(64), ttlMs: 1 });
  expect(shown()).toEqual(["access user-token anna by anna a/1"]);
  ask(user, { kind: "vm-start", name: name("web") });
  expect(shown()).toEqual(["access vm-start web refused: there is no VM web (NOT_FOUND) by anna a/2"]);
  ask("a", { kind: "vm-start", name: name("web") });
  ask(user, { kind: "kv-put", key: "/a", value: "1" });
  ask(user, { kind: "kv-delete", key: "/b" });
  expect(shown(4)).toEqual([]);
});

test("nobody can repeat the request of another user, or get its reply", () => {
  const { log } = started();
  const put = (client: string, value: string) => {
    const command: Command = { kind: "kv-put", key: "/a", value };
    return log.send({ client, sequence: 1, acknowledged: 1, command }).reply;
  };
  const version = (client: string, value: string) => (put(client, value) as { value?: unknown }).value;
  const first = clientOfUser(2, "a");
  const second = clientOfUser(3, "a");
  expect([first, second, "a", clientOfLocal(first)].map((client) => version(client, "1"))).toEqual(
    [1, 2, 3, 4].map((number) => ({ version: number })),
  );
  expect(version(first, "1")).toEqual({ version: 1 });
});

test("before this level, events name nobody", () => {
  const { ask, shown } = started(auditLevel - 1);
  ask("a", worker("n1"));
  expect(shown()).toEqual([expect.stringMatching(/by null$/)]);
});
