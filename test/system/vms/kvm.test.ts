/** A guest under real KVM, as on the workers of users. The worker runs in an emulated machine (rows V1, T4). */

import { expect, test } from "vitest";
import { KvmMachine, missingForKvmMachine } from "../support/kvm-machine.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();

test("a worker with KVM boots a guest with it, and runs a command in the guest", async ({ skip }) => {
  const missing = missingForKvmMachine();
  if (missing !== null) skip(missing);
  const machine = await KvmMachine.boot(run);
  await machine.shell("ip link add br0 up type bridge vlan_filtering 1");
  await machine.startNode("n1");
  await machine.cli("n1", ["cluster", "init"]);
  const registered = await machine.cli("n1", ["worker", "register", "--json"]);
  expect(registered.json).toMatchObject({ worker: { qemu: { accelerator: "kvm" } }, withoutKvm: null });
  expect(registered.stderr).not.toContain("KVM");

  const network = ["--network", "bridge=br0,vlan=7,address=10.9.0.2/24"];
  await machine.cli("n1", ["vm", "create", "web", "--disk", "16", "--failover", "lease", ...network, "--wait"]);
  expect(await machine.inGuest("web", "dmesg | grep Hypervisor")).toContain("Hypervisor detected: KVM");
  // It has no root, and the kernel kills it before the processes that end it with its lease (row Y8).
  const { pid } = await machine.json("n1", ["vm", "status", "web"]);
  expect(await machine.shell(`stat -c %u /proc/${pid}`)).toMatch(/^21\d{8}\n$/);
  const enforcers = `$(cut -d ' ' -f 2 guard) $(grep -oP '"pid":\\K\\d+' watchdog.json)`;
  const scores = `cd /proc/${pid}/cwd; for pid in ${pid} ${enforcers}; do cat /proc/$pid/oom_score_adj; done`;
  expect(await machine.shell(scores)).toBe("0\n-900\n-900\n");

  // A tap that a reload of the network takes off its bridge gets its VLAN again. Not every host's kernel has VLANs.
  const tap = (await machine.shell("ls /sys/class/net/br0/brif")).trim();
  const vlans = await machine.shell("bridge vlan show");
  expect(vlans).toMatch(new RegExp(`${tap} +7 PVID Egress Untagged\\n*$`));
  await machine.shell(`ip link set ${tap} nomaster; until ip link show ${tap} up | grep -q master; do sleep 0.2; done`);
  expect(await machine.shell("bridge vlan show")).toBe(vlans);

  // The kernel confirms the freeze, although KVM and vhost have kernel threads for this guest (row W6).
  expect(await machine.shell(`ls -l /proc/${pid}/fd`)).toContain("/dev/vhost-net");
  expect(await machine.json("n1", ["vm", "status", "web"])).toMatchObject({ onLeaseLoss: "freeze" });
  const boot = await machine.inGuest("web", "cat /proc/sys/kernel/random/boot_id");
  await machine.endNode("n1", "KILL");
  const events = `$(cat /proc/${pid}/cwd/cgroup)/cgroup.events`;
  await machine.shell(`until grep -q 'frozen 1' ${events}; do kill -0 ${pid} || exit; sleep 0.2; done`);
  await machine.shell("rm /run/n1.out");
  await machine.startNode("n1");
  await machine.shell(`while grep -q 'frozen 1' ${events}; do sleep 0.2; done`);
  expect(await machine.inGuest("web", "cat /proc/sys/kernel/random/boot_id")).toBe(boot);
  expect(succeeded(await machine.verifyTraces()).stdout).toMatch(/^Accepted: /);
});
