/** The processes of a VM have no rights beyond that VM, and all that a VM can do works with them (row Y8). */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { machineObstacle } from "../../../src/drivers/confinement/confinement-support.ts";
import { formerBuild, level6Commit } from "../../upgrade/former-build.ts";
import { countingDisk, countsOn } from "../support/boot-disk.ts";
import { readyLeader, replaceAll } from "../support/cluster-level.ts";
import { type Cluster, steadyVms } from "../support/cluster.ts";
import { asQemu, asUserOf, expectConfined, userOf } from "../support/confined-process.ts";
import { eventually } from "../support/eventually.ts";
import { processesIn } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { withTestMonitor } from "../support/written-vm.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild(level6Commit);
const reason = missingForQemu("qemu-nbd") ?? (await machineObstacle()) ?? missing;
if (reason !== undefined) process.stdout.write(`no VM is confined: ${reason}\n`);
const waitMs = 180_000;
const waits = ["--wait", "--timeout", "3m"];
let cluster: Cluster;
let n1: TestNode;
let n2: TestNode;

const create = (name: string, ...flags: string[]) =>
  n1.json(["vm", "create", name, "--image", "counting", "--memory", "32", "--node", "n1", ...flags, ...waits]);
const pidOf = async (name: string): Promise<number> => (await cluster.vmWithPid(name)).pid;
const directoryOf = async (name: string, node: TestNode): Promise<string> =>
  join(node.dataDir, "vms", (await cluster.vm(name)).uuid);
const serversOn = ({ dataDir }: TestNode) => processesIn(dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");
const inSync = (name: string) =>
  eventually(async () => (await cluster.vm(name)).secondCopy?.state === "in-sync", waitMs, "the copy is in sync");

/** The guest writes the disk on each of these nodes, and has lost its memory only at the one restart of `db`. */
async function expectCounting(name: string, ...nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) {
    const path = join(await directoryOf(name, node), "disk.raw");
    const { rounds } = countsOn(readFileSync(path));
    await eventually(() => countsOn(readFileSync(path)).rounds !== rounds, waitMs, `${name} writes on ${node.name}`);
    expect(countsOn(readFileSync(path)).differences).toBe(name === "db" ? 1 : 0);
  }
}

const step = story("VMs are confined", { skip: reason !== undefined });

step("the VMs of 0.3.0 keep root through an upgrade, and the status says so", async () => {
  const options = withTestMonitor(run.directory);
  cluster = await run.cluster(2, { ...steadyVms, program: former });
  [n1, n2] = cluster.nodes as [TestNode, TestNode];
  await cluster.work("--cpus", "8", "--memory", "1024");
  writeFileSync(join(run.directory, "counting.raw"), countingDisk());
  await n1.json(["image", "import", join(run.directory, "counting.raw"), "--name", "counting", "--memory", "32"]);
  await create("old");
  await replaceAll(cluster, options);
  expect(userOf(await pidOf("old"))).toBe(0);
  await create("db", "--replicas", "2", "--failover", "lease");
  await inSync("db");
  expect(succeeded(await n2.cli(["vm", "status", "old"])).stdout).toMatch(
    /unconfined +an earlier release has started it/,
  );
});

step("a live move confines a VM of the former release, and a restart keeps another one confined", async () => {
  await (await readyLeader(cluster)).json(["cluster", "upgrade", "--finish"]);
  await n1.json(["vm", "migrate", "old", "--live", "--to", "n2", ...waits]);
  await n1.json(["vm", "migrate", "old", "--live", "--to", "n1", ...waits]);
  await n1.json(["vm", "restart", "db", "--force", ...waits]);
  await inSync("db");
  await expectCounting("old", n1);
  await expectCounting("db", n1, n2);
  const pids = [await pidOf("old"), await pidOf("db"), ...serversOn(n2).map(({ pid }) => pid)];
  expect(new Set(pids.map((pid) => expectConfined(pid))).size).toBe(3);
  expect(succeeded(await n2.cli(["vm", "status", "old"])).stdout).not.toContain("unconfined");
});

step("the user of a VM reaches its disk, and no other file of the node", async () => {
  const [pid, other] = [await pidOf("db"), await pidOf("old")];
  const { uuid } = await cluster.vm("old");
  const image = (await n1.json(["image", "inspect", "counting"])).manifest.disk.sha256;
  expect(asQemu(pid, "head -c 1 disk.raw >own/byte").status).toBe(0);
  const closed = [
    `../${uuid}/disk.raw`,
    `${n1.dataDir}/vms/${uuid}/disk.raw`,
    `/proc/${other}/cwd/disk.raw`,
    `${n1.dataDir}/blixard.db`,
    "../../blixard.db",
    "/proc/self/fd/20/../blixard.db",
    `/proc/self/fd/20/blobs/${image}`,
    "identity.json",
  ];
  const changes = [
    "echo 999999999999999 999999999999999 >lease",
    "mv lease own/",
    "rm -f disk.raw",
    "ln -s lease fenced.json",
    "chmod 777 .",
    "ls .",
    `kill -0 $(cat own/guard)`,
    `kill -0 ${other}`,
  ];
  const directory = await directoryOf("db", n1);
  expect(existsSync(join(directory, "lease"))).toBe(true);
  writeFileSync(join(directory, "own/guard"), readFileSync(join(directory, "guard"), "utf8").split(/\s/)[1]!);
  for (const script of [...closed.map((path) => `head -c 1 ${path}`), ...changes])
    expect(asQemu(pid, script).stderr, script).toMatch(/Permission denied|Operation not permitted/);
});

step("the user of a VM cannot call the daemon", async () => {
  const pid = await pidOf("db");
  // With the group of guests, the firewall would refuse the connection before the daemon can.
  const under = [...asUserOf(pid, String(userOf(pid))), "env", "HOME=/"];
  const refused = await run.cli(["vm", "list", "--addr", n1.address], { under });
  expect(refused.stderr).toContain(`the connection belongs to the user with id ${userOf(pid)}`);
  expect(refused.status).not.toBe(0);
});

step("backups, growth, a restart of the daemons and a live move to the copy work", async () => {
  const backups = join(run.directory, "backups");
  mkdirSync(backups);
  for (let round = 0; round < 2; round++) await n1.json(["vm", "backup", "db", backups, "--incremental"]);
  await n1.json(["volume", "create", "db", "data", "--size", "8", "--timeout", "2m"]);
  const pid = await pidOf("db");
  for (const node of cluster.nodes) await node.restart();
  expect(await pidOf("db")).toBe(pid);
  await inSync("db");
  await n1.json(["vm", "migrate", "db", "--live", ...waits]);
  await inSync("db");
  await expectCounting("db", n1, n2);
  expectConfined(await pidOf("db"));
  expect(serversOn(n1).map((server) => expectConfined(server.pid))).toHaveLength(1);
});

step("no process of a deleted VM remains", async () => {
  for (const name of ["old", "db"]) await n1.json(["vm", "delete", name, ...waits]);
  const left = () => cluster.nodes.flatMap(({ dataDir }) => processesIn(join(dataDir, "vms")));
  await eventually(() => left().length === 0, waitMs, "all processes have ended");
});
