/**
 * The addresses that Debian guests get on a bridge with a real DHCP server: originals, clones and restored VMs (row
 * D6). The worker, its bridge and the server are in a network namespace of the test.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { type Cluster, patientLeases } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";
import { story } from "../system/support/story.ts";
import { debianImage } from "./guest.ts";

const run = useRun();
const space = `blixard-dhcp-${process.pid}`;
const bootMs = 900_000;
const at = (name: string): string => join(run.directory, name);
let cluster: Cluster;
let server: ChildProcess | undefined;
let removeNetwork: (() => void) | undefined;

const cli = async (line: string) => succeeded(await cluster.any.cli([...line.split(" "), "--timeout", "15m"]));
const inGuest = async (vm: string, script: string): Promise<string> =>
  succeeded(await cluster.any.cli(["vm", "exec", vm, "--", "sh", "-c", script])).stdout.trim();

/** Waits until cloud-init has ended, which is after a reboot that it causes. */
async function factsOf(vm: string) {
  const commands = [
    "set -e; grep -q errors /run/cloud-init/result.json",
    "cloud-init status | tail -1",
    "ip -4 -o addr show scope global | awk '{ print $4 }' | cut -d/ -f1 | grep .",
    "cat /sys/class/net/e*/address /etc/machine-id /var/lib/cloud/data/instance-id /etc/ssh/ssh_host_ed25519_key.pub",
    "hostname; wc -l </etc/first-boots; sync",
  ];
  const output = await eventually(() => inGuest(vm, commands.join("\n")), bootMs, `cloud-init of ${vm} has ended`);
  const [status, address, mac, machineId, instanceId, hostKey, hostname, runs] = output.split("\n");
  expect(status).toBe("status: done");
  return { address, mac, machineId, instanceId, hostKey, hostname, runs };
}
type Facts = Awaited<ReturnType<typeof factsOf>>;

/** Returns all MAC addresses to which the server has ever offered this address, or which have released it. */
function usersOf({ address }: Facts): readonly string[] {
  const lines = readFileSync(at("dhcp.log"), "utf8").matchAll(/DHCP(?:OFFER|ACK|RELEASE)\(br0\) (\S+) (\S+)/g);
  return [...new Set([...lines].filter(([, offered]) => offered === address).map(([, , mac]) => mac!))];
}

function expectApart(copy: Facts, original: Facts): void {
  expect(copy.address).not.toBe(original.address);
  expect(copy.machineId).not.toBe(original.machineId);
  expect(usersOf(original)).toEqual([original.mac]);
}

beforeAll(async () => {
  removeNetwork = makeNetwork({ [space]: "192.0.2.1" });
  const ip = (line: string) => execFileSync("ip", ["-n", space, ...line.split(" ")]);
  ip("link add br0 type bridge");
  ip("link set br0 up");
  ip("addr add 10.9.0.1/24 dev br0");
  ip("addr add 198.51.100.1/32 dev br0");
  ip("route add 203.0.113.5/32 dev br0");
  const under = ["ip", "netns", "exec", space];
  const options = "--no-daemon --conf-file=/dev/null --port=0 --interface=br0 --bind-interfaces --no-ping";
  const leases = ["--dhcp-range=10.9.0.100,10.9.0.199,12h", `--dhcp-leasefile=${at("dhcp.leases")}`];
  const command = ["dnsmasq", ...options.split(" "), ...leases, `--log-facility=${at("dhcp.log")}`];
  server = spawn("ip", [...under.slice(1), ...command], { stdio: "ignore" });
  cluster = await run.cluster(1, { ...patientLeases, under, isolated: true });
  await cluster.work();
  await cli(`image import ${debianImage()} --name debian`);
  writeFileSync(at("user-data"), "#cloud-config\nruncmd: ['echo ran >> /etc/first-boots']\n");
});

afterAll(() => {
  server?.kill("SIGKILL");
  removeNetwork?.();
});

const step = story("copies of a Debian do not take its address");
const settings = "--image debian --memory 512 --boot-deadline 15m";
let original: Facts;

step("a clone is a new machine from its first packet on", async () => {
  await cli(`vm create shop ${settings} --network bridge=br0 --user-data ${at("user-data")} --wait`);
  original = await factsOf("shop");
  expect((await cli("vm clone shop twin --start")).stderr).toContain("a machine ID of its own");
  const clone = await factsOf("twin");
  expectApart(clone, original);
  expect(clone).toMatchObject({ hostname: "twin", runs: "1" });
  expect(clone.hostKey).not.toBe(original.hostKey);

  await cli("vm stop twin --force --wait");
  await cli("vm start twin --wait");
  expect(await factsOf("twin")).toEqual(clone);
  await cli("vm stop twin --force --wait");
});

step("a VM that is restored beside its original gets only another machine ID and address", async () => {
  await cli(`vm backup shop ${at("shop.vmbackup")}`);
  await cli(`vm restore ${at("shop.vmbackup")} --name beside --start`);
  const beside = await factsOf("beside");
  expectApart(beside, original);
  const { instanceId, hostKey, hostname } = original;
  expect(beside).toMatchObject({ instanceId, hostKey, hostname, runs: "1" });
  await cli("vm stop beside --force --wait");
});

step("with netplan, a clone that runs the user data leaves the address alone, and keeps its own", async () => {
  const renderer = "system_info: { network: { renderers: [netplan] } }";
  await inGuest("shop", `echo '${renderer}' >/etc/cloud/cloud.cfg.d/20-netplan.cfg; sync`);
  await inGuest("shop", "mkdir /root/net; mv /etc/systemd/network/10-cloud-init-* /root/net; sync");
  await cli("vm clone shop template --run-user-data --start");
  const clone = await factsOf("template");
  expectApart(clone, original);
  expect(clone.runs).toBe("2");
  expect(await inGuest("template", "cat /etc/netplan/*.yaml")).toContain(clone.mac);

  await cli(`vm backup template ${at("template.vmbackup")}`);
  await cli("vm stop template --force --wait");
  await cli("vm delete template --wait");
  await cli(`vm restore ${at("template.vmbackup")} --start`);
  expect(await factsOf("template")).toEqual({ ...clone, mac: expect.not.stringMatching(clone.mac!) });
  await cli("vm stop template --force --wait");
});

step("a VM that is restored in the place of its original keeps the address", async () => {
  await cli("vm stop shop --force --wait");
  await cli("vm delete shop --wait");
  expect((await cli(`vm restore ${at("shop.vmbackup")} --start`)).stderr).not.toContain("machine ID");
  expect(await factsOf("shop")).toEqual({ ...original, mac: expect.any(String) });
  await cli("vm stop shop --force --wait");
});

step("a guest with a single address reaches a gateway outside of it, with networkd and with netplan", async () => {
  const nic = "address=203.0.113.5/32,gateway=198.51.100.1,address=2001:db8:1::5/128,gateway=2001:db8:2::1";
  const defaultRoute = (family: string): Promise<string> =>
    eventually(() => inGuest("hosted", `ip ${family} route | grep default`), bootMs, "the guest has a route");
  const expectIpv4 = async (): Promise<void> => {
    expect(await defaultRoute("-4")).toMatch(/^default via 198\.51\.100\.1 /);
    await inGuest("hosted", "bash -c 'echo >/dev/tcp/10.9.0.1/9' 2>&1 | grep 'Connection refused'");
  };
  await cli(`vm create hosted ${settings} --network bridge=br0,${nic} --wait`);
  await expectIpv4();

  // cloud-init passes the configuration to netplan as it is.
  const toNetplan = [
    "set -e; mount -r LABEL=cidata /mnt; mv /etc/systemd/network/10-cloud-init-* /root",
    `printf '{"network": %s}' "$(cat /mnt/network-config)" >/etc/netplan/50-seed.yaml`,
    "systemctl stop systemd-networkd.socket systemd-networkd; ip route flush all; ip -6 route flush proto static",
    "netplan generate; systemctl start systemd-networkd",
  ];
  await inGuest("hosted", toNetplan.join("\n"));
  await expectIpv4();
  // Without netplan, cloud-init 22.4 turns `::/0` into `::/64`.
  expect(await defaultRoute("-6")).toMatch(/^default via 2001:db8:2::1 /);
  await cli("vm stop hosted --force --wait");
});
