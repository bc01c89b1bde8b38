import { expect, test } from "vitest";
import {
  keptAcknowledgements,
  type TraceViolation,
} from "../../../../../../src/core/state-machine/model/cluster/violation-record.ts";
import { acknowledgeLevel, volumeLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import {
  isAcknowledged,
  listAcknowledgements,
} from "../../../../../../src/core/state-machine/state/acknowledgements.ts";
import { eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { emptyState } from "../../../../../../src/core/state-machine/state/state.ts";
import { StateLog } from "../../state-log.ts";

const violation: TraceViolation = {
  kind: "trace-violation",
  node: "n1",
  seq: 112,
  law: "OneLeaderPerTerm",
  detail: `n1 leads ${"x".repeat(1_000)}`,
};

test("a violation becomes an event, once for each line", () => {
  const log = new StateLog(emptyState(), volumeLevel);
  log.accept({ kind: "cluster-init", clusterId: "c", level: volumeLevel });
  for (const change of [{}, {}, { seq: 113 }, { node: "n2" }, {}]) log.accept({ ...violation, ...change });
  const events = eventsAfter(log.state, 1, 10).events;
  expect(events.map(({ kind, what, subject, node, text }) => [kind, what, subject, node, text.slice(0, 24)])).toEqual([
    ["trace", "violation", "OneLeaderPerTerm", "n1", "line 112 of its trace: n"],
    ["trace", "violation", "OneLeaderPerTerm", "n1", "line 113 of its trace: n"],
    ["trace", "violation", "OneLeaderPerTerm", "n2", "line 112 of its trace: n"],
  ]);
});

const acknowledge = { kind: "trace-acknowledge", by: "anna", text: "a known bug" } as const;
const line = { node: "n1", seq: 112, law: "OneLeaderPerTerm" };

test("an acknowledgement covers the reported violations and those that it names, and survives a restart", () => {
  const log = StateLog.started(acknowledgeLevel);
  expect(log.refuse(acknowledge)).toMatch(/^WRONG_STATE no check has found a violation/);
  log.accept(violation);
  const since = log.index;
  const unreported = { ...line, node: "n2" };
  const record = { lines: [unreported, line], by: "anna", text: "a known bug" };
  expect(log.accept({ ...acknowledge, lines: [unreported, unreported] })).toMatchObject(record);
  // A report that comes late must not make the violation look new.
  expect(log.accept({ ...violation, node: "n2" })).toEqual({ changed: false });
  expect(log.refuse({ ...acknowledge, lines: [line] })).toMatch(/^WRONG_STATE/);
  expect(eventsAfter(log.state, since, 10).events.map(({ what, node, text }) => [what, node, text])).toEqual([
    ["acknowledged", "n2", "line 112 of its trace: a known bug"],
    ["acknowledged", "n1", "line 112 of its trace: a known bug"],
  ]);
  const { state } = StateLog.restarted(log);
  expect(listAcknowledgements(state)).toMatchObject([record]);
  expect([line, { ...line, seq: 113 }].map((one) => isAcknowledged(state, one))).toEqual([true, false]);
});

test("only the latest acknowledgements are kept, and an older level has none", () => {
  const log = StateLog.started(acknowledgeLevel);
  for (let seq = 1; seq <= keptAcknowledgements + 2; seq++) log.accept({ ...acknowledge, lines: [{ ...line, seq }] });
  const kept = listAcknowledgements(log.state).map(({ lines }) => lines[0]?.seq);
  expect([kept.length, kept[0], kept.at(-1)]).toEqual([keptAcknowledgements, 3, keptAcknowledgements + 2]);
  expect(StateLog.started(acknowledgeLevel - 1).run({ ...acknowledge, lines: [line] }).ok).toBe(false);
});
