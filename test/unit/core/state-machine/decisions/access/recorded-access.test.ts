import { expect, test } from "vitest";
import { requestOutcomeLevel } from "../../../../../../src/core/state-machine/model/access/request-outcome.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";
import { create, name, StateLog, uuidFor, worker } from "../../state-log.ts";

test("the outcome of a request belongs to its VM, also if another one has the name by then", () => {
  const log = StateLog.started(requestOutcomeLevel);
  log.accept(worker("n1"));
  log.accept(create("db", { start: false }));
  const request = { what: "snapshot-restore", subject: "db", node: "n1", part: "snapshot monday" };
  const lastEvent = () => eventsAfter(log.state, log.index - 1, 1).events[0]!;
  log.accept({ kind: "access", ...request });
  expect(textOf(lastEvent().text)).toBe("snapshot monday: requested");
  log.accept({ kind: "vm-rename", name: name("db"), newName: name("orders") });
  log.accept(create("db", { start: false, uuid: "successor" }));
  const error = { outcome: "unknown", code: "TIMEOUT", message: "no answer" } as const;
  for (const [more, text] of [
    [{ uuid: uuidFor("db") }, "done"],
    [{ uuid: "deleted", error }, "outcome unknown: no answer (TIMEOUT)"],
  ] as const) {
    log.accept({ kind: "access-outcome", ...request, ...more });
    expect([lastEvent().vmUuid, textOf(lastEvent().text)]).toEqual([more.uuid, `snapshot monday: ${text}`]);
  }
});
