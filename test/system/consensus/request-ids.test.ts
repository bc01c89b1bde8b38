/** A repeated request gets the first answer from any daemon. A different request with the same id is refused. */

import { expect, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { connectClient } from "../../../src/transport/client.ts";
import { steadyLeader } from "../support/cluster.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const reused = { code: "REQUEST_ID_REUSED" };

/** Returns the answer without the values of the answering node, or the error. */
async function answerOf(work: Promise<object>): Promise<unknown> {
  try {
    return { ...(await work), worker: undefined };
  } catch (error) {
    if (error instanceof UserError) return { code: error.code };
    throw error;
  }
}

test("a repeated request of any kind gets its first answer, and another request with the same id is refused", async () => {
  const cluster = await run.cluster(2, steadyLeader);
  const clients = cluster.nodes.map(({ address }) => connectClient(address, { timeoutMs: 30_000 }));
  const [one, other] = clients as [(typeof clients)[0], (typeof clients)[0]];
  const request = (client: string, opened: number | null = null) => ({ client, sequence: 1, acknowledged: 1, opened });
  try {
    const put = { request: request("put"), key: "/a", value: "1" };
    const first = await one.kv.put(put);
    for (const each of clients) {
      expect(await each.kv.put({ ...put, request: request("put", 1) })).toEqual(first);
      expect(await answerOf(each.kv.put({ ...put, value: "2" }))).toEqual(reused);
      expect(await answerOf(each.kv.delete({ request: request("put"), key: "/a" }))).toEqual(reused);
    }

    const operations = [{ operation: { kind: "put", value: { key: "/b", value: "1" } } }] as const;
    const written = await one.kv.batch({ request: request("batch"), operations });
    expect(await other.kv.batch({ request: request("batch", 1), operations })).toEqual(written);
    expect(
      await other.kv.batch({ request: request("batch"), operations: [...operations, ...operations] }),
    ).toMatchObject({ refusal: reused });

    // The daemon checks its machine for each request, also for a repeated one.
    const registered = await answerOf(one.worker.register({ request: request("worker"), cpus: 2 }));
    expect(registered).toMatchObject({ index: expect.any(Number) });
    expect(await answerOf(one.worker.register({ request: request("worker", 1), cpus: 2 }))).toEqual(registered);
    expect(await answerOf(one.worker.register({ request: request("worker"), cpus: 1 }))).toEqual(reused);

    const vm = { name: "web", driver: "process", cpus: 1, memoryMib: 16, start: false };
    const created = await one.vm.create({ ...vm, request: request("vm") });
    expect((await other.vm.create({ ...vm, request: request("vm", 1) })).index).toBe(created.index);
    expect(await answerOf(other.vm.create({ ...vm, name: "db", request: request("vm") }))).toEqual(reused);

    // The secret of the first token was lost with its answer, so the client gets a new token, which must work.
    const lost = await one.cluster.createToken({ request: request("token"), name: "n3" });
    const { token } = await other.cluster.createToken({ request: request("token", 1), name: "n3" });
    expect(token).not.toBe(lost.token);
    expect(await answerOf(other.cluster.createToken({ request: request("token"), name: "n4" }))).toEqual(reused);
    const n3 = await cluster.make("n3");
    await n3.start();
    await n3.json(["cluster", "join", cluster.any.address, "--token", token]);
  } finally {
    for (const client of clients) client.close();
  }
});
