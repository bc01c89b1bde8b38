/** A restored cluster beside the living one, with the same Ceph (row D7). `ceph-disks.ts` explains pictures. */

import { join } from "node:path";
import { afterAll, expect } from "vitest";

import { CephDisks, draw, until } from "./ceph-disks.ts";
import { OpenedImage } from "./ceph-vm.ts";
import { missingForCeph } from "./ceph.ts";
import { type Cluster, shortLeases } from "./cluster.ts";
import { guestsIn } from "./evidence.ts";
import { succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import { story } from "./story.ts";
import type { WrittenVm } from "./written-vm.ts";

const run = useRun();
const step = story("a trial of a recovery", { skip: (missingForQemu() ?? missingForCeph()) !== null });
const backup = join(run.directory, "cluster.backup");
const yearMs = 365 * 86_400_000;
let living: CephDisks;
let trial: Cluster;
let db: WrittenVm;
afterAll(() => living?.ceph.end());

const give = (line: string) => trial.any.json(line.split(" "));

async function stateOfCeph() {
  const { ceph } = living;
  const image = await living.imageOf("db");
  return {
    images: await living.images(),
    blocklist: await ceph.blocklist(),
    notes: await ceph.admin("rbd", "image-meta", "list", image),
    snapshots: await ceph.admin("rbd", "snap", "ls", image),
  };
}

step("after the backup, two VMs get new writers, and a new VM is created", async () => {
  living = await CephDisks.start(run, 1, { flags: shortLeases().flags });
  db = await living.create("db", "La...");
  await living.give("snapshot create db one");
  await living.give("vm clone db spare");
  await living.give("vm clone db idle");
  await living.give(`cluster backup ${backup}`);
  await living.give("vm clone db newer");
  await living.holdsAreGone("db");
  await living.give("vm restart db --force --wait");
  await living.give("vm start idle --wait");
  await draw(db, "  b");
});

step("the restored cluster changes nothing in Ceph, whatever it is asked", async () => {
  const before = await stateOfCeph();
  trial = await run.cluster(0);
  const node = await trial.make("r1");
  succeeded(
    await run.cli(["cluster", "restore", backup, "--data-dir", node.dataDir, "--id", "r1", "--address", node.address]),
  );
  node.launchOptions = living.cluster.any.launchOptions;
  await node.start();
  await trial.leader();
  await trial.work("--cpus", "8", "--memory", "512");
  for (const name of ["db", "idle", "spare"])
    await until(`${name} is on r1`, async () => expect((await trial.vm(name)).ownerName).toBe("r1"));
  await give("vm delete spare --yes");
  for (const line of [
    "snapshot create db two",
    "snapshot delete db one --yes",
    "snapshot create idle two",
    "vm clone idle twin",
    "vm clone db twin --snapshot one",
    `vm backup db ${backup}.vm`,
  ]) {
    const { status, stderr } = await node.cli(line.split(" "));
    expect(stderr, line).toContain("blixard pool confirm big");
    expect(status, line).not.toBe(0);
  }
  expect((await node.cli(["vm", "status", "db"])).stdout).toContain("blixard pool confirm big");
  await draw(db, "   c");
  expect(await stateOfCeph()).toEqual(before);
  expect(guestsIn(node.dataDir)).toEqual([]);
});

step("after `pool confirm`, it fences the writers that only the images name, and has all flushed writes", async () => {
  const writersOf = async (name: string) =>
    new OpenedImage(living.ceph, (await living.cluster.vmWithPid(name)).pid).watchers();
  const writers = [...(await writersOf("db")), ...(await writersOf("idle"))];
  expect(writers.length).toBeGreaterThanOrEqual(2);
  const kept = (await Promise.all(["db", "idle", "newer"].map((name) => living.imageOf(name)))).sort();
  await give("pool confirm big");
  await until("db runs", async () =>
    expect(await trial.vm("db")).toMatchObject({ ownerName: "r1", observed: "running" }),
  );
  await until("also the writer of the VM that counts as stopped is fenced", async () => {
    const blocklist = await living.ceph.blocklist();
    for (const address of writers) expect(Number(blocklist.get(address))).toBeGreaterThan(Date.now() + 9 * yearMs);
  });
  // QEMU prints the error of this write elsewhere.
  await draw(db, "    d");
  expect(await living.inCeph("db")).toBe("Labc.");
  await until("only spare is deleted", async () => expect(await living.images()).toEqual(kept));
  expect(await living.inCeph("newer")).toBe("La...");
});
