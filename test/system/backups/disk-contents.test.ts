/** What the files of a VM contain after a deletion, a rollback and a refused block clone (rows D2, D3 and D6). */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { textsAt } from "../../unit/drivers/sparse-files.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { createMarkedVm, diskOf, importMarkedImage, mib, waits, writeAt } from "../support/marked-disk.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
const give = (line: string, ...more: string[]) => cluster.any.cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.any.json([...line.split(" "), ...more]);
const until = (holds: () => Promise<boolean>, what: string) => eventually(holds, 180_000, what);
const inSync = () => until(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", "the copy is in sync");
const snapshotOf = (disk: string, name: string): string => join(dirname(disk), "snapshots", `${name}.raw`);

/** Returns the file of a new VM. */
async function fileOf(line: string): Promise<string> {
  const { vm } = await must(line);
  return diskOf(cluster.node(vm.ownerName), vm.uuid);
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("the files of a VM", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, { flags: [...(steadyVms.flags ?? []), "--scrub-every", "5s"] });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "4096GiB");
    await importMarkedImage(cluster, run.directory);
  });
  beforeEach(() => cluster.reset());

  test("lose a deleted disk, whether the VM runs or not; earlier snapshots and backups keep it", async () => {
    const volumes = ["first", "second", "kept"].flatMap((name) => ["--volume", `${name}=1`]);
    // This guest releases no disk, so they are detached before it starts. The root disk has 8 MiB.
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2", ...volumes);
    const [own, copy] = [diskOf(cluster.node("n1"), uuid), diskOf(cluster.node("n2"), uuid)];
    const texts = (path: string): readonly string[] => Object.values(textsAt(path, [8, 9, 10]));
    const backups = join(run.directory, "backups");
    mkdirSync(backups);
    await inSync();
    for (const path of [own, copy])
      for (const [at, text] of ["first", "second", "kept"].entries()) writeAt(path, (8 + at) * mib, text);
    await must("vm kill db", ...waits);
    for (const name of ["first", "second"]) await must(`volume detach db ${name}`);
    await must("snapshot create db earlier");
    const { file: earlier } = await must("vm backup db", backups);
    await must("vm start db", ...waits);
    await inSync();

    await must("volume delete db first --yes");
    expect(texts(own)).toEqual(["second", "kept"]);
    await until(async () => texts(copy).length === 2, "the linked copy loses the disk");
    expect([texts(copy), (await cluster.vm("db")).secondCopy.state]).toEqual([["second", "kept"], "in-sync"]);

    await must("vm kill db", ...waits);
    await must("volume delete db second --yes");
    await until(async () => texts(own).length === 1 && texts(copy).length === 1, "both files at rest lose the disk");
    await must("snapshot create db later");
    const { file: later } = await must("vm backup db --incremental", backups);
    const made = [
      snapshotOf(own, "later"),
      await fileOf("vm clone db twin --node n2"),
      await fileOf(`vm restore ${later} --name later`),
    ];
    for (const path of [own, copy, ...made]) expect([path, texts(path)]).toEqual([path, ["kept"]]);
    for (const path of [snapshotOf(own, "earlier"), await fileOf(`vm restore ${earlier} --name earlier`)])
      expect([path, texts(path)]).toEqual([path, ["first", "second", "kept"]]);

    await must("vm start db", ...waits);
    await inSync();
    expect((await give("cluster health --members")).stderr).not.toContain("damaged");
    expect(readdirSync(dirname(copy))).not.toContain("snapshots");
  });

  test("keep a disk that is newer than a snapshot of release 0.3.0, and the rollback says so", async () => {
    const path = diskOf(cluster.node("n1"), await createMarkedVm(cluster, "db"));
    await must("vm kill db", ...waits);
    await must("snapshot create db former");
    rmSync(join(dirname(path), "snapshots/former.json"));
    await must("volume create db ledger --size 2");
    await must("vm start db", ...waits);
    await must("vm kill db", ...waits);
    writeAt(path, 7 * mib, "undone");
    writeAt(path, 9 * mib, "precious");
    const { stderr } = succeeded(await give("snapshot restore db former --yes"));
    expect(stderr).toContain("disk ledger is newer than the snapshot, and keeps its content");
    expect(textsAt(path, [7, 9])).toEqual({ 9: "precious" });
  });

  test("of 2 TiB get their replica, a scrub, a backup and a move without a walk over the holes", async () => {
    const uuid = await createMarkedVm(cluster, "db", "--disk", "2048GiB");
    const [own, copy] = [diskOf(cluster.node("n1"), uuid), diskOf(cluster.node("n2"), uuid)];
    const far = 2_000_000;
    writeAt(own, far * mib, "far");
    await must("vm set db --replicas 2");
    await inSync();
    expect(textsAt(copy, [far])).toEqual({ [far]: "far" });
    // With "nothing", QEMU would have sent every hole.
    expect(cluster.node("n2").log).toMatch(new RegExp(`${uuid}","from":"comparison","into":"new file"`));
    const isScrubbed = async () => /^scrub +last completed 20/m.test((await give("vm status db")).stdout);
    await until(isScrubbed, "a scrub is complete");
    const { file } = await must("vm backup db", join(run.directory, "large.vmbackup"));
    await must("vm delete db --yes", ...waits);
    await must(`vm restore ${file} --name large --node n1`);
    await must("vm migrate large --to n2", ...waits);
    const moved = diskOf(cluster.node("n2"), (await cluster.vm("large")).uuid);
    expect(textsAt(moved, [far])).toEqual({ [far]: "far" });
  });

  test("get backups, snapshots and clones while the VM runs, if Btrfs refuses to clone its file", async (context) => {
    skipWithout(context, "mkfs.btrfs", "chattr");
    const [image, pool] = [join(run.directory, "pool.img"), join(run.directory, "pool")];
    mkdirSync(pool);
    writeFileSync(image, "");
    truncateSync(image, 1024 * mib);
    execFileSync("mkfs.btrfs", ["-q", image]);
    if (spawnSync("mount", ["-o", "loop", image, pool]).status !== 0)
      context.skip("this needs root, a loop device and mkfs.btrfs");
    try {
      await must(`pool add fast ${pool} --node n1`);
      const line = "vm create db --memory 128 --disk 16 --storage fast --node n1 --boot-deadline 3m";
      const { uuid } = (await must(line, ...waits)).vm;
      const write = "printf row | dd of=/dev/vda bs=1M seek=5 conv=fsync";
      succeeded(await give("vm exec db --timeout 1m -- sh -c", write));
      const inPool = (of: string): string => join(cluster.node("n1").dataDir, "vms", of, "pool/disk.raw");
      // New files inherit the attribute, and have no checksums. The disk keeps its own.
      execFileSync("find", [pool, "-type", "d", "-exec", "chattr", "+C", "{}", "+"]);
      expect(spawnSync("cp", ["--reflink=always", inPool(uuid), join(pool, "trial")]).status).toBe(1);
      await must("snapshot create db after");
      const { file } = await must("vm backup db", join(run.directory, "refused.vmbackup"));
      const made = [await must("vm clone db twin"), await must(`vm restore ${file} --name again --node n1`)];
      const snapshot = snapshotOf(inPool(uuid), "after");
      for (const path of [snapshot, ...made.map(({ vm }) => inPool(vm.uuid))])
        expect([path, textsAt(path, [5])]).toEqual([path, { 5: "row" }]);
      await cluster.reset();
      await must("pool remove fast --node n1");
    } finally {
      execFileSync("umount", ["--lazy", pool]);
    }
  });
});
