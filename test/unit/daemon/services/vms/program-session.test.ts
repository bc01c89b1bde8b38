/** The session of a client program, on the side of the daemon. */

import { expect, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { Envelope } from "../../../../../src/core/state-machine/model/commands.ts";
import type { Answered, Attempt } from "../../../../../src/core/loops/attempts.ts";
import { kvService } from "../../../../../src/daemon/services/kv/kv-service.ts";
import type { SessionRequest } from "../../../../../src/transport/messages.generated.ts";
import { local } from "../../../../../src/transport/access/caller.ts";
import type { SessionStream } from "../../../../../src/transport/service.ts";
import { StateLog } from "../../../core/state-machine/state-log.ts";
import { withoutShards } from "../without-shards.ts";

/** Returns the answer to a put if the proposal of the leader ends with `attempt`. */
async function answered(attempt: Attempt, key: string) {
  const submitted: Envelope[] = [];
  const sent: unknown[] = [];
  const parts = withoutShards({
    clusterId: () => "cluster",
    groupMember: {
      appliedIndex: 5,
      state: StateLog.started().state,
      raft: { role: "Leader", self: "a", group: "meta" },
    },
    attempts: {
      propose: (_kind: string, payload: Uint8Array, _timeoutMs: number, done: Answered, tag: number) =>
        done(attempt, tag, payload),
    },
    requests: {
      submit: (envelope: Envelope) => (
        submitted.push(envelope),
        Promise.resolve({ ok: true, index: 8, value: { version: 2 } })
      ),
    },
  });
  const stream: SessionStream = {
    caller: local,
    respond: ({ sequence, result }) =>
      void sent.push([sequence, result?.kind === "write" ? result.value : result?.kind]),
    refuse: (sequence, error) => void sent.push([sequence, error instanceof UserError ? error.code : error]),
    close: (error) => void sent.push(error),
  };
  const session = kvService(parts).session(stream);
  const request = (of: Partial<SessionRequest>): SessionRequest => ({
    sequence: 0,
    acknowledged: 0,
    operation: null,
    more: [],
    opened: null,
    ...of,
  });
  session.request(request({ operation: { kind: "open", value: "program" } }));
  const put = request({
    sequence: 3,
    acknowledged: 2,
    operation: { kind: "put", value: { request: null, key, value: "v" } },
  });
  session.request(put);
  await new Promise(setImmediate);
  return { sent: sent.slice(1), submitted };
}

test("a put is answered, and sent to another node if it was lost at this one", async () => {
  const replied = await answered({ kind: "replied", reply: { ok: true, index: 7, value: { version: 1 } } }, "/a");
  expect(replied).toEqual({ sent: [[3, { index: 7, version: 1 }]], submitted: [] });
  const lost = await answered({ kind: "lost", replaced: true }, "/a");
  const command = { kind: "kv-put", key: "/a", value: "v" };
  expect(lost).toEqual({
    sent: [[3, { index: 8, version: 2 }]],
    submitted: [{ client: "program", sequence: 3, acknowledged: 2, command }],
  });
});

test("an invalid put that was lost is refused, and does not end the daemon", async () => {
  const lost = await answered({ kind: "lost", replaced: true }, "no slash");
  expect(lost).toEqual({ sent: [[3, "INVALID_ARGUMENT"]], submitted: [] });
});
