/** The examples of docs/how-to/opentofu.md, and all resources of the provider, under the real OpenTofu (row O12). */

import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { BackupKey } from "../../../src/base/os/backup-key.ts";
import { commandsIn, textOf } from "../../manual.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { steadyVms } from "../support/cluster.ts";
import { freeAddress } from "../support/free-port.ts";
import { ImageServer } from "../support/image-server.ts";
import type { Json } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { missingForTofu, TofuProject, TofuUser } from "../support/tofu.ts";

const run = useRun();
const reason = missingForTofu() ?? missingForQemu("qemu-img");
const publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGb0QkR8m1yZkq0q0w1mXh7R0p7m6YQm0b9cJQ5m1Q2x admin";
let node: TestNode;
let server: ImageServer;
let user: TofuUser;
let project: TofuProject;
let main = "";
let recoveryKey = "";

function edit(...changes: readonly (readonly [string | RegExp, string])[]): void {
  for (const [from, to] of changes) {
    expect(main).toMatch(from);
    main = main.replace(from, to);
  }
  project.write(main);
}

const keysOf = (name: string): Promise<Json> => node.ask((client) => client.cluster.readScheduleKey({ name }));
const schedule = async (name: string): Promise<Json> =>
  (await node.ask((client) => client.cluster.listBackups({}))).schedules.find((one) => one.name === name);

beforeAll(async () => {
  if (reason !== null) return;
  const cluster = await run.cluster(1, steadyVms);
  await cluster.work("--cpus", "8", "--memory", "8GiB", "--disk", "64GiB");
  node = cluster.any;
  server = await ImageServer.start(join(run.directory, "server"));
  await server.addRow("debian:13", bootDisk("debian login: "));
  await server.addRow("alpine:3", bootDisk("alpine login: "), { memory: "64MiB", disk: "8MiB" });
  user = new TofuUser(run.directory, server.environment);
  await user.login(node, "prod", "admin");
  project = new TofuProject(user);
  project.write(`${publicKey}\n`, "admin.pub");
});

afterAll(() => server?.close());

const step = story("an admin manages a cluster with OpenTofu", { skip: reason !== null });

step("the examples of the manual work, and cloud-init gets its settings without SSH", async () => {
  const outputs = new Map<string, string>();
  for (const [, language, block = ""] of textOf("docs/how-to/opentofu.md").matchAll(/^```(\w+)\n(.*?)^```$/gms)) {
    if (language === "hcl") project.write((main += block.replace("/mnt/backups", join(run.directory, "backups"))));
    for (const { line } of language === "console" ? commandsIn(block) : []) {
      const [program, ...args] = line.split(" ");
      if (program === "blixard") await user.blixard(...args);
      else outputs.set(line, await project.do(...args, ...(args[0] === "apply" ? ["-auto-approve"] : [])));
    }
  }
  expect(outputs.get("tofu plan")).toContain("1 to import, 0 to add, 0 to change, 0 to destroy");
  ({ recoveryKey } = await keysOf("nightly"));
  expect(outputs.get("tofu output -raw recovery_key")).toBe(recoveryKey);
  expect((await node.json(["kv", "get", "/shop/workers"])).value).toBe("n1");
  expect(await node.json(["vm", "status", "web"])).toMatchObject({ observed: "running", project: "shop" });
  expect(project.state["blixard_network.lan"].range).toBe("10.100.0.0/16");
  const [seed = ""] = readdirSync(node.dataDir, { recursive: true, encoding: "utf8" }).filter((it) =>
    it.endsWith("seed.iso"),
  );
  for (const text of [publicKey, "packages: [nginx]"])
    expect(readFileSync(join(node.dataDir, seed), "latin1")).toContain(text);
  await project.expectEmptyPlan();
});

step("drift of every resource is undone", async () => {
  await node.json(["project", "set", "shop", "--memory", "1TiB", "--vms", "3"]);
  await node.json(["kv", "put", "/shop/workers", "none"]);
  await node.json(["network", "delete", "lan"]);
  await node.json([
    "backup",
    "schedule",
    "nightly",
    "--cluster",
    "--at",
    "05:00",
    "--to",
    run.directory,
    "--parallel",
    "2",
  ]);
  project.write("#!/bin/sh\nby hand\n", "user-data");
  await node.json(["vm", "set", "web", "--user-data", join(project.directory, "user-data")]);
  const text = await project.apply();
  expect(text).toContain("1 added, 4 changed, 0 destroyed");
  expect(text).not.toMatch(/nginx|by hand/);
  expect((await node.json(["project", "list"])).projects[0].limits).toMatchObject({ memoryMib: 16_384, vms: null });
  expect((await node.json(["kv", "get", "/shop/workers"])).value).toBe("n1");
  expect(await schedule("nightly")).toMatchObject({ vms: ["web"], cluster: false, minutes: [120], parallel: 0 });
  expect(await keysOf("nightly")).toMatchObject({ recoveryKey });
});

step("changes keep the encryption, its key and the S3 access key, and a VM keeps its version of an image", async () => {
  const { uuid } = await node.json(["vm", "status", "web"]);
  const endpoint = `http://${await freeAddress()}`;
  const chosen = BackupKey.random().recoveryKey;
  const limits = 'at = ["3pm", "04:30"]\n parallel = 3\n bandwidth = "50MiB"\n test = "weekly"';
  main += `
    resource "blixard_backup_schedule" "away" {
      name = "away"
      cluster = true
      at = ["03:00"]
      to = "s3://backups"
      endpoint = "${endpoint}"
      access_key = "access"
      secret_key = "secret"
      lock = "30d"
      recovery_key = "${chosen}"
    }
    resource "blixard_vm" "small" {
      count = 2
      name = "small-\${count.index}"
      image = "alpine:3"
      volume = ["logs=8"]
      password = "open sesame"
      start = false
    }`;
  edit(
    [/encrypt = true/, ""],
    [/at += \["02:00"\]/, limits],
    ['"debian:13"', `"${server.url("/alpine/3/alpine-3.img")}"`],
  );
  expect(await project.apply()).toContain("3 added, 2 changed, 0 destroyed");
  const wanted = { minutes: [270, 900], parallel: 3, bandwidthMib: 50, test: "weekly", encrypt: true };
  expect(await schedule("nightly")).toMatchObject(wanted);
  expect(await keysOf("nightly")).toMatchObject({ recoveryKey });
  expect(project.state["blixard_backup_schedule.nightly"].recovery_key).toBe(recoveryKey);
  expect((await node.json(["vm", "status", "web"])).uuid).toBe(uuid);
  expect((await node.json(["export"])).vms["small-1"]).toMatchObject({
    memory: "128MiB",
    disk: "8MiB",
    volume: ["logs=8MiB"],
  });

  edit([/access_key = [^}]*/, 'keep = "3"\n']);
  Object.assign(user.environment, { BLIXARD_S3_ACCESS_KEY: "of-another", BLIXARD_S3_SECRET_KEY: "bucket" });
  expect(await project.apply()).toContain("0 added, 1 changed, 0 destroyed");
  expect(await schedule("away")).toMatchObject({ keep: { latest: 3 }, encrypt: true, zone: "UTC", lockDays: 30 });
  expect(await keysOf("away")).toEqual({ accessKey: "access", secretKey: "secret", recoveryKey: chosen });

  edit(['keep = "3"\n', 'keep = "3"\n lock = "none"\n']);
  expect(await project.apply()).toContain("0 added, 1 changed, 0 destroyed");
  expect(await schedule("away")).toMatchObject({ lockDays: 0 });
  expect(await project.apply()).toContain("0 added, 0 changed, 0 destroyed");
  edit(['lock = "none"\n', ""]);
});

step("a plan refuses to drop a key, and says that another disk image loses the data", async () => {
  const before = main;
  edit([/keep += "7d,4w"/, "encrypt = false"], ['name = "away"', 'name = "far"']);
  edit(['image = "alpine:3"', 'image = "default"']);
  const text = await project.refused("plan");
  expect(text).toContain("schedule nightly is encrypted, and stays so");
  expect(text).toContain("schedule away cannot be renamed, because it would lose its key");
  expect(text).toMatch(/VM small-\d is replaced, because image changes: the data on its disks is lost/);
  project.write((main = before));
});

step("without its state, an apply takes over nothing; then every resource is imported, and destroyed", async () => {
  const before = project.state;
  rmSync(join(project.directory, "terraform.tfstate"));
  const text = await project.refused("apply", "-auto-approve");
  for (const title of [
    "image debian",
    "project shop",
    "network lan",
    "schedule away",
    "key /shop/workers",
    "VM small-0",
  ])
    expect(text).toContain(`Error: ${title} exists already`);
  const imports = Object.entries(before)
    .filter(([address]) => !/^data\.|\.db$/.test(address))
    .map(([address, { name, key }]) => `import {\n to = ${address}\n id = "${name ?? key}"\n}`);
  project.write(imports.join("\n"), "imports.tf");
  // The configuration names no firmware, as for a VM that has got one from its image.
  await node.json(["vm", "set", "small-0", "--firmware", "bios"]);
  // No answer has the secrets of a VM, so they are set again.
  expect(await project.apply()).toContain("9 imported, 0 added, 3 changed, 0 destroyed");
  for (const address of ["blixard_vm.web", "blixard_vm.small[1]"])
    expect(project.state[address].id).toBe(before[address].id);
  expect(await node.json(["vm", "status", "small-0"])).toMatchObject({ firmware: "bios" });
  expect(project.state["blixard_image.debian"].digest).toBe(before["blixard_image.debian"].digest);
  expect(await keysOf("nightly")).toMatchObject({ recoveryKey });
  await project.expectEmptyPlan();

  expect(await project.refused("destroy", "-auto-approve")).toContain("forget_key = true");
  project.write(main.replaceAll(/resource "blixard_backup_schedule" "\w+" \{/g, "$&\n  forget_key = true"));
  await project.apply();
  expect(await project.do("destroy", "-auto-approve")).toContain("is destroyed: the cluster forgets the key");
  const left = await Promise.all(["vm", "network", "project"].map((topic) => node.json([topic, "list"])));
  expect(left).toMatchObject([{ vms: [] }, { networks: [] }, { projects: [] }]);
  expect([await schedule("nightly"), await schedule("away")]).toEqual([undefined, undefined]);
  for (const line of ["kv get /shop/workers", "image inspect debian"])
    expect((await node.cli(line.split(" "))).status).toBe(3);
});
