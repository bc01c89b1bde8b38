/** Shards whose members do not answer: a repeated batch, the page, and a replacement (rows G3, G4, M8). */

import { expect, onTestFinished, test } from "vitest";
import { shardOf } from "../../../src/core/state-machine/model/kv/shard-layout.ts";
import { missingProgram } from "../../optional-programs.ts";
import { launchBrowser, startWebCommand, Tab } from "../support/browser.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { setShards, settledShards, votersOf } from "../support/sharded-cluster.ts";
import { WriteStream } from "../support/write-stream.ts";

const run = useRunWithClusterPerTest();
const waitMs = 120_000;
const patience = ["--timeout", "120s"];

/** A key in each of two shards. */
const keys = [1, 2].map((shard) =>
  ["/a/k", "/b/k", "/c/k", "/d/k", "/e/k", "/f/k"].find((key) => shardOf(key, { count: 2, depth: 1 }) === shard)!,
);

/** Returns a cluster in which only the leader votes in `meta`, so that shards get the two other nodes. */
async function clusterWithOneVoter(): Promise<Cluster> {
  const cluster = await run.cluster(3, steadyVms);
  await cluster.any.json(["cluster", "voters", "1"]);
  const voters = async () => (await cluster.any.groupStatus()).members.filter(({ role }) => role !== "learner");
  await eventually(async () => (await voters()).length === 1, waitMs, "one member votes");
  return cluster;
}

test("a batch from before the split is repeated while no shard votes, and gets its first answer", async () => {
  const cluster = await clusterWithOneVoter();
  const meta = await cluster.leader();
  const operations = keys.map((key) => ({ operation: { kind: "put" as const, value: { key, value: "1" } } }));
  const send = (id: ReturnType<typeof newId>) =>
    meta.ask(({ kv }) => kv.batch({ ...id, operations }, { timeoutMs: waitMs }));
  const id = newId();
  await setShards(cluster, 1, 1);
  const first = await send(id);
  await setShards(cluster, 2, 1);
  const holders = [...(await votersOf(cluster, "shard-1")), ...(await votersOf(cluster, "shard-2"))];
  expect(holders).not.toContain(meta);

  const { appliedIndex } = await cluster.converged();
  for (const node of holders) node.pause();
  const answer = send(id);
  answer.catch(() => undefined);
  // The two entries are `batch-begin` and `batch-decide`.
  const isDecided = async () => (await meta.groupStatus()).appliedIndex >= appliedIndex + 2;
  await eventually(isDecided, waitMs, "meta has decided the batch without a vote");
  for (const node of holders) node.resume();
  expect(await answer).toEqual(first);
  for (const key of keys)
    expect((await meta.json(["kv", "get", key, "--consistent", ...patience])).version, key).toBe(1);
});

test.skipIf(missingProgram("chromium") !== null)(
  "the page names a shard without a majority, and shows the decisions about a VM that is created meanwhile",
  async () => {
    const cluster = await clusterWithOneVoter();
    const meta = await cluster.leader();
    await meta.json(["worker", "register"]);
    await setShards(cluster, 2, 1);
    const web = await startWebCommand(run.directory, ["--addr", meta.address]);
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const tab = await Tab.open(browser, web.url, { width: 390, colorScheme: "dark" });
    await tab.sees("No VM yet", "h1");

    const [holder] = await votersOf(cluster, "shard-2");
    await holder!.kill9();
    await meta.json(["vm", "create", "mail", "--driver", "process", "--wait", ...patience]);
    await tab.sees(/Group shard-2 has no quorum.*cluster recover --group shard-2/);
    expect(await tab.overflow()).toBe(0);
    await holder!.start();
    await tab.page.getByText("shard-2 has no quorum").waitFor({ state: "detached" });

    await tab.page.goto(web.url.replace("/#", "/timeline?about=mail&level=decisions#"));
    await tab.sees("n1 reports: mail is running");
    expect(tab.errors).toEqual([]);
    expect(await web.stop()).toBe(0);
  },
);

test("two of three members of all shards are replaced under load, although one of them is dead", async () => {
  const cluster = await run.cluster(3, steadyVms);
  const [staying, , dead] = cluster.nodes;
  await setShards(cluster, 2);
  for (const name of ["n4", "n5"]) {
    const node = await cluster.make(name);
    node.launchOptions = steadyVms;
    await node.start();
    const { token } = await staying!.json(["cluster", "token", name]);
    await node.json(["cluster", "join", staying!.address, "--token", token, "--learner"]);
  }
  const streams = keys.map((key) => new WriteStream(key.slice(1), cluster.nodes, { lanes: 2, pauseMs: 20 }));
  await Promise.all(streams.map((stream) => stream.more(20)));
  await dead!.kill9();

  await staying!.json(["cluster", "replace", "n2,n3", "--with", "n4,n5", ...patience]);
  await cluster.node("n2").ended;
  const ids = cluster.live.map(({ id }) => id).sort();
  expect(cluster.live.map(({ name }) => name)).toEqual(["n1", "n4", "n5"]);
  for (const { voterIds } of await settledShards(cluster, 2)) expect(voterIds.toSorted()).toEqual(ids);

  // The new members alone are a majority of each group.
  await staying!.kill9();
  await Promise.all(streams.map((stream) => stream.more(20).then(() => stream.stop())));
  for (const stream of streams) await stream.check(cluster.any);
});
