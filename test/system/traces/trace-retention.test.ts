/** `cluster health` warns if the traces grow too fast for their budget and their retention. */

import { readdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("health warns when a day of traces shows that the budget will not hold the retention", async () => {
  const cluster = await run.cluster(1, { flags: ["--trace-budget", "16", "--audit-retention", "36500d"] });
  const node = cluster.any;
  const warnings = async (): Promise<string> => (await node.json(["cluster", "health"])).warnings.join("\n");
  await node.restart();
  for (let at = 0; at < 50; at++) await node.json(["kv", "put", "/key", String(at)]);
  expect(await warnings()).not.toContain("trace-budget");

  await node.stop();
  const yesterday = new Date(Date.now() - 25 * 3_600_000);
  for (const name of readdirSync(node.traces)) utimesSync(join(node.traces, name), yesterday, yesterday);
  await node.start();
  const expected =
    /node n1 can keep its own traces for only \d+ of the 36500 days .*; raise the setting trace-budget by /;
  await eventually(async () => expected.test(await warnings()), 60_000, "health warns about the budget");
});
