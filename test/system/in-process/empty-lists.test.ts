/** Taking the last item out of a list never widens the access to a VM. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { skipWithout } from "../../optional-programs.ts";
import { blixard } from "../../unit/cli/captured.ts";
import { type ProviderStage, startProvider } from "./provider-client.ts";

let stage: ProviderStage;
beforeAll(async () => {
  stage = await startProvider();
  await stage.cli("network create lan --internal");
});
afterAll(() => stage.stop());
beforeEach((context) => skipWithout(context, "qemu-system-x86_64"));

test("the provider refuses to empty `allow` and `network`, and keeps the empty lists of a former state", async () => {
  const vm = stage.resource("blixard_vm");
  const base = { name: "planned", start: false };
  await expect(vm.plan({ ...base, allow: [] })).rejects.toThrow(/would open all ports.*`none`/);
  await vm.apply({ ...base, network: [] });
  // An earlier release has created VMs with this state.
  vm.state = { ...vm.state, allow: [] };
  expect((await vm.plan({ ...base, network: [], allow: [] })).planned).toEqual(vm.state);
  await vm.apply({ ...base, network: [], allow: [], cpus: 2 });
  await vm.apply({ ...base, allow: ["tcp:22"] });
  await expect(vm.plan({ ...base, allow: [] })).rejects.toThrow("would open all ports");
  await vm.apply({ ...base, allow: ["all"], network: ["lan"] });
  await expect(vm.plan({ ...base, network: [] })).rejects.toThrow("outbound NAT");
});

test("`apply` refuses the same, and a list that was empty changes nothing", async () => {
  const apply = async (settings: object) => {
    const file = join(stage.root, "vms.yaml");
    writeFileSync(file, JSON.stringify({ vms: { filed: { start: false, ...settings } } }));
    const { exit, stderr } = await blixard("apply", file, "--yes", "--addr", stage.address);
    return exit === 0 ? "applied" : stderr;
  };
  expect(await apply({ allow: [] })).toMatch(/would open all ports[^]*`none`/);
  expect(await apply({ network: [] })).toBe("applied");
  expect(await apply({ network: [], allow: [] })).toBe("applied");
  expect(await apply({ allow: ["tcp:22"] })).toBe("applied");
  expect(await apply({ allow: [] })).toContain("would open all ports");
  expect(await apply({ allow: ["all"], network: ["lan"] })).toBe("applied");
  expect(await apply({ network: [] })).toMatch(/outbound NAT[^]*`user`/);
});
