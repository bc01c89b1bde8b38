/**
 * Three machines lose their switch, and no guest reboots (row W6). All is in namespaces of the test: the machines, the
 * switch, and a fourth machine with Ceph. `BLIXARD_OUTAGES` sets the number of short outages.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, expect } from "vitest";
import { Chance } from "../../src/sim/world/chance.ts";
import { guestCgroupOf, removeGuestCgroup } from "../../src/base/os/cgroups.ts";
import { sinceBootMs } from "../../src/drivers/boot-clock.ts";
import { readDeadline } from "../../src/drivers/supervision/lease-file.ts";
import { seed } from "../seeds.ts";
import { missingForCeph, TestCeph } from "../system/support/ceph.ts";
import { steadyLeader } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { guestsIn, traceLines } from "../system/support/evidence.ts";
import { isFrozen, missingForFreezer } from "../system/support/freezer-here.ts";
import { makeNetwork } from "../system/support/machine-network.ts";
import { isAlive, type OwnProcess } from "../system/support/own-processes.ts";
import { type Json, succeeded } from "../system/support/program.ts";
import { missingForQemu } from "../system/support/qemu-here.ts";
import { useRun } from "../system/support/run.ts";
import { missingForSmallMachines, SmallMachine } from "../system/support/small-machine.ts";
import { story } from "../system/support/story.ts";

const reason = missingForQemu() ?? missingForCeph("ip", "nft") ?? missingForSmallMachines() ?? missingForFreezer();
const outages = Number(process.env["BLIXARD_OUTAGES"] ?? 20);
const waitMs = 240_000;
const patience = ["--timeout", `${waitMs}ms`];
const leaseMs = 6_000;
/** The kill budget is long, so that a busy machine confirms each freeze in time. */
const times = ["--worker-lease", `${leaseMs}ms`, "--kill-budget", "5s", "--failover-after", "12s"];

const run = useRun();
const prefix = `blixard-switch-${process.pid}`;
const storage = { network: `${prefix}-ceph`, host: "192.0.2.9" };
const nodes = [1, 2, 3].map(
  (at) => new SmallMachine(`n${at}`, `192.0.2.${at}`, `${prefix}-n${at}`, run.directory, storage.host),
);
const [n1, n2, n3] = nodes as [SmallMachine, SmallMachine, SmallMachine];
const vms = ["db", "web"] as const;
type Vm = (typeof vms)[number];
const guests = {} as Record<Vm, OwnProcess & { readonly boot: string }>;
let ceph: TestCeph | undefined;
let removeNetwork: (() => void) | undefined;

afterAll(async () => {
  const cgroups = guestsIn(run.directory).flatMap(({ pid }) => guestCgroupOf(pid) ?? []);
  await Promise.all([...nodes.map((node) => node.switchOff()), ceph?.end()]);
  for (const cgroup of cgroups) removeGuestCgroup(cgroup);
  removeNetwork?.();
});

/** Lets the switch pass or drop all packets. The links stay up, as they do behind a second switch. */
function setSwitch(isOn: boolean, port = "*"): void {
  const rules = isOn ? "" : `iifname "port${port}" drop; oifname "port${port}" drop;`;
  const input = `table bridge outage\ndelete table bridge outage
    table bridge outage { chain forward { type filter hook forward priority 0; ${rules} }; }`;
  execFileSync("ip", ["netns", "exec", `${prefix}-n1-bridge`, "nft", "-f", "-"], { input });
}

const status = (vm: Vm): Promise<Json> => n1.json("vm", "status", vm, "--consistent");
const inGuest = async (vm: Vm, script: string): Promise<string> =>
  succeeded(await n1.cli("vm", "exec", vm, ...patience, "--", "sh", "-ec", script)).stdout.trim();
const bootOf = (vm: Vm): Promise<string> => inGuest(vm, "cat /proc/sys/kernel/random/boot_id");
const lines = (event: string) =>
  nodes.flatMap(({ name }) => traceLines(join(run.directory, name, "traces"))).filter((line) => line.event === event);

/** Writes a counter to the disk, and to the console when it is flushed. */
const counting = `i=0; while :; do i=$((i + 1)); echo "$i" | dd of=/dev/vda conv=sync,fsync 2>/dev/null
  echo "flushed $i" >/dev/console; sleep 0.3; done`;
const flushedBy = ({ directory }: OwnProcess): number =>
  Number([...readFileSync(join(directory, "console.log"), "latin1").matchAll(/flushed (\d+)\r?\n/g)].at(-1)?.[1] ?? 0);
const counterOn = async (vm: Vm): Promise<number> =>
  Number.parseInt(await inGuest(vm, "dd if=/dev/vda iflag=direct bs=4k count=1 2>/dev/null | head -n 1"), 10);

/** Waits until both guests have flushed a further write, and may be frozen again. */
async function guestsWork(): Promise<void> {
  for (const vm of vms) {
    const before = flushedBy(guests[vm]);
    const writes = (): boolean => !isAlive(guests[vm].pid) || flushedBy(guests[vm]) > before + 1;
    await eventually(writes, waitMs, `${vm} writes its disk`);
    expect(isAlive(guests[vm].pid), `${vm} has its process`).toBe(true);
    await eventually(async () => (await status(vm)).onLeaseLoss === "freeze", waitMs, `${vm} may be frozen`);
  }
}

async function expectSameGuests(): Promise<void> {
  for (const vm of vms) {
    expect(await bootOf(vm)).toBe(guests[vm].boot);
    const flushed = flushedBy(guests[vm]);
    expect(await counterOn(vm)).toBeGreaterThanOrEqual(flushed);
  }
  await eventually(async () => (await status("db")).secondCopy.state === "in-sync", waitMs, "the replica is in sync");
  expect(lines("LaunchVm")).toHaveLength(2);
}

const step = story("an outage of the switch reboots no guest", { skip: reason !== null });

step("two guests in a private network write to a replica and to Ceph, and have a connection", async () => {
  const hosts = Object.fromEntries(nodes.map(({ name, host }) => [`${prefix}-${name}`, host]));
  removeNetwork = makeNetwork({ ...hosts, [storage.network]: storage.host });
  await Promise.all(nodes.map((node) => node.switchOn()));
  const daemons = nodes.map((node) => node.startDaemon([...steadyLeader.flags!, ...times]));
  [ceph] = await Promise.all([TestCeph.start({ place: storage }), ...daemons]);
  await n1.json("cluster", "init");
  for (const node of [n2, n3]) {
    const { token } = await n1.json("cluster", "token", node.name);
    await node.json("cluster", "join", n1.address, "--token", token);
  }
  await n1.json("cluster", "wait", "--formed", "3", "--leader");
  await Promise.all(nodes.map((node) => node.json("worker", "register")));
  await n1.json("pool", "add", "big", ...ceph.flags);
  await n1.json("network", "create", "lan");
  const common = ["--memory", "96", "--disk", "16", "--network", "lan", "--wait", ...patience];
  await n1.json("vm", "create", "db", "--node", "n2", "--replicas", "2", ...common);
  await n1.json("vm", "create", "web", "--node", "n3", "--storage", "big", ...common);
  const inBackground = (script: string): string => `setsid sh -c '${script}' </dev/null >/dev/null 2>&1 &`;
  for (const vm of vms) {
    guests[vm] = { ...guestsIn(run.directory, (await status(vm)).uuid)[0]!, boot: await bootOf(vm) };
    await inGuest(vm, inBackground(counting));
  }
  // The server takes one connection only.
  await inGuest("db", inBackground("nc -l -p 7 -e cat"));
  await inGuest("web", inBackground("sleep 2; while :; do echo tick; sleep 1; done | nc db 7 >/tmp/echoes"));
  await eventually(async () => (await inGuest("web", "cat /tmp/echoes")) !== "", waitMs, "the guests are connected");
  await guestsWork();
  await expectSameGuests();
});

step("the switch is off for two minutes", async () => {
  setSwitch(false);
  await delay(120_000);
  expect(vms.map((vm) => isFrozen(guests[vm].pid))).toEqual([true, true]);
  expect(await n2.json("vm", "status", "db")).toMatchObject({ observed: "frozen" });
  setSwitch(true);
  await guestsWork();
  await expectSameGuests();
  const echoes = async (): Promise<number> => (await inGuest("web", "cat /tmp/echoes")).length;
  const before = await echoes();
  await eventually(async () => (await echoes()) > before, waitMs, "the connection carries data again");
  for (const vm of vms) {
    const lag = async (): Promise<number> => Math.abs(Number(await inGuest(vm, "date +%s")) - Date.now() / 1_000);
    await eventually(async () => (await lag()) < 10, waitMs, `${vm} has the right time`);
  }
});

step("it is off for random times, of which every second one ends at a deadline", async () => {
  const chance = new Chance(seed);
  for (let round = 0; round < outages; round++) {
    setSwitch(false);
    await delay(1_000);
    const { untilMs } = (await readDeadline({ path: guests[chance.pick(vms)].directory }))!;
    // Elections and renewals take a moment, so some of these outages end before the deadline.
    const atDeadlineMs = untilMs + chance.between(-1_500, 100) - sinceBootMs();
    await delay(Math.max(0, round % 2 === 0 ? atDeadlineMs : chance.between(0, 2 * leaseMs)));
    setSwitch(true);
    await delay(leaseMs / 2);
    await guestsWork();
  }
  await expectSameGuests();
  expect(lines("ThawVm").length).toBeGreaterThan(2 + outages / 4);
});

step("a machine that is cut off alone loses its VM, and its frozen guest never runs again", async () => {
  const former = guests.web;
  const thaws = lines("ThawVm").filter((line) => line["vm"] === "web").length;
  setSwitch(false, "2");
  const hasMoved = async (): Promise<boolean> => {
    const { ownerName, observed } = await status("web");
    return ownerName !== "n3" && observed === "running";
  };
  await eventually(hasMoved, waitMs, "the VM fails over");
  expect(isFrozen(former.pid)).toBe(true);
  const flushed = flushedBy(former);
  expect(await counterOn("web")).toBeGreaterThanOrEqual(flushed);
  setSwitch(true);
  await eventually(() => !isAlive(former.pid), waitMs, "its worker kills the frozen guest");
  expect(lines("ThawVm").filter((line) => line["vm"] === "web")).toHaveLength(thaws);
  expect(await bootOf("db")).toBe(guests.db.boot);
});

step("the traces are accepted without a reservation", async () => {
  for (const node of nodes) await node.json("node", "stop");
  const { stdout } = succeeded(
    await run.cli(["verify", ...nodes.map(({ name }) => join(run.directory, name, "traces"))]),
  );
  expect(stdout).toContain("no VM runs on two nodes: held");
});
