/** Commands while a machine is dead: they keep the quorum and the newest data (rows M6, D2, D4). */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type Cluster, shortLeases, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRunWithClusterPerTest();
const waitMs = 120_000;

async function votersOf(node: TestNode): Promise<string> {
  const { members } = await node.groupStatus();
  return members.flatMap(({ name, role }) => (role === "voter" ? [name] : [])).join(" ");
}

test("changes of the members leave a quorum of the machines that answer", async () => {
  const cluster = await run.cluster(5, steadyLeader);
  const [n1, n2, n3, n4, n5] = cluster.nodes as [TestNode, TestNode, TestNode, TestNode, TestNode];
  await n5.json(["worker", "register"]);
  await n1.json(["cluster", "transfer", "n1"]);
  await Promise.all([n2.kill9(), n3.kill9()]);
  const refused = await n4.cli(["cluster", "remove", "n5", "--timeout", "15s"]);
  expectRefusal(refused, 6, "WRONG_STATE", /2 of 4 voters answer.* from n2, n3[^]*Nothing was changed/);
  expect((await n1.json(["worker", "list", "--consistent"])).workers).toMatchObject([{ name: "n5" }]);

  await n4.json(["cluster", "voters", "3"]);
  await eventually(async () => (await votersOf(n4)) === "n1 n4 n5", waitMs, "the dead voters are learners");
  expectRefusal(await n4.cli(["cluster", "promote", "n2", "--timeout", "10s"]), 6, "WRONG_STATE", /n2 cannot become/);
  expect(await n4.json(["cluster", "voters"])).toMatchObject({ wanted: 3 });
  await n4.json(["cluster", "remove", "n3", "--timeout", "2m"]);
  await n5.json(["kv", "put", "/after", "yes"]);
});

/** The disk of `db` has been on n1, n2 and n3, and has the name of each. Then n3 dies. */
async function leaveCopies(cluster: Cluster): Promise<string> {
  const [n1, , n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  await cluster.work();
  const create = "vm create db --driver process --disk 1 --failover lease --node n1 --wait";
  const { vm } = await n1.json(create.split(" "));
  for (const { name } of cluster.nodes) {
    await n1.json(["vm", "migrate", "db", "--to", name, "--wait"]);
    const write = `printf ${name} | dd of=disk.raw conv=notrunc 2>/dev/null; sync`;
    succeeded(await n1.cli(["vm", "exec", "db", "--timeout", "2m", "--", "sh", "-c", write]));
  }
  await n3.kill9();
  await eventually(async () => (await cluster.vm("db")).observed === "waiting", waitMs, "the VM waits");
  return vm.uuid;
}

const contentOf = (node: TestNode, uuid: string, file = "disk.raw"): string =>
  readFileSync(join(node.dataDir, "vms", uuid, file), "latin1").slice(0, 2);

test("the worker of the newest copy stays, and the VM starts there", async () => {
  const cluster = await run.cluster(3, shortLeases());
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  const uuid = await leaveCopies(cluster);
  for (const command of ["drain", "remove"])
    expectRefusal(await n1.cli(["worker", command, "n2"]), 6, "WRONG_STATE", /n2 has the newest data of VM db/);
  expect((await cluster.vm("db")).advice).toMatch(/from the older copy on n2/);
  const started = succeeded(await n1.cli(["vm", "start", "db", "--accept-data-loss", "--wait"]));
  expect(started.stderr).toContain("VM db starts from the copy on n2; its disk on n3 is kept");
  expect([(await cluster.vm("db")).ownerId, contentOf(n2, uuid)]).toEqual([n2.id, "n2"]);
});

test("a newer copy that the operator passes over is not overwritten", async () => {
  const cluster = await run.cluster(3, shortLeases());
  const [n1, n2] = cluster.nodes as [TestNode, TestNode];
  const uuid = await leaveCopies(cluster);
  await n1.json(["vm", "start", "db", "--accept-data-loss", "--from", "n1", "--wait"]);
  expectRefusal(await n1.cli(["vm", "migrate", "db", "--to", "n2"]), 6, "WRONG_STATE", /may have data of its own/);
  expect([contentOf(n1, uuid), contentOf(n2, uuid)]).toEqual(["n1", "n2"]);
});
