import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Envelope } from "../../../../../src/machine/model/commands.ts";
import { auditLevel } from "../../../../../src/machine/model/level.ts";
import type { VmRecord } from "../../../../../src/machine/model/records.ts";
import { ConsoleRecords, recordAccess } from "../../../../../src/node/services/logins/access-record.ts";
import type { ServiceParts } from "../../../../../src/node/services/service-parts.ts";
import { type Caller, local } from "../../../../../src/transport/access/caller.ts";
import { MachineLog } from "../../../machine/machine-log.ts";

const anna: Caller = { kind: "user", name: "anna", role: "admin", number: 17 };

/** Returns a node, and what it has sent to the log. `refuses`: there is no quorum. */
function nodeWith({ level = auditLevel, refuses = false, leader = "a" as string | null }) {
  const sent: string[] = [];
  const parts = {
    clusterId: () => "cluster",
    groupMember: { machine: MachineLog.started(level).state, raft: { leader, role: "Follower", self: "a" } },
    requests: {
      execute: ({ client, command }: Envelope, timeoutMs: number) => {
        sent.push(`${/^u\d+/.exec(client)?.[0] ?? "local"} ${JSON.stringify(command)} ${timeoutMs}`);
        return refuses ? Promise.reject(new UserError("NO_QUORUM", "no quorum")) : Promise.resolve({ index: 1 });
      },
    },
  } as unknown as ServiceParts;
  const call = (caller: Caller, always = false): Promise<void> =>
    recordAccess(parts, { caller, deadlineMs: 60_000 }, "vm-exec", "web", always);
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
    records.record(parts, { caller, deadlineMs: 1_000 }, { uuid, spec: { name: "web" } } as VmRecord);
  for (const uuid of ["1", "1", "2"]) await type(anna, uuid);
  await type(local, "1");
  expect(sent.length).toBe(3);
  for (const ms of [599_999, 600_000]) {
    nowMs += ms;
    await type(anna, "1");
  }
  expect(sent.length).toBe(4);
});
