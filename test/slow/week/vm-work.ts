/** Tuesday and Wednesday: the operator uses the VMs, changes them, backs them up and moves them. */

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { expect } from "vitest";
import { settingValue } from "../../../src/core/state-machine/model/vms/vm-settings.ts";
import { eventually } from "../../system/support/eventually.ts";
import { type Json } from "../../system/support/program.ts";
import { pcDisk, pcDiskOffset } from "./guests.ts";
import { type Inspection, until } from "./inspection.ts";
import { type Site, waitMs } from "./site.ts";
import type { Step } from "./step.ts";

async function useGuests(site: Site): Promise<void> {
  const found = await site.give("vm exec db -- nslookup -type=a pc.lan.internal");
  expect(found).toMatchObject({ code: 0, stdout: expect.stringContaining("10.100.0.3") });
  expect(JSON.stringify(await site.give("vm logs db"))).toContain("blixard-guest: ready");
  await site.during("vm console db", (console, output) =>
    until("the shell answers", async () => {
      console.stdin!.write("echo $((6 * 7))-typed\n");
      expect(output()).toContain("42-typed");
    }),
  );
  await site.during(`vm vnc pc --socket ${site.path("vnc.sock")}`, async (_, output) => {
    await eventually(() => output().includes("vnc.sock"), waitMs(), "the screen is served");
    const viewer = connect(site.path("vnc.sock"));
    expect(String((await once(viewer, "data"))[0])).toMatch(/^RFB /);
    viewer.destroy();
  });
  await site.during("web", async (_, output) => {
    const [url] = await eventually(() => /http:\S+/.exec(output()), waitMs(), "the page is served");
    expect(await site.workstation.page(url)).toMatch(/<html/);
  });
  for (const vm of ["db", "pc"]) {
    expect(await site.give(`vm pause ${vm} --wait`)).toMatchObject({ vm: { observed: "paused" } });
    await site.give(`vm resume ${vm}`);
    await site.give(`vm wait ${vm} --for running`);
  }
}

async function changeRunningVms(site: Site): Promise<void> {
  await site.give("project set shop --memory 1GiB");
  const changed = await site.give("vm set db --memory 104 --label app=db --label tier=back");
  expect(changed).toMatchObject({ nextStart: ["memory"] });
  await site.give("vm resize db --volume root --disk 6");
  await site.give("volume create pc scratch --size 1");
  const { vms, services } = await site.give("export");
  expect(vms.db).toMatchObject({ memory: "104MiB", disk: "6MiB", label: ["app=db", "tier=back"] });
  writeFileSync(site.path("site.yaml"), JSON.stringify({ vms, services }));
  expect(await site.give("apply site.yaml")).toMatchObject({ applied: false });
  writeFileSync(site.path("site.yaml"), JSON.stringify(await site.give("export --all")));
  expect(await site.give("apply site.yaml")).toMatchObject({ applied: false });
  const groups = await site.give("inventory");
  expect(groups).toMatchObject({
    label_tier_back: { hosts: ["db"] },
    project_shop: { hosts: expect.arrayContaining(["db", "pc"]) },
  });
  writeFileSync(site.path("site.yaml"), JSON.stringify({ vms: { db: { ...vms.db, priority: 6 } } }));
  expect(await site.give("apply site.yaml")).toMatchObject({ applied: true });
}

let entriesInSnapshot = 0;

async function takeSnapshot(site: Site, { entries }: Inspection): Promise<void> {
  await site.give("snapshot create db before");
  entriesInSnapshot = entries;
  expect(await site.give("snapshot list db")).toMatchObject({ snapshots: [{ snapshot: "before" }] });
}

/** Each restore adds a snapshot of the former content. */
async function deleteSnapshots(site: Site, count: number): Promise<void> {
  const { snapshots } = await site.give("snapshot list db");
  expect(snapshots).toHaveLength(count);
  for (const { snapshot } of snapshots) await site.give(`snapshot delete db ${snapshot} --yes`);
}

/** `db` gets the changes that have waited for its stop. Its diary goes back to the snapshot, also in the replica. */
async function changeStoppedVms(site: Site, inspection: Inspection): Promise<void> {
  await site.give("vm stop db --wait");
  await site.give("vm rename db former");
  await site.give("vm rename former db");
  await migrate(site, "db");
  expect(await site.give("snapshot list db")).toMatchObject({ snapshots: [{ snapshot: "before" }] });
  await site.give("snapshot restore db before --yes");
  inspection.entries = entriesInSnapshot;
  await deleteSnapshots(site, 2);
  await site.give("vm start db");
  await site.give("vm kill pc --wait");
  for (const line of ["volume detach", "volume attach", "volume detach", "volume delete"])
    await site.give(`${line} pc scratch`);
  await site.give("vm restart pc --wait");
  expect(await site.give("vm wait db")).toMatchObject({ vm: { memoryMib: 104, diskMib: 8 } });
  expect((await site.give("volume acknowledge db")).damages).toEqual([]);
  const { volumes } = await site.give("volume list --consistent");
  expect(volumes).toContainEqual(expect.objectContaining({ vm: "db", state: "disk", diskMib: 8 }));
}

export async function runSchedule(site: Site): Promise<void> {
  const { backups } = await site.give("backup run nightly --wait");
  expect(backups.map(({ state }: Json) => state)).toEqual(Array(site.ceph === null ? 3 : 4).fill("done"));
}

let entriesInBackup = 0;

async function backUp(site: Site, { entries }: Inspection): Promise<void> {
  entriesInBackup = entries;
  // Each copy of a running `pc` would wait 20 s for the guest agent that it lacks.
  await site.give("vm kill pc --wait");
  await runSchedule(site);
  await site.give("vm backup db by-hand/db.vmbackup");
  await site.give("vm export pc by-hand/pc.vm");
  await site.give("vm clone pc cloned --no-publish");
  await site.give("vm import by-hand/pc.vm --name imported --no-publish --no-address");
  await site.give("vm restore pc --at latest --name restored --no-publish --no-address");
  await site.give("vm start pc");
  const copies = ["cloned", "imported", "restored"];
  for (const name of copies) {
    const { ownerName, uuid, ...status } = await site.give(`vm status ${name} --consistent`);
    expect(status).toMatchObject({ project: "shop", replicas: 2, desired: "stopped" });
    const disk = readFileSync(site.diskOn(ownerName, uuid));
    expect(disk.indexOf(pcDisk), `the disk of ${name}`).toBe(pcDiskOffset);
  }
  // The original keeps its port and its address, and so the health check of that port.
  await site.give("vm clone db twin");
  await site.give("vm restore by-hand/db.vmbackup --name beside");
  for (const name of ["twin", "beside"]) {
    const { spec } = (await site.give(`vm inspect ${name}`)).record;
    expect([settingValue("health", spec), settingValue("publish", spec)], name).toEqual([null, null]);
  }
  // A restored VM keeps its protection, and a clone does not.
  await site.give("vm set beside --unset protect");
  await site.give(`vm delete ${copies.join(" ")} twin beside --yes --wait`);
}

/** The diary goes back to the backup, also in the replica. Address and port stay. */
async function restoreInPlace(site: Site, inspection: Inspection): Promise<void> {
  await site.give("vm stop db --wait");
  await site.give("vm restore by-hand/db.vmbackup --name db --in-place --yes");
  inspection.entries = entriesInBackup;
  await deleteSnapshots(site, 1);
  await site.give("vm start db");
}

/** Returns the worker that has neither the VM nor its replica. */
export async function thirdWorker(site: Site, vm: string): Promise<string> {
  const { ownerName, secondCopy } = await site.give(`vm status ${vm} --consistent`);
  return site.members.find(({ name }) => name !== ownerName && name !== secondCopy.worker)!.name;
}

async function migrate(site: Site, vm: string): Promise<void> {
  const to = await thirdWorker(site, vm);
  expect(await site.give(`vm migrate ${vm} --to ${to} --wait`)).toMatchObject({ vm: { ownerName: to } });
}

async function moveCold(site: Site): Promise<void> {
  await migrate(site, "pc");
  await site.give("service migrate api --wait");
}

/** The replica follows each time. */
async function changePool(site: Site): Promise<void> {
  await site.give("vm stop pc --wait");
  for (const storage of ["default", "fast"])
    expect(await site.give(`vm migrate pc --storage ${storage} --wait`)).toMatchObject({ vm: { storage } });
  await site.give("vm start pc --wait");
}

/** The VM moves to its replica and back, and then past it. */
async function moveLive(site: Site): Promise<void> {
  const { ownerName: from } = await site.give("vm status db --consistent");
  const to = await thirdWorker(site, "db");
  expect((await site.give("vm migrate db --live --wait")).vm.ownerName).not.toBeOneOf([from, to]);
  expect(await site.give("vm migrate db --live --wait")).toMatchObject({ vm: { ownerName: from } });
  expect(await site.give(`vm migrate db --to ${to} --live --wait`)).toMatchObject({ vm: { ownerName: to } });
  await site.give(`volume forget db ${from} --yes`);
}

export const vmWork: readonly Step[] = [
  { name: "the guests are used, paused and resumed", run: useGuests },
  { name: "running VMs are changed", run: changeRunningVms, settings: true },
  { name: "a snapshot is taken", run: takeSnapshot },
  { name: "the VMs are backed up, restored and cloned", run: backUp, boots: ["pc"] },
  { name: "stopped VMs are changed and moved", run: changeStoppedVms, boots: ["db", "pc"], settings: true },
  { name: "a VM is restored in place", run: restoreInPlace, boots: ["db"] },
  { name: "a running VM and the service move", run: moveCold, boots: ["pc"] },
  { name: "a VM moves to another pool and back", run: changePool, boots: ["pc"] },
  { name: "a VM moves live", run: moveLive },
];
