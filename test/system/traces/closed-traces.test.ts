/** A living node that leaves the cluster closes its trace, and the voters fetch it: the verdict is clean (row T4). */

import { expect } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { traceLines } from "../support/evidence.ts";
import { type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const step = story("members leave a cluster");
let cluster: Cluster;
let exports = 0;

/** Returns the warnings of `verify`, and the number of gaps in a signed export. */
async function findings(asked: TestNode): Promise<{ readonly warnings: readonly string[]; readonly gaps: number }> {
  const { warnings } = succeeded(await asked.process(["verify", "--json"])).json;
  const file = `${run.directory}/export-${++exports}.jsonl`;
  succeeded(await asked.process(["trace", "export", "--audit", file]));
  const checked: Json = succeeded(
    await run.cli(["trace", "check-export", file, "--html", `${file}.html`, "--json"]),
  ).json;
  expect(checked.check.reservations.join().includes("The traces have")).toBe(checked.gaps > 0);
  return { warnings, gaps: checked.gaps };
}

async function expectClosed(former: TestNode, asked: TestNode): Promise<void> {
  await former.ended;
  expect(traceLines(former.traces).at(-1)).toMatchObject({ event: "CloseTrace" });
  expect(await findings(asked)).toEqual({ warnings: [], gaps: 0 });
}

async function joined(name: string, seed: TestNode, ...flags: readonly string[]): Promise<TestNode> {
  const node = await cluster.make(name);
  node.launchOptions = steadyLeader;
  await node.start();
  const { token } = await seed.json(["cluster", "token", name]);
  await node.json(["cluster", "join", seed.address, "--token", token, ...flags]);
  return node;
}

step("a follower is removed, and its machine is switched off at once", async () => {
  cluster = await run.cluster(3, steadyLeader);
  const [n1, n3] = [cluster.node("n1"), cluster.node("n3")];
  await n1.json(["cluster", "remove", "n3", "--yes"]);
  await n3.kill9();
  await expectClosed(n3, n1);
});

step("the leader is replaced", async () => {
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];
  await joined("n4", n1, "--learner");
  await n2.json(["cluster", "replace", "n1", "--with", "n4", "--timeout", "60s"]);
  await expectClosed(n1, n2);
});

step("a member leaves by itself, while the permanent check runs", async () => {
  const [n2, n4] = [cluster.node("n2"), cluster.node("n4")];
  n2.launchOptions = { ...steadyLeader, flags: [...(steadyLeader.flags ?? []), "--verify"] };
  await n2.restart();
  await n4.json(["cluster", "leave"]);
  await expectClosed(n4, n2);
  const lastSeq = traceLines(n4.traces).at(-1)!["seq"];
  const check = async () => (await n2.ask(({ cluster: asked }) => asked.nodeStatus({}))).traceCheck;
  const isRead = async () => (await check())?.nodes.some(({ node, seq }) => node === n4.id && seq === lastSeq) === true;
  await eventually(isRead, 120_000, "the permanent check has the closing line");
  expect(await check()).toMatchObject({ state: "following", hasGaps: false });
});

step("a member that is frozen cannot close its trace, so its gap stays", async () => {
  const n2 = cluster.node("n2");
  const n5 = await joined("n5", n2, "--learner");
  n5.pause();
  await n2.json(["cluster", "remove", "n5", "--yes", "--timeout", "20s"]);
  await n5.kill9();
  expect(await findings(n2)).toEqual({ warnings: [expect.stringContaining("is lost")], gaps: 1 });
});
