/**
 * A worker gets an OSD while its guest runs (rows D7 and V1). The test has its own network namespaces: the worker is in
 * `space`, the rest of Ceph in `world`, and no route leads out of them.
 */

import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, expect } from "vitest";

import { missingProgram } from "../../optional-programs.ts";
import { missingForCeph, TestCeph } from "../support/ceph.ts";
import { type Cluster, patientLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";

const run = useRun();
const space = { network: `blixard-osd-${process.pid}`, host: "198.51.100.1" };
const world = { network: `${space.network}-world`, host: "198.51.100.2" };
const waitMs = 180_000;
const lacks = missingForCeph() ?? missingForQemu() ?? missingProgram("ip", "nft");
const step = story("Ceph on a worker", {
  skip: lacks !== null || spawnSync("unshare", ["--net", "true"]).status !== 0,
});

let ceph: TestCeph;
let cluster: Cluster;
let osd: { readonly process: ChildProcess; readonly port: number };
let remover: ChildProcess | undefined;
afterAll(async () => {
  await ceph?.end();
  remover?.stdin?.end();
});

const ip = (line: string): unknown => execFileSync("ip", line.split(" "));
const give = (line: string): Promise<Json> => cluster.any.json(line.split(" "));
const said = (line: string) => cluster.any.cli(line.split(" ")).then(({ stdout, stderr }) => stdout + stderr);
const inGuest = (vm: string, script: string) => cluster.any.cli(["vm", "exec", vm, "--", "sh", "-c", script]);
const create = (vm: string) => give(`vm create ${vm} --memory 96 --disk 32 --storage big --wait --timeout ${waitMs}ms`);

/** Each object of the image gets a write. */
const writing = "for at in 0 4 8 12 16 20 24 28; do echo x | dd of=/dev/vda bs=1M seek=$at conv=fsync || exit; done";

async function expectDiskAndFilter(vm: string): Promise<void> {
  succeeded(await inGuest(vm, writing));
  const reaches = async (target: string) => (await inGuest(vm, `nc -w 5 ${target} -e true`)).status === 0;
  expect(await reaches(`${world.host} 3300`)).toBe(true);
  expect(await reaches(`${space.host} ${osd.port}`)).toBe(false);
  // The gateway is the loopback interface of the worker.
  expect(await reaches(`10.0.2.2 ${cluster.any.address.split(":")[1]}`)).toBe(false);
  expect(await cluster.vm(vm)).not.toHaveProperty("isolated");
}

async function stallsAre(...vms: readonly string[]): Promise<void> {
  const check = async (): Promise<true> => {
    await delay(5_000); // the questions cost more than the wait
    for (const vm of ["db", "idle"])
      expect(/stalled +its disk/.test(await said(`vm status ${vm}`))).toBe(vms.includes(vm));
    const named = (await said("cluster health")).matchAll(/VM (\w+) on n1 waits for its disk: its disk requests/g);
    expect([...named].map(([, vm]) => vm)).toEqual(vms);
    const incidents = (await give("notify list")).incidents.filter(({ kind }: Json) => kind === "vm-paused-by-disk");
    expect(incidents.map(({ subject }: Json) => subject)).toEqual(vms);
    return true;
  };
  await eventually(check, waitMs, `the stalled guests are: ${vms}`);
}

step("a guest on the user network runs on a Ceph of other machines", async () => {
  // The namespaces are removed when this process ends, for whatever reason.
  const removal = ["-c", 'cat >/dev/null; ip netns del "$0"; ip netns del "$1"', space.network, world.network];
  remover = spawn("sh", removal, { detached: true, cwd: "/", stdio: ["pipe", "ignore", "ignore"] });
  for (const { network } of [space, world]) ip(`netns add ${network}`);
  ip(`-n ${space.network} link add wire type veth peer name wire netns ${world.network}`);
  for (const { network, host } of [space, world]) {
    ip(`-n ${network} addr add ${host}/24 dev wire`);
    for (const device of ["lo", "wire"]) ip(`-n ${network} link set ${device} up`);
  }
  const options = { under: ["ip", "netns", "exec", space.network], environment: { BLIXARD_ISOLATE_GUESTS: "" } };
  [cluster] = await Promise.all([
    run.cluster(1, { ...patientLeases, ...options, isolated: true }),
    TestCeph.start({ place: world }).then((started) => (ceph = started)),
  ]);
  await give("worker register");
  await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
  // Nothing answers at this address of the namespace. Incidents are open nevertheless.
  await give("notify add ops --webhook http://127.0.0.1:9/");
  await create("db");
  succeeded(await inGuest("db", writing));
});

step("its worker gets an OSD: the disk works, and the guest reaches other machines, but not its worker", async () => {
  const { pid } = await cluster.vmWithPid("db");
  osd = await ceph.replaceOsd(space);
  await expectDiskAndFilter("db");
  expect(await cluster.vm("db")).toMatchObject({ observed: "running", pid });
});

step("so it is after a reload of the firewall, and for a guest that starts beside the OSD", async () => {
  ip(`netns exec ${space.network} nft flush ruleset`);
  await create("idle");
  for (const vm of ["db", "idle"]) await expectDiskAndFilter(vm);
});

step("a guest whose requests hang is named after a minute, until they end, and an idle one is not", async () => {
  osd.process.kill("SIGSTOP");
  const sinceMs = performance.now();
  succeeded(await inGuest("db", `(${writing}) </dev/null >/dev/null 2>&1 &`));
  await stallsAre("db");
  expect(performance.now() - sinceMs).toBeGreaterThan(60_000);
  expect(await cluster.vm("db")).toMatchObject({ observed: "running", diskStall: expect.stringMatching(/hung/) });
  osd.process.kill("SIGCONT");
  await stallsAre();
});
