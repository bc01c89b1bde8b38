/** An apply of the real OpenTofu during which the user presses Ctrl-C, or the leader dies; and a failover (row O12). */

import { beforeAll, expect } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { loseAnswer, missingForTofu, type TofuProject, TofuUser } from "../support/tofu.ts";

const run = useRun();
const reason = missingForTofu();
let cluster: Cluster;
let user: TofuUser;
let project: TofuProject;
/** The nodes that answer. */
let reachable: Cluster["live"];

const vmsOf = (prefix: string, count: number, more = ""): string => `resource "blixard_vm" "all" {
  count  = ${count}
  name   = "${prefix}-\${count.index}"
  driver = "process"
  memory = 16
  ${more}
}`;

async function listed(prefix: string): Promise<readonly Json[]> {
  const { vms } = await (await cluster.leader(90_000, reachable)).json(["vm", "list", "--consistent"]);
  return vms.filter(({ name }: Json) => name.startsWith(prefix));
}

/** The cluster has exactly the VMs of the state, and the next apply would replace none. */
async function expectAllInState(prefix: string): Promise<void> {
  const inState = Object.values(project.state).map(({ name, id, isTainted }) => `${name} ${id} ${isTainted}`);
  expect(inState.sort()).toEqual((await listed(prefix)).map(({ name, uuid }) => `${name} ${uuid} false`).sort());
}

beforeAll(async () => {
  if (reason !== null) return;
  cluster = await run.cluster(3, shortLeases());
  await cluster.work("--cpus", "32");
  reachable = cluster.live;
  user = new TofuUser(run.directory);
  const leader = await cluster.leader();
  await Promise.all([user.blixard("provider", "install"), user.login(leader, "prod", "admin")]);
  project = await user.project();
});

const step = story("an apply survives failures", { skip: reason !== null });

step("a failover is no drift, neither while it lasts nor afterwards", async () => {
  const [worker] = await cluster.followers();
  project.write(vmsOf("c", 1, `node = "${worker!.name}"`));
  await project.apply();
  const { id } = project.state["blixard_vm.all[0]"];
  await worker!.kill9();
  reachable = cluster.live;
  await project.expectEmptyPlan();
  const hasMoved = async (): Promise<Json> =>
    (await listed("c-")).find(({ ownerId, observed }) => ownerId !== worker!.id && observed === "running");
  const { ownerId } = await eventually(hasMoved, 240_000, "the VM runs on another worker");
  expect(await project.apply()).toContain("No changes.");
  expect(project.state["blixard_vm.all[0]"]).toMatchObject({
    id,
    node: worker!.name,
    worker: cluster.node(ownerId).name,
  });
  await cluster.revive();
  await cluster.workersAreHealthy();
  reachable = cluster.live;
  await project.do("destroy", "-auto-approve");
  // In the other steps, no VM may move.
  await cluster.any.json(["cluster", "failover", "--after", "20m", "--wait"]);
});

step("Ctrl-C leaves no VM outside the state, and the next apply creates the others", async () => {
  const [worker] = await cluster.followers();
  project.write(vmsOf("a", 6, `node = "${worker!.name}"`));
  // No VM comes to run, so the apply is sure to be waiting.
  worker!.pause();
  reachable = cluster.live.filter((node) => node !== worker);
  const { child, ended } = project.start("apply", "-auto-approve", "-parallelism=4");
  await eventually(async () => (await listed("a-")).length === 4, 120_000, "four VMs are created");
  process.kill(-child.pid!, "SIGINT");
  expect((await ended).text).toContain("was created, and may not run yet");
  await expectAllInState("a-");
  await cluster.revive();
  reachable = cluster.live;
  await cluster.workersAreHealthy();
  expect(await project.apply()).toContain("2 added, 0 changed, 0 destroyed");
  await expectAllInState("a-");
  await project.do("destroy", "-auto-approve");
});

step("a leader that dies before its answer leaves no VM outside the state, and none twice", async () => {
  const leader = await cluster.leader();
  reachable = await cluster.followers();
  const isCreated = async (): Promise<boolean> =>
    (await reachable[0]!.ask((client) => client.vm.list({ read: { consistent: true } }))).vms.length > 0;
  const proxy = await loseAnswer(leader.address, isCreated, () => leader.kill9());
  await user.login(leader, "proxied", "admin", proxy);
  project.connect('context = "proxied"');
  project.write(vmsOf("b", 8, `node = "${reachable[0]!.name}"`));
  expect(await project.apply("-parallelism=4")).toContain("8 added, 0 changed, 0 destroyed");
  expect(leader.isUp).toBe(false);
  expect((await listed("b-")).map(({ observed }) => observed)).toEqual(Array(8).fill("running"));
  await expectAllInState("b-");
});
