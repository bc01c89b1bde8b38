/** Failed calls, through the counts and a real state machine, to their events. */

import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Envelope } from "../../../../../src/core/state-machine/model/commands.ts";
import { workingLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { ProjectScope } from "../../../../../src/daemon/services/projects/project-scope.ts";
import type { User } from "../../../../../src/daemon/services/refusals/refusal-counts.ts";
import { RefusalLog } from "../../../../../src/daemon/services/refusals/refusal-log.ts";
import { refusalOfCall } from "../../../../../src/daemon/services/refusals/refused-call.ts";
import type { ServiceParts } from "../../../../../src/daemon/services/service-parts.ts";
import { local, stranger } from "../../../../../src/transport/access/caller.ts";
import type { FailedCall } from "../../../../../src/transport/serving/failed-call.ts";
import { serviceMethods, vmMethods } from "../../../../../src/transport/messages.generated.ts";
import { create, StateLog, name, uuidFor, worker } from "../../../core/state-machine/state-log.ts";

const forbidden = new UserError("FORBIDDEN", "it needs operator");

function cluster(level = workingLevel) {
  const log = StateLog.started(level);
  log.accept(worker("n1"));
  log.accept(create("ledger"));
  log.accept({ kind: "user-add", name: name("anna"), role: "viewer", sha256: "0".repeat(64), ttlMs: 1 });
  const anna: User = { kind: "user", name: "anna", role: "viewer", number: log.index, projects: ["shop"] };
  const since = log.index;
  const world = { nowMs: 0, losesReplies: false };
  const submit = async (envelope: Envelope) => {
    const { reply } = log.send(envelope);
    if (world.losesReplies) throw new UserError("NO_QUORUM", "whether it will be applied is not known");
    return reply;
  };
  const parts = {
    groupMember: { state: log.state, raft: { self: "n1" } },
    requests: { submit },
  } as unknown as ServiceParts;
  const refusals = new RefusalLog({
    ...parts,
    clock: () => world.nowMs,
    log: { warn: (text) => expect.unreachable(text) },
  });
  const request = vmMethods.stop.requestSerialize({ name: "ledger" });
  return {
    anna,
    world,
    refusals,
    scope: ProjectScope.of(parts.groupMember, anna)!,
    entries: () => log.index - since,
    events: () => eventsAfter(log.state, since, 100).events,
    async fail(call: Partial<FailedCall> = {}): Promise<void> {
      refusals.add(refusalOfCall({ path: vmMethods.stop.path, caller: anna, request, error: forbidden, ...call }));
      await setImmediate();
    },
  };
}

test("a forbidden call is an event of its VM, and a daemon that stops writes the repeats", async () => {
  const { fail, events, refusals } = cluster();
  for (let attempt = 0; attempt < 4; attempt++) await fail();
  await refusals.stop();
  const event = { kind: "access", what: "vm-stop", subject: "ledger", by: "anna", vmUuid: uuidFor("ledger") };
  expect(events()).toMatchObject([
    { ...event, text: "refused: it needs operator (FORBIDDEN)" },
    { ...event, text: "refused 3 times: it needs operator (FORBIDDEN)" },
  ]);
});

test("an entry whose reply is lost is sent again, and has one event", async () => {
  const { fail, events, entries, refusals, world } = cluster();
  world.losesReplies = true;
  await fail();
  world.losesReplies = false;
  refusals.maintain();
  await setImmediate();
  refusals.maintain();
  expect([entries(), events().length]).toEqual([2, 1]);
});

test("nothing is written for other errors, other callers, what is recorded elsewhere, or below the level", async () => {
  const { fail, entries, anna } = cluster();
  await fail({ error: new UserError("NOT_FOUND", "there is no VM") });
  await fail({ error: new UserError("FORBIDDEN", "the log has refused it", { group: "meta" }) });
  for (const caller of [local, stranger, { ...anna, isForwarded: true as const }]) await fail({ caller });
  expect(entries()).toBe(0);
  const former = cluster(workingLevel - 1);
  await former.fail();
  expect(former.entries()).toBe(0);
});

test("a malformed request or name still gets its event, and a service is no VM", async () => {
  const { fail, events } = cluster();
  await fail({ request: Buffer.from([0xff]), error: new UserError("FORBIDDEN", `x${"😀".repeat(5_000)}`) });
  await fail({ path: vmMethods.start.path, request: vmMethods.start.requestSerialize({ name: "a\nb" }) });
  await fail({ path: serviceMethods.stop.path, request: serviceMethods.stop.requestSerialize({ name: "ledger" }) });
  expect(events().map(({ what, subject, vmUuid }) => [what, subject, vmUuid])).toEqual([
    ["vm-stop", "", undefined],
    ["vm-start", "", undefined],
    ["service-stop", "service/ledger", undefined],
  ]);
});

test.each([
  ["stop", ["ledger", "nothing"]],
  ["get", ["ledger"]],
] as const)(
  "%s of a foreign and of a missing VM gets one entry each, and no event that the user sees",
  async (call, subjects) => {
    const { fail, events, entries, scope } = cluster();
    for (const vm of ["ledger", "nothing"]) await fail({ path: vmMethods[call].path, error: scope.missingVm(vm) });
    expect(entries()).toBe(2);
    expect(events().map(({ subject }) => subject)).toEqual(subjects);
    expect(events()[0]).toMatchObject({ by: "anna", vmUuid: uuidFor("ledger") });
    expect(events().filter((event) => scope.hasEvent(event))).toEqual([]);
  },
);
