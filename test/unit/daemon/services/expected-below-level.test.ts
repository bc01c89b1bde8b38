/** Below the level at which the log checks an expectation, the daemon does, and keeps it out of the log. */

import { expect, test } from "vitest";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { expectationLevel } from "../../../../src/core/state-machine/model/expectation.ts";
import { executeAsked, type ServiceParts } from "../../../../src/daemon/services/service-parts.ts";
import { local } from "../../../../src/transport/access/caller.ts";
import { StateLog, name } from "../../core/state-machine/state-log.ts";

test("a creation does not replace, and its repetition gets the first answer", async () => {
  const log = StateLog.started(expectationLevel - 1);
  const parts = {
    groupMember: { state: log.state },
    requests: { linearize: async () => {}, execute: async (envelope: Envelope) => log.send(envelope).reply },
  } as unknown as ServiceParts;
  const add = (client: string, everyMs: number) =>
    executeAsked(
      parts,
      {
        request: { client, sequence: 1, acknowledged: 1, opened: null },
        expected: { absent: true, uuid: "", version: "" },
      },
      { kind: "notify-set", name: name("chat"), settings: { webhook: "https://chat.example/hook", everyMs } },
      { caller: local, deadlineMs: 1_000, signal: new AbortController().signal },
    );
  const first = await add("anna", 1_000);
  expect(first).toMatchObject({ ok: true });
  expect(await add("anna", 1_000)).toEqual(first);
  await expect(add("bob", 2_000)).rejects.toMatchObject({ code: "ALREADY_EXISTS" });
  expect(log.state.targets.get("chat")?.settings.everyMs).toBe(1_000);
});
