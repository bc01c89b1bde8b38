/** Monday: the cluster is founded and gets its VMs. */

import { mkdirSync } from "node:fs";
import { expect } from "vitest";
import { settingValue } from "../../../src/core/state-machine/model/vms/vm-settings.ts";
import type { Json } from "../../system/support/program.ts";
import type { SmallMachine } from "../../system/support/small-machine.ts";
import { writeGuestFiles } from "./guests.ts";
import { until } from "./inspection.ts";
import { type Workload, settingsOf } from "./setting-uses.ts";
import type { Site } from "./site.ts";
import type { Step } from "./step.ts";

/** Lets the daemon of a machine join. */
export async function join(site: Site, machine: SmallMachine, flags = ""): Promise<void> {
  const { token } = await site.give(`cluster token ${machine.name}`);
  await site.give(`cluster join ${site.present[0]!.address} --token ${token}${flags}`, machine);
}

export async function register(site: Site, { name }: SmallMachine): Promise<void> {
  await site.give(`worker register --node ${name} --cpus 16 --memory 2048 --disk 1024 --label zone=${name}`);
  mkdirSync(site.path(`${name}-nvme`), { recursive: true });
  await site.give(`pool add fast ${site.path(`${name}-nvme`)} --node ${name} --size 1024`);
}

async function formCluster(site: Site): Promise<void> {
  const [first, ...others] = site.members as [SmallMachine, ...SmallMachine[]];
  await Promise.all(site.members.map((machine) => site.switchOn(machine)));
  await site.give("cluster init", first);
  const { token } = await site.give("user add anna --role admin", first);
  await site.give(`login ${first.address} --token ${token} --context site`);
  for (const machine of others) await join(site, machine);
  await site.give("cluster wait --formed 3 --leader");
  site.relyOnMembers();
  for (const machine of site.members) await register(site, machine);
}

async function createWorkloads(site: Site): Promise<void> {
  await writeGuestFiles(site.directory);
  await site.give("image import kernel initrd --name linux --memory 96 --cmdline rdinit=/week");
  await site.give("image import pc.raw --name loader --memory 32");
  await site.give("image pull loader --node n2");
  await site.give("project create shop --cpus 32");
  await site.give("network create lan --project shop");
  const flags = (workload: Workload): string =>
    settingsOf(workload)
      .map(([, words]) => words.replace("$SITE", site.directory))
      .join(" ");
  expect(await site.give(`vm plan db ${flags("db")}`)).toMatchObject({ fits: true });
  await site.give(`vm create db --wait ${flags("db")}`);
  await site.give(`vm create pc --wait ${flags("pc")}`);
  await site.give(`service start api --wait ${flags("api")}`);
  for (const vm of ["db", "pc"] as const) {
    const { spec } = (await site.give(`vm inspect ${vm}`)).record;
    const missing = settingsOf(vm).filter(([name]) => settingValue(name, spec) === null);
    expect(missing, `settings that ${vm} has not got`).toEqual([]);
  }
  // No run is due during the test.
  const at = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
  const target = `--to ${site.path("nightly")} --local --keep 3`;
  await site.give(`backup schedule nightly --vms all --cluster --at ${at} --zone UTC ${target}`);
}

async function readEverything(site: Site): Promise<void> {
  const vms = [{ name: "db" }, { name: "pc" }];
  const three = [{}, {}, {}];
  const { ownerName } = await site.give("vm status db");
  const answers: Readonly<Record<string, Json>> = {
    "vm list": { vms },
    top: { machines: three, vms: expect.arrayContaining(vms.map((vm) => expect.objectContaining(vm))) },
    "vm top db": { worker: ownerName, cpus: 1 },
    [`worker top ${ownerName}`]: { missing: [] },
    "service list": { services: [{ name: "api" }] },
    "reservation list": { reservations: three },
    "worker list": { workers: three },
    [`worker status ${ownerName}`]: { reservations: expect.arrayContaining([expect.objectContaining({ vm: "db" })]) },
    "image list --filter origin=imported": { images: [{ name: "linux" }, { name: "loader" }] },
    "image inspect linux": { vms: ["db"] },
    "project list": { projects: [{ name: "shop", used: { vms: 3, cpus: 3, diskMib: 24 } }] },
    "pool list --filter name=fast": { pools: three.map(() => ({ state: "available" })) },
    "network list": { networks: [{ name: "lan", vms: 2 }] },
    "backup list": { schedules: [{ name: "nightly" }] },
    "cluster status": { group: { members: three } },
    "cluster members": { members: three },
    "cluster upgrade": { complete: true },
    "raft status": { groups: [{ group: "meta" }] },
    "node list": { nodes: three },
    "node status": { name: "n1" },
    "node identity": { name: "n1" },
    "node config": { settings: expect.any(Array) },
    "user list": { users: [{ name: "anna", role: "admin" }] },
    "context list": { contexts: [{ name: "site", user: "anna" }] },
  };
  for (const [line, answer] of Object.entries(answers)) expect(await site.give(line), line).toMatchObject(answer);
  expect(JSON.stringify(await site.give("events --kind vm --by anna"))).toContain('"subject":"db"');
  await expectNetwork(site);
}

/** All workers reach each other, and have the published ports. A busy machine may miss a probe. */
export async function expectNetwork(site: Site): Promise<void> {
  await until("the network works", async () => {
    expect((await site.outcome("network status lan")).json).toMatchObject({ isHealthy: true, findings: [] });
  });
}

export const founding: readonly Step[] = [
  {
    name: "three machines become a cluster, and get VMs with every feature",
    boots: ["db", "pc"],
    settings: true,
    run: (site) => formCluster(site).then(() => createWorkloads(site)),
  },
  { name: "every list shows them", run: readEverything },
];
