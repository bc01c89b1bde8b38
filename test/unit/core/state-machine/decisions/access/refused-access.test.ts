/** The events of refused requests. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { StateLog, name } from "../../state-log.ts";

/** Returns the texts of the events that a request of a user causes. */
function eventsOf(command: Command, more: { isCounted?: boolean } = {}): readonly string[] {
  const log = StateLog.started(8);
  log.accept({ kind: "user-add", name: name("anna"), role: "operator", sha256: "a".repeat(64), ttlMs: 1 });
  const added = log.index;
  log.send({ client: `u${added}:1`, sequence: 1, acknowledged: 1, command, ...more });
  return eventsAfter(log.state, added, 9).events.map(({ text }) => text);
}

test("a refusal that the daemon counts gets no event of its own", () => {
  const start = { kind: "vm-start", name: name("db") } as const;
  expect(eventsOf(start, { isCounted: true })).toEqual([]);
  expect(eventsOf(start)).toEqual([expect.stringMatching(/^refused: .* \(NOT_FOUND\)$/)]);
});

test.each([
  [0, []],
  [1, ["refused: no (FORBIDDEN)"]],
  [5, ["refused 5 times: no (FORBIDDEN)"]],
])("%i counted refusals have the events %j", (count, texts) => {
  const attempt = { what: "vm-stop", subject: "db", node: "n1", isWorkload: true, code: "FORBIDDEN", message: "no" };
  expect(eventsOf({ kind: "access-refused", ...attempt, count })).toEqual(texts);
});
