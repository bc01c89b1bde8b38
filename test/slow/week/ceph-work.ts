/** Wednesday evening: the site gets a Ceph, and a VM in it. `failures.ts` lets that VM move and fail over. */

import { expect } from "vitest";
import { TestCeph } from "../../system/support/ceph.ts";
import { cephVm } from "./guests.ts";
import { type Inspection, until } from "./inspection.ts";
import type { Site } from "./site.ts";
import type { Step } from "./step.ts";

const ownerOfCephVm = async (site: Site): Promise<string> =>
  (await site.give(`vm status ${cephVm} --consistent`)).ownerName;

/** Moves the VM live to this worker. Does nothing in a week without Ceph. */
export async function bringCephVm(site: Site, worker: string): Promise<void> {
  if (site.ceph === null || (await ownerOfCephVm(site)) === worker) return;
  expect(await site.give(`vm migrate ${cephVm} --to ${worker} --live --wait`)).toMatchObject({
    vm: { ownerName: worker },
  });
}

/** Moves the VM live to any other worker, if it is on this one. */
export async function takeCephVmFrom(site: Site, worker: string): Promise<void> {
  if (site.ceph === null || (await ownerOfCephVm(site)) !== worker) return;
  await bringCephVm(site, site.present.find(({ name }) => name !== worker)!.name);
}

async function createInCeph(site: Site): Promise<void> {
  site.ceph = await TestCeph.start({ place: site.desk });
  await site.give(`pool add big ${site.ceph.flags.join(" ")}`);
  // A pool that needs no confirmation takes one, too.
  await site.give("pool confirm big");
  const settings = "--image linux --memory 96 --disk 4 --volume data=2 --boot-deadline 4m --stop-timeout 1m";
  await site.give(`vm create ${cephVm} --storage big ${settings} --wait`);
}

let entriesInSnapshot = 0;
let entriesInBackup = 0;

async function snapshotAndMove(site: Site, { cephEntries }: Inspection): Promise<void> {
  entriesInSnapshot = cephEntries;
  await site.give(`snapshot create ${cephVm} before`);
  await takeCephVmFrom(site, await ownerOfCephVm(site));
  expect(await site.give(`snapshot list ${cephVm}`)).toMatchObject({ snapshots: [{ snapshot: "before" }] });
}

async function backUp(site: Site, { cephEntries }: Inspection): Promise<void> {
  entriesInBackup = cephEntries;
  await site.give(`vm backup ${cephVm} by-hand/${cephVm}.vmbackup`);
}

/** The snapshot travels with the disks. */
async function changePoolAndRollBack(site: Site, inspection: Inspection): Promise<void> {
  await site.give(`vm stop ${cephVm} --wait`);
  for (const storage of ["fast", "big"])
    expect(await site.give(`vm migrate ${cephVm} --storage ${storage} --wait`)).toMatchObject({ vm: { storage } });
  await site.give(`snapshot restore ${cephVm} before --yes`);
  inspection.cephEntries = entriesInSnapshot;
  await site.give(`vm start ${cephVm}`);
}

async function restoreInPlace(site: Site, inspection: Inspection): Promise<void> {
  await site.give(`vm stop ${cephVm} --wait`);
  await site.give(`vm restore by-hand/${cephVm}.vmbackup --in-place --yes`);
  inspection.cephEntries = entriesInBackup;
  await site.give(`vm start ${cephVm}`);
}

export async function deleteFromCeph(site: Site): Promise<void> {
  if (site.ceph === null) return;
  await site.give(`vm delete ${cephVm} --yes --wait`);
  await until("the image is deleted", () => site.give("pool remove big"));
  expect(await site.ceph.admin("rbd", "namespace", "ls", site.ceph.pool)).toBe("");
}

export const cephWork: readonly Step[] = [
  { name: "a VM is created in Ceph", run: createInCeph, boots: [cephVm], settings: true },
  { name: "it gets a snapshot, and moves live", run: snapshotAndMove },
  { name: "it is backed up", run: backUp },
  { name: "it leaves Ceph, returns, and is rolled back", run: changePoolAndRollBack, boots: [cephVm] },
  { name: "it is restored in place", run: restoreInPlace, boots: [cephVm] },
];
