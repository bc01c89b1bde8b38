/** The check of a running cluster with shards: the permanent one, and `verify` from another machine (rows G1 to G4). */

import { join } from "node:path";
import { expect, test } from "vitest";
import { hurryChecks } from "../support/browser.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { setShards, settledShards } from "../support/sharded-cluster.ts";

const run = useRun();
const waitMs = 300_000;

test("shards are checked from checkpoint to checkpoint while they are founded and lose members", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  const checker = cluster.node("n3");
  await checker.stop();
  checker.launchOptions = { flags: [...(steadyLeader.flags ?? []), "--verify"] };
  await checker.start();
  const node = cluster.any;
  const operations = Array.from({ length: 20 }, (_, at) => ({
    operation: { kind: "put" as const, value: { key: `/d${at}/k`, value: "1" } },
  }));
  const batch = () => node.ask(({ kv }) => kv.batch({ ...newId(), operations }));
  const verify = async (): Promise<string> =>
    succeeded(
      await node.cli(["verify", "--checkpoint", join(run.directory, "checked"), "--details", "--timeout", "5m"]),
    ).stdout;

  await setShards(cluster, 2, 2);
  await batch();
  expect(await verify()).toMatch(/^Accepted: .*\n {2}shards +\d+ steps of all groups together/s);

  await setShards(cluster, 2, 1);
  const isAlone = async () => (await settledShards(cluster, 2)).every(({ voterIds }) => voterIds.length === 1);
  await eventually(isAlone, waitMs, "each shard has one voter");
  await batch();
  const stdout = await verify();
  expect(stdout).toMatch(/^Accepted: .* after checkpoint 1,.* checkpoint 2,.*\n {2}shards +\d+ steps/s);
  expect(stdout).not.toContain("warning");

  const checked = Number(/checkpoint 2, (\d+) lines/.exec(stdout)?.[1]);
  const hasCaughtUp = async (): Promise<boolean> => {
    hurryChecks(run.directory);
    const { state, lines } = (await checker.json(["node", "status"])).traceCheck;
    return state === "following" && lines >= checked;
  };
  await eventually(hasCaughtUp, waitMs, "the check of the daemon gets as far");
});
