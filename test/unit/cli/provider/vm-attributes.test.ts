import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compareSync } from "bcryptjs";
import { build, type Plugin } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { flagsOf } from "../../../../src/client/settings/setting-forms.ts";
import { settingNames, vmSettings } from "../../../../src/core/state-machine/model/vms/vm-settings.ts";
import { planOf } from "../../../../src/cli/provider/resource.ts";
import { attributesOfSetting, vmAttributes, wantedIn } from "../../../../src/cli/provider/vm-attributes.ts";
import { root } from "../../../manual.ts";

type Attributes = typeof import("../../../../src/cli/provider/vm-attributes.ts");

test("each flag of each setting of VMs is an attribute, which is secret or replaces the VM as the table says", () => {
  for (const setting of settingNames.filter((name) => vmSettings[name].isOfServices !== true)) {
    const { isSecret = false, needs } = vmSettings[setting];
    const found = attributesOfSetting(setting).map((it) => [it.flag?.name, it.isSecret, it.replaces]);
    expect(found.sort()).toEqual(
      flagsOf(setting)
        .map((flag) => [flag, isSecret, needs === "new-vm"])
        .sort(),
    );
  }
  // OpenTofu refuses a schema with a name that its language uses.
  const reserved = ["connection", "count", "depends_on", "for_each", "lifecycle", "provider", "provisioner"];
  const names = vmAttributes.map(({ name }) => name);
  expect(names.filter((name, at) => reserved.includes(name) || names.indexOf(name) !== at)).toEqual([]);
});

test("an imported VM keeps the firmware that it got from its image, and so its boot entries", async () => {
  const imported = { name: "web", firmware: "uefi" };
  expect(await planOf(vmAttributes, imported, { name: "web" })).toMatchObject({ changed: [], planned: imported });
  expect(await planOf(vmAttributes, imported, { name: "web", firmware: "bios" })).toMatchObject({
    changed: ["firmware"],
  });
});

/** Loads the attributes from sources in which only the table of settings has this further row. */
async function withRow(row: string): Promise<Attributes> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-setting-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
  const plugin: Plugin = {
    name: "further row",
    setup: (builder) =>
      builder.onLoad({ filter: /model\/vms\/vm-settings\.ts$/ }, ({ path }) => {
        return { loader: "ts", contents: readFileSync(path, "utf8").replace("const table = {", `$& ${row},`) };
      }),
  };
  const outfile = join(directory, "attributes.mjs");
  await build({
    entryPoints: [join(root, "src/cli/provider/vm-attributes.ts")],
    outfile,
    plugins: [plugin],
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
  });
  return import(outfile);
}

test("a new row in the table of settings is an attribute that is checked, sent and read", async () => {
  const type = '{ kind: "count", most: 9, what: "a weight" }';
  const added = await withRow(
    `"io-weight": { fields: ["ioWeight"], needs: "nothing", type: ${type}, help: "Weight." }`,
  );
  const attribute = { name: "io_weight", type: "number", use: "optional", description: "Weight." };
  expect(added.vmAttributes.filter(({ name }) => !vmAttributes.some((it) => it.name === name))).toMatchObject([
    attribute,
  ]);
  expect((await added.wantedIn({ name: "web", io_weight: 7 })).request).toMatchObject({ ioWeight: 7 });
  await expect(added.wantedIn({ name: "web", io_weight: 10 })).rejects.toThrow('io_weight: "10" is not a weight');
  expect(added.settingOf("io_weight")).toBe("io-weight");
  const view = { name: "web", driver: "qemu", cpus: 1, memoryMib: 128, diskMib: 0, details: '{"ioWeight":7}' };
  expect(added.settingValuesOf(view as never)).toMatchObject({ io_weight: 7, memory: "128MiB" });
});

test("attributes for cloud-init have the content that the flags read from files", async () => {
  const key = "ssh-ed25519 AAAAC3Nz anna";
  const { request } = await wantedIn({
    name: "web",
    ssh_key: [`${key}\r\n`],
    password: "/etc/passwd",
    user_data: "#!/bin/sh\r\ntrue\r\n",
    meta_data: "zone: a",
    network_config: "",
  });
  const { passwordHash = "", ...others } = request.cloudInit ?? {};
  expect(compareSync("/etc/passwd", passwordHash)).toBe(true);
  expect(others).toMatchObject({
    sshKeys: [key],
    userData: "#!/bin/sh\ntrue\n",
    metaData: '{"zone":"a"}',
    networkConfig: "",
  });
});

test.each([
  [{ ssh_key: ["ssh-ed25519 AAAAC3Nz", "~/.ssh/id.pub"] }, "ssh_key[1] contains no public SSH key"],
  [{ label: ["a=b", null] }, "label: the list contains null"],
  [{ cpus: 1.5 }, 'cpus: "1.5" is not a number of CPUs'],
  [{ driver: "docker" }, 'driver: "docker" is not allowed'],
  [{ spread: "zone", prefer: "zone=a" }, "spread cannot be combined with prefer"],
])("%j is refused", async (values, message) => {
  await expect(wantedIn({ name: "web", ...values })).rejects.toThrow(message);
});
