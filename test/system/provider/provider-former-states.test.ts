/**
 * Each former release with a provider makes a cluster and a state under the real OpenTofu. After the upgrade, the same
 * configuration changes nothing (row O12). Its VM has an incomplete SSH key, which those releases have accepted.
 */

import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formerBuild, level6Commit, level7Commit, level8Commit } from "../../upgrade/former-build.ts";
import { level9Commit, level10Commit } from "../../upgrade/former-build.ts";
import { bootDisk } from "../support/boot-disk.ts";
import { steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { blixard, expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { missingForTofu, TofuUser } from "../support/tofu.ts";

const run = useRun();
const builds = {
  [level6Commit]: await formerBuild(level6Commit),
  [level7Commit]: await formerBuild(level7Commit),
  [level8Commit]: await formerBuild(level8Commit),
  [level9Commit]: await formerBuild(level9Commit),
  [level10Commit]: await formerBuild(level10Commit),
};
const [withoutBuild = null] = Object.values(builds).flatMap(({ missing }) => missing ?? []);
const reason = missingForTofu() ?? missingForQemu("qemu-img") ?? withoutBuild;
const cutAtEnd = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoq";
/** 0.5.0 refuses the key above. This one has 29 bytes, and a length that says so. */
const cutAtLength = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAHXkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl";
/** 0.6.0 and later releases refuse both. */
const wholeKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl";

const configurationIn = (files: string, sshKey: string): string => `
resource "blixard_image" "golden" {
  name   = "golden"
  source = "${files}/golden.raw"
  memory = "16MiB"
}
resource "blixard_project" "shop" {
  name = "shop"
  cpus = 4
}
resource "blixard_network" "lan" {
  name = "lan"
}
resource "blixard_vm" "db" {
  name    = "db"
  image   = "\${blixard_image.golden.name}@sha256:\${blixard_image.golden.digest}"
  project = blixard_project.shop.name
  memory  = "16MiB"
  disk    = "2MiB"
  ssh_key = ["${sshKey}"]
  start   = false
}
resource "blixard_backup_schedule" "nightly" {
  name    = "nightly"
  vms     = [blixard_vm.db.name]
  at      = ["${(new Date().getUTCHours() + 12) % 24}:00"]
  to      = "${files}/backups"
  local   = true
  encrypt = true
}
resource "blixard_key" "limit" {
  key   = "/shop/limit"
  value = "7"
}`;

test.skipIf(reason !== null).for([level6Commit, level7Commit, level8Commit, level9Commit, level10Commit] as const)(
  "the state of %s plans no change, with and without a refresh, and its VM stays valid",
  async (commit) => {
    const program = builds[commit].directory!;
    const cutKey = commit === level8Commit ? cutAtLength : cutAtEnd;
    const storedKey = commit === level9Commit || commit === level10Commit ? wholeKey : cutKey;
    const files = join(run.directory, commit);
    const file = (name: string, content: string | Buffer): string => (
      writeFileSync(join(files, name), content),
      join(files, name)
    );
    mkdirSync(files);
    file("golden.raw", bootDisk("first"));
    const node = await (await run.cluster(0)).make("n1");
    node.launchOptions = { ...steadyVms, program };
    await node.start();
    await node.json(["cluster", "init"]);
    await node.json(["worker", "register"]);
    const projectOf = async (release: { readonly program?: string }) => {
      const user = new TofuUser(run.directory);
      succeeded(
        await blixard(["provider", "install"], { directory: user.home, environment: user.environment, ...release }),
      );
      const project = await user.project(`addr = "${node.address}"`);
      project.write(configurationIn(files, storedKey));
      return project;
    };
    const [former, present] = await Promise.all([projectOf({ program }), projectOf({})]);
    await former.apply();
    const { id } = former.state["blixard_vm.db"];

    await node.stop();
    node.launchOptions = steadyVms;
    await node.start();
    await eventually(() => node.json(["cluster", "upgrade", "--finish"]), 60_000, "the level is raised");
    const takeState = () =>
      copyFileSync(join(former.directory, "terraform.tfstate"), join(present.directory, "terraform.tfstate"));
    for (const refresh of ["-refresh=false", "-refresh=true"]) {
      takeState();
      expect(await present.apply(refresh), refresh).toContain("0 added, 0 changed, 0 destroyed");
    }
    expect((await node.json(["vm", "status", "db"])).uuid).toBe(id);

    // A change of the file is noticed without the hashes of the state, too.
    takeState();
    file("golden.raw", bootDisk("second"));
    expect(await present.do("plan", "-refresh=false")).toContain("image golden gets a new version");

    const exported = succeeded(await node.cli(["export", "--all"])).stdout;
    expect(exported).toContain(storedKey);
    const { vms } = (await node.json(["export", "--all"])) as { vms: { db: object } };
    const renamed = { vms: { data: { ...vms.db, "former-name": "db", description: "renamed" } } };
    await node.json(["apply", file("renamed.yaml", JSON.stringify(renamed)), "--yes"]);
    await node.json(["vm", "clone", "data", "copy"]);
    const asNew = await node.cli(["vm", "create", "other", "--no-start", "--ssh-key", file("cut.pub", cutKey)]);
    expectRefusal(asNew, 2, "INVALID_ARGUMENT", /SSH key .* is incomplete/);
    const changed = await node.cli(["vm", "set", "data", "--ssh-key", file("other.pub", `${cutKey}KLsa`)]);
    expectRefusal(changed, 2, "INVALID_ARGUMENT", /SSH key .* is incomplete/);
  },
);
