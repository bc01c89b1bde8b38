/** A drain moves a replica while it stays in sync (row D5), with real daemons and a guest that flushes all the time. */

import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { areasMib } from "../../chaos/flushed-blocks.ts";
import { WritingVm } from "../../chaos/writing-vm.ts";
import { formerBuild, level9Commit } from "../../upgrade/former-build.ts";
import { readyLeader } from "../support/cluster-level.ts";
import { type Cluster, shortLeases, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { endProcessesIn, killIfThere, processesIn } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { LaunchOptions, TestNode } from "../support/test-node.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild(level9Commit);
const waitMs = 180_000;
const problems: string[] = [];
let cluster: Cluster;
let writer: WritingVm;

const pathOn = ({ dataDir }: TestNode, ...file: string[]) => join(dataDir, "vms", writer.uuid, ...file);
const fileOn = (node: TestNode) => readFileSync(pathOn(node, "disk.raw"));
const serversOf = ({ dataDir }: TestNode) => processesIn(dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");
const says = async (...args: string[]): Promise<string> => succeeded(await cluster.any.cli(args)).stdout;
const exclusions = async (): Promise<string[]> => (await says("events")).match(/falls behind.*/g) ?? [];
const inSyncOn = (node?: TestNode) =>
  eventually(
    async () => {
      const { secondCopy, doing } = await cluster.vm("db");
      if (secondCopy.state !== "in-sync" || secondCopy.worker !== (node?.name ?? secondCopy.worker))
        throw new Error(`${JSON.stringify(secondCopy)} ${doing}`);
      return true;
    },
    waitMs,
    "the replica is in sync",
  );

async function workers(): Promise<Record<"owner" | "old" | "next", TestNode>> {
  await inSyncOn();
  const { ownerName, secondCopy } = await cluster.vm("db");
  const owner = cluster.node(ownerName);
  const old = cluster.node(secondCopy.worker);
  return { owner, old, next: cluster.nodes.find((node) => node !== owner && node !== old)! };
}

async function writesMore(): Promise<void> {
  const before = writer.blocks.total;
  await eventually(() => writer.blocks.total > before + 3, waitMs, "the guest flushes more blocks");
}

async function expectAllOn(node: TestNode): Promise<void> {
  await writesMore();
  const flushed = writer.blocks.copy();
  expect(flushed.missingIn(fileOn(node).toString("latin1", 0, areasMib * 2 ** 20))).toBeNull();
}

/** Drains the worker of the replica, and returns when QEMU sends to the server on `next`. */
async function beginFill({ owner, old, next }: Awaited<ReturnType<typeof workers>>): Promise<number> {
  await says("worker", "drain", old.name);
  await eventually(async () => (await cluster.vm("db", owner)).doing.includes("is being filled"), waitMs, "the fill");
  return serversOf(next)[0]!.pid;
}

async function endDrain(old: TestNode): Promise<void> {
  await says("worker", "drain", old.name, "--monitor", "--timeout", "180s");
  await says("worker", "undrain", old.name);
}

async function forget(node: TestNode): Promise<void> {
  await says("volume", "forget", "db", node.name, "--yes");
  await eventually(async () => !(await says("volume", "list")).includes(node.name), waitMs, "the copy is deleted");
}

async function formCluster(launchOptions: LaunchOptions): Promise<void> {
  await run.stopClusters();
  cluster = await run.cluster(3, launchOptions);
  await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
  await cluster.any.json(["vm", "create", "db", "--disk", "64", "--replicas", "2", "--wait", "--timeout", "300s"]);
}

async function startWriter(): Promise<void> {
  const context = { address: () => cluster.live[0]?.address, report: (text: string) => void problems.push(text) };
  writer = new WritingVm("db", (await cluster.vm("db")).uuid, "qemu", context);
  writer.start();
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a replica whose worker is drained", () => {
  beforeAll(async () => {
    await formCluster({ flags: [...shortLeases().flags, "--transfer-bandwidth", "16Mbit"] });
    // With this data, a fill takes some seconds.
    await says("vm", "exec", "db", "--", "sh", "-c", "yes | dd of=/dev/vda bs=4k seek=10240 count=4096; sync");
    await startWriter();
    return () => writer.stop();
  });

  const step = story("stays in sync until the new one is");

  step("is written during the fill, also if the new server hangs or dies, and is never excluded", async () => {
    const three = await workers();
    const { old, next } = three;
    const before = await exclusions();
    const server = await beginFill(three);
    killIfThere(server, "SIGSTOP");
    expect(await says("vm", "status", "db")).toContain(
      `in sync on ${old.name}; moves to ${next.name}: its new replica`,
    );
    expect(await says("volume", "list")).toMatch(new RegExp(`${next.name} +copying`));
    expect(await says("worker", "status", old.name)).toContain(`on ${next.name} yet, and stays in sync here`);
    await expectAllOn(old);
    killIfThere(server, "SIGKILL");
    await endDrain(old);
    await inSyncOn(next);
    await expectAllOn(next);
    expect([await exclusions(), serversOf(old)]).toEqual([before, []]);
    expect(await says("volume", "list")).toMatch(new RegExp(`${old.name} +kept`));
  });

  step("moves back over its older copy while the guest is paused, and stays in sync through a restart", async () => {
    const { owner, old, next } = await workers();
    const before = await exclusions();
    await says("vm", "pause", "db", "--wait");
    await endDrain(old);
    await inSyncOn(next);
    await eventually(
      () => serversOf(next).length === 1 && !existsSync(pathOn(owner, "link", "awaited.json")),
      waitMs,
      "the link",
    );
    expect([(await cluster.vm("db")).observed, fileOn(next).equals(fileOn(owner))]).toEqual(["paused", true]);
    await says("vm", "resume", "db", "--wait");
    await expectAllOn(next);
    // QEMU may still hold back an event of the former link, so a stop within two seconds is followed by a comparison.
    await delay(2_000);
    await says("vm", "restart", "db", "--wait");
    await expectAllOn(next);
    expect([await exclusions(), (await says("vm", "status", "db")).includes("damage")]).toEqual([before, false]);
  });

  step("moves although the owner's daemon dies and the VM gets another disk during the fill", async () => {
    const three = await workers();
    const { owner, old, next } = three;
    await forget(next);
    const before = await exclusions();
    await beginFill(three);
    await owner.kill9();
    await owner.start();
    await beginFill(three);
    await says("volume", "create", "db", "data", "--size", "8");
    await endDrain(old);
    await inSyncOn(next);
    await expectAllOn(next);
    expect([await exclusions(), fileOn(next).length]).toEqual([before, fileOn(owner).length]);
  });

  step("has every flushed write if the machine of the VM is lost during the fill", async () => {
    const three = await workers();
    const { owner, old, next } = three;
    await forget(next);
    const server = await beginFill(three);
    killIfThere(server, "SIGSTOP");
    await writesMore();
    await owner.kill9();
    await endProcessesIn(owner.dataDir);
    rmSync(join(owner.dataDir, "vms"), { recursive: true });
    killIfThere(server, "SIGKILL");
    expect(writer.blocks.copy().missingIn(fileOn(old).toString("latin1", 0, areasMib * 2 ** 20))).toBeNull();
    const waits = async () => (await says("worker", "status", old.name)).includes("has its newest data here");
    await eventually(waits, waitMs, "the drain names the VM");
    const { checks } = writer;
    await says("worker", "undrain", old.name);
    await eventually(() => writer.checks > checks, waitMs, "another guest has checked the disk");
    await inSyncOn(next);
    expect([(await cluster.vm("db")).ownerName, problems]).toEqual([old.name, []]);
    await owner.start();
  });
});

describe.skipIf((missing ?? missingForQemu("qemu-nbd")) !== null)("with the history of Git", () => {
  test("the replica of a guest that 0.6.0 has started moves in the same way", async () => {
    await formCluster({ ...steadyLeader, program: former });
    const { pid } = await cluster.vmWithPid("db");
    for (const node of cluster.nodes) {
      node.launchOptions = steadyLeader;
      await node.restart();
    }
    await (await readyLeader(cluster)).json(["cluster", "upgrade", "--finish"]);
    await startWriter();
    onTestFinished(() => writer.stop());
    const { old, next } = await workers();
    await expectAllOn(old);
    const before = await exclusions();
    await endDrain(old);
    await inSyncOn(next);
    await expectAllOn(next);
    expect([await exclusions(), (await cluster.vmWithPid("db")).pid]).toEqual([before, pid]);
  });
});
