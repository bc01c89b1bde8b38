/** `blixard_vm` and the data sources under the real OpenTofu, from creation to destruction (row O12). */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect } from "vitest";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { missingForTofu, type TofuProject, TofuUser } from "../support/tofu.ts";

const run = useRun();
const reason = missingForTofu();
let node: TestNode;
let project: TofuProject;

const lost = "the data on its disks is lost";
const status = (name: string): Promise<Json> => node.json(["vm", "status", name, "--consistent"]);
const exported = async (): Promise<Json> => (await node.json(["export"])).vms;

const settings: Record<"db" | "web", Record<string, unknown>> = {
  db: { name: "db", driver: "process", memory: 64, disk: "16MiB", description: "--the\ndata" },
  web: {
    name: "web",
    driver: "process",
    label: ["tier=front", "app=web"],
    apart: [],
    restart: "always",
    health: "process",
    health_interval: "10000ms",
    priority: 0,
    preempt: false,
  },
};

function describeVms(changes: Partial<typeof settings> = {}): void {
  for (const vm of ["db", "web"] as const) Object.assign(settings[vm], changes[vm]);
  project.write(JSON.stringify({ resource: { blixard_vm: settings } }), "main.tf.json");
}

beforeAll(async () => {
  if (reason !== null) return;
  const cluster = await run.cluster(1, steadyVms);
  await cluster.work("--cpus", "16", "--label", "zone=a");
  node = cluster.any;
  const user = new TofuUser(run.directory);
  await Promise.all([user.blixard("provider", "install"), user.login(node, "prod", "admin")]);
  project = await user.project();
});

const step = story("an admin manages VMs with OpenTofu", { skip: reason !== null });

step("apply creates VMs, and the second plan is empty", async () => {
  describeVms();
  expect(await project.apply()).toContain("2 added, 0 changed, 0 destroyed");
  expect(await exported()).toMatchObject({
    db: { memory: "64MiB", disk: "16MiB", description: "--the\ndata" },
    web: { label: ["app=web", "tier=front"], restart: "always", health: "process" },
  });
  const { uuid, failover } = await status("db");
  expect(failover).toBe("never");
  expect(project.state["blixard_vm.db"]).toMatchObject({
    id: uuid,
    worker: "n1",
    state: "running",
    if_destroyed: lost,
  });
  expect(project.state["blixard_vm.web"]).toMatchObject({ if_destroyed: null, pending: [] });
  // Other spellings of the same values are no change either.
  describeVms({ db: { memory: "64MiB", cpus: undefined }, web: { label: ["app=web", "tier=front"] } });
  await project.expectEmptyPlan();
});

step("a change is made in place; what waits for the next start is named, and is no drift", async () => {
  const { uuid, pid } = await status("db");
  describeVms({
    db: { memory: "96MiB", disk: "32MiB", description: undefined },
    web: { start: false, label: undefined },
  });
  const text = await project.apply();
  expect(text).toContain("0 added, 2 changed, 0 destroyed");
  expect(text).toContain("VM db gets the new memory at its next start");
  expect(await status("db")).toMatchObject({ uuid, pid, memoryMib: 64 });
  expect(project.state["blixard_vm.db"].pending).toEqual(["memory"]);
  const { db, web } = await exported();
  expect(db).toMatchObject({ memory: "96MiB", disk: "32MiB" });
  // An export leaves out a pin that nobody has chosen.
  expect([db.failover, (await status("db")).failover]).toEqual([undefined, "never"]);
  expect([db.description, web.label, (await status("web")).observed]).toEqual([undefined, undefined, "stopped"]);
  await project.expectEmptyPlan();
});

step("drift is undone: settings, a name, a start and a stop; another VM with the name is not touched", async () => {
  const before = await exported();
  const { uuid } = await status("web");
  await node.json(["vm", "set", "db", "--cpus", "2", "--priority", "5", "--label", "by=hand"]);
  await node.json(["vm", "stop", "db", "--wait"]);
  await node.json(["vm", "rename", "web", "www"]);
  await node.json(["vm", "start", "www", "--wait"]);
  await node.json(["vm", "create", "web", "--driver", "process", "--no-start"]);
  expect(await project.refused("apply", "-auto-approve")).toContain(
    "VM www cannot be renamed, because there is a VM web",
  );
  expect(await status("www")).toMatchObject({ observed: "running" });
  await node.json(["vm", "delete", "web", "--wait"]);
  expect(await project.apply()).toContain("0 added, 1 changed, 0 destroyed");
  expect(await exported()).toEqual(before);
  expect((await status("web")).uuid).toBe(uuid);
});

step("a new name keeps the VM and its disk; a deleted VM is created again", async () => {
  const { uuid } = await status("db");
  await node.json(["vm", "delete", "web", "--wait"]);
  describeVms({ db: { name: "data" } });
  const text = await project.apply();
  expect(text).toContain("VM db is stopped in order to be renamed");
  expect(text).toContain("1 added, 1 changed, 0 destroyed");
  expect(await status("data")).toMatchObject({ uuid, observed: "running" });
});

step("wrong values and a smaller disk are refused by the plan", async () => {
  describeVms({ db: { disk: "8MiB" } });
  expect(await project.refused("plan")).toMatch(/Error: .*disk.* \(code INVALID_ARGUMENT\)/);
  describeVms({ db: { disk: "32MiB", memory: "much" }, web: { user_data: "packages: [nginx]" } });
  const text = await project.refused("validate");
  expect(text).toContain('memory: "much" is not a size');
  expect(text).toContain("cloud-init would ignore user_data");
  describeVms({ db: { memory: "96MiB" }, web: { user_data: undefined } });
});

step("every plan that replaces or destroys a VM with a disk says that its data is lost", async () => {
  const shown = `if_destroyed = "${lost}"`;
  expect(await project.do("plan", "-replace=blixard_vm.db")).toContain(shown);
  describeVms({ db: { driver: "qemu", memory: "128MiB" }, web: { driver: "qemu" } });
  const text = await project.do("plan");
  expect(text).toContain(`VM data is replaced, because driver changes: ${lost}`);
  expect(text).toContain("2 to add, 0 to change, 2 to destroy");
  expect(text).not.toContain("VM web is replaced");
  describeVms({ db: { driver: "process", memory: "96MiB" }, web: { driver: "process" } });
  const path = join(project.directory, "terraform.tfstate");
  const state = readFileSync(path, "utf8");
  writeFileSync(path, state.replace('"schema_version"', '"status": "tainted", "schema_version"'));
  const { uuid } = await status("data");
  const tainted = await project.apply();
  expect(tainted).toContain(shown);
  expect(tainted).toContain(`if this plan replaces it, ${lost}`);
  expect((await status("data")).uuid).not.toBe(uuid);
});

step("data sources have VMs and workers", async () => {
  await node.json(["vm", "create", "other", "--driver", "process", "--label", "app=other", "--wait"]);
  project.write(`
    data "blixard_vm" "one" { name = "other" }
    data "blixard_vms" "all" {}
    data "blixard_vms" "some" { label = ["app=other"] }
    data "blixard_workers" "here" { label = ["zone=a"] }
    data "blixard_workers" "there" { label = ["zone=b"] }`);
  await project.apply();
  const { state } = project;
  const { isTainted: _, ...one } = state["data.blixard_vm.one"];
  expect(one).toMatchObject({ id: (await status("other")).uuid, worker: "n1", memory: "128MiB", label: ["app=other"] });
  expect(state["data.blixard_vms.all"].vms.map(({ name }: Json) => name)).toEqual(["data", "other", "web"]);
  expect(state["data.blixard_vms.some"].vms).toEqual([one]);
  expect(state["data.blixard_workers.here"].workers).toMatchObject([{ name: "n1", id: node.id, cpus: 16 }]);
  expect(state["data.blixard_workers.there"].workers).toEqual([]);
});

step("destroy deletes the VMs of the state, and no other VM that has one of their names", async () => {
  project.write("");
  await node.json(["vm", "delete", "web", "--wait"]);
  await node.json(["vm", "create", "web", "--driver", "process", "--no-start"]);
  const { id: uuid } = project.state["blixard_vm.web"];
  await expect(node.ask(({ vm }) => vm.delete({ ...newId(), name: "web", uuid }))).rejects.toThrow(
    "there is no VM web",
  );
  expect(await project.do("destroy", "-auto-approve", "-refresh=false")).toContain(`VM data is destroyed: ${lost}`);
  expect(Object.keys(await exported())).toEqual(["other", "web"]);
  expect(project.state).toEqual({});
});

step("the provider ends when it is asked to, and removes its socket", async () => {
  // On a busy machine, it may not get the processor within the 2 s that it has.
  const endsCleanly = async (): Promise<boolean> => {
    const before = project.socketDirectories;
    await project.do("providers", "schema", "-json");
    return project.socketDirectories.length === before.length;
  };
  await eventually(endsCleanly, 60_000, "the provider leaves no directory");
});
