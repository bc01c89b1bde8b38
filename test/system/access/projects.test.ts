/** Limits of projects (row W11), with real daemons. */

import { expect, test } from "vitest";
import { steadyLeader } from "../support/cluster.ts";
import { newId } from "../support/every-call.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("simultaneous requests get exactly what is left, and a lower limit stops nothing", async () => {
  const cluster = await run.cluster(3, steadyLeader);
  await cluster.work();
  const node = cluster.any;
  const project = async () => (await node.json(["project", "list", "--consistent"])).projects[0];
  await node.json(["project", "create", "web", "--cpus", "32", "--memory", "64GiB", "--vms", "50"]);
  await node.json(["task", "submit", "--project", "web", "--wait", "--", "true"]);
  await node.json(["service", "start", "sleeper", "--project", "web", "--cpus", "1", "--wait", "--", "sleep", "600"]);
  // Only the worker of the service always knows its process id.
  const owner = cluster.node((await node.json(["service", "status", "sleeper"])).ownerId);
  const sleeper = () => owner.json(["service", "status", "sleeper"]);
  const { pid } = await sleeper();
  expect(pid).toBeGreaterThan(0);
  const codes = await Promise.all(
    cluster.nodes.map((one, index) =>
      one.ask(async ({ vm }) => {
        const names = Array.from({ length: index === 0 ? 34 : 33 }, (_, at) => `vm-${index}-${at}`);
        const asked = names.map((name) =>
          vm.create({ ...newId(), name, driver: "process", project: "web" }, { timeoutMs: 60_000 }),
        );
        return (await Promise.allSettled(asked)).map((it) => (it.status === "rejected" ? it.reason.code : "created"));
      }),
    ),
  );
  expect(codes.flat().sort()).toEqual([...Array(69).fill("NO_CAPACITY"), ...Array(31).fill("created")]);
  expect(await project()).toMatchObject({ limits: { cpus: 32, diskMib: null }, used: { cpus: 32, vms: 32 } });

  expect(succeeded(await node.cli(["project", "set", "web", "--vms", "0"])).stderr).toContain("its workloads run on");
  expect(succeeded(await node.cli(["project", "list"])).stdout).toMatch(/web +32 of 0 +32 of 32 /);
  expectRefusal(
    await node.cli(["task", "submit", "--project", "web", "--cpus", "0", "--", "true"]),
    6,
    "NO_CAPACITY",
    /32 of 0/,
  );
  expect(await sleeper()).toMatchObject({ observed: "running", pid, project: "web" });
  const { vms } = await node.json(["vm", "list"]);
  await node.json(["vm", "set", vms[0].name, "--project", ""]);
  expect((await project()).used.vms).toBe(31);
  expect(succeeded(await node.cli(["events"])).stdout).toContain("at most 0 VMs");
});
