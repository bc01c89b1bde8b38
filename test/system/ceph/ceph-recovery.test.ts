/** A restored cluster beside the living one, with the same Ceph (row D7). `ceph-disks.ts` explains pictures. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";

import { poolCaps } from "../../../src/drivers/ceph/ceph-rights.ts";
import { CephDisks, draw, patientWords, until } from "../support/ceph-disks.ts";
import { OpenedImage } from "../support/ceph-vm.ts";
import { missingForCeph } from "../support/ceph.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { guestsIn } from "../support/evidence.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { WrittenVm } from "../support/written-vm.ts";

const run = useRun();
const step = story("a trial of a recovery", { skip: (missingForQemu() ?? missingForCeph()) !== null });
const backup = join(run.directory, "cluster.backup");
const yearMs = 365 * 86_400_000;
let living: CephDisks;
let trial: Cluster;
let db: WrittenVm;
let writers: readonly string[];
afterAll(() => living?.ceph.end());

const give = (line: string) => trial.any.json(patientWords(line));

const statusOf = async (cluster: Cluster, name: string) => (await cluster.any.cli(["vm", "status", name])).stdout;

const untilSays = (cluster: Cluster, name: string, text: string) =>
  until(`the status of ${name} says ${text}`, async () => expect(await statusOf(cluster, name)).toContain(text));

const untilRuns = (cluster: Cluster, name: string) =>
  until(`${name} runs`, async () => expect((await cluster.vm(name)).observed).toBe("running"));

const addressesOf = async (cluster: Cluster, name: string) =>
  new OpenedImage(living.ceph, (await cluster.vmWithPid(name)).pid).watchers();

async function expectFenced(addresses: readonly string[]): Promise<void> {
  const blocklist = await living.ceph.blocklist();
  expect(addresses.length).toBeGreaterThan(0);
  for (const address of addresses) expect(Number(blocklist.get(address))).toBeGreaterThan(Date.now() + 9 * yearMs);
}

async function stateOfCeph(name = "db") {
  const { ceph } = living;
  const image = await living.imageOf(name);
  return {
    images: await living.images(),
    blocklist: await ceph.blocklist(),
    ofPool: await ceph.admin("rados", "-p", ceph.pool, "ls"),
    notes: await ceph.admin("rbd", "image-meta", "list", image),
    snapshots: await ceph.admin("rbd", "snap", "ls", image),
  };
}

/** A trial undoes its changes, so only the log of the monitor shows them. */
async function expectSettingsWithoutTrial(cluster: Cluster): Promise<void> {
  const log = join(living.ceph.directory, "cluster.log");
  const trials = () => new Set(readFileSync(log, "utf8").match(/blixard-trial-\d+-\w+/g));
  const before = trials();
  expect(before.size).toBe(1);
  const { stderr } = succeeded(await cluster.any.cli(["pool", "add", "big", ...living.ceph.flags]));
  expect(trials()).toEqual(before);
  expect(stderr).toMatch(/no disk was tried.*blixard pool confirm big/s);
}

step("after the backup, two VMs get new writers, two get other disks, and a new VM is created", async () => {
  living = await CephDisks.start(run, 1, { flags: shortLeases().flags });
  db = await living.create("db", "La...");
  await living.give("snapshot create db one");
  await living.give("vm clone db spare");
  await living.give("vm clone db idle");
  const two = await living.create("two", "Lr..", "--storage big --node n1 --volume data=2");
  await draw(two, "d", 4);
  await living.give("vm stop two --force --wait");
  await living.give("vm clone two old");
  await living.give(`cluster backup ${backup}`);
  for (const name of ["two", "old"]) await living.give(`vm resize ${name} --volume root --disk 5`);
  await living.give("volume create two logs --size 2");
  await Promise.all(["two", "old"].map((name) => living.give(`vm start ${name} --wait`)));
  await draw(two, "l", 11);
  await Promise.all(["two", "old"].map((name) => living.give(`vm stop ${name} --force --wait`)));
  // As an image of 0.4.0, it has no layout.
  const old = await living.imageOf("old");
  for (const [key] of (await living.ceph.admin("rbd", "image-meta", "list", old)).matchAll(/blixard\.layout\S+/g))
    await living.ceph.admin("rbd", "image-meta", "remove", old, key);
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
  const place = ["--data-dir", node.dataDir, "--id", "r1", "--address", node.address];
  const restored = succeeded(await run.cli(["cluster", "restore", backup, ...place]));
  expect(restored.stderr).toContain("the Ceph key of pool big");
  node.launchOptions = living.cluster.any.launchOptions;
  await node.start();
  await trial.leader();
  await trial.work("--cpus", "8", "--memory", "512");
  // A backup in clear has no key.
  const warnings = async () => (await node.json(["cluster", "health", "--members"])).warnings.join();
  expect(await warnings()).toContain("lacks the Ceph key of pool big");
  const confirmed = await node.cli(["pool", "confirm", "big"]);
  expect([confirmed.status === 0, confirmed.stderr]).toEqual([false, expect.stringContaining("lacks its key")]);
  expect([await stateOfCeph(), guestsIn(node.dataDir)]).toEqual([before, []]);
  await expectSettingsWithoutTrial(trial);
  expect(await warnings()).not.toContain("lacks the Ceph key");
  for (const name of ["db", "idle", "spare", "two", "old"])
    await until(`${name} is on r1`, async () => expect((await trial.vm(name)).ownerName).toBe("r1"));
  await give("vm delete spare --yes");
  for (const line of [
    "snapshot create db two",
    "snapshot delete db one --yes",
    "snapshot create idle two",
    "vm clone idle twin",
    "vm resize old --volume data --disk 7",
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

step("after `pool confirm`, it fences the writers that only the images name, and waits for a short entry", async () => {
  const { ceph } = living;
  writers = await addressesOf(living.cluster, "db");
  const idle = await addressesOf(living.cluster, "idle");
  const kept = (await Promise.all(["db", "idle", "newer", "two", "old"].map((name) => living.imageOf(name)))).sort();
  const image = await living.imageOf("db");
  const [{ id, locker }] = JSON.parse(await ceph.admin("rbd", "lock", "ls", "--format", "json", image));
  await ceph.admin("rbd", "lock", "rm", image, id, locker);
  await give("pool confirm big");
  await untilSays(trial, "db", "Ceph does not extend an entry");
  expect(guestsIn(trial.any.dataDir)).toEqual([]);
  await until("also the writer of the VM that counts as stopped is fenced", () => expectFenced(idle));
  await until("only spare is deleted", async () => expect(await living.images()).toEqual(kept));
  expect(await living.inCeph("newer")).toBe("La...");
});

step("with the right to remove the entry, it renews it, and has all flushed writes", async () => {
  const [mon = "", monitor, ...others] = poolCaps(living.ceph.pool);
  const caps = [mon, `${monitor}, allow command "osd blocklist" with blocklistop=rm`, ...others];
  await living.ceph.admin("ceph", "auth", "caps", `client.${living.ceph.user}`, ...caps);
  await untilRuns(trial, "db");
  await expectFenced(writers);
  // QEMU prints the error of this write elsewhere, or is ended before.
  await draw(db, "    d").catch(() => undefined);
  expect(await living.inCeph("db")).toBe("Labc.");
});

step("a VM gets the disks that its image has, and keeps them when one grows", async () => {
  await untilSays(trial, "two", "logs");
  await give("vm resize two --volume root --disk 6");
  await give("vm start two --wait");
  expect(await living.inCeph("two")).toBe("....d......l.Lr....");
  await give("vm stop two --force --wait");
});

step("an image of 0.4.0 that does not fit the log is not touched, and its VM says why", async () => {
  const before = (await stateOfCeph("old")).notes;
  await give("vm start old");
  await untilSays(trial, "old", "has 11 MiB, which does not fit the layout of 6 MiB");
  for (const line of ["vm resize old --volume data --disk 7", "snapshot create old one", "vm clone old twin"])
    expect((await trial.any.cli(line.split(" "))).status, line).not.toBe(0);
  expect([await living.inCeph("old"), (await stateOfCeph("old")).notes]).toEqual(["....d.Lr...", before]);
});

step("the former machine boots again, changes nothing, and says why", async () => {
  const node = living.cluster.any;
  const before = await stateOfCeph();
  await node.stop();
  await endProcessesIn(node.dataDir);
  await node.start();
  await until("db is to start", () => living.give("vm start db"));
  await untilSays(living.cluster, "db", "has confirmed pool big last");
  for (const line of ["snapshot create newer one", "snapshot delete db one --yes"])
    expect((await living.attempt(line)).stderr, line).toContain("has confirmed pool big last");
  await expectSettingsWithoutTrial(living.cluster);
  expect(guestsIn(node.dataDir)).toEqual([]);
  const { blocklist, ...after } = await stateOfCeph();
  expect({ ...after, blocklist: before.blocklist }).toEqual(before);
  expect([...blocklist.keys()].filter((address) => !before.blocklist.has(address))).toEqual([]);
});

step("`pool confirm` there takes the pool back, with the disks as they are by now", async () => {
  const restored = await addressesOf(trial, "db");
  await living.give("pool confirm big");
  await until("the guest of the restored cluster is fenced", () => expectFenced(restored));
  await untilRuns(living.cluster, "db");
  await living.give("vm start two --wait");
  expect(await living.inCeph("two")).toBe("....d......l.Lr....");
  expect((await living.attempt("events")).stdout).toContain("root (6 MiB)");
  await give("vm start two");
  await untilSays(trial, "two", "has confirmed pool big last");
});
