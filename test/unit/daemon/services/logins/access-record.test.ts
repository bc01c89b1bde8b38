import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Envelope } from "../../../../../src/core/state-machine/model/commands.ts";
import { auditLevel } from "../../../../../src/core/state-machine/model/level.ts";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { ConsoleRecords, recorded, recordedStream } from "../../../../../src/daemon/services/logins/access-record.ts";
import type { ServiceParts } from "../../../../../src/daemon/services/service-parts.ts";
import { type Caller, local } from "../../../../../src/transport/access/caller.ts";
import { StateLog } from "../../../core/state-machine/state-log.ts";
import { requestOutcomeLevel } from "../../../../../src/core/state-machine/model/access/request-outcome.ts";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";

const exec = { what: "vm-exec", subject: "web" };
const anna: Caller = { kind: "user", name: "anna", role: "admin", number: 17 };

/** Returns a node, and what it has sent to the log. `refuses`: there is no quorum. */
function nodeWith({ level = auditLevel, refuses = false, leader = "a" as string | null }) {
  const sent: string[] = [];
  const parts = {
    clusterId: () => "cluster",
    groupMember: { state: StateLog.started(level).state, raft: { leader, role: "Follower", self: "a" } },
    requests: {
      execute: ({ client, command }: Envelope, timeoutMs: number) => {
        sent.push(`${/^u\d+/.exec(client)?.[0] ?? "local"} ${JSON.stringify(command)} ${timeoutMs}`);
        return refuses ? Promise.reject(new UserError("NO_QUORUM", "no quorum")) : Promise.resolve({ index: 1 });
      },
    },
  } as unknown as ServiceParts;
  const call = (caller: Caller, always = false): Promise<void> =>
    recorded(parts, { caller, deadlineMs: 60_000 }, { ...exec, isAlwaysAllowed: always }, () => undefined);
  return { parts, sent, call };
}

const command = '{"kind":"access","what":"vm-exec","subject":"web","node":"a"}';

test("calls of users and administrators are recorded, but not those of nodes, and none before the level", async () => {
  const { sent, call } = nodeWith({});
  for (const caller of [anna, local, { kind: "node", id: "b" } as const]) await call(caller);
  expect(sent).toEqual([`u17 ${command} 30000`, `local ${command} 1000`]);
  const former = nodeWith({ level: auditLevel - 1 });
  await former.call(anna);
  expect(former.sent).toEqual([]);
});

test("without a quorum, only administrators on the machine continue, and everybody may stop a node", async () => {
  const { call } = nodeWith({ refuses: true });
  await expect(call(anna)).rejects.toThrow("the call was not carried out, because it cannot be recorded: no quorum");
  await call(local);
  await call(anna, true);
  const leaderless = nodeWith({ leader: null });
  await leaderless.call(local);
  expect(leaderless.sent).toEqual([]);
});

test("input to a console is recorded once, and again after a pause", async () => {
  let nowMs = 0;
  const records = new ConsoleRecords(() => nowMs);
  const { parts, sent } = nodeWith({});
  const type = (caller: Caller, uuid: string): Promise<void> =>
    records.record(parts, { caller, deadlineMs: 1_000 }, { uuid, spec: { name: "web" } } as VmRecord, () =>
      Promise.resolve(),
    );
  for (const uuid of ["1", "1", "2"]) await type(anna, uuid);
  await type(local, "1");
  expect(sent.length).toBe(3);
  for (const ms of [599_999, 600_000]) {
    nowMs += ms;
    await type(anna, "1");
  }
  expect(sent.length).toBe(4);
});

/** Returns a node at the level of outcomes, and the texts of the events that its log has. */
function recordingNode() {
  const log = StateLog.started(requestOutcomeLevel);
  const since = log.index;
  const parts = {
    clusterId: () => "cluster",
    groupMember: { state: log.state, raft: { leader: "a", role: "Leader", self: "a" } },
    requests: { execute: (envelope: Envelope) => Promise.resolve(log.send(envelope).reply) },
  } as unknown as ServiceParts;
  const context = { caller: local, deadlineMs: 60_000, signal: new AbortController().signal };
  return { parts, context, texts: () => eventsAfter(log.state, since, 9).events.map(({ text }) => text) };
}

test.each([
  [new UserError("WRONG_STATE", "it runs"), "refused: it runs (WRONG_STATE)"],
  [new UserError("BACKUP_DAMAGED", "it is cut"), "failed: it is cut (BACKUP_DAMAGED)"],
  [new UserError("TIMEOUT", "no answer"), "outcome unknown: no answer (TIMEOUT)"],
  [new UserError("UNREACHABLE", "no answer"), "outcome unknown: no answer (UNREACHABLE)"],
  [new TypeError("a secret"), "failed: see the log of the node (FAILED)"],
])("a request that ends with %s is recorded as %s", async (error, text) => {
  const { parts, context, texts } = recordingNode();
  const access = { what: "snapshot-restore", subject: "web", part: ["snapshot", "monday"] } as const;
  await expect(recorded(parts, context, access, () => Promise.reject(error))).rejects.toBe(error);
  expect(texts()).toEqual(["snapshot monday: requested", `snapshot monday: ${text}`]);
});

test("a hidden reason and an odd name stay out of the events", async () => {
  const { parts, context, texts } = recordingNode();
  const access = { ...exec, part: ["file", "x: done"], hidesReason: () => true } as const;
  const work = () => Promise.reject(new UserError("FAILED", "a password"));
  await expect(recorded(parts, context, access, work)).rejects.toThrow("a password");
  expect(texts()).toEqual(["requested", "failed: only the caller gets the reason (FAILED)"]);
});

test.each([
  [9, false, "done"],
  [1, true, "done"],
  [1, false, "outcome unknown: the client has closed the call (OUTCOME_UNKNOWN)"],
])("a stream that is read for %i messages, and is done when open: %s", async (count, isDone, text) => {
  const { parts, context, texts } = recordingNode();
  const open = () => ReadableStream.from([1, 2, 3]);
  for await (const message of recordedStream(parts, context, exec, open, () => isDone)) if (message === count) break;
  expect(texts()).toEqual(["requested", text]);
});

test("a call that has removed its node is answered although its outcome is never committed", async () => {
  const { parts } = nodeWith({ level: requestOutcomeLevel });
  const execute = ({ command: { kind } }: Envelope) =>
    kind === "access" ? Promise.resolve({ index: 1 }) : new Promise(() => {});
  const removed = { ...parts, requests: { execute } } as unknown as ServiceParts;
  const access = { what: "cluster-remove", subject: "a", endsDaemon: () => true };
  expect(await recorded(removed, { caller: anna, deadlineMs: 60_000 }, access, () => "left")).toBe("left");
});
