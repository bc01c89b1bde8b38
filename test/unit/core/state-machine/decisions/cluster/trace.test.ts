/** Checkpoints of traces, and reports about their budget, in the replicated state (row T4). */

import { expect, test } from "vitest";
import { isCheckUnchosen } from "../../../../../../src/core/state-machine/decisions/cluster/trace.ts";
import { checkChoiceLevel, checkLevel, traceLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { isCheckOn, listCheckpoints } from "../../../../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../../state-log.ts";

const hashOf = (digit: string): string => digit.repeat(64);

test("the state keeps the last two checkpoints, also after a restart", () => {
  const log = StateLog.started(traceLevel);
  for (const [at, digit] of ["a", "b", "c"].entries())
    log.accept({ kind: "trace-checkpoint", hash: hashOf(digit), nodes: [{ node: "n1", seq: at + 1 }] });
  const kept = [
    { index: 3, hash: hashOf("b"), nodes: [{ node: "n1", seq: 2 }] },
    { index: 4, hash: hashOf("c"), nodes: [{ node: "n1", seq: 3 }] },
  ];
  expect(listCheckpoints(log.state)).toEqual(kept);
  expect(listCheckpoints(StateLog.restarted(log).state)).toEqual(kept);
});

test("events say how full the budget of a node is, and that unchecked lines were removed", () => {
  const log = StateLog.started(traceLevel);
  for (const percent of [50, 80, 100]) log.accept({ kind: "trace-use", node: "n1", name: name("n1"), percent });
  const events = eventsAfter(log.state, 1, 10).events.map(({ what, subject, text }) => `${subject} ${what}: ${text}`);
  expect(events).toEqual([
    "n1 traces-filling: the traces use 50% of their budget",
    "n1 traces-filling: the traces use 80% of their budget",
    "n1 traces-removed: the oldest lines were removed before they were checked",
  ]);
});

test("the permanent check is on in a new cluster, and off after an upgrade, until it is switched", () => {
  expect(isCheckOn(StateLog.started(checkLevel).state)).toBe(true);
  const log = StateLog.started(checkLevel - 1);
  expect(log.refuse({ kind: "check-set", isOn: true })).toContain("INVALID_ARGUMENT");
  log.accept({ kind: "cluster-level", level: checkLevel });
  expect(isCheckOn(log.state)).toBe(false);
  const answers = [true, true, false, true].map((isOn) => log.accept({ kind: "check-set", isOn }));
  expect(answers).toEqual([true, false, true, true].map((changed) => ({ changed })));
  expect(isCheckOn(StateLog.restarted(log).state)).toBe(true);
  expect(eventsAfter(log.state, 1, 10).events.at(-1)).toMatchObject({
    subject: "check of traces",
    what: "switched-on",
  });
});

test.each([true, false])("after an upgrade, the check counts as unchosen until an admin chooses %s", (isOn) => {
  const log = StateLog.started(checkLevel - 1);
  for (let level = checkLevel; level <= checkChoiceLevel; level++) log.accept({ kind: "cluster-level", level });
  expect([isCheckOn(log.state), isCheckUnchosen(log.state)]).toEqual([false, true]);
  expect([1, 2].map(() => log.accept({ kind: "check-set", isOn }))).toEqual([{ changed: true }, { changed: false }]);
  const { state } = StateLog.restarted(log);
  expect([isCheckOn(state), isCheckUnchosen(state)]).toEqual([isOn, false]);
});
