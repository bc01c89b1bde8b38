import { expect, test } from "vitest";
import { newestLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";
import { create, StateLog, uuidFor, worker } from "../../state-log.ts";

test("only the owner of a VM can report its freeze", () => {
  const log = StateLog.started(newestLevel);
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept(create("db", { node: "n1" }));
  const since = log.index;
  for (const node of ["n2", "n1"]) log.accept({ kind: "freeze-report", uuid: uuidFor("db"), node, frozenMs: 2_999 });
  expect(eventsAfter(log.state, since, 10).events.map(({ index, what, text }) => [index, what, textOf(text)])).toEqual([
    [log.index, "frozen", expect.stringContaining("for at least 2 s")],
  ]);
});
