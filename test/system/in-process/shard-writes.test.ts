/** A repeated write of the command line, at a real daemon whose shard has other indexes than `meta`. */

import { randomUUID } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { startedDaemon } from "../../unit/daemon/started-daemon.ts";
import { blixard } from "../../unit/cli/captured.ts";

const newId = () => ({ request: { client: randomUUID(), sequence: 1, acknowledged: 1 } });
/** So many sessions a group keeps. */
const sessions = 10_000;

async function times(count: number, work: () => Promise<unknown>): Promise<void> {
  for (let done = 0; done < count; done += 50) await Promise.all(Array.from({ length: 50 }, work));
}

/** Lets the first attempt of the next write end without an answer. `meanwhile` may send it. */
function loseFirstAnswer(meanwhile: (send: () => Promise<unknown>) => Promise<void>): void {
  const { write } = DaemonSession.prototype;
  let isFirst = true;
  const spy = vi.spyOn(DaemonSession.prototype, "write").mockImplementation(function (this: DaemonSession, ask, given) {
    spy.mockRestore();
    const losing: typeof ask = async (...asked) => {
      if (!isFirst) return ask(...asked);
      isFirst = false;
      await meanwhile(() => ask(...asked));
      throw new UserError("OUTCOME_UNKNOWN", "the answer was lost");
    };
    return write.call(this, losing, given);
  });
}

test("it is neither applied twice nor refused without a reason", { timeout: 600_000 }, async () => {
  const { address } = await startedDaemon();
  const run = (...words: readonly string[]) => blixard(...words, "--addr", address, "--timeout", "500s");
  const client = connectClient(address, { timeoutMs: 120_000 });
  onTestFinished(() => client.close());
  const indexes = async () => (await client.cluster.nodeStatus({})).groups.map(({ appliedIndex }) => appliedIndex);
  const otherClients = (count: number) => times(count, () => client.kv.put({ ...newId(), key: "/other", value: "" }));
  await run("cluster", "init");
  expect((await run("cluster", "shards", "1")).exit).toBe(0);

  // The index of `meta` would say that the session is newer than all that the shard has forgotten.
  await times(300, () => client.cluster.setTreeLimit({ ...newId(), limitMib: 2_048 }));
  const [meta = 0, shard = 0] = await indexes();
  expect(meta).toBeGreaterThan(shard + 200);
  loseFirstAnswer((send) => send().then(() => otherClients(sessions + 50)));
  expect(await run("kv", "put", "/once", "1")).toMatchObject({ exit: 5, stderr: expect.stringContaining("unknown") });
  expect((await client.kv.get({ key: "/once" })).item?.version).toBe(1);

  // Here it would say that the session may be among the forgotten ones.
  await otherClients(600);
  const [lowMeta = 0, highShard = 0] = await indexes();
  expect(highShard - sessions).toBeGreaterThan(lowMeta + 200);
  for (const words of ["put-if-absent /k 1", "put /k 2", "cas /k 3 --if-version 2", "delete /k"]) {
    loseFirstAnswer(async () => {});
    expect(await run("kv", ...words.split(" ")), words).toMatchObject({ exit: 0 });
  }
});
