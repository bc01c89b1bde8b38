/** The table of troubles against surfaces: in no cell does a surface call a VM or a node well that is not (row A4). */

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { writeIsolation } from "../../../src/drivers/run-directory.ts";
import { type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { type Subject, Surfaces } from "../support/trouble-surfaces.ts";
import { hasBrowser, wide } from "../support/web-cluster.ts";

const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
const canRun = missingForQemu() === null && process.getuid?.() === 0 && existsSync(fakeTime);
if (!canRun) process.stdout.write("no trouble is played: that needs root, QEMU and libfaketime\n");
const patienceMs = 300_000;

const run = useRun();
const { start, open } = useConsole(run);
let site: ConsoleSite;
let surfaces: Surfaces;
const metricsAt = new Map<string, string>();
const mounts: string[] = [];
let freeSpace: () => void;

const step = story("each trouble shows on each surface", { skip: !canRun });

afterAll(() => {
  surfaces?.close();
  for (const path of mounts) execFileSync("umount", ["-l", path]);
});

const surfaceNames = ["status", "list", "health", "console", "api", "notifications"] as const;

type Row = Readonly<Record<(typeof surfaceNames)[number], RegExp>> & {
  readonly of: Subject;
  /** A line of the leader's metrics. */
  readonly metrics: RegExp;
};

/** This row shows that the surfaces do not simply warn of everything. */
const wellVm: Row = {
  of: { vm: "fine" },
  status: /^observed running$/,
  list: /^fine running$/,
  health: /^$/,
  console: /^good running$/,
  api: /^$/,
  metrics: /^blixard_vm_troubles\{trouble="failed"\} 0$/m,
  notifications: /^$/,
};

const whileAllAnswer: Readonly<Record<string, Row>> = {
  "paused by its disk": {
    of: { vm: "frozen" },
    status: /^observed paused\ntrouble waits for disk/,
    list: /^frozen paused \(waits for disk\)$/,
    health: /^VM frozen on n3 waits for its disk: .*full/,
    console: /^bad paused .*full/,
    api: /^disk-wait$/,
    metrics: /^blixard_vm_troubles\{trouble="disk-wait"\} 1$/m,
    notifications: /^VM frozen waits for its disk/,
  },
  unhealthy: {
    of: { vm: "sick" },
    status: /^trouble unhealthy/m,
    list: /^sick running \(unhealthy\)$/,
    health: /^VM sick is unhealthy: /,
    console: /^bad unhealthy/,
    api: /^unhealthy$/,
    metrics: /^blixard_vm_troubles\{trouble="unhealthy"\} 1$/m,
    notifications: /^sick is unhealthy/,
  },
  "cut off": {
    of: { vm: "alone" },
    status: /^trouble cut off/m,
    list: /^alone running \(cut off\)$/,
    health: /^VM alone reaches no other machine: the daemon lacks CAP_NET_ADMIN/,
    console: /^wait running cut off/,
    api: /^cut-off$/,
    metrics: /^blixard_vm_troubles\{trouble="cut-off"\} 1$/m,
    notifications: /^VM alone reaches no other machine \(the daemon lacks/,
  },
  "without a recent backup": {
    of: { vm: "unsaved" },
    status: /^trouble no recent backup: its scheduled backup has failed/m,
    list: /^unsaved running \(no recent backup\)$/,
    health: /^the backup of VM unsaved by schedule nightly has failed/,
    console: /^wait running no recent backup/,
    api: /^no-backup$/,
    metrics: /^blixard_vm_troubles\{trouble="no-backup"\} 1$/m,
    notifications: /^the backup of unsaved has failed/,
  },
  "a VM in a missing pool": {
    of: { vm: "homeless" },
    status: /^trouble pool unavailable/m,
    list: /^homeless running \(pool unavailable\)$/,
    health: /^VM homeless lacks its pool/,
    console: /^wait running pool unavailable/,
    api: /^pool-unavailable$/,
    metrics: /^blixard_vm_troubles\{trouble="pool-unavailable"\} 1$/m,
    // The incident is that of the pool, in the next row.
    notifications: /^$/,
  },
  "a missing pool": {
    of: { node: "n3" },
    status: /^health pool unavailable.*\ntrouble pool unavailable: pool gone /,
    list: /^n3 pool unavailable/,
    health: /^pool gone of worker n3 .*its VMs wait/m,
    console: /^wait pool unavailable/,
    api: /pool-unavailable/,
    metrics: /^blixard_node_troubles\{trouble="pool-unavailable"\} 1$/m,
    notifications: /^pool gone of worker n3 cannot be used/m,
  },
  "a full pool": {
    of: { node: "n3" },
    status: /^trouble pool fills up: pool small has only/m,
    list: /^n3 .*pool fills up$/,
    health: /^pool small of worker n3 has only/m,
    console: /^wait .*pool small has only/,
    api: /pool-filling/,
    metrics: /^blixard_node_troubles\{trouble="pool-filling"\} 1$/m,
    notifications: /^pool small of worker n3 fills up/m,
  },
  "a wrong clock": {
    of: { node: "n2" },
    status: /^health wrong clock\ntrouble wrong clock: its wall clock is 3 h ahead of the other members/,
    list: /^n2 wrong clock$/,
    health: /^n2 has a wrong clock: its wall clock is 3 h ahead of the other members; run NTP/,
    console: /^wait wrong clock .*3 h ahead/,
    api: /^wrong-clock$/,
    metrics: /^blixard_node_troubles\{trouble="wrong-clock"\} 1$/m,
    notifications: /^node n2 has a wrong clock \(its wall clock is 3 h ahead/,
  },
  "a VM without trouble": wellVm,
  "a node without trouble": {
    of: { node: "n1" },
    status: /^health healthy$/,
    list: /^n1 healthy$/,
    health: /^$/,
    console: /^good healthy$/,
    api: /^$/,
    metrics: /^blixard_node_troubles\{trouble="silent"\} 0$/m,
    notifications: /^$/,
  },
};

const afterDeath: Readonly<Record<string, Row>> = {
  "on a dead machine": {
    of: { vm: "pinned" },
    status: /^observed unreachable/,
    list: /^pinned unreachable$/,
    health: /^VM pinned is unreachable: worker n3 does not answer/,
    console: /^wait unreachable/,
    api: /^unreachable$/,
    metrics: /^blixard_vm_troubles\{trouble="unreachable"\} [1-9]$/m,
    // The incident is that of the machine, in the next row.
    notifications: /^$/,
  },
  "a dead machine": {
    of: { node: "n3" },
    status: /^health failed, silent for/,
    list: /^n3 failed$/,
    health: /^n3 failed$/m,
    console: /^bad silent for/,
    api: /^silent$/,
    metrics: /^blixard_node_troubles\{trouble="silent"\} 1$/m,
    notifications: /^worker n3 has failed/m,
  },
  "without a replica in sync": {
    of: { vm: "mirrored" },
    status: /^trouble no replica/m,
    list: /^mirrored running \(no replica\)$/,
    health: /VM mirrored cannot fail over/,
    console: /^wait running no replica/,
    api: /^no-replica$/,
    metrics: /^blixard_vm_troubles\{trouble="no-replica"\} 1$/m,
    notifications: /^VM mirrored has no replica that could take over/,
  },
  "a VM without trouble": wellVm,
};

const inOutage: Readonly<Record<string, Row>> = {
  "a leader that most workers do not reach": {
    of: { node: "n1" },
    status: /^trouble failover suspended: more than half of the workers/m,
    list: /^n1 failover suspended$/,
    health: /^n1 has suspended all failovers: more than half of the workers/m,
    console: /^wait failover suspended/,
    api: /^failover-suspended$/,
    metrics: /^blixard_node_troubles\{trouble="failover-suspended"\} 1$/m,
    notifications: /^node n1 has suspended all failovers \(more than half/m,
  },
};

const command = (line: string, ...more: readonly string[]): Promise<Json> =>
  site.cluster.node("n1").json([...line.split(" "), ...more]);
const metricsOf = async (node: string): Promise<string> =>
  (await fetch(`http://${metricsAt.get(node)}/metrics`)).text();

function expectText(read: () => string | Promise<string>, expected: RegExp): Promise<unknown> {
  return eventually(async () => (expect(await read()).toMatch(expected), true), patienceMs, String(expected));
}

function checkCells(rows: Readonly<Record<string, Row>>): void {
  for (const [trouble, row] of Object.entries(rows)) {
    for (const surface of surfaceNames)
      step(`${trouble}: ${surface}`, () => expectText(() => surfaces[surface](row.of), row[surface]));
    step(`${trouble}: metrics`, () => expectText(() => metricsOf("n1"), row.metrics));
  }
}

async function addPool(name: string, node: string): Promise<string> {
  const path = join(run.directory, `${name}-${node}`);
  mkdirSync(path);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=128m,mode=755", "tmpfs", path]);
  mounts.push(path);
  await command(`pool add ${name} ${path} --node ${node}`);
  return path;
}

async function formCluster(): Promise<void> {
  site = await start({ nodes: 3, flags: ["--worker-lease", "30s", "--failover-after", "45s"] });
  for (const node of site.nodes.slice(0, 2)) {
    metricsAt.set(node.name, await freeAddress());
    const flags = [...(node.launchOptions.flags ?? []), "--metrics", metricsAt.get(node.name)!];
    const ahead = { LD_PRELOAD: fakeTime, FAKETIME: "+3h", FAKETIME_DONT_FAKE_MONOTONIC: "1", NO_FAKE_STAT: "1" };
    await node.stop();
    node.launchOptions = { flags, environment: node.name === "n2" ? ahead : {} };
    await node.start();
  }
  await command("cluster prefer n1");
  await eventually(async () => (await site.cluster.leader()).name === "n1", patienceMs, "n1 leads");
  await Promise.all([site.web(), site.cluster.workersAreHealthy()]);
  surfaces = new Surfaces(site, site.cluster.node("n2"));
  await surfaces.open();
}

/** Returns the function that frees the space again. */
async function causeTroubles(): Promise<() => void> {
  const [small, gone] = [await addPool("small", "n3"), await addPool("gone", "n3")];
  for (const node of ["n1", "n3"]) await addPool("pair", node);
  const create = (name: string, flags: string) => command(`vm create ${name} ${flags} --wait`);
  await create("fine", "--driver process --node n1");
  await create("pinned", "--driver process --node n3 --failover never");
  await create("unsaved", "--driver process --node n1");
  await create("alone", "--driver process --node n3");
  await create("sick", "--driver process --node n3 --health console:never-printed --health-interval 1s");
  await create("homeless", "--node n3 --disk 16 --storage gone");
  await create("mirrored", "--node n1 --disk 16 --storage pair --replicas 2");
  await create("frozen", "--node n3 --disk 16 --storage small");

  // A daemon that lacks the rights for the filter of guests leaves this note.
  const path = join(site.cluster.node("n3").dataDir, "vms", (await site.cluster.vm("alone")).uuid);
  await writeIsolation({ path }, "the daemon lacks CAP_NET_ADMIN");

  const target = join(run.directory, "target");
  mkdirSync(target);
  const hour = String((new Date().getUTCHours() + 12) % 24).padStart(2, "0");
  await command(`backup schedule nightly --vms unsaved --at ${hour}:00 --zone UTC --to ${target} --local`);
  rmSync(target, { recursive: true });
  writeFileSync(target, "");
  await command("backup run nightly");

  execFileSync("umount", ["-l", mounts.splice(mounts.indexOf(gone), 1)[0]!]);

  const { bavail, bsize } = statfsSync(small);
  writeFileSync(join(small, "filler"), Buffer.alloc(bavail * bsize - 2 ** 21, 1));
  const write = "(sleep 1; dd if=/dev/urandom of=/dev/vda bs=1M count=4 conv=fsync) >/dev/null 2>&1 &";
  await site.cluster.any.process(["vm", "exec", "frozen", "--", "sh", "-c", write]);
  return () => rmSync(join(small, "filler"));
}

step("three nodes form a cluster, and the clock of n2 is three hours ahead", formCluster);
step("VMs and pools get their troubles", async () => (freeSpace = await causeTroubles()));

checkCells(whileAllAnswer);

step(
  "`cluster health` fails for the VMs that are down and for the backup, unless it is asked for members",
  async () => {
    const { status, stderr } = await site.cluster.any.cli(["cluster", "health"]);
    expect([status, stderr.trim().split("\n").at(-1)]).toEqual([
      1,
      expect.stringMatching(/^\d+ troubles: 2 VMs or services are down, and 1 scheduled backup has failed$/),
    ]);
    const members = succeeded(await site.cluster.any.cli(["cluster", "health", "--members"]));
    expect(members.stderr).toMatch(/^warning: VM sick is unhealthy/m);
  },
);

step("the offset of a clock is in the metrics of its node, in `node list` and in `node status`", async () => {
  const hoursOf = async (node: string) =>
    Number(/^blixard_clock_offset_seconds (.*)$/m.exec(await metricsOf(node))?.[1]) / 3_600;
  expect(await hoursOf("n2")).toBeCloseTo(3);
  expect(await hoursOf("n1")).toBeCloseTo(0);
  expect((await site.cluster.any.cli(["node", "list"])).stdout).toMatch(/^n2 .* yes +wrong clock /m);
  expect((await site.cluster.node("n2").cli(["node", "status"])).stdout).toMatch(/^trouble +wrong clock: .*3 h ahead/m);
});

step.skipIf(!hasBrowser)("the overview in a browser begins with the frozen guest", async () => {
  const tab = await open(wide, "/");
  await tab.sees(/^1 of 8 VMs waits for its disk/, "h1");
  await tab.sees(/n2 has a wrong clock/);
  expect(await tab.overflow()).toBe(0);
  await tab.page.goto("about:blank");
});

step("a trouble that is over leaves every surface", async () => {
  freeSpace();
  for (const surface of surfaceNames) {
    const read = async () => (await surfaces[surface]({ vm: "frozen" })).replace("frozen", "fine");
    await expectText(read, wellVm[surface]);
  }
  await expectText(() => metricsOf("n1"), /^blixard_vm_troubles\{trouble="disk-wait"\} 0$/m);
});

step("n3 dies", async () => {
  await expectText(() => surfaces.list({ vm: "mirrored" }), /^mirrored running$/);
  await site.cluster.node("n3").kill9();
});

checkCells(afterDeath);

step("three further workers die, which are more than half of those with a lease", async () => {
  const added = await Promise.all(["n4", "n5", "n6"].map((name) => site.cluster.make(name)));
  for (const node of added) {
    node.launchOptions = { flags: site.cluster.node("n3").launchOptions.flags ?? [] };
    await node.start();
    const { token } = await command(`cluster token ${node.name}`);
    await node.json(["cluster", "join", site.cluster.any.address, "--token", token, "--learner"]);
    await node.json(["worker", "register"]);
  }
  await Promise.all(added.map((node) => node.kill9()));
});

checkCells(inOutage);

step("a node that is cut off from all others says so", async () => {
  site.cluster.node("n2").pause();
  const status = async () => (await site.cluster.any.cli(["node", "status"])).stdout;
  await expectText(status, /^trouble +no leader: /m).finally(() => site.cluster.node("n2").resume());
});
