/** What a cluster of two says about itself, before and after it loses its quorum. */

import { expect, test } from "vitest";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("two voters are a warning, and without a quorum no VM is shown as running after its lease", async () => {
  const cluster = await run.cluster(2, shortLeases());
  const n1 = cluster.node("n1");
  const n2 = cluster.node("n2");
  await cluster.killOnLeaseLoss();
  await cluster.work();
  expect(succeeded(await n1.cli(["cluster", "health", "--members"])).stderr).toContain(
    "warning: the cluster has two voters",
  );

  const create = (...flags: string[]) => n1.json(["vm", "create", "--driver", "process", ...flags]);
  await create("idle", "--node", "n1", "--no-start");
  expect((await n1.json(["vm", "migrate", "idle", "--to", "n2", "--wait"])).vm.ownerName).toBe("n2");
  await create("here", "--node", "n1", "--health", "process", "--wait");
  await create("there", "--node", "n2", "--wait");

  await n2.kill9();
  const states = async (): Promise<string> =>
    (await n1.json(["vm", "list"])).vms.map(({ name, observed }: Json) => `${name} ${observed}`).join(", ");
  const expected = "here waiting, idle stopped, there unknown";
  await eventually(async () => (await states()) === expected, 90_000, expected);
  const shown = { observed: "waiting", health: "unknown", waiting: expect.stringContaining("its process has ended") };
  expect(await n1.json(["vm", "status", "here"])).toMatchObject(shown);
  expect((await n1.json(["vm", "inspect", "here"])).vm).toMatchObject(shown);

  await n2.start();
  await n1.json(["vm", "wait", "here", "--timeout", "90s"]);
});
