/** Friday to Sunday: each machine reboots, one is cut off, all lose their power, and one dies and is replaced. */

import { expect } from "vitest";
import type { Json } from "../../system/support/program.ts";
import type { SmallMachine } from "../../system/support/small-machine.ts";
import { bringCephVm, takeCephVmFrom } from "./ceph-work.ts";
import { expectKeys } from "./cluster-work.ts";
import { stretched } from "./conditions.ts";
import { expectNetwork, join, register } from "./founding.ts";
import { cephVm, guestsOf } from "./guests.ts";
import { until } from "./inspection.ts";
import { leaseKillsIn } from "./living-daemons.ts";
import type { Site } from "./site.ts";
import type { Step } from "./step.ts";
import { runSchedule, thirdWorker } from "./vm-work.ts";

const statusOf = (site: Site, vm: string): Promise<Json> => site.give(`vm status ${vm} --consistent`);
const ownerOf = async (site: Site, vm: string): Promise<SmallMachine> =>
  site.machine((await statusOf(site, vm)).ownerName);

const guestsOn = (site: Site, { name }: SmallMachine): readonly string[] =>
  guestsOf(site).flatMap(({ vm, machine }) => (machine === name ? [vm] : []));

async function reboot(site: Site, machine: SmallMachine): Promise<void> {
  await takeCephVmFrom(site, machine.name);
  site.living.remove(machine.name);
  await until("the node may stop", () => site.give("node stop --safely", machine));
  if (guestsOn(site, machine).length > 0) await endVms(site, machine);
  await site.switchOff(machine);
  await site.switchOn(machine);
  await guestsRun(site);
}

/** Until a worker has found that its guests have ended, the records say what ran before. */
function guestsRun(site: Site): Promise<void> {
  const vms = ["db", "pc", ...(site.ceph === null ? [] : [cephVm])];
  return until("all guests run", async () => expect(guestsOf(site).map(({ vm }) => vm)).toEqual(vms));
}

/** A pinned VM outlives its daemon. `pc` does not listen to a request to shut down. */
async function endVms(site: Site, machine: SmallMachine): Promise<void> {
  await site.give(`node end-vms --data-dir ${site.path(machine.name)} --force`, machine);
  expect(guestsOn(site, machine)).toEqual([]);
}

/** Of the three machines, one has the replica of `db`, one has nothing of it, and one runs it. */
const rebootCopy = async (site: Site): Promise<void> =>
  reboot(site, site.machine((await statusOf(site, "db")).secondCopy.worker));

async function rebootThird(site: Site): Promise<void> {
  const machine = site.machine(await thirdWorker(site, "db"));
  await bringPc(site, machine);
  await site.give("vm wait pc");
  await reboot(site, machine);
}

async function rebootOwner(site: Site): Promise<void> {
  const machine = await ownerOf(site, "db");
  expect(await site.give(`worker drain ${machine.name} --restart --monitor`)).toMatchObject({
    worker: { admin: "drained" },
  });
  expect(guestsOn(site, machine)).toEqual([]);
  await site.give("cluster wait --caught-up");
  await reboot(site, machine);
  await site.give(`worker undrain ${machine.name}`);
  expect(await site.give("cluster web --on")).toMatchObject({ isOn: true });
  expect(await site.give("cluster failover")).toMatchObject({ afterMs: null });
  expect(await site.give("cluster maintain --status")).toMatchObject({ state: "none" });
  expect(await site.give("cluster balance --dry-run")).toMatchObject({ moved: 0 });
}

/** Brings all VMs to the machine of `db`, so that one failure hits a pinned VM and those with a lease. */
async function gather(site: Site): Promise<void> {
  const machine = await ownerOf(site, "db");
  await bringPc(site, machine);
  await bringCephVm(site, machine.name);
}

async function bringPc(site: Site, { name }: SmallMachine): Promise<void> {
  if ((await ownerOf(site, "pc")).name === name) return;
  await site.give("vm kill pc --wait");
  await site.give(`vm migrate pc --to ${name} --wait`);
  await site.give("vm start pc");
}

/** Returns the status of `db` when the copies are in sync. On a busy machine, one may fall behind at any time. */
async function protectedDb(site: Site): Promise<Json> {
  await site.give("cluster wait --caught-up");
  return statusOf(site, "db");
}

/** Waits until the worker of the replica runs `db`. That takes long, so it repeats no command. */
async function takeOver(site: Site, { secondCopy }: Json): Promise<void> {
  const heir = site.machine(secondCopy.worker);
  await until("the replica takes over", async () => expect(guestsOn(site, heir)).toContain("db"));
}

async function cutOff(site: Site): Promise<void> {
  const db = await protectedDb(site);
  const machine = site.machine(db.ownerName);
  site.setCable(machine, "down");
  site.absent = machine;
  await takeOver(site, db);
  expect(guestsOn(site, machine)).toEqual(["pc"]);
  // This also shows that the week would notice such a kill on another machine.
  await until("the kill is logged", async () => expect(leaseKillsIn(site.living.logOf(machine.name))).not.toEqual([]));
  expect((await site.give("vm status db", machine)).observed).not.toBe("running");
  expect(await site.outcome(`cluster health --timeout ${stretched(8_000)}ms`, machine)).toMatchObject({
    json: { health: "no quorum" },
  });
}

async function reconnect(site: Site): Promise<void> {
  site.setCable(site.absent!, "up");
  site.absent = null;
  await expectNetwork(site);
}

async function cutPower(site: Site): Promise<void> {
  await Promise.all(site.members.map((machine) => site.switchOff(machine)));
  // The operator compares the directories, but need not recover from one of them.
  const directories = site.members.map(({ name }) => `--data-dir ${site.path(name)}`);
  expect(JSON.stringify(await site.give(`cluster recover ${directories.join(" ")}`))).toContain(site.directory);
  await Promise.all(site.members.map((machine) => site.switchOn(machine)));
  await site.give("cluster wait --formed 3 --leader");
  await guestsRun(site);
  await expectKeys(site);
}

async function die(site: Site): Promise<void> {
  const db = await protectedDb(site);
  site.absent = site.machine(db.ownerName);
  await site.switchOff(site.absent);
  await takeOver(site, db);
}

async function replace(site: Site): Promise<void> {
  const dead = site.absent!;
  const fresh = site.machine("n4");
  const assertion = `worker drain ${dead.name} --dead --assert burnt --confirm ${dead.name}`;
  await until("the machine counts as off", () => site.give(assertion));
  await site.switchOn(fresh);
  await join(site, fresh, " --learner");
  await register(site, fresh);
  await until("the worker has no VM", () => site.give(`worker remove ${dead.name}`));
  await site.give(`cluster replace ${dead.name} --with ${fresh.name}`);
  site.members = [...site.present, fresh];
  site.absent = null;
  await expectNetwork(site);
  await expectKeys(site);
}

async function visit(site: Site): Promise<void> {
  const voter = site.machine("n5");
  const learner = site.machine("n6");
  await Promise.all([site.switchOn(voter), site.switchOn(learner)]);
  for (const machine of [voter, learner]) await join(site, machine, " --learner");
  await site.give(`cluster remove ${learner.name} --yes`);
  await site.give("cluster voters 5");
  await site.give(`cluster promote ${voter.name}`);
  await site.give("cluster leave --yes", voter);
  await Promise.all([site.switchOff(voter), site.switchOff(learner)]);
}

async function backUpAgain(site: Site): Promise<void> {
  await runSchedule(site);
  expect(await site.give("backup test db")).toMatchObject({ vm: "db" });
  if (site.ceph !== null) expect(await site.give(`backup test ${cephVm}`)).toMatchObject({ vm: cephVm });
  await site.give("backup prune nightly --keep 1 --yes");
  await site.give("cluster backup by-hand/site.backup");
  const flags = `--data-dir ${site.path("restored")} --id r1 --address 192.0.2.9:7100`;
  expect(JSON.stringify(await site.give(`cluster restore by-hand/site.backup ${flags}`))).toContain('"pc"');
}

export const failures: readonly Step[] = [
  { name: "the machine of a replica reboots", run: rebootCopy, boots: ["pc"] },
  { name: "the machine of a pinned VM reboots", run: rebootThird, boots: ["pc"] },
  { name: "the machine of a VM is drained and reboots", run: rebootOwner, boots: ["db", "pc", cephVm] },
  { name: "all VMs come to one machine", run: gather, boots: ["pc"] },
  { name: "this machine is cut off", run: cutOff, boots: ["db", cephVm] },
  { name: "it is connected again", run: reconnect },
  { name: "the site loses its power", run: cutPower, boots: ["db", "pc", cephVm] },
  { name: "all VMs come to one machine again", run: gather, boots: ["pc"] },
  { name: "this machine dies", run: die, boots: ["db", "pc", cephVm] },
  { name: "a new machine replaces it", run: replace, boots: ["pc"], losesLines: true },
  { name: "two more machines join and leave", run: visit, losesLines: true },
  { name: "the schedule still makes backups that boot", run: backUpAgain, losesLines: true },
];
