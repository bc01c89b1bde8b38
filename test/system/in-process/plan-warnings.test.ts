/** Plans and commands say beforehand what an apply cannot do, and what would fail in its middle (row O12). */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { DaemonSession } from "../../../src/client/session/daemon-session.ts";
import { unknownValue } from "../../../src/cli/provider/values.ts";
import { overlayObstacle } from "../../../src/drivers/network/overlay-support.ts";
import { Fields } from "../../../src/web/server/fields.ts";
import { vmCalls } from "../../../src/web/server/vm-calls.ts";
import { bootDisk, bootIso } from "../support/boot-disk.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { firstKey, secondKey } from "./attribute-samples.ts";
import { type ProviderStage, startProvider } from "./provider-client.ts";

const reason = missingForQemu("qemu-img") ?? (await overlayObstacle());
let stage: ProviderStage;

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(stage.root, name), content);
  return join(stage.root, name);
}

async function created(type: string, config: Parameters<ReturnType<ProviderStage["resource"]>["apply"]>[0]) {
  const resource = stage.resource(type);
  await resource.apply(config);
  return resource;
}

describe.skipIf(reason !== null)("before an apply", () => {
  beforeAll(async () => void (stage = await startProvider()));
  afterAll(() => stage.stop());

  test("each front end says that an SSH key or a password does not reach the guest, and promises no restart", async () => {
    const never = /the change of (ssh.key|password) does not reach the guest of VM keys .* the former login works/;
    const config = { name: "keys", driver: "process", ssh_key: [firstKey], password: "one" };
    const vm = await created("blixard_vm", config);
    const changes = [{ ssh_key: [secondKey] }, { ssh_key: null }, { ssh_key: [unknownValue] }, { password: "two" }];
    for (const change of changes) {
      const { warnings } = await vm.plan({ ...config, ...change });
      expect(warnings.split("\n")).toEqual([expect.stringMatching(never)]);
    }
    const apply = (keys: readonly string[], flag: string) =>
      stage.cli(
        `apply ${file("keys.yaml", JSON.stringify({ vms: { keys: { driver: "process", "authorized-keys": keys } } }))} ${flag}`,
      );
    const answers = [
      await apply([secondKey], "--dry-run"),
      await stage.cli(`vm set keys --ssh-key ${file("second.pub", secondKey)}`),
      await apply([firstKey, secondKey], "--yes"),
    ];
    for (const { stderr } of answers) expect(stderr).toMatch(never);
    const shown = [...answers, await stage.cli("vm status keys"), await stage.cli("events --kind vm")];
    for (const { stdout, stderr } of shown) expect(stdout + stderr).not.toContain("next start");
    expect((await apply([], "--yes")).stderr).toContain("VM keys keeps its setting ssh-key");
  });

  test("the dialog of the page says so, too, also if the last key is removed", async () => {
    await stage.cli(`vm create dialog --driver process --wait --ssh-key ${file("first.pub", firstKey)}`);
    const session = new DaemonSession({ address: stage.address, timeoutMs: null, notify: () => {} });
    onTestFinished(() => session.close());
    const { vm: view } = await session.read((client) => client.vm.get({ name: "dialog" }));
    const workloads = { vm: new Map([["dialog", { view }]]) };
    const plan = vmCalls["Vm.Plan"] as { readonly run: (parts: never) => Promise<unknown> };
    // The page sends an empty text in place of a password.
    for (const change of [{ "ssh-key": secondKey }, { "ssh-key": "" }, { "password-file": "" }]) {
      const fields = new Fields({ name: "dialog", isChange: true, ...change });
      expect(await plan.run({ fields, session, workloads } as never)).toMatchObject({
        notes: [expect.stringMatching(/does not reach the guest of VM dialog .* the former login works/)],
      });
    }
  });

  test("a network, a project or an ISO image that a VM would still use is not replaced", async () => {
    const source = file("setup.iso", bootIso("setup"));
    const used = [
      [await created("blixard_network", { name: "used" }), {}, "network used is in use by 1 VM"],
      [await created("blixard_project", { name: "used" }), {}, "project used is in use by 1 workload"],
      [await created("blixard_image", { name: "used", source }), { source }, "image used is in use by 1 VM"],
    ] as const;
    const config = { name: "user", network: ["used"], project: "used", image: "used", disk: "8", start: false };
    const vm = await created("blixard_vm", config);
    for (const [resource, rest, why] of used) {
      await expect(resource.plan({ ...rest, name: "other" })).rejects.toThrow(
        `${why}, and a change of name replaces it`,
      );
      expect((await resource.plan(null)).warnings).toContain(`${why}. The apply fails unless`);
    }
    await expect(used[0][0].plan({ name: "used", internal: true })).rejects.toThrow("a change of internal replaces it");
    await vm.destroy();
    for (const [resource, rest] of used)
      expect(await resource.apply({ ...rest, name: "other" })).toMatchObject({ replacing: ["name"], warnings: "" });
  });

  test("a VM is not replaced if it is protected, or if the cluster would refuse its successor", async () => {
    const config = { name: "kept", driver: "process", memory: "16", start: false };
    const vm = await created("blixard_vm", config);
    await expect(vm.plan({ ...config, driver: "qemu", memory: "128", tpm: true })).rejects.toThrow(/VM kept .*tpm/);
    await vm.apply({ ...config, protect: true });
    for (const next of [null, { ...config, driver: "qemu", memory: "128" }])
      await expect(vm.plan(next)).rejects.toThrow("VM kept is protected from deletion");
  });

  test("a plan says that a new name is taken", async () => {
    await stage.cli("project create taken");
    await stage.cli("vm create taken --driver process --no-start");
    for (const [type, rest] of [
      ["blixard_project", {}],
      ["blixard_vm", { driver: "process", start: false }],
    ] as const) {
      const resource = await created(type, { ...rest, name: "free" });
      expect((await resource.plan({ ...rest, name: "taken" })).warnings).toMatch(/the new name taken .*is taken/);
    }
  });

  test("a rebuilt file becomes a new version of its image, also with the state of an earlier release", async () => {
    const config = { name: "golden", source: file("golden.raw", bootDisk("first")) };
    const image = await created("blixard_image", config);
    for (const [at, lost] of [{}, { file_sha256: null }].entries()) {
      const before = image.state;
      image.state = { ...before, ...lost };
      expect((await image.plan(config)).planned).toEqual(before);
      image.state = { ...before, ...lost };
      file("golden.raw", bootDisk(`build ${at}`));
      expect((await image.apply(config)).warnings).toContain("image golden gets a new version");
      expect((await image.imported("golden"))?.["digest"]).not.toBe(before?.["digest"]);
      expect((await image.plan(config)).planned).toEqual(image.state);
    }
    // A VM that names the digest would be replaced if that became unknown.
    image.state = await image.imported("golden");
    expect((await image.apply(config)).unknown).toEqual(["file_sha256"]);
    rmSync(config.source);
    expect(await image.plan(config)).toMatchObject({
      planned: image.state,
      warnings: expect.stringContaining("is missing"),
    });
  });

  test("each front end warns of a schedule that names a VM which does not exist", async () => {
    await stage.cli("vm create present --driver process --no-start");
    const at = `${(new Date().getUTCHours() + 12) % 24}:00`;
    const to = join(stage.root, "backups");
    const schedule = (vms: string) => stage.cli(`backup schedule typed --vms ${vms} --at ${at} --zone UTC --to ${to}`);
    const schedules = { applied: { vms: "present,typo", at, to, zone: "UTC" } };
    const warnings = [
      (await schedule("present,typo")).stderr,
      (await stage.cli(`apply ${file("schedules.yaml", JSON.stringify({ schedules }))} --yes`)).stderr,
      (await created("blixard_backup_schedule", { name: "provided", vms: ["present", "typo"], at: [at], to })).warnings,
    ];
    for (const text of warnings) expect(text).toContain("names VMs that do not exist: typo.");
    for (const vms of ["present", "all"]) expect((await schedule(vms)).stderr).not.toContain("do not exist");
  });
});

test.skipIf(reason !== null)(
  "a guest moves live after a change of its SSH keys, also one without a seed disk",
  async () => {
    const { root, cli, stop } = await startProvider(2);
    onTestFinished(stop);
    writeFileSync(join(root, "setup.iso"), bootIso("setup login: "));
    writeFileSync(join(root, "first.pub"), firstKey);
    await cli(`image import ${root}/setup.iso --name setup`);
    await cli("vm create moved --image setup --memory 64 --node n1 --wait");
    await cli(`vm set moved --ssh-key ${root}/first.pub`);
    for (const to of ["n2", "n1"]) await cli(`vm migrate moved --to ${to} --live --wait`);
    expect(JSON.parse((await cli("vm status moved --json")).stdout)).toMatchObject({
      observed: "running",
      ownerName: "n1",
    });
  },
);
