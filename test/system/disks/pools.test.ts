/** A VM in a pool, with its replica, snapshots, backups, clones, moves and a failover (row D7). */

import { existsSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { memoryDirectory } from "../support/memory-disk.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import { dataFilesIn, filesIn, poolPath } from "../support/pool-files.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { importLoader, mib, waitMs, withTestMonitor, WrittenVm } from "../support/written-vm.ts";

const run = useRunWithClusterPerTest();
const byteIn = (directory: string, file = "disk.raw"): number | undefined =>
  readFileSync(join(directory, file))[2 * mib];

describe.skipIf(missingForQemu("qemu-nbd") !== null)("three workers, whose pools are on another file system", () => {
  test("every feature keeps the disks of a VM in its pool", { timeout: 4 * waitMs }, async () => {
    const cluster = await run.cluster(3, { ...withTestMonitor(run.directory), flags: shortLeases().flags });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    const [n1, n2, n3] = cluster.nodes as [TestNode, TestNode, TestNode];
    const give = (line: string) => n3.json(line.split(" "));
    const fast = poolPath(memoryDirectory("blixard-pools-"), "nvme");
    const slow = poolPath(run.directory, "hdd");
    const added = succeeded(await n1.cli(["pool", "add", "fast", fast]));
    expect(added.stderr).toMatch(/XFS and Btrfs/);
    await importLoader(n1, run.directory);

    // The replica needs the pool, too.
    const flags = ["--node", "n1", "--storage", "fast", "--replicas", "2", "--stop-timeout", "1s"];
    const create = ["vm", "create", "db", "--image", "loader", "--memory", "32", ...flags];
    expectRefusal(await n1.cli(create), 6, "NO_CAPACITY", /n2 has no pool fast/);
    await give(`pool add fast ${fast} --node n2 --size 512`);
    for (const { name } of cluster.nodes) await give(`pool add slow ${slow} --node ${name} --size 512`);
    const db = await WrittenVm.create(cluster, "db", 4, ...flags);
    const inFast = (node: TestNode, uuid = db.uuid): string => filesIn(fast, node, uuid);
    const inSlow = (node: TestNode, uuid = db.uuid): string => filesIn(slow, node, uuid);
    const write = (byte: number) => db.io([`write -P ${byte} ${2 * mib} 512`, "flush"]);
    const copyInSync = () =>
      eventually(async () => (await cluster.vm("db", n3)).secondCopy.state === "in-sync", waitMs, "a copy in sync");
    await write(1);
    expect([n1, n2].map((node) => byteIn(inFast(node)))).toEqual([1, 1]);
    expect(dataFilesIn(inFast(n1))).toEqual(["disk.raw"]);
    expect(readdirSync(await db.directory())).toEqual(expect.arrayContaining(["lease", "guard", "identity.json"]));
    expect((await give("pool list --consistent --filter worker=n2")).pools).toMatchObject([
      { name: "default", unassignedMib: 1024 },
      { name: "fast", unassignedMib: 508 },
      { name: "slow", unassignedMib: 512 },
    ]);
    expectRefusal(await n3.cli("pool remove fast --node n2".split(" ")), 6, "WRONG_STATE", /copies of db/);

    const backup = join(run.directory, "db.vmbackup");
    await give("snapshot create db one");
    await give(`vm backup db ${backup}`);
    await give("vm set db --disk 8");
    const twin = (await give("vm clone db twin --node n1")).vm;
    const restored = (await give(`vm restore ${backup} --name restored --node n2 --storage slow`)).vm;
    const copies = [byteIn(inFast(n1), "snapshots/one.raw"), byteIn(inFast(n1, twin.uuid))];
    expect([...copies, byteIn(inSlow(n2, restored.uuid))]).toEqual([1, 1, 1]);
    await give("vm delete twin restored --yes --wait");

    await write(2);
    await give("vm stop db --force --wait");
    await give(`vm restore ${backup} --in-place --yes`);
    expect(byteIn(inFast(n1))).toBe(1);
    await give("snapshot restore db one --yes");
    await give("vm start db --wait");
    await copyInSync();

    // The disks, the snapshots and the replica move to another pool.
    await write(3);
    const { snapshots } = await give("snapshot list db");
    expect((await give("vm migrate db --storage slow --wait")).vm).toMatchObject({ ownerName: "n1", storage: "slow" });
    await copyInSync();
    expect([n1, n2].map((node) => byteIn(inSlow(node)))).toEqual([3, 3]);
    expect([n1, n2].filter((node) => existsSync(inFast(node)))).toEqual([]);
    const identities = (all: readonly { snapshot: string; created: string }[]) =>
      all.map(({ snapshot, created }) => `${snapshot} ${created}`);
    expect(identities((await give("snapshot list db")).snapshots)).toEqual(identities(snapshots));

    // While the pool of one worker is away, the VM runs on the other one.
    const away = (node: TestNode): (() => void) => {
      const path = dirname(inSlow(node));
      renameSync(path, `${path}.away`);
      return () => renameSync(`${path}.away`, path);
    };
    const mountOnN2 = away(n2);
    await eventually(async () => (await cluster.vm("db", n3)).secondCopy.state === "behind", waitMs, "an exclusion");
    mountOnN2();
    await copyInSync();
    await give("vm stop db --wait");
    const mountOnN1 = away(n1);
    await give("vm start db");
    expect((await give("vm migrate db --wait")).vm).toMatchObject({ ownerName: "n2", observed: "running" });
    mountOnN1();
    await copyInSync();
    expect((await cluster.vm("db", n3)).damages).toBeUndefined();

    // Live to the replica, and back by a failover.
    for (const to of ["n1", "n2"]) await copyInSync().then(() => give(`vm migrate db --live --to ${to} --wait`));
    await write(4);
    await copyInSync();
    await n2.kill9();
    for (const { pid } of processesIn(n2.dataDir)) killIfThere(pid, "SIGKILL");
    const hasFailedOver = async (): Promise<boolean> => {
      const { ownerName, observed } = await cluster.vm("db", n3);
      return ownerName === "n1" && observed === "running";
    };
    await eventually(hasFailedOver, waitMs, "db runs on n1");
    expect(byteIn(inSlow(n1))).toBe(4);
    await n2.start();
    await give("vm set db --replicas 1");
    await cluster.workersAreHealthy();

    // Live to another worker and another pool, which its present worker lacks.
    const tiny = poolPath(run.directory, "ssd");
    await give(`pool add tiny ${tiny} --node n3`);
    await write(5);
    expect((await give("vm migrate db --live --storage tiny --wait")).vm).toMatchObject({ ownerName: "n3" });
    expect(byteIn(filesIn(tiny, n3, db.uuid))).toBe(5);
    await write(6);
    await give("vm migrate db --to n1 --storage default --wait");
    expect(byteIn(await db.directory())).toBe(6);

    await give("vm delete db --yes --wait");
    const areEmpty = async (): Promise<boolean> => (await give("volume list --consistent")).volumes.length === 0;
    await eventually(areEmpty, waitMs, "all copies are deleted");
    for (const { name, worker } of (await give("pool list")).pools)
      if (name !== "default") await give(`pool remove ${name} --node ${worker}`);
    expect([fast, slow, tiny].flatMap((path) => readdirSync(path))).toEqual([]);
  });
});
