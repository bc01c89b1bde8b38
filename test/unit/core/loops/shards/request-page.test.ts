/** Requests about keys from a log that has dropped its beginning. */

import { expect, test } from "vitest";
import { encodeEnvelope } from "../../../../../src/core/state-machine/envelope.ts";
import { promiseOf } from "../../../../../src/daemon/host/task-promise.ts";
import type { Group } from "../../../../../src/core/loops/shards/local-groups.ts";
import { answerTree } from "../../../../../src/core/loops/shards/tree-questions.ts";
import { StateLog } from "../../state-machine/state-log.ts";

/** Returns the answer of a member that has the entries 71 and 72. */
function ask(after: number, mayOmit: boolean): Promise<unknown> {
  const entries = [71, 72].map((index) => {
    const command = { kind: "kv-put", key: `/${index}`, value: "" } as const;
    const bytes = Buffer.from(encodeEnvelope({ client: "c", sequence: index, acknowledged: 1, command }));
    return { index, timeMs: 1, run: bytes, start: 0, end: bytes.length };
  });
  const log = { startIndex: 70, slice: (first: number) => entries.filter(({ index }) => index >= first) };
  const groupMember = {
    appliedIndex: 72,
    state: StateLog.started().state,
    raft: { log, self: "n1", group: "shard-1-9" },
  };
  const group = { groupMember, clock: () => 0 } as unknown as Group;
  return promiseOf(answerTree(group, { kind: "requests", after, mayOmit }, 0, 60_000));
}

const requests = [{ operations: [{ key: "/71" }] }, { operations: [{ key: "/72" }] }];

test("a member that lacks entries refuses, so that another one is asked", async () => {
  await expect(ask(69, false)).rejects.toMatchObject({ code: "COMPACTED", place: { group: "shard-1" } });
  expect(await ask(70, false)).toMatchObject({ requests, reached: 72, more: false, missingUpTo: 0 });
});

test("if no member has them, the page says what is missing", async () => {
  expect(await ask(3, true)).toMatchObject({ requests, missingUpTo: 70 });
});
