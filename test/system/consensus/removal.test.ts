/**
 * Nodes are removed. The remaining ones agree on it, and the removed node learns of it and stops, also after restarts
 * (rows M2, M5, M7).
 */

import { expect, test } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { within } from "../support/eventually.ts";
import { type Json, expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();

/** Expects that every running node lists exactly these members in all commands. */
async function expectMembers(cluster: Cluster, names: readonly string[]): Promise<void> {
  await cluster.converged();
  for (const node of cluster.live) {
    const { members } = await node.json(["cluster", "members"]);
    expect(members.map(({ name }: Json) => name).sort(), node.name).toEqual([...names].sort());
    const { groups } = await node.json(["raft", "status"]);
    expect(groups[0].members.map(({ name }: Json) => name).sort(), node.name).toEqual([...names].sort());
  }
}

/** Expects that the daemon exits by itself with the status of a conflict and states the reason. */
async function expectStopsRemoved(node: TestNode): Promise<void> {
  const end = await within(node.ended, 90_000, `${node.name}, removed, stops itself`);
  expect(end, node.log).toEqual({ status: 6, signal: null });
  expect(node.log).toMatch(/removed from the cluster/);
  expect(node.log).not.toMatch(/^\s+at /m);
}

test("a removed follower, stopped node or leader stops and cannot return", async () => {
  const cluster = await run.cluster(4, steadyLeader);
  const [n1] = cluster.nodes;
  await n1!.json(["kv", "put", "/kept", "yes"]);

  const [follower, down] = await cluster.followers();
  await n1!.json(["notify", "add", "chat", "--webhook", "http://127.0.0.1:1/hook"]);
  const removal = succeeded(await (await cluster.leader()).cli(["cluster", "remove", follower!.name]));
  expect(removal.stderr).toContain("`blixard cluster rotate-ca`, and replace the webhook of target chat");
  await expectStopsRemoved(follower!);
  await (await cluster.leader()).json(["notify", "remove", "chat"]);
  const three = cluster.live.map(({ name }) => name);
  await expectMembers(cluster, three);
  follower!.launch();
  await expectStopsRemoved(follower!);

  await down!.kill9();
  succeeded(await cluster.any.cli(["cluster", "remove", down!.name]));
  const two = cluster.live.map(({ name }) => name);
  await expectMembers(cluster, two);
  // The removed node has not learned of its removal. The remaining nodes tell it when it contacts them, and are not
  // disturbed.
  const { term } = await cluster.any.groupStatus();
  down!.launch();
  await expectStopsRemoved(down!);
  expect((await cluster.any.groupStatus()).term).toBe(term);

  await Promise.all(cluster.live.map((node) => node.kill9()));
  await Promise.all(two.map((name) => cluster.node(name).start()));
  await cluster.leader();
  await expectMembers(cluster, two);
  follower!.launch();
  down!.launch();
  await Promise.all([expectStopsRemoved(follower!), expectStopsRemoved(down!)]);

  const leader = await cluster.leader();
  succeeded(await leader.cli(["cluster", "leave"]));
  await expectStopsRemoved(leader);
  const one = cluster.live.map(({ name }) => name);
  expect(one).toHaveLength(1);
  await cluster.leader();
  await expectMembers(cluster, one);
  expect((await cluster.any.json(["kv", "get", "/kept", "--consistent"])).value).toBe("yes");
  await cluster.any.json(["kv", "put", "/kept", "still"]);
  leader.launch();
  await expectStopsRemoved(leader);
});

test("the last voter cannot be removed", async () => {
  const cluster = await run.cluster(1);
  const [n1] = cluster.nodes;
  await cluster.work("--cpus", "1", "--memory", "512", "--disk", "512");
  expectRefusal(await n1!.cli(["cluster", "remove", "n1", "--json"]), 6, "CONFLICT", /last voter/);
  expectRefusal(await n1!.cli(["cluster", "leave"]), 6, "CONFLICT", /last voter/);
  expect((await n1!.json(["worker", "list", "--consistent"])).workers).toHaveLength(1);
  expectRefusal(await n1!.cli(["cluster", "remove", "n9"]), 3, "NOT_FOUND");
  await n1!.json(["kv", "put", "/a", "b"]);
});

test("a worker with VMs cannot be removed, and a removed node's name can be reused but not its id", async () => {
  const cluster = await run.cluster(2);
  const [n1, n2] = cluster.nodes;
  await cluster.work("--cpus", "2", "--memory", "1024", "--disk", "1024");
  await n1!.json(["vm", "create", "web", "--driver", "process", "--node", "n2", "--no-start"]);
  expectRefusal(await n1!.cli(["cluster", "remove", "n2"]), 6, "WRONG_STATE", /holds 1 VM/);
  succeeded(await n1!.cli(["vm", "delete", "web", "--wait"]));

  const { token: early } = await n1!.json(["cluster", "token", "n2"]);
  const taken = await (await cluster.make("n2", `${n2!.dataDir}-taken`)).start();
  expectRefusal(
    await taken.cli(["cluster", "join", n1!.address, "--token", early]),
    6,
    "CONFLICT",
    /name n2 belongs to/,
  );
  await taken.stop();

  succeeded(await n1!.cli(["cluster", "remove", "n2"]));
  await expectStopsRemoved(n2!);
  expect((await n1!.json(["worker", "list", "--consistent"])).workers.map(({ name }: Json) => name)).toEqual(["n1"]);

  // A node with the same disk and id must not return, even with a valid token.
  const { token } = await n1!.json(["cluster", "token", "n2"]);
  n2!.launch();
  const back = n2!.cli(["cluster", "join", n1!.address, "--token", token, "--timeout", "5s"]);
  await expectStopsRemoved(n2!);
  expect((await back).status).not.toBe(0);
  await expectMembers(cluster, ["n1"]);

  const anew = await (await cluster.make("n2", `${n2!.dataDir}-anew`)).start();
  const { token: fresh } = await n1!.json(["cluster", "token", "n2"]);
  succeeded(await anew.cli(["cluster", "join", n1!.address, "--token", fresh]));
  expect(anew.id).not.toBe(n2!.id);
  await expectMembers(cluster, ["n1", "n2"]);
});

test("a learner that leaves gets its answer and stops, and so does one that is removed", async () => {
  const cluster = await run.cluster(1);
  await cluster.any.json(["cluster", "voters", "1"]);
  const learners = await Promise.all(["n2", "n3"].map(async (name) => (await cluster.make(name)).start()));
  for (const node of learners) await cluster.join(node, cluster.node("n1"));
  const [leaving, removed] = learners as [TestNode, TestNode];
  await leaving.json(["cluster", "leave", "--timeout", "60s"]);
  await expectStopsRemoved(leaving);
  await cluster.node("n1").json(["cluster", "remove", removed.name]);
  await expectStopsRemoved(removed);
  await expectMembers(cluster, ["n1"]);
});
