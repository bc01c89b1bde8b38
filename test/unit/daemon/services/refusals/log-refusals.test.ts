/** Requests that a real state machine refuses, through the budget of their user, to their events. */

import { randomUUID } from "node:crypto";
import { expect, test } from "vitest";
import type { Command, Envelope } from "../../../../../src/core/state-machine/model/commands.ts";
import { workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { clientOfUser } from "../../../../../src/core/state-machine/model/access/requester.ts";
import { eventLimit, eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { oneTimeEnvelope } from "../../../../../src/daemon/requests/one-time-envelope.ts";
import { LogRefusals } from "../../../../../src/daemon/services/refusals/log-refusals.ts";
import { entryBudget } from "../../../../../src/daemon/services/refusals/refusal-counts.ts";
import { RefusalLog } from "../../../../../src/daemon/services/refusals/refusal-log.ts";
import type { ServiceParts } from "../../../../../src/daemon/services/service-parts.ts";
import { create, StateLog, name, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

const origin = { credential: "key:1", source: "192.0.2.7" };
const foreignStop = { kind: "vm-stop", name: name("ledger"), force: false } as const;

function cluster() {
  const log = StateLog.started(workingLevel);
  log.accept(worker("n1"));
  log.accept(create("ledger"));
  log.accept({ kind: "project-create", name: name("shop"), limits: {} });
  log.accept(create("till", { project: name("shop") }));
  log.accept({ kind: "user-add", name: name("otto"), role: "operator", sha256: "0".repeat(64), ttlMs: 1 });
  const since = log.index;
  const world = { nowMs: 0 };
  const clock = (): number => world.nowMs;
  const groupMember = { state: log.state, raft: { self: "n1" } };
  const submit = (envelope: Envelope) => limit.submit(envelope, async (sent) => log.send(sent).reply);
  const parts = { groupMember, requests: { submit } } as unknown as ServiceParts;
  const refusals = new RefusalLog({ ...parts, clock, log: { warn: (text) => expect.unreachable(text) } });
  const limit = new LogRefusals({ groupMember, clock, count: (refusal) => refusals.add(refusal) });
  const ask = (command: Command) =>
    submit({ ...oneTimeEnvelope(command, clientOfUser(since, randomUUID())), origin, projects: ["shop"] });
  return {
    world,
    refusals,
    ask,
    askOften: (times: number, command: Command) => Promise.all(Array.from({ length: times }, () => ask(command))),
    events: (after = since) => eventsAfter(log.state, after, Infinity).events,
  };
}

test("a user of a project cannot push other events out with refused changes, and each one is counted", async () => {
  const { askOften, events, refusals } = cluster();
  const replies = await askOften(eventLimit + 1, foreignStop);
  expect(new Set(replies.map((reply) => !reply.ok && reply.code))).toEqual(new Set(["FORBIDDEN"]));
  await refusals.stop();
  expect(events(0)[0]).toMatchObject({ kind: "cluster", what: "initialized" });
  expect(events().length).toBeLessThanOrEqual(entryBudget.most + 2);
  const counts = events().map(({ text }) => Number(/^refused (\d+) times/.exec(text)?.[1] ?? 1));
  expect(counts.reduce((sum, count) => sum + count)).toBe(eventLimit + 1);
  expect(events().at(-1)).toMatchObject({ what: "vm-stop", by: "otto", vmUuid: uuidFor("ledger"), ...origin });
});

test("accepted changes take nothing from the budget, and keep their events beyond it", async () => {
  const { ask, askOften, events, world } = cluster();
  for (let round = 0; round < entryBudget.most; round++) {
    expect(await ask({ ...foreignStop, name: name("till") })).toMatchObject({ ok: true });
    expect(await ask({ kind: "vm-start", name: name("till") })).toMatchObject({ ok: true });
  }
  const hasOwnEvent = async (): Promise<boolean> => {
    const { index } = await ask(foreignStop);
    return events(index - 1)[0]?.index === index;
  };
  await askOften(entryBudget.most - 1, foreignStop);
  expect([await hasOwnEvent(), await hasOwnEvent()]).toEqual([true, false]);
  const { index } = await ask({ ...foreignStop, name: name("till") });
  expect(events(index - 1)[0]).toMatchObject({ index, what: "stop-asked", by: "otto" });
  world.nowMs += entryBudget.refillMs;
  expect([await hasOwnEvent(), await hasOwnEvent()]).toEqual([true, false]);
});
