/** A pool that is unmounted, fills up, or hangs (row D7). The pool is a real file system. */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { countingDisk } from "../support/boot-disk.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import { DataDisk, dataFilesIn, filesIn, missingForMounts } from "../support/pool-files.ts";
import { expectRefusal, type Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 90_000;
let cluster: Cluster;
let n1: TestNode;
let disk: DataDisk;

const give = (line: string): Promise<Json> => n1.json(line.split(" "));
const ask = (line: string) => n1.cli(line.split(" "));
const create = async (name: string, flags = "--storage fast"): Promise<Json> =>
  (await give(`vm create ${name} --driver process --memory 16 --disk 4 --failover lease --wait ${flags}`.trim())).vm;

function threadStates(pid: number): readonly string[] {
  const tasks = `/proc/${pid}/task`;
  return readdirSync(tasks).map((task) => /\) (\w)/.exec(readFileSync(join(tasks, task, "stat"), "utf8"))?.[1] ?? "");
}

const hungThreads = (pid: number): number => threadStates(pid).filter((state) => state === "D").length;

function leaveFree(mib: number): void {
  const { bavail, bsize } = statfsSync(disk.path);
  execFileSync("fallocate", ["--length", String(bavail * bsize - mib * 2 ** 20), join(disk.path, "filler")]);
}

async function poolIs(state: string): Promise<void> {
  const holds = async (): Promise<boolean> => (await give("pool list --filter name=fast")).pools[0].state === state;
  await eventually(holds, waitMs, `the pool is ${state}`);
}

async function vmIs(name: string, observed: string): Promise<void> {
  await eventually(async () => (await cluster.vm(name)).observed === observed, waitMs, `${name} is ${observed}`);
}

async function incidentsAre(...kinds: string[]): Promise<void> {
  const holds = async (): Promise<void> => {
    const open = (await give("notify list")).incidents.filter(({ kind }: Json) => kind.startsWith("pool-"));
    expect(open.map(({ kind }: Json) => kind)).toEqual(kinds);
  };
  await eventually(() => holds().then(() => true), waitMs, `the incidents are ${kinds}`);
}

describe.skipIf((missingForMounts() ?? missingForQemu()) !== null)("a worker with a data disk", () => {
  beforeAll(async () => {
    cluster = await run.cluster(1, { flags: shortLeases().flags });
    n1 = cluster.any;
    await cluster.work("--cpus", "32", "--memory", "2048", "--disk", "1024");
    disk = new DataDisk(run.directory, "nvme", 256);
    await give(`pool add fast ${disk.path}`);
  });
  afterEach(() => disk.thaw());
  afterAll(() => disk.unmount());

  test("an unmounted pool is not written, and nothing in it counts as lost", async () => {
    const { uuid } = await create("db");
    await create("old");
    for (const name of ["db", "old"]) await give(`vm stop ${name} --wait`);
    await give("snapshot create db one");
    const volume = join(filesIn(disk.path, n1, uuid), "disk.raw");
    writeFileSync(volume, "precious", { flag: "r+" });

    // These commands come before the daemon has noticed it.
    disk.unmount();
    await give("vm start db");
    await give("vm delete old --yes");
    await poolIs("unavailable");
    await n1.restart();
    await vmIs("db", "waiting");
    expect((await cluster.vm("db")).waiting).toMatch(/n1 cannot use its pool fast, which is not mounted/);
    expect((await ask("snapshot list db")).stderr).toMatch(/pool fast is not mounted/);
    expectRefusal(await ask("vm create new --driver process --disk 4 --storage fast"), 6, "NO_CAPACITY", /not mounted/);
    expectRefusal(await ask(`pool add fast ${disk.path}`), 1, "POOL_UNAVAILABLE", /not mounted/);
    expectRefusal(await ask("pool remove fast"), 6, "WRONG_STATE", /db, old/);
    expect((await give("cluster health --members")).warnings).toContainEqual(
      expect.stringMatching(/pool fast .* not mounted/),
    );
    expect((await give("worker status n1")).snapshotCount).toBe(1);
    expect(readdirSync(disk.path)).toEqual([]);

    disk.mount();
    await vmIs("db", "running");
    await eventually(async () => (await give("vm list")).vms.length === 1, waitMs, "old is deleted");
    await poolIs("available");
    expect((await cluster.vm("db")).damages).toBeUndefined();
    expect(readFileSync(volume, "latin1")).toMatch(/^precious/);
    await give("vm delete db --yes --wait");
    expect(readdirSync(join(volume, "../..")).sort()).toEqual(["pool.json", "probe"]);
  });

  test("after an admin has said that the pool has a new disk, its VMs can be restored and deleted", async () => {
    const backup = join(run.directory, "db.vmbackup");
    for (const name of ["db", "old"]) await create(name).then(() => give(`vm stop ${name} --wait`));
    await give(`vm backup db ${backup}`);
    disk.unmount();
    disk = new DataDisk(run.directory, "nvme", 256);
    await give("vm delete old --yes");
    expectRefusal(await ask(`pool add fast ${disk.path}`), 1, "POOL_UNAVAILABLE", /--new-disk/);
    await give(`pool add fast ${disk.path} --new-disk`);
    expect((await cluster.vm("db")).damages).toMatchObject([{ kind: "missing" }]);
    expectRefusal(await ask("vm start db --wait"), 1, "DRIVER_FAILED", /is missing/);
    await give("vm stop db --wait");
    await give(`vm restore ${backup} --in-place --yes --start --wait`);
    await give("vm delete db --yes --wait");
    await eventually(async () => (await give("vm list")).vms.length === 0, waitMs, "old is deleted");
  });

  test("a VM whose disks do not fit into its new pool starts in the old one, and says why", async () => {
    const { uuid } = await create("big", "");
    leaveFree(50);
    expectRefusal(
      await ask("vm migrate big --storage fast --wait"),
      1,
      "DRIVER_FAILED",
      /still in pool default.*not fit/,
    );
    await vmIs("big", "running");
    expect((await ask("vm status big")).stdout).toMatch(/stored in +pool default: the disks .* do not fit/);
    rmSync(join(disk.path, "filler"));
    expect((await give("vm migrate big --storage fast --wait")).vm).toMatchObject({ observed: "running" });
    expect(dataFilesIn(filesIn(disk.path, n1, uuid))).toEqual(["disk.raw"]);
    await give("vm delete big --yes --wait");
  });

  test("a pool that fills up is an incident while there is still room", async () => {
    // Nothing answers at this address. The incident is open nevertheless.
    await give(`notify add ops --webhook http://${(await cluster.make("nobody")).address}/`);
    leaveFree(12);
    await incidentsAre("pool-filling");
    expect((await give("cluster health --members")).warnings).toContainEqual(
      expect.stringMatching(/pool fast .* guests pause/),
    );
    rmSync(join(disk.path, "filler"));
    await incidentsAre();
    await give("notify remove ops");
  });

  test("a pool that hangs stalls only its own VMs, and these end with their lease", { timeout: 280_000 }, async () => {
    const image = join(run.directory, "counting.raw");
    writeFileSync(image, countingDisk());
    await give(`image import ${image} --name counting --memory 32`);
    const names = ["a", "b", "c", "d", "e", "f"];
    for (const name of names) {
      await create(name);
      await give(`vm stop ${name} --force --wait`);
      await give(`snapshot create ${name} one`);
    }
    await create("outside", "");
    await give("vm create writer --image counting --storage fast --failover lease --offline --wait");
    const outside = await cluster.vmWithPid("outside");
    const writer = await cluster.vmWithPid("writer");

    // Node.js has four threads for files by default. Each of these commands keeps one.
    disk.freeze();
    const deletions = names.map((name) => ask(`snapshot delete ${name} one --yes --timeout ${2 * waitMs}ms`));
    await eventually(() => hungThreads(n1.pid) >= names.length, waitMs, "the calls hang");
    await give("vm start a");
    await poolIs("unavailable");
    await give("kv put /during 1");
    await create("newcomer", "");
    await give("vm stop newcomer --wait");
    await give("snapshot create newcomer one");
    expect(await cluster.vm("outside")).toMatchObject({ observed: "running", pid: outside.pid });
    expect((await cluster.vm("writer")).waiting).toMatch(/pool fast, which hangs/);
    expectRefusal(await ask("snapshot create writer one"), 1, "POOL_UNAVAILABLE", /hangs/);
    disk.thaw();
    await Promise.all(deletions);
    await poolIs("available");
    await vmIs("a", "running");
    expect(await cluster.vm("writer")).toMatchObject({ observed: "running", pid: writer.pid });

    disk.freeze();
    await eventually(() => hungThreads(writer.pid) > 0, waitMs, "a write of the guest hangs");
    // A process that hangs in the kernel ends only with its pool, so nothing waits for the daemon here.
    killIfThere(n1.pid, "SIGKILL");
    const watchdogs = processesIn(n1.dataDir).filter(({ commandLine }) => commandLine.includes("--watches"));
    expect(watchdogs).not.toEqual([]);
    for (const { pid } of watchdogs) killIfThere(pid, "SIGKILL");
    const hasEnded = (): boolean => threadStates(writer.pid).every((state) => state === "D" || state === "Z");
    await eventually(hasEnded, waitMs, "the guard ends the guest");
    expect(readFileSync(join(n1.dataDir, "vms", writer.uuid, "fenced.json"), "utf8")).toContain(String(writer.pid));
    disk.thaw();
    await eventually(() => !n1.isUp, waitMs, "the daemon has ended");
  });
});
