/** Why a node does not use KVM, and how `node status` and `worker register` say it. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { plain } from "../../../../src/cli/terminal/paint.ts";
import { nodeStatus } from "../../../../src/cli/views/cluster/node-view.ts";
import { workerRegistered } from "../../../../src/cli/views/cluster/worker-view.ts";
import { clusterMethods, type DriverStatus, workerMethods } from "../../../../src/transport/messages.generated.ts";
import { deviceObstacle, findKvmObstacle } from "../../../../src/drivers/qemu/accelerator.ts";

const directory = mkdtempSync(join(tmpdir(), "blixard-kvm-"));
afterAll(() => rmSync(directory, { recursive: true }));

const opens = "/dev/null";
const absent = join(directory, "kvm");

function obstacleOf(cpuinfo: string, device: string) {
  writeFileSync(join(directory, "cpuinfo"), `processor\t: 0\n${cpuinfo}\n`);
  return findKvmObstacle(join(directory, "cpuinfo"), device);
}

test.each(["vmx", "svm hypervisor"])(
  "nothing is in the way with the flags %s and a device that opens",
  async (flags) => {
    expect(await obstacleOf(`flags\t: fpu ${flags}`, opens)).toBeNull();
  },
);

test.each([
  ["no-x86", "Features\t: fp asimd", opens, "no x86 processor", "x86-64"],
  ["no-processor-flag", "flags\t: fpu svm_lock", opens, "no VMX or SVM flag", "firmware"],
  ["no-nesting", "flags\t: fpu hypervisor", opens, "is a VM", "nested virtualization"],
  ["no-device", "flags\t: fpu vmx", absent, "kvm is missing", "modprobe kvm_intel"],
  ["no-device", "flags\t: fpu svm", absent, "kvm is missing", "modprobe kvm_amd"],
  ["device-error", "flags\t: fpu svm", directory, "cannot be opened: EISDIR", "dmesg"],
])("%s is found for %j, with what to do", async (code, cpuinfo, device, reason, next) => {
  expect(await obstacleOf(cpuinfo, device)).toEqual({
    code,
    reason: expect.stringContaining(reason),
    next: expect.stringContaining(next),
  });
});

// Root may open every file, so these errors cannot be provoked.
test.each(["EACCES", "EPERM"])("%s is explained as a missing permission", (error) => {
  expect(deviceObstacle("/dev/kvm", error, "")).toEqual({
    code: "no-permission",
    reason: "the daemon has no permission to open /dev/kvm",
    next: expect.stringMatching(/group.*kvm.*restart the daemon/),
  });
});

/** Returns what both commands print for a daemon with this driver. */
function answersFor(driver: Omit<DriverStatus, "name">) {
  const status = clusterMethods.nodeStatus;
  const register = workerMethods.register;
  const drivers = [{ name: "qemu", ...driver }];
  const worker = { name: "n1", qemu: driver.available ? { accelerator: driver.detail.slice(-3) } : null };
  const response = register.responseSerialize({ worker, withoutKvm: driver.withoutKvm });
  const shown = nodeStatus(status.responseDeserialize(status.responseSerialize({ drivers })));
  const registered = workerRegistered(register.responseDeserialize(response));
  return { json: [shown.json, registered.json], texts: [shown.text(plain), registered.notes?.join("\n")] };
}

test("both commands warn of slow guests, with the reason of the daemon", () => {
  const withoutKvm = deviceObstacle("/dev/kvm", "ENOENT", "");
  const code = "no-device";
  const { json, texts } = answersFor({ available: true, detail: "7.2.22 tcg", withoutKvm });
  expect(json).toMatchObject([{ drivers: [{ detail: "7.2.22 tcg", withoutKvm: { code } }] }, { withoutKvm: { code } }]);
  for (const text of texts) {
    expect(text).toContain("many times slower");
    expect(text).toMatch(/\/dev\/kvm is missing\n.*modprobe/);
  }
});

test.each([
  [true, "7.2.22 kvm"],
  [false, "qemu-system-x86_64 cannot be run"],
])("no command warns if no guest is emulated (available: %s, %s)", (available, detail) => {
  const { json, texts } = answersFor({ available, detail, withoutKvm: null });
  expect(json).toMatchObject([{ drivers: [{ withoutKvm: null }] }, { withoutKvm: null }]);
  expect(texts.join()).not.toContain("slower");
});
