/**
 * A VM goes on with its replica when its pool becomes read-only, and no setting prevents that failover (row D2, D7).
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { ConsoleSite } from "../support/console-cluster.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { type ManagedResource, providerFor } from "../in-process/provider-client.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import { DataDisk, filesIn, missingForMounts, poolPath } from "../support/pool-files.ts";
import { expectRefusal, type Json, type Outcome, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { importLoader, waitMs } from "../support/written-vm.ts";

const run = useRun();
const other = poolPath(run.directory, "other");
const config = { name: "db", image: "loader", memory: "32MiB", disk: "4MiB", storage: "fast", node: "n1", replicas: 2 };
let cluster: Cluster;
let n1: TestNode;
let n2: TestNode;
let n3: TestNode;
let disk: DataDisk | undefined;
let resource: ManagedResource;

const ask = (line: string): Promise<Outcome> => n3.cli([...line.split(" "), "--timeout", `${waitMs}ms`]);
const give = async (line: string): Promise<Json> => succeeded(await ask(`${line} --json`)).json;

async function poolIs(state: string): Promise<void> {
  const holds = async () => (await give("pool list --filter name=fast --filter worker=n1")).pools[0].state === state;
  await eventually(holds, waitMs, `the pool of n1 is ${state}`);
}

async function dbIs(wanted: object): Promise<void> {
  const holds = async () => (expect(await cluster.vm("db", n3)).toMatchObject(wanted), true);
  await eventually(holds, waitMs, `db is ${JSON.stringify(wanted)}`);
}

afterAll(() => disk?.unmount());

const skip = (missingForMounts() ?? missingForQemu("qemu-nbd")) !== null;
const step = story("a VM with a replica loses its pool, and then its machine", { skip });

step("two workers have a pool", async () => {
  // All refusals must come before the failover.
  const leaseMs = Math.ceil(atThisPace(15_000));
  // The failover must also allow for a clock that is 5 % slow.
  const failoverMs = Math.ceil(leaseMs / 0.95) + 9_000;
  const leases = ["--worker-lease", `${leaseMs}ms`, "--failover-after", `${failoverMs}ms`, "--kill-budget", "3s"];
  cluster = await run.cluster(3, { flags: [...(steadyLeader.flags ?? []), ...leases] });
  [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
  await give("cluster transfer n3");
  // Placement prefers n1.
  await n1.json(["worker", "register", "--memory", "8192"]);
  await n2.json(["worker", "register", "--memory", "1024"]);
  disk = new DataDisk(run.directory, "nvme", 256);
  await give(`pool add fast ${disk.path} --node n1`);
  await give(`pool add fast ${other} --node n2`);
  await importLoader(n3, run.directory);
  resource = (await providerFor(n3.address))("blixard_vm");
  await resource.apply(config);
  await dbIs({ secondCopy: { state: "in-sync" } });
  const { uuid } = (await give("vm create one --driver process --disk 4 --storage fast --node n1 --wait")).vm;
  for (const name of ["db", "one"]) await give(`vm stop ${name} --force --wait`);
  writeFileSync(join(filesIn(disk.path, n1, uuid), "disk.raw"), "precious", { flag: "r+" });
  for (const name of ["db", "one"]) await give(`snapshot create ${name} first`);
});

step("with an unmounted pool, snapshot list names the pool", async () => {
  disk?.unmount();
  await poolIs("unavailable");
  const { stderr } = succeeded(await ask("snapshot list db"));
  expect(stderr).toMatch(/worker n1 stores first, but the pool fast is not mounted/);
  expect(stderr).not.toMatch(/does not answer/);
  disk?.mount();
  await poolIs("available");
});

step("a read-only pool is unavailable, gets no new VM, and its VM starts from the replica", async () => {
  await disk?.remount("ro");
  await poolIs("unavailable");
  const { warnings } = (await ask("cluster health --members --json")).json;
  expect(warnings).toContainEqual(expect.stringMatching(/pool fast of worker n1 is read-only/));
  const created = await give("vm create new --driver process --disk 4 --storage fast --wait");
  expect(created.vm.ownerName).toBe("n2");
  await give("vm delete new --yes --wait");
  await give("vm start db --wait");
  await dbIs({ ownerName: "n2", observed: "running" });
});

step("the only disk of a VM can be saved from a read-only pool", async () => {
  for (const line of ["snapshot create one second", "snapshot delete one first --yes"])
    expectRefusal(await ask(line), 1, "POOL_UNAVAILABLE", /read-only/);
  const backup = join(run.directory, "one.vmbackup");
  await give(`vm backup one ${backup}`);
  expect(existsSync(backup)).toBe(true);
  const { uuid } = (await give("vm migrate one --to n2 --wait")).vm;
  expect(readFileSync(join(filesIn(other, n2, uuid), "disk.raw"), "latin1")).toMatch(/^precious/);
  await disk?.remount("rw");
  await poolIs("available");
  await dbIs({ secondCopy: { state: "in-sync" } });
  await give("vm delete one --yes --wait");
});

step("while the machine of the VM has just died, no client gives up its copy or its failover", async () => {
  const site = new ConsoleSite(cluster);
  await site.web("--on", "--port", "0");
  await give("user add automation --role admin");
  const { token } = await give("user token automation --api");
  await n2.kill9();
  for (const { pid } of processesIn(n2.dataDir)) killIfThere(pid, "SIGKILL");

  const kept = /n2 does not confirm that it has the disk of VM db, so the copy on n1 is kept/;
  expectRefusal(await ask("vm set db --replicas 1"), 6, "WRONG_STATE", kept);
  expectRefusal(await ask("vm set db --failover never"), 6, "WRONG_STATE", /would be pinned to n2/);
  const file = join(run.directory, "cluster.yaml");
  writeFileSync(file, "vms:\n  db:\n    image: loader\n    memory: 32MiB\n    replicas: 1\n");
  for (const flag of [" --dry-run", ""]) expectRefusal(await ask(`apply ${file}${flag}`), 6, "WRONG_STATE", kept);
  const body = { name: "db", settings: ["replicas"], values: { replicas: 1 } };
  const headers = { authorization: `Bearer ${token}` };
  expect((await site.ask("/api/v1/vm/set", { as: null, node: n3, headers, body })).text).toMatch(kept);
  await expect(resource.apply({ ...config, replicas: 1 })).rejects.toThrow(kept);

  await dbIs({ ownerName: "n1", observed: "running" });
  await give("vm set db --replicas 1");
  await give("vm stop db --force --wait");
});
