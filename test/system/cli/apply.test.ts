/**
 * A cluster in a file, as docs/how-to/apply.md prints it, and its VMs as an inventory of Ansible (row V1). No guest
 * runs.
 */

import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { parse } from "yaml";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { blocksIn } from "../../manual.ts";
import { missingProgram } from "../../optional-programs.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { steadyVms } from "../support/cluster.ts";
import { ImageServer } from "../support/image-server.ts";
import { expectRefusal, type Json, type Outcome, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { Shell } from "../support/typed-page.ts";

const run = useRun();
const reason = missingForQemu() ?? (await overlayObstacle());
if (reason !== null) process.stdout.write(`no file is applied: ${reason}\n`);

const page = "docs/how-to/apply.md";
const asFileSays = "the cluster is as the file says\n";
const sha256 = (content: Buffer): string => createHash("sha256").update(content).digest("hex");
const disk = bootDisk("login: ");
let node: TestNode;
let server: ImageServer;
let shell: Shell;
/** The file of the page, with the addresses of this test. */
let example = "";

function write(name: string, text: string | Buffer): void {
  mkdirSync(dirname(join(run.directory, name)), { recursive: true });
  writeFileSync(join(run.directory, name), text);
}

/** Runs a command that has none of the variables with secrets. */
function cli(line: string, variables: Readonly<Record<string, string>> = {}): Promise<Outcome> {
  const locations = { XDG_CONFIG_HOME: join(run.directory, "config"), BLIXARD_ADDR: node.address };
  return run.cli(line.split(" "), { environment: { ...locations, ...variables } });
}

function apply(content: string | object, flags = "--yes", variables = {}): Promise<Outcome> {
  write("changed.yaml", typeof content === "string" ? content : JSON.stringify(content));
  return cli(`apply changed.yaml ${flags}`, variables);
}

const exported = async (flags = "--all"): Promise<string> => succeeded(await cli(`export ${flags}`.trim())).stdout;
const keysOf = (name: string) => node.ask((client) => client.cluster.readScheduleKey({ name }));

async function useNewCluster(): Promise<void> {
  const cluster = await run.cluster(1, steadyVms);
  await cluster.work("--cpus", "16", "--memory", "4096", "--disk", "256");
  node = cluster.any;
}

beforeAll(async () => {
  if (reason !== null) return;
  server = await ImageServer.start(join(run.directory, "server"));
  await useNewCluster();
  shell = new Shell(run.directory, { BLIXARD_ADDR: node.address });
  example = blocksIn(page, "yaml")[0]!
    .replace(/https:\/\/images\S+/, server.serve("/shop.raw", disk))
    .replace(/[\da-f]{64}/, sha256(disk))
    .replace("https://s3.example.org", server.url(""))
    .replace("start: yes", "start: no");
});

afterAll(() => server?.close());

const step = story("a file builds a cluster, and an export builds it again", { skip: reason !== null });

step("without its secrets, the file changes nothing", async () => {
  expectRefusal(
    await apply(example),
    3,
    "NOT_FOUND",
    /its secret recovery-key is neither in file:secrets\/nightly.key/,
  );
  const withoutSchedule = example.slice(0, example.indexOf("schedules:"));
  expectRefusal(await apply(withoutSchedule), 3, "NOT_FOUND", /VM web: its secret user-data is neither/);
  expect(Object.values(parse(await exported()))).toEqual([{}, {}, {}, {}, {}, {}]);
  expect(server.requests).toEqual([]);
});

step("the commands of the page work", async () => {
  write("cluster.yaml", example);
  for (const block of blocksIn(page, "console")) await shell.typeBlock(block);
  expect(server.requests).toEqual(["/shop.raw"]);
  const { record } = await node.json(["vm", "inspect", "web"]);
  expect(record.spec).toMatchObject({ project: "shop", cloudInit: { userData: "#cloud-config\npackages: [nginx]\n" } });
  expect((await node.json(["service", "status", "report"])).run.env).toEqual(["TOKEN=my-token"]);
  expect(await keysOf("nightly")).toMatchObject({ accessKey: "my-access-key", secretKey: "my-secret-key" });
  expect(readFileSync(join(run.directory, "exported.yaml"), "utf8")).not.toMatch(/my-|nginx|blixard-key/);
});

step("a schedule keeps its lock unless the file removes it", async () => {
  const { secrets: _, ...bare } = parse(example).schedules.nightly;
  const applied = async (more: object) => succeeded(await apply({ schedules: { nightly: { ...bare, ...more } } }));
  expect(await applied({ lock: "30d" })).toMatchObject({
    stdout: expect.stringContaining("lock none → 30d"),
    stderr: expect.stringContaining("nobody can undo a lock"),
  });
  expect((await applied({})).stdout).toBe(asFileSays);
  expect((await node.json(["export", "--all"])).schedules.nightly.lock).toBe("30d");
  expect((await applied({ lock: "none" })).stdout).toBe("~ schedule nightly: lock 30d → none\n");
  expect((await node.json(["backup", "list"])).schedules).toMatchObject([{ lockDays: null }]);
});

step("a schedule keeps its keys and its encryption, whatever else changes", async () => {
  const before = await keysOf("nightly");
  expect(before.recoveryKey).toMatch(/^blixard-key-/);
  const { secrets, zone: _, ...bare } = parse(example).schedules.nightly;
  const withNightly = (more: object) => ({ schedules: { nightly: { ...bare, ...more } } });
  expect(succeeded(await apply(withNightly({}))).stdout).toBe(asFileSays);
  const limits = { keep: "3", parallel: 2, bandwidth: "50MiB", test: "weekly" };
  expect(succeeded(await apply(withNightly(limits))).stdout).toBe(
    "~ schedule nightly: keep 7d,4w → 3; parallel none → 2; bandwidth none → 50MiB; test none → weekly\n",
  );
  write("other.key", "x".repeat(32));
  for (const more of [{ encrypt: false }, { secrets: { "recovery-key": "file:other.key" } }])
    expectRefusal(await apply(withNightly(more)), 6, "CONFLICT", /Nothing was changed/);
  const moved = await apply(withNightly({ endpoint: `http://localhost:${server.port}`, secrets }));
  expectRefusal(moved, 3, "NOT_FOUND", /its secret access-key/);
  expect(await keysOf("nightly")).toEqual(before);
  expect((await node.json(["backup", "list"])).schedules).toMatchObject([
    { encrypt: true, zone: "Europe/Berlin", parallel: 2, bandwidthMib: 50, test: "weekly" },
  ]);

  const rotated = succeeded(await apply(withNightly({ ...limits, secrets }), "--json", { S3_SECRET_KEY: "my-new" }));
  expect(rotated.json.changes[0].differences).toMatchObject([{ setting: "secret-key", wanted: "(hidden)" }]);
  expect(rotated.stderr).toContain("schedule nightly keeps its access-key; not found: env:S3_ACCESS_KEY");
  expect(await keysOf("nightly")).toEqual({ ...before, secretKey: "my-new" });
});

step("a new key is written only to the file that the user names", async () => {
  const file = { schedules: { state: { cluster: true, at: "3am", to: run.directory, local: true, encrypt: true } } };
  const before = await exported();
  expectRefusal(await apply({ ...file, projects: { early: {} } }), 2, "INVALID_ARGUMENT", /printed into a log/);
  expect(await exported()).toBe(before);
  const { stdout, stderr } = succeeded(await apply(file, "--yes --new-key-file state.key"));
  const { recoveryKey } = await keysOf("state");
  expect(stdout + stderr).not.toContain(recoveryKey);
  expect(readFileSync(join(run.directory, "state.key"), "utf8")).toBe(`${recoveryKey}\n`);
  expect(succeeded(await apply(file))).toMatchObject({ stdout: asFileSays, stderr: "" });
  write("secrets/schedules/state/recovery-key", `${recoveryKey}\n`);
});

step("a service keeps a secret that is not at hand", async () => {
  const { report } = parse(example).services;
  succeeded(await apply({ services: { report: { ...report, label: ["app=report"] } } }));
  const status = await node.json(["service", "status", "report"]);
  expect([status.labels, status.run.env, status.nextStart]).toEqual([["app=report"], ["TOKEN=my-token"], undefined]);
});

const keyLine = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna";
const moreVms = {
  api: { start: false, near: ["app=db"], project: "shop", memory: 128, description: "{{ 6 * 7 }}" },
  db: { start: false, label: ["app=db", "example.org/tier=back-end"], "authorized-keys": [keyLine] },
};

step("a higher limit and a neighbour come before the VM that needs them", async () => {
  succeeded(await apply("projects: {shop: {vms: 1}}"));
  const { stdout } = succeeded(await apply({ vms: moreVms, projects: { shop: { vms: 2, disk: "1GiB" } } }));
  expect(stdout).toBe("~ project shop: vms 1 → 2; disk none → 1GiB\n+ VM db\n+ VM api\n");
  const late = await apply({
    vms: { a: { start: false }, huge: { project: "new", memory: "1TiB" } },
    projects: { new: {} },
  });
  expectRefusal(late, 6, "NO_CAPACITY", /VM huge[^]*1 of 3 changes were made/);
  expect(late.stderr).not.toContain("Nothing was changed");
  expect(Object.keys(parse(await exported("")).vms)).toEqual(["api", "db", "web"]);
});

step("after a resize, the refusal names the sizes that the file needs", async () => {
  const file = (disk: string, volume: string) => ({ vms: { store: { start: false, disk, volume } } });
  succeeded(await apply(file("4MiB", "logs=2MiB")));
  succeeded(await cli("vm resize store --volume root --disk 6"));
  succeeded(await cli("vm resize store --volume logs --disk 3"));
  const advice = /Write `disk: 6MiB` and `volume: logs=3MiB` into the file/;
  expectRefusal(await apply(file("4MiB", "logs=2MiB")), 2, "INVALID_ARGUMENT", advice);
  expect(succeeded(await apply(file("6MiB", "logs=3MiB"))).stdout).toBe(asFileSays);
  succeeded(await cli("vm delete store --yes --wait"));
});

step("a network does not change, and one without a range leaves the named ranges free", async () => {
  const refused = await apply("projects: {early: {}}\nnetworks: {lan: {internal: yes, project: shop}}");
  expectRefusal(refused, 6, "CONFLICT", /network lan: its setting internal is none, not yes/);
  expect(succeeded(await apply("networks: {lan: {project: shop}}")).stdout).toBe(asFileSays);
  succeeded(await apply("networks: {any: {}, fixed: {range: 10.101.0.0/24}}"));
  const { networks, projects } = parse(await exported());
  expect([networks.any, Object.keys(projects)]).toEqual([{ range: "10.102.0.0/16" }, ["new", "shop"]]);
});

step("an image gets a new version only with the right checksum, and a private URL is not stored", async () => {
  const newer = bootDisk("other login: ");
  const url = server.serve("/newer.raw", newer);
  const image = (settings: object) => ({ images: { "shop-base": { url, ...settings } } });
  expectRefusal(await apply(image({})), 2, "INVALID_ARGUMENT", /needs url and sha256/);
  expect((await apply(image({ sha256: sha256(disk) }))).stderr).toMatch(/IMAGE_DAMAGED/);
  const { imageDigest } = await node.json(["vm", "status", "web"]);
  succeeded(await apply(image({ sha256: sha256(newer), memory: 64 })));
  expect((await node.json(["image", "inspect", "shop-base"])).manifest.disk.sha256).toBe(sha256(newer));
  expect(await node.json(["vm", "status", "web"])).toMatchObject({ imageDigest });

  const signed = { images: { signed: { url: `${url}?signature=my-secret`, sha256: sha256(newer) } } };
  succeeded(await apply(signed));
  expect(succeeded(await apply(signed)).stdout).toBe(asFileSays);
  expect(JSON.stringify(await node.json(["image", "inspect", "signed"]))).not.toContain("my-secret");
  expect(await exported()).toMatch(/^# Not in this file: images without a URL.*: signed\.$/m);
  succeeded(await cli("image remove signed"));
  succeeded(await cli(`image import ${await server.publish("/published/extra.raw", disk)}`));
  expect(parse(await exported()).images).toEqual({
    extra: { url: server.url("/published/extra.raw"), sha256: sha256(disk) },
    "shop-base": { url, sha256: sha256(newer), memory: "64MiB" },
  });
});

step("an operator applies a plain export, and nothing of a file that needs an admin", async () => {
  for (const role of ["operator", "viewer"]) {
    const token = succeeded(await cli(`user add ${role} --role ${role}`)).stdout.trim();
    succeeded(await cli(`login ${node.address} --token ${token} --context ${role}`));
  }
  const plain = parse(await exported("--context operator"));
  expect(Object.keys(plain)).toEqual(["vms", "services"]);
  plain.vms.db.priority = 3;
  expect(succeeded(await apply(plain, "--context operator")).stdout).toBe("~ VM db: priority none → 3\n");
  const whole = await exported();
  expect(await exported("--all --context viewer")).toBe(whole);
  expect(succeeded(await apply(whole, "--context operator")).stdout).toBe(asFileSays);
  const changed = whole.replace("priority: 3", "priority: 4").replace("parallel: 2", "parallel: 3");
  const refused = await apply(changed, "--context operator");
  expect(refused.stderr).toMatch(/schedule nightly: only admins can change it[^]*FORBIDDEN/);
  expect(await exported()).toBe(whole);
});

const inventory = async (flags: string): Promise<Json> => {
  const { json, stderr } = succeeded(await cli(`inventory ${flags}`));
  expect(stderr).toBe("");
  return json;
};

step("the inventory has groups, a tunnel for each VM, and no free text", async () => {
  expect(await inventory("--list")).toEqual({ all: { hosts: [] }, _meta: { hostvars: {} } });
  const { _meta: meta, ...groups } = await inventory("--all --context operator");
  expect(groups).toEqual({
    all: { hosts: ["api", "db", "web"] },
    label_app_db: { hosts: ["db"] },
    label_example_org_tier_back_end: { hosts: ["db"] },
    project_shop: { hosts: ["api", "web"] },
    worker_n1: { hosts: ["api", "db", "web"] },
  });
  const { uuid } = await node.json(["vm", "status", "web"]);
  expect(meta.hostvars.web).toMatchObject({ blixard_addresses: ["10.100.0.2"], blixard_project: "shop" });
  expect(meta.hostvars.web.ansible_ssh_common_args).toContain(`vm ssh web --stdio --uuid ${uuid} --context operator'`);
  expect(JSON.stringify(meta)).not.toContain("{{");
  expect(await inventory("--host web --context operator")).toEqual(meta.hostvars.web);
  expectRefusal(await cli("inventory --host nothing"), 3, "NOT_FOUND");
});

step.skipIf(missingProgram("ansible-inventory") !== null)("Ansible reads the inventory without a warning", async () => {
  await shell.type(`printf '#!/bin/sh\\nexec blixard inventory --all "$@"\\n' > inventory.sh; chmod +x inventory.sh`);
  const { stdout, stderr } = await shell.type("ansible-inventory -i inventory.sh --list");
  expect(stderr).toBe("");
  expect(JSON.parse(stdout)).toMatchObject({
    project_shop: { hosts: ["api", "web"] },
    _meta: { hostvars: { db: { blixard_labels: { app: "db", "example.org/tier": "back-end" } } } },
  });
});

step.skipIf(missingProgram("ansible") !== null)("no name of a VM hides a group or the machine of Ansible", async () => {
  const names = ["all", "localhost", "ungrouped"];
  for (const name of names) succeeded(await cli(`vm create ${name} --no-start`));
  const { stdout, stderr } = await shell.type("ansible -i inventory.sh all --list-hosts");
  expect(stderr).toBe("");
  const hosts = stdout.match(/(?<=^ {4})\S+/gm)?.sort();
  expect(hosts).toEqual(["api", "db", "vm_all", "vm_localhost", "vm_ungrouped", "web"]);
  expect(await inventory("--host vm_all")).toMatchObject({ blixard_name: "all" });
  for (const name of names) succeeded(await cli(`vm delete ${name} --wait`));
});

step("`export --all`, then `apply` on an empty cluster, gives the same export", async () => {
  succeeded(await cli("volume create db late --size 1"));
  expect(succeeded(await apply(await exported())).stdout).toBe(asFileSays);
  const whole = await exported();
  const keys = [await keysOf("nightly"), await keysOf("state")];
  expect(parse(whole).vms.db).toMatchObject({ "authorized-keys": [keyLine], failover: "lease" });
  await node.json(["service", "stop", "report", "--wait"]);
  await run.stopClusters();
  await useNewCluster();
  write("secrets/services/report/TOKEN", "my-token\n");
  write("secrets/schedules/nightly/access-key", "my-access-key\n");
  write("secrets/schedules/nightly/secret-key", "my-new");
  const location = (name: string): string => join(run.directory, "secrets", name);
  cpSync(location("nightly.key"), location("schedules/nightly/recovery-key"));
  cpSync(location("web.yaml"), location("vms/web/user-data"));
  succeeded(await apply(whole));
  expect(await exported()).toBe(whole);
  expect([await keysOf("nightly"), await keysOf("state")]).toEqual(keys);
  expect(succeeded(await apply(whole))).toMatchObject({ stdout: asFileSays, stderr: "" });
  await node.json(["service", "stop", "report", "--wait"]);
});
