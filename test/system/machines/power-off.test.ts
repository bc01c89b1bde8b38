/** The shutdown of the whole cluster, and of all its machines at once, with real daemons (row W15). */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { underStoppingSystemd } from "../support/stopping-systemd.ts";
import { story } from "../support/story.ts";

const run = useRun();
const step = story("the cluster shuts down and starts in order, and its machines wait for the last guest");
let cluster: Cluster;

const cli = (line: string) => cluster.node("n2").cli(line.split(" "));
const json = (line: string) => cluster.node("n2").json(line.split(" "));

step("three machines have a database and an application", async () => {
  cluster = await run.cluster(3, { ...steadyVms, environment: underStoppingSystemd(run.directory) });
  await cluster.work();
  await json("vm create app --driver process --node n2 --start-order 2 --wait");
  await json("vm create db --driver process --node n1 --start-order 1 --wait");
  await json("vm create idle --driver process --no-start");
});

step("the shutdown says when the machines can be switched off, and the health what the startup waits for", async () => {
  expect(succeeded(await cli("cluster shutdown --yes")).stdout).toMatch(/machines can be switched off.* 2 guests/);
  expect((await json("cluster health --members")).warnings).toContainEqual(
    expect.stringContaining("a new boot of n1, n2, n3"),
  );
  expectRefusal(await cli("vm start idle"), 6, "WRONG_STATE", /blixard cluster startup/);
});

step("the startup starts those that ran", async () => {
  expect(succeeded(await cli("cluster startup")).stdout).toContain("2 of 2 guests up");
  const events = succeeded(await cli("events")).stdout.split("shutdown-begun")[1];
  expect(events).toMatch(/app.*stopped[^]*db.*stop-asked[^]*shutdown-done[^]*db.*running[^]*app.*start-asked/);
  expect(events).not.toMatch(/idle|moved/);
});

step("when all machines power off, the voters stay until a guest elsewhere has ended", async () => {
  const marker = join(run.directory, "ended");
  const slow = `trap 'trap "" TERM; sleep 4; echo complete >${marker}; exit' TERM; while :; do sleep 0.1; done`;
  await cluster.any.json(["service", "start", "slow", "--node", "n1", "--wait", "--", "sh", "-c", slow]);
  const stops = cluster.live.map(async (node) => {
    expect(await node.stop()).toBe(0);
    expect(readFileSync(marker, { encoding: "utf8", flag: "a+" }), node.name).toBe("complete\n");
  });
  await Promise.all(stops);
});
