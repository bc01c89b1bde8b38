/** A guest under real KVM, as on the workers of users. The worker runs in an emulated machine (rows V1, T4). */

import { expect, test } from "vitest";
import { KvmMachine, missingForKvmMachine } from "./kvm-machine.ts";
import { succeeded } from "./program.ts";
import { useRun } from "./run.ts";

const run = useRun();

test("a worker with KVM boots a guest with it, and runs a command in the guest", async ({ skip }) => {
  const missing = missingForKvmMachine();
  if (missing !== null) skip(missing);
  const machine = await KvmMachine.boot(run);
  await machine.startNode("n1");
  await machine.cli("n1", ["cluster", "init"]);
  const registered = await machine.cli("n1", ["worker", "register", "--json"]);
  expect(registered.json).toMatchObject({ worker: { qemu: { accelerator: "kvm" } }, withoutKvm: null });
  expect(registered.stderr).not.toContain("KVM");

  await machine.cli("n1", ["vm", "create", "web", "--disk", "16", "--wait"]);
  expect(await machine.inGuest("web", "dmesg | grep Hypervisor")).toContain("Hypervisor detected: KVM");
  expect(succeeded(await machine.verifyTraces()).stdout).toMatch(/^Accepted: /);
});
