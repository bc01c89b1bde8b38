/** Running VMs on Ceph, with real daemons (row D7): moves, failovers, and the days on which Ceph does not work. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";

import { machineObstacle } from "../../../src/drivers/confinement/confinement-support.ts";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { patientWords } from "../support/ceph-disks.ts";
import { FailingOwners } from "../support/ceph-failover.ts";
import { OpenedImage, roundsIn } from "../support/ceph-vm.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { isAlive } from "../support/own-processes.ts";
import type { Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
const waitMs = 180_000;
const slow = { timeout: 600_000 };
let cluster: Cluster;
let ceph: TestCeph;

const give = (line: string): Promise<Json> => cluster.any.json(patientWords(line));
const directoryOf = ({ ownerName, uuid }: Json): string => join(cluster.node(ownerName).dataDir, "vms", uuid);

async function create(name: string, flags = "--offline"): Promise<Json> {
  await give(`vm create ${name} --image counting --storage big --wait ${flags}`);
  return cluster.vmWithPid(name);
}

async function vmMatches(name: string, expected: object): Promise<void> {
  await eventually(async () => (expect(await cluster.vm(name)).toMatchObject(expected), true), waitMs, name);
}

async function writesOn(vm: Json): Promise<void> {
  const rounds = roundsIn(directoryOf(vm));
  await eventually(() => roundsIn(directoryOf(vm)) > rounds + 2, waitMs, `${vm.name} writes`);
}

/** A restart may take longer than a short lease. No VM of n1 fails over in the minutes after this one. */
async function restartN1(): Promise<void> {
  const node = cluster.node("n1");
  await node.json(["node", "stop", "--for-restart"]);
  await node.ended;
  await node.start();
}

describe.skipIf((missingForQemu() ?? missingForCeph()) !== null)("VMs on Ceph", () => {
  beforeAll(async () => {
    ceph = await TestCeph.start();
    cluster = await run.cluster(3, { flags: shortLeases().flags });
    await cluster.killOnLeaseLoss();
    await cluster.work("--cpus", "8", "--memory", "512");
    await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
    const file = join(run.directory, "counting.raw");
    writeFileSync(file, countingDisk());
    await give(`image import ${file} --name counting --memory 32`);
  });
  afterEach(async () => {
    await ceph.resume();
    await cluster.reset();
  });
  afterAll(() => ceph.end());

  test(
    "failovers from owners that continue later lose no flushed write, and let no old one through",
    slow,
    async () => {
      const owners = await FailingOwners.create(cluster, ceph, run.directory);
      await owners.failOver("frozen");
      await owners.failOver("unguarded");
    },
  );

  test("a guest grows, and moves live and cold without a byte of its disk", slow, async () => {
    const first = await create("db", "--node n1 --stop-timeout 1s");
    const image = new OpenedImage(ceph, first.pid);
    expect(first.unconfined === undefined).toBe((await machineObstacle()) === null);
    expect(readFileSync(join(directoryOf(first), "ceph.keyring"), "utf8")).not.toContain(ceph.key);

    await give("vm resize db --disk 3");
    await give("volume create db data --size 2");
    expect(await image.content()).toHaveLength(5 * 2 ** 20);
    await restartN1();
    await give("vm migrate db --live --to n2 --wait");
    const moved = await cluster.vmWithPid("db");
    await writesOn(moved);
    expect(moved.ownerName).toBe("n2");
    // After a boot, the count in its memory would differ from that on its disk.
    expect(countsOn(await image.content()).differences).toBe(0);

    await give("vm migrate db --to n3 --wait");
    const { rounds } = countsOn(await image.content());
    await writesOn(await cluster.vmWithPid("db"));
    expect(countsOn(await image.content()).rounds).toBeGreaterThan(rounds);
    for (const { dataDir } of cluster.nodes)
      expect(existsSync(join(dataDir, "vms", first.uuid, "disk.raw"))).toBe(false);
  });

  test("while Ceph is down, guests and starts wait, and a stop and the lease still end a VM", slow, async () => {
    const health = "--health process --health-interval 500ms --health-timeout 2s --restart always";
    const waiting = await create("waiting", `--offline --node n1 ${health}`);
    const stopped = await create("stopped", "--offline --node n1");
    const leased = await create("leased", "--offline --node n3");
    ceph.freeze();
    await vmMatches("waiting", { waiting: expect.stringMatching(/cannot use its pool big/) });

    await give("vm stop stopped --force --wait");
    expect(isAlive(stopped.pid)).toBe(false);
    await give("vm start stopped");
    // The next daemon asks QEMU about its disks. That reads the image, so QEMU answers nothing from then on.
    await restartN1();
    await give("vm create local --driver process --memory 16 --disk 1 --node n1 --wait");
    await cluster.node("n3").kill9();
    await eventually(() => !isAlive(leased.pid), waitMs, "the lease ends the guest");
    for (const name of ["stopped", "leased"])
      await vmMatches(name, { observed: "waiting", waiting: expect.stringMatching(/pool big/) });

    await ceph.resume();
    for (const name of ["waiting", "stopped", "leased"]) {
      await vmMatches(name, { observed: "running", failure: null });
      expect((await cluster.vm(name)).attempts ?? 0).toBe(0);
    }
    await vmMatches("waiting", { pid: waiting.pid });
    await writesOn(waiting);
    expect(countsOn(await new OpenedImage(ceph, waiting.pid).content()).differences).toBe(0);
  });

  test("while Ceph is full, a guest waits, and then continues", slow, async () => {
    const vm = await create("db");
    await ceph.fill();
    await vmMatches("db", { waiting: expect.stringMatching(/pool big.* full/) });
    await ceph.makeRoom();
    await writesOn(vm);
    await vmMatches("db", { observed: "running", pid: vm.pid });
    expect(countsOn(await new OpenedImage(ceph, vm.pid).content()).differences).toBe(0);
  });
});
