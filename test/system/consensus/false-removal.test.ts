/** A learner that an older release has wrongly marked as removed (row M5). */

import { expect, test } from "vitest";
import { openStorageIn } from "../../../src/daemon/host/node-storage.ts";
import { steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();

/** Stops the node, and writes the mark as those releases did. */
async function markRemoved(node: TestNode): Promise<void> {
  const { configurationIndex: removedAt } = await node.groupStatus();
  await node.stop();
  const storage = await openStorageIn(node.dataDir);
  await storage.setIdentity({ ...(await storage.identity())!, removedAt });
  await storage.close();
}

async function refusalOf(node: TestNode): Promise<string> {
  node.launch();
  expect((await node.ended).status).not.toBe(0);
  return node.log;
}

test("it starts when a member confirms it, and not after a real removal", async () => {
  const cluster = await run.cluster(2, steadyLeader);
  const [voter, learner] = cluster.nodes as [TestNode, TestNode];
  await voter.json(["cluster", "transfer", voter.name]);
  await voter.json(["cluster", "voters", "1"]);
  await eventually(async () => (await learner.groupStatus()).role === "learner", 90_000, "n2 is a learner");
  await cluster.converged();
  await markRemoved(learner);

  await voter.stop();
  const refusal = await refusalOf(learner);
  expect(refusal).toContain("none of n1 has confirmed that it is a member");
  expect(refusal).not.toContain("empty");

  await voter.start();
  await cluster.leader();
  await learner.start();
  await learner.json(["kv", "put", "/key", "value"]);
  await cluster.converged();

  // The mark is gone, so the node needs no confirmation any more.
  await Promise.all([voter.stop(), learner.stop()]);
  await learner.start();
  await voter.start();
  await cluster.converged();

  await markRemoved(learner);
  await voter.json(["cluster", "remove", learner.name]);
  expect(await refusalOf(learner)).toContain("node n2 was removed from the cluster");
});
