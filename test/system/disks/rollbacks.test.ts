/** A rollback or a restore that succeeds has happened, and a protected VM cannot be deleted (rows D2 and D6). */

import { readFileSync, rmSync, truncateSync } from "node:fs";
import { dirname, join } from "node:path";
import { beforeAll, beforeEach, describe, expect, test } from "vitest";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import {
  createMarkedVm,
  damages,
  diskOf,
  importMarkedImage,
  isGood,
  mib,
  waits,
  writeAt,
} from "../support/marked-disk.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
const give = (line: string, ...more: string[]) => cluster.any.cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.any.json([...line.split(" "), ...more]);

/** Returns the file of a VM, and where it has each disk. */
async function placesOf(name: string) {
  const { ownerName, uuid, disks } = await cluster.vm(name);
  const offsets = new Map<string, number>(
    disks.map((disk: { name: string; offsetMib: number }) => [disk.name, disk.offsetMib * mib]),
  );
  return { path: diskOf(cluster.node(ownerName), uuid), offsets };
}

async function write(disk: string, text: string): Promise<void> {
  const { path, offsets } = await placesOf("db");
  writeAt(path, offsets.get(disk)!, text);
}

/** Returns the first word on each disk but the first. */
async function contents(name = "db"): Promise<Record<string, string>> {
  const { path, offsets } = await placesOf(name);
  const file = readFileSync(path);
  const words = [...offsets].map(([disk, at]) => [disk, file.toString("latin1", at, at + 8).replaceAll("\0", "")]);
  return Object.fromEntries(words.slice(1));
}

async function deleteDisk(disk: string): Promise<void> {
  await must(`volume detach db ${disk}`);
  await must(`volume delete db ${disk} --yes`);
}

async function startAndKill(): Promise<void> {
  await must("vm start db", ...waits);
  await must("vm kill db", ...waits);
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a stopped VM", () => {
  beforeAll(async () => {
    cluster = await run.cluster(2, steadyVms);
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    await importMarkedImage(cluster, run.directory);
  });
  beforeEach(() => cluster.reset());

  test("gets its deleted disks back from a snapshot of another worker, and keeps its newer ones", async () => {
    await createMarkedVm(cluster, "db", "--volume", "books=2", "--volume", "logs=1");
    await must("vm kill db", ...waits);
    await write("books", "ledger");
    await write("logs", "monday");
    await must("snapshot create db safe");
    for (const disk of ["books", "logs"]) await deleteDisk(disk);
    for (const disk of ["cache", "logs"]) await must(`volume create db ${disk} --size 1`);
    await startAndKill();
    await write("cache", "warm");
    await write("logs", "friday");
    // Its content moves only at the next start.
    expect(succeeded(await give("vm resize db --volume cache --disk 3")).stdout).toBe(
      "disk cache of VM db has 3 MiB\n",
    );
    await must("vm migrate db --to n2", ...waits);

    const { stderr } = succeeded(await give("snapshot restore db safe --yes"));
    expect(stderr).toMatch(/disk books was deleted .* comes back.*disk cache is newer .* keeps its content/s);
    expect(stderr).toMatch(/disk logs was deleted .* comes back as logs-restored.*disk logs is newer/s);
    await startAndKill();
    const restored = { books: "ledger", cache: "warm", logs: "friday", "logs-restored": "monday" };
    expect(await contents()).toEqual(restored);
    // A disk that has come back is the disk of the snapshot.
    for (const disk of ["books", "logs-restored"]) await write(disk, "spoiled");
    expect(succeeded(await give("snapshot restore db safe --yes")).stderr).not.toContain("comes back");
    expect(await contents()).toEqual(restored);
    await must("vm clone db old --snapshot safe");
    expect(await contents("old")).toEqual({ books: "ledger", logs: "monday" });
  });

  test("refuses a truncated snapshot, and takes one of an earlier release as it is", async () => {
    const uuid = await createMarkedVm(cluster, "db");
    const path = diskOf(cluster.node("n1"), uuid);
    await must("vm kill db", ...waits);
    for (const name of ["cut", "former"]) await must(`snapshot create db ${name}`);
    truncateSync(join(dirname(path), "snapshots/cut.raw"), mib);
    rmSync(join(dirname(path), "snapshots/former.json"));
    await must("vm resize db --disk 12");
    await startAndKill();
    damages.changed(path);
    for (const line of ["snapshot restore db cut --yes", "vm clone db other --snapshot cut"])
      expectRefusal(await give(line), 1, "DISK_FAILED", /snapshot cut is truncated/);
    await must("snapshot restore db former --yes");
    await startAndKill();
    expect([isGood(path), readFileSync(path).length]).toEqual([true, 12 * mib]);
  });

  test("has the restored content if the command has succeeded, whenever a move to its copy begins", async () => {
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2");
    const backup = join(run.directory, "db.vmbackup");
    const read = (path: string) => readFileSync(path)[2 * mib];
    await must("vm kill db", ...waits);
    await must("snapshot create db safe");
    await must("vm backup db", backup);
    for (const restore of ["snapshot restore db safe --yes", `vm restore ${backup} --in-place --yes`]) {
      await eventually(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", 180_000, "it is in sync");
      const { secondCopy } = await cluster.vm("db");
      for (const node of cluster.nodes) writeAt(diskOf(node, uuid), 2 * mib, "x");
      const [restored] = await Promise.all([give(restore), give(`vm migrate db --to ${secondCopy.worker}`, ...waits)]);
      const { ownerName } = await cluster.vm("db");
      expect(read(diskOf(cluster.node(ownerName), uuid)) === 0, restored.stderr).toBe(restored.status === 0);
    }
  });

  test("cannot be deleted while it is protected, nor can its disks; its clone can", async () => {
    await createMarkedVm(cluster, "db", "--volume", "books=1", "--protect");
    await must("vm kill db", ...waits);
    await must("volume detach db books");
    await must("vm clone db other");
    for (const line of ["vm delete db", "vm delete other db", "volume delete db books"])
      expectRefusal(await give(line, "--yes"), 6, "WRONG_STATE", /VM db is protected[^]* --unset protect/);
    await must("vm delete other --yes");
    await must("vm set db --unset protect");
    await must("vm delete db --yes");
  });
});
