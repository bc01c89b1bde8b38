/** What real daemons say about the capacity for a failover (row W18), and after a create that does not fit. */

import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("the health names the VMs that could not fail over, and the dry run says why", async () => {
  const cluster = await run.cluster(2, steadyLeader);
  const [one, other] = cluster.nodes;
  for (const node of cluster.nodes) await node.json(["worker", "register", "--memory", "200"]);
  const create = (vm: string, memory: string) => ["vm", "create", vm, "--driver", "process", "--memory", memory];
  await one!.json([...create("small", "32"), "--node", one!.id]);
  await one!.json([...create("db1", "128"), "--node", one!.id]);
  await one!.json([...create("db2", "128"), "--node", other!.id]);
  const { name } = (await one!.json(["worker", "list"])).workers.find(({ nodeId }: never) => nodeId === one!.id);

  const health = succeeded(await one!.cli(["cluster", "health", "--members"]));
  expect(health.stderr).toContain(`warning: if ${name} fails, no other worker can take over VM db1; `);
  expect(health.stderr).toContain("can take over VM db2; ");

  const whatIf = ["cluster", "failover", "--what-if", name];
  const { stdout } = succeeded(await other!.cli(whatIf));
  expect(stdout).toMatch(
    /has no quorum[^]*db1 +blocked[^]*small +restart[^]*has capacity for only 72 of 128 MiB memory/,
  );
  expect(await other!.json(whatIf)).toMatchObject({
    worker: name,
    losesQuorum: true,
    moves: [
      { name: "db1", action: "blocked", to: "" },
      { name: "small", action: "restart" },
    ],
  });
  expectRefusal(await one!.cli(["cluster", "failover", "--what-if", "nobody"]), 3, "NOT_FOUND", /worker list/);
  expectRefusal(
    await one!.cli(create("db3", "128")),
    6,
    "NO_CAPACITY",
    /next +`blixard worker list` shows what is free/,
  );
});
