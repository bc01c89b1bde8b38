/** `node stop --safely`: keeps the quorum of the cluster, and explains why a node must not stop. */

import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("a leader transfers its leadership and stops, and a second node may stop only after the first is back", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  await cluster.work();
  const leader = await cluster.leader();
  const { term } = await leader.groupStatus();
  await leader.json(["vm", "create", "web", "--driver", "process", "--node", leader.name, "--wait"]);
  const stopped = succeeded(await leader.cli(["node", "stop", "--safely", "--json"]));
  expect(stopped.json).toMatchObject({ name: leader.name, stopped: true, leaseLeftMs: expect.any(Number) });
  expect(stopped.json.leaseLeftMs).toBeGreaterThan(10_000);
  expect(stopped.stderr).toMatch(/its VMs keep running for 1\d s.* these are (frozen|killed): web\./);
  expect([...stopped.json.frozen, ...stopped.json.killed]).toEqual(["web"]);
  await leader.ended;
  const next = await cluster.leader();
  // The leadership was transferred without an election timeout: the next term already has a leader.
  expect((await next.groupStatus()).term).toBe(term + 1);

  expectRefusal(
    await next.cli(["node", "stop", "--safely"]),
    6,
    "WRONG_STATE",
    new RegExp(`no quorum.*${leader.name} does not answer`),
  );
  expect(next.isUp).toBe(true);

  await leader.start();
  expect((await leader.json(["vm", "status", "web", "--consistent"])).name).toBe("web");
  await cluster.converged();
  succeeded(await next.cli(["node", "stop", "--safely"]));
  await next.ended;
  await next.start();
});
