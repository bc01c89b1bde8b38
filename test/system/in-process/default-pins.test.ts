/** A replica lifts the pin that a VM has by default, in every front end, and keeps one that a user has chosen. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { parse } from "yaml";
import { skipWithout } from "../../optional-programs.ts";
import { type ProviderStage, startProvider } from "./provider-client.ts";

let stage: ProviderStage;
beforeAll(async () => void (stage = await startProvider(2)));
afterAll(() => stage.stop());
beforeEach((context) => skipWithout(context, "qemu-system-x86_64"));

const withDisk = { driver: "qemu", disk: "8MiB", start: false };
const create = (name: string, flags = "--no-start") => stage.cli(`vm create ${name} --driver qemu --disk 8 ${flags}`);
const statusOf = async (name: string) => JSON.parse((await stage.cli(`vm status ${name} --consistent --json`)).stdout);
const troublesOf = async (name: string) => (await statusOf(name)).troubles.map(({ kind }: { kind: string }) => kind);
const pinOf = async (name: string) => {
  const { failover, isPinChosen } = await statusOf(name);
  return failover !== "never" ? "none" : isPinChosen ? "chosen" : "default";
};
const apply = async (vms: object) => {
  writeFileSync(join(stage.root, "vms.yaml"), JSON.stringify({ vms }));
  const { stdout, stderr } = await stage.cli(`apply ${stage.root}/vms.yaml --yes`);
  return stdout + stderr;
};
const changedIndexOf = async (name: string) => (await statusOf(name)).changedIndex;

test("a running VM loses its default pin at the next start, and has a trouble until then", async () => {
  await create("db", "--wait");
  expect(await pinOf("db")).toBe("default");
  expect((await stage.cli("vm set db --replicas 2")).stderr).toMatch(/pin of VM db .* ends at its next start/);
  expect(await troublesOf("db")).toContain("no-failover");
  await stage.cli("vm restart db --wait");
  expect(await pinOf("db")).toBe("none");
  expect(await troublesOf("db")).not.toContain("no-failover");
});

test("a pin that was chosen stays, also in a clone and in an export", async () => {
  await create("early", "--no-start --failover never");
  await create("late");
  await create("plain");
  await stage.cli("vm set late --failover never");
  await stage.cli("vm clone late copy");
  const { vms } = parse((await stage.cli("export --consistent")).stdout);
  expect([vms.early.failover, vms.plain.failover]).toEqual(["never", undefined]);
  for (const name of ["early", "late", "copy"]) {
    expect((await stage.cli(`vm set ${name} --replicas 2`)).stderr).toContain("stays pinned");
    expect(await pinOf(name), name).toBe("chosen");
  }
  expect((await stage.cli("vm set plain --replicas 2")).stderr).toContain("is lifted");
  expect(await pinOf("plain")).toBe("none");
});

test("`apply` keeps a pin that its file names, and sees no change in a file that an earlier release has exported", async () => {
  await apply({ named: withDisk, unnamed: withDisk });
  const before = await changedIndexOf("named");
  await apply({ named: { ...withDisk, failover: "never" } });
  expect([await changedIndexOf("named"), await pinOf("named")]).toEqual([before, "default"]);
  const file = { named: { ...withDisk, failover: "never", replicas: 2 }, unnamed: { ...withDisk, replicas: 2 } };
  expect(await apply(file)).toMatch(/named stays pinned[^]*pin of VM unnamed .* is lifted/);
  expect([await pinOf("named"), await pinOf("unnamed")]).toEqual(["chosen", "none"]);
});

test("the provider lifts a pin that only its state has, and keeps one of its configuration", async () => {
  for (const [name, stated, pin] of [
    ["kept", {}, "none"],
    ["stated", { failover: "never" }, "chosen"],
  ] as const) {
    await create(name);
    const vm = stage.resource("blixard_vm");
    vm.state = await vm.imported(name);
    const config = { ...vm.state, failover: null, ...stated };
    expect(vm.state).toMatchObject({ failover: "never" });
    expect((await vm.plan(config)).planned).toEqual(vm.state);
    const { warnings } = await vm.apply({ ...config, replicas: 2 });
    expect(warnings).toContain(pin === "none" ? "is lifted" : "stays pinned");
    expect(await pinOf(name)).toBe(pin);
    expect((await vm.plan({ ...config, replicas: 2 })).planned).toEqual(vm.state);
  }
});
