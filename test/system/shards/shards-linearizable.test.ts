/** The keys are linearizable while they move to one, two and three shards, and leaders are killed (rows G2, G4). */

import { expect, test } from "vitest";
import { UserError } from "../../../src/base/errors.ts";
import { shardOf } from "../../../src/core/state-machine/model/kv/shard-layout.ts";
import { openSession, type Session } from "../../../src/transport/session.ts";
import type {
  HistoryOperation,
  Operation,
  OperationResult,
} from "../../../src/checker/verify/history/history-operation.ts";
import { checkLinearizability } from "../../../src/checker/verify/history/linearizability.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { useRun } from "../support/run.ts";
import { settledShards, shardLeader, shardsOf } from "../support/sharded-cluster.ts";

const run = useRun();
const waitMs = 120_000;
/** A key for each of three shards. */
const keys = [1, 2, 3].map((shard) =>
  Array.from({ length: 50 }, (_, at) => `/d${at}/k`).find((key) => shardOf(key, { count: 3, depth: 1 }) === shard)!,
);

async function perform(session: Session, operation: Operation): Promise<OperationResult> {
  try {
    const { key } = operation;
    if (operation.kind === "put") return { kind: "written", ...(await session.put(key, operation.value)) };
    if (operation.kind === "cas")
      return { kind: "written", ...(await session.compareAndSwap(key, operation.value, operation)) };
    const { item } = await session.get(key);
    return item === null ? { kind: "absent" } : { kind: "found", ...item };
  } catch (error) {
    if (error instanceof UserError && error.code === "CONFLICT") return { kind: "refused", code: error.code };
    throw error;
  }
}

test("clients see one order of writes through three foundings, while founders and leaders die", async () => {
  const cluster = await run.cluster(4, { flags: ["--heartbeat", "100ms", "--election-timeout", "800ms"] });
  const history: HistoryOperation[] = [];
  const stop = new AbortController();
  const clients = cluster.nodes.map(async ({ name: client }, first) => {
    const addresses = cluster.nodes.map((_, at) => cluster.nodes[(first + at) % 4]!.address);
    const session = openSession(addresses, { timeoutMs: waitMs });
    const versions = new Map<string, number>();
    for (let step = 0; !stop.signal.aborted; step++) {
      const key = keys[(step + first) % 3]!;
      const value = `${client}-${step}`;
      const kind = (["put", "get", "cas", "get"] as const)[step % 4]!;
      const operation = { kind, key, value, ...(kind === "cas" ? { ifVersion: versions.get(key) ?? 0 } : {}) };
      const invokedAt = performance.now();
      const result = await perform(session, operation);
      history.push({ client, operation, invokedAt, returnedAt: performance.now(), result });
      if ("version" in result) versions.set(key, result.version);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    session.close();
  });
  const all = Promise.all(clients);
  const goesOn = (): Promise<unknown> => {
    const least = history.length + 60;
    return Promise.race([all, eventually(() => history.length >= least, waitMs, "the clients go on")]);
  };

  for (const count of [1, 2, 3]) {
    await goesOn();
    await cluster.any.ask((client) => client.cluster.setShards({ ...newId(), count, voters: 3 }));
    const begun = await eventually(
      async () => (await shardsOf(cluster)).find(({ group, id }) => group === `shard-${count}` && id !== ""),
      waitMs,
      "the founding has begun",
    );
    // The founder, the leader of `meta`, and the leader of the parent.
    const leader = await shardLeader(cluster, count === 3 ? "shard-1" : "meta");
    const killed = count === 1 ? cluster.node(begun.founderId || begun.voterIds[0]!) : leader;
    await killed.kill9();
    const isOpen = async () => (await shardsOf(cluster)).at(count - 1)?.state === "open";
    await Promise.race([all, eventually(isOpen, waitMs, "the shard opens without the killed node")]);
    await goesOn();
    await killed.start();
    await settledShards(cluster, count);
  }
  await goesOn();
  stop.abort();
  await all;

  expect(checkLinearizability(history)).toMatchObject({ kind: "linearizable" });
  const written = history.filter(({ result }) => result?.kind === "written").length;
  const versions = keys.map(async (key) => (await cluster.any.json(["kv", "get", key, "--consistent"])).version);
  expect((await Promise.all(versions)).reduce((sum, version) => sum + version)).toBe(written);
}, 600_000);
