/** Guests under real KVM change their worker: by a live migration, and by a failover (rows W6, D5, T4). */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bootDisk } from "../system/support/boot-disk.ts";
import { KvmMachine, missingForKvmMachine } from "../system/support/kvm-machine.ts";
import { succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";

const run = useRun();
const patient = ["--timeout", "10m"];
const write = (text: string): string => `printf ${text} >/dev/vda && sync`;
const describeGuest = "cat /proc/sys/kernel/random/boot_id /proc/uptime; dmesg | grep -c 'Hypervisor detected: KVM'";

/** Runs `first` in the guest, then reads the beginning of its disk, without the cache of the guest. */
async function guestState(machine: KvmMachine, vm: string, first = "true") {
  const read = "echo 3 >/proc/sys/vm/drop_caches; head -c 8 /dev/vda; echo";
  const output = await machine.inGuest(vm, `${first}; ${read}; ${describeGuest}`);
  const [disk, boot, uptime = "", kvm] = output.split("\n");
  return { disk, boot, uptime: Number.parseFloat(uptime), hasKvm: kvm === "1" };
}

async function checkLiveMigration(machine: KvmMachine): Promise<void> {
  await machine.cli("n1", ["vm", "create", "web", "--disk", "16", "--node", "n1", "--wait", ...patient]);
  const before = await guestState(machine, "web", write("migrated"));
  expect(before).toMatchObject({ disk: "migrated", hasKvm: true });

  await machine.cli("n1", ["vm", "migrate", "web", "--to", "n2", "--live", "--wait", ...patient]);
  expect(await machine.json("n1", ["vm", "status", "web"])).toMatchObject({ ownerName: "n2", observed: "running" });
  const after = await guestState(machine, "web");
  expect(after).toMatchObject({ disk: "migrated", boot: before.boot, hasKvm: true });
  expect(after.uptime).toBeGreaterThan(before.uptime);
  await machine.cli("n1", ["vm", "delete", "web", "--yes", ...patient]);
}

async function checkFailover(machine: KvmMachine): Promise<void> {
  const create = ["vm", "create", "db", "--disk", "16", "--replicas", "2", "--node", "n2", "--wait", ...patient];
  await machine.cli("n1", create);
  const before = await guestState(machine, "db", write("survived"));
  const { secondCopy, pid } = await machine.json("n1", ["vm", "status", "db"]);
  expect(secondCopy).toMatchObject({ worker: "n1", state: "in-sync" });
  await machine.shell(`grep -q accel=kvm /proc/${pid}/cmdline`);

  await machine.endNode("n2", "KILL");
  // The guest must have ended with its lease when the VM starts on the other worker.
  await machine.shell(`until grep -qs '"LaunchVm".*"db"' /run/n1/traces/*.jsonl; do sleep 1; done`);
  await machine.shell(`! grep -qs . /proc/${pid}/cmdline`);
  await machine.cli("n1", ["vm", "wait", "db", ...patient]);
  expect(await machine.json("n1", ["vm", "status", "db"])).toMatchObject({ ownerName: "n1", observed: "running" });
  const after = await guestState(machine, "db");
  expect(after).toMatchObject({ disk: "survived", hasKvm: true });
  expect(after.boot).not.toBe(before.boot);
}

test("one guest under KVM moves live, and one fails over to its replica", { timeout: 3_600_000 }, async ({ skip }) => {
  const missing = missingForKvmMachine("qemu-nbd");
  if (missing !== null) skip(missing);
  const machine = await KvmMachine.boot(run);
  for (const name of ["n1", "n2"] as const) await machine.startNode(name);
  await machine.cli("n1", ["cluster", "init"]);
  await machine.cli("n1", ["cluster", "failover", "--on-lease-loss", "kill"]);
  const { token } = await machine.json("n1", ["cluster", "token", "n2"]);
  // n2 does not vote, so the cluster keeps its quorum without a third daemon.
  await machine.cli("n2", ["cluster", "join", machine.addressOf("n1"), "--token", token, "--learner", ...patient]);
  for (const name of ["n1", "n2"] as const) await machine.cli(name, ["worker", "register", ...patient]);

  await checkLiveMigration(machine);
  await checkFailover(machine);
  expect(succeeded(await machine.verifyTraces()).stdout).toMatch(/^Accepted: /);
});

test(
  "under KVM, a guest gets vhost-net, and a PC the Hyper-V enlightenments",
  { timeout: 3_600_000 },
  async ({ skip }) => {
    const missing = missingForKvmMachine("ip");
    if (missing !== null) skip(missing);
    const machine = await KvmMachine.boot(run);
    await machine.shell("ip link add br0 type bridge && ip address add 192.0.2.1/24 dev br0 && ip link set br0 up");
    await machine.startNode("n1");
    await machine.cli("n1", ["cluster", "init"]);
    await machine.cli("n1", ["worker", "register", ...patient]);
    const network = ["--network", "bridge=br0,address=192.0.2.2/24"];
    await machine.cli("n1", ["vm", "create", "web", ...network, "--wait", ...patient]);
    expect(await machine.inGuest("web", "ping -c 1 -W 30 192.0.2.1")).toContain("1 packets received");
    const { pid, guest } = await machine.json("n1", ["vm", "status", "web"]);
    expect(guest.extras).toEqual(["vhost"]);
    // The kernel has a thread for the packets.
    await machine.shell(`cat /proc/[0-9]*/comm /proc/${pid}/task/*/comm 2>/dev/null | grep -q '^vhost-${pid}$'`);
    await machine.cli("n1", ["vm", "delete", "web", "--yes", ...patient]);

    writeFileSync(join(run.directory, "pc.raw"), bootDisk("\r\nlogin: "));
    await machine.cli("n1", ["image", "import", "pc.raw", "--name", "pc", "--ready", "login:", ...patient]);
    await machine.cli("n1", ["vm", "create", "pc", "--image", "pc", "--hyperv", "--offline", "--wait", ...patient]);
    await machine.shell(`grep -q hv-stimer /proc/${(await machine.json("n1", ["vm", "status", "pc"])).pid}/cmdline`);
  },
);
