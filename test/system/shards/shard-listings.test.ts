/** Consistent listings show whole batches over several shards, with real daemons (row G3). */

import { expect, test } from "vitest";
import type { HistoryOperation } from "../../../src/checker/verify/history/history-operation.ts";
import { checkLinearizability } from "../../../src/checker/verify/history/linearizability.ts";
import { listedTogether, writtenTogether } from "../support/batch-history.ts";
import { steadyLeader } from "../support/cluster.ts";
import { newId } from "../support/every-call.ts";
import { useRun } from "../support/run.ts";
import { setShards } from "../support/sharded-cluster.ts";

const run = useRun();
const keys = Array.from({ length: 8 }, (_, at) => `/d${at}/k`);
const leastBatches = 100;
const leastListings = 50;

test("while batches follow each other without a pause, every daemon lists them whole", async () => {
  // Each shard has three of the four nodes, so some listings ask other daemons.
  const cluster = await run.cluster(4, steadyLeader);
  await setShards(cluster, 2);
  const history: HistoryOperation[] = [];
  const listings = cluster.nodes.map(() => 0);
  let batches = 0;
  const goesOn = (): boolean => batches < leastBatches || Math.min(...listings) < leastListings;

  const writer = cluster.any.ask(async ({ kv }) => {
    while (goesOn()) {
      const value = `${++batches}`;
      const invokedAt = performance.now();
      const operations = keys.map((key) => ({ operation: { kind: "put" as const, value: { key, value } } }));
      expect((await kv.batch({ ...newId(), operations })).refusal).toBeNull();
      history.push(writtenTogether("writer", value, invokedAt, performance.now(), history));
    }
  });
  const readers = cluster.nodes.map((node, at) =>
    node.ask(async ({ kv }) => {
      for (; goesOn(); listings[at]! += 1) {
        const invokedAt = performance.now();
        const { items } = await kv.list({ prefix: "/d", read: { consistent: true } });
        history.push(listedTogether(node.name, items, keys.length, invokedAt, performance.now()));
      }
    }),
  );
  await Promise.all([writer, ...readers]);

  expect(checkLinearizability(history)).toMatchObject({ kind: "linearizable" });
}, 600_000);
