/**
 * The system disk of a worker dies, and its pool survives. The commands are those of docs/how-to/recovery.md (row O7).
 */

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { killIfThere, processesIn } from "../support/own-processes.ts";
import { filesIn, poolPath } from "../support/pool-files.ts";
import { expectRefusal, type Json, type Outcome, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { importLoader, waitMs } from "../support/written-vm.ts";

const run = useRun();
const manual = readFileSync(join(import.meta.dirname, "../../../docs/how-to/recovery.md"), "utf8");
const nvme = poolPath(run.directory, "nvme");
const options = { flags: shortLeases().flags };
let cluster: Cluster;
let n1: TestNode;
let n2: TestNode;
let n3: TestNode;
let uuid: string;

const ask = (line: string): Promise<Outcome> => n1.cli([...line.split(" "), "--timeout", `${waitMs}ms`]);
const give = async (line: string): Promise<Json> => succeeded(await ask(`${line} --json`)).json;
const diskOn = (node: TestNode): string => join(filesIn(nvme, node, uuid), "disk.raw");
const statesIn = ({ foundDisks }: Json): string[] => foundDisks.map(({ vm, state }: Json) => `${vm} ${state}`).sort();

function typed(command: string, more = ""): Promise<Outcome> {
  expect(manual).toContain(`$ blixard ${command}\n`);
  return ask(`${command.replace("/mnt/nvme", nvme)}${more}`);
}

async function powerOff(node: TestNode): Promise<void> {
  await node.kill9();
  for (const { pid } of processesIn(node.dataDir)) killIfThere(pid, "SIGKILL");
}

/** Only the traces are saved, for their check. */
function loseSystemDisk({ dataDir }: TestNode): void {
  for (const name of ["vms", "pools.json", "log", "images"])
    if (existsSync(join(dataDir, name))) renameSync(join(dataDir, name), join(dataDir, `lost-${name}`));
}

async function addWorker(name: string): Promise<TestNode> {
  const node = await cluster.make(name);
  node.launchOptions = options;
  await node.start();
  const { token } = await give(`cluster token ${name}`);
  await node.json(["cluster", "join", n1.address, "--token", token, "--learner"]);
  await node.json(["worker", "register"]);
  return node;
}

const step = story("a pool outlives the system disk of its worker", { skip: missingForQemu() !== null });

step("a worker has VMs in its pool", async () => {
  cluster = await run.cluster(1, options);
  n1 = cluster.any;
  await give("cluster voters 1");
  n2 = await addWorker("n2");
  expect((await give(`pool add fast ${nvme} --node n2`)).foundDisks).toEqual([]);
  await importLoader(n1, run.directory);
  ({ uuid } = (await give("vm create db --driver process --disk 8 --storage fast --label app=db --wait")).vm);
  writeFileSync(diskOn(n2), "precious", { flag: "r+" });
  for (const line of ["vm stop db --wait", "snapshot create db one", "vm start db --wait"]) await give(line);
  await give("vm create pc --image loader --memory 32 --disk 4 --storage fast --offline --stop-timeout 1s --wait");
  await give("vm stop pc --force --wait");
});

step("the disks of a member are named, and never taken", async () => {
  n3 = await addWorker("n3");
  const bring = "pool add fast /mnt/nvme --node n3 --keep-disks";
  expectRefusal(await typed(bring), 6, "WRONG_STATE", /living member n2/);
  await powerOff(n2);
  loseSystemDisk(n2);
  const namesPool = async () => /blixard pool add fast/.test((await cluster.vm("db")).advice ?? "");
  await eventually(namesPool, waitMs, "the status of db names the pool");
  expectRefusal(await typed(bring), 6, "WRONG_STATE", /cluster remove n2 --keep-disks/);
  expect((await give("pool list --filter name=fast")).pools).toMatchObject([{ worker: "n2" }]);
});

step("pool add names the disks of a former member, and takes none by itself", async () => {
  succeeded(await typed("cluster remove n2 --keep-disks", " --yes"));
  const { stderr } = succeeded(await typed("pool add fast /mnt/nvme --node n3"));
  expect(stderr).toMatch(/disks of db, pc, from the former member n2.*pool add fast \S+ --node n3 --keep-disks/s);
  expectRefusal(await ask("volume import db n3 --as other"), 6, "WRONG_STATE", /--keep-disks/);
  expect([n2, n3].map((node) => existsSync(diskOn(node)))).toEqual([true, false]);
});

step("the VMs go on with their disks when the former worker is declared dead", async () => {
  const brought = succeeded(await typed("pool add fast /mnt/nvme --node n3 --keep-disks", " --json"));
  expect(statesIn(brought.json)).toEqual(["db brought", "pc brought"]);
  expect((await ask(`pool add fast ${nvme} --node n3 --keep-disks`)).stderr).toMatch(/worker drain n2 --dead/);
  await n3.restart();
  expect(await cluster.vm("db")).toMatchObject({ ownerName: "n2" });
  succeeded(await typed("worker drain n2 --dead --assert reinstalled --confirm n2"));
  const hasArrived = async (name: string, state: string): Promise<boolean> => {
    const { ownerName, observed } = await cluster.vm(name);
    return ownerName === "n3" && observed === state;
  };
  await eventually(async () => (await hasArrived("db", "running")) && hasArrived("pc", "stopped"), waitMs, "on n3");
  expect(readFileSync(diskOn(n3), "latin1")).toMatch(/^precious/);
  expect((await give("snapshot list db")).snapshots).toMatchObject([{ snapshot: "one", nodeName: "n3" }]);
});

step("a new cluster imports the disks by name, but not while their daemon runs", async () => {
  const former = n3;
  const first = n1;
  cluster = await run.cluster(1, options);
  n1 = cluster.any;
  await cluster.work();
  const added = succeeded(await typed("pool add fast /mnt/nvme"));
  expect(added.stderr).toMatch(/disks of db, pc, from another cluster.*blixard volume import \w+ n1/s);
  expectRefusal(await typed("volume import db n1"), 6, "WRONG_STATE", /still in use/);
  await first.stop();
  await powerOff(former);
  loseSystemDisk(former);
  expect(statesIn(await give(`pool add fast ${nvme} --keep-disks`))).toEqual(["db importable", "pc importable"]);
  expect((await give("vm list")).vms).toEqual([]);

  succeeded(await typed("volume import db n1"));
  expect(await cluster.vm("db")).toMatchObject({ uuid, desired: "stopped", labels: ["app=db"] });
  succeeded(await typed("vm start db", " --wait"));
  expect(readFileSync(diskOn(n1), "latin1")).toMatch(/^precious/);
  expect((await give("snapshot list db")).snapshots).toMatchObject([{ snapshot: "one" }]);
  expectRefusal(await ask("volume import db n1 --as twice"), 3, "NOT_FOUND");
});

step("a VM boots from its disk although its image is lost", async () => {
  expectRefusal(await ask("volume import pc n1 --as db"), 6, "ALREADY_EXISTS");
  await give("volume import pc n1 --as desktop");
  await give("vm start desktop --wait");
  const booted = async () => (await ask("vm logs desktop")).stdout.includes("login:");
  await eventually(booted, waitMs, "the boot loader has run");
  await give("vm stop desktop --force --wait");
});
