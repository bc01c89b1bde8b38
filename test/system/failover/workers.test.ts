/** What operators learn about workers: their sizes, why a drain or a live migration does not go on, and silence. */

import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { findKvmObstacle } from "../../../src/drivers/qemu/accelerator.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const reason = missingForQemu();
let cluster: Cluster;
let one: TestNode;
let other: TestNode;

beforeAll(async () => {
  const flags = [...(steadyLeader.flags ?? []), "--worker-lease", "30s", "--failover-after", "10m"];
  cluster = await run.cluster(3, { flags });
  [one, other] = (await cluster.followers()) as [TestNode, TestNode];
  for (const node of [one, other]) await node.json(["worker", "register"]);
});

test("a worker offers four CPUs for each processor, and keeps the sizes that a registration does not give", async () => {
  const register = async (...flags: string[]): Promise<Json> =>
    (await other.json(["worker", "register", "--node", one.name, ...flags])).worker;
  const first = await register();
  expect(first.cpus).toBe(4 * availableParallelism());
  expect(await register("--cpus", "3", "--disk", "0")).toMatchObject({
    cpus: 3,
    memoryMib: first.memoryMib,
    diskMib: 0,
  });
  expect(await register("--memory", "1GiB")).toMatchObject({ cpus: 3, memoryMib: 1_024, diskMib: 0 });
  expect(await register("--label", "zone=a")).toMatchObject({ cpus: 3, memoryMib: 1_024, diskMib: 0 });
  const reset = await register("--reset", "--memory", "2GiB");
  expect(reset).toMatchObject({ cpus: first.cpus, memoryMib: 2_048, labels: ["zone=a"] });
  expect(reset.diskMib).toBeGreaterThan(0);
});

test("a worker without KVM says why, and that its guests are slower", async ({ skip }) => {
  const withoutKvm = await findKvmObstacle();
  if (reason !== null || withoutKvm === null) return skip(reason ?? "this machine has KVM");
  const registered = succeeded(await other.cli(["worker", "register", "--node", one.name, "--json"]));
  expect(registered.json).toMatchObject({ withoutKvm });
  expect((await one.json(["node", "status"])).drivers).toContainEqual(expect.objectContaining({ withoutKvm }));
  for (const text of [registered.stderr, succeeded(await one.cli(["node", "status"])).stdout]) {
    expect(text).toContain(`guests are emulated and many times slower: ${withoutKvm.reason}`);
    expect(text).toContain(withoutKvm.next);
  }
});

test("a drain that cannot go on says which VM stays, and why", async () => {
  await other.json(["worker", "register", "--memory", "200"]);
  await one.json(["vm", "create", "large", "--driver", "process", "--memory", "300", "--node", one.name, "--wait"]);
  const why = /no worker has capacity for VM large: .*has capacity for only 200 of 300 MiB memory/;
  expect(succeeded(await other.cli(["worker", "drain", one.name])).stderr).toMatch(why);
  expectRefusal(await other.cli(["worker", "drain", one.name, "--monitor", "--timeout", "2s"]), 5, "TIMEOUT", why);
  expect(succeeded(await other.cli(["worker", "status", one.name])).stdout).toMatch(why);
  expect((await other.json(["worker", "status", one.name])).staying).toMatchObject([{ kind: "vm", name: "large" }]);
  await other.json(["worker", "register", "--reset"]);
  await other.json(["worker", "drain", one.name, "--monitor", "--timeout", "90s"]);
  await other.json(["worker", "undrain", one.name]);
});

test.skipIf(reason !== null)(
  `a guest gets a model that the workers have, and a live migration names a port that is taken${reason === null ? "" : `: skipped, ${reason}`}`,
  async () => {
    writeFileSync(join(run.directory, "pc.raw"), bootDisk("\r\nlogin: "));
    await one.json(["image", "import", join(run.directory, "pc.raw"), "--name", "pc", "--memory", "64"]);
    const create = async (name: string, ...flags: string[]): Promise<string> =>
      (await one.json(["vm", "create", name, "--image", "pc", "--node", one.name, "--wait", ...flags])).vm.uuid;
    // Both workers are on this machine, so the port of the guest is taken at the target.
    const port = (await freeAddress()).split(":")[1];
    const [uuid] = await Promise.all([
      create("web", "--publish", `127.0.0.1:${port}:80`),
      create("fast", "--cpu", "host"),
    ]);
    const { qemu } = await one.json(["worker", "status", one.name]);
    expect((await cluster.vm("web")).guest).toMatchObject({ version: qemu.version, model: qemu.models[0] });
    const before = guestsIn(run.directory, uuid);

    const move = (vm: string): string[] => ["vm", "migrate", vm, "--to", other.name, "--live", "--wait"];
    const why = new RegExp(`VM web stays .* worker ${other.name} .*host forwarding rule 'tcp:127.0.0.1:${port}`);
    expectRefusal(await one.cli(move("web")), 1, "DRIVER_FAILED", why);
    expect(guestsIn(run.directory, uuid)).toEqual(before);
    await one.json(move("fast"));
    expect((await cluster.vm("fast")).guest.model).toBe("host");
    await one.json(["vm", "delete", "web", "fast", "--wait"]);
  },
);

test("the VMs and tasks of a silent worker are shown as unknown, long before they fail over", async () => {
  await other.json(["vm", "create", "far", "--driver", "process", "--node", other.name, "--wait"]);
  const listed = async (): Promise<Json> => (await one.json(["vm", "list", "--filter", "name=far"])).vms[0];
  await other.json(["task", "submit", "--name", "long", "--node", other.name, "--", "sleep", "600"]);
  const tasksIn = async (state: string): Promise<number> =>
    (await one.json(["task", "list", "--state", state])).tasks.length;
  await eventually(async () => (await tasksIn("running")) === 1, 90_000, "the task runs");
  await other.kill9();
  const why = new RegExp(
    `far +unknown [^]*\\n.*\\bfar\\b.*: .*worker ${other.name} has not answered for \\d+ s; its last report was: running`,
  );
  await eventually(async () => why.test(succeeded(await one.cli(["vm", "list"])).stdout), 90_000, "the list says so");
  await eventually(async () => (await cluster.vm("far", one)).observed === "unknown", 90_000, "the status says so");
  expect(succeeded(await one.cli(["task", "list"])).stdout).toMatch(/long +unknown/);
  expect(await tasksIn("unknown")).toBe(1);
  expect(succeeded(await one.cli(["task", "status", "long"])).stdout).toMatch(/state +unknown[^]*has not answered for/);
  await other.start();
  await eventually(async () => (await listed()).observed === "running", 90_000, "the VM runs");
  await one.json(["task", "cancel", "long"]);
});
