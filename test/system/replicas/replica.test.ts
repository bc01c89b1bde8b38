/** Disks with a replica (row D5), with real daemons and QEMU, while the guest writes and flushes all the time. */

import { closeSync, mkdirSync, openSync, writeSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect } from "vitest";
import { areasMib } from "../../chaos/flushed-blocks.ts";
import { WritingVm } from "../../chaos/writing-vm.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { always, eventually } from "../support/eventually.ts";
import { endProcessesIn, isAlive, killIfThere, processesIn } from "../support/own-processes.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { QmpClient } from "../../../src/drivers/qemu/qmp-client.ts";

const run = useRun();
const waitMs = 180_000;
/** A guest that ends sooner after a resync has its copies compared (docs/reference/replicas.md). */
const untrustedAfterResyncMs = 2_000;
const problems: string[] = [];
let cluster: Cluster;
let writer: WritingVm;

const owner = async (): Promise<TestNode> => cluster.node((await cluster.vm("db")).ownerName);
const serversOf = ({ dataDir }: TestNode) => processesIn(dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");
const fileOn = ({ dataDir }: TestNode) => readFileSync(join(dataDir, "vms", writer.uuid, "disk.raw"));
const inodeOn = ({ dataDir }: TestNode) => statSync(join(dataDir, "vms", writer.uuid, "disk.raw")).ino;
const events = async (): Promise<string> => succeeded(await cluster.any.cli(["events"])).stdout;

/** Waits until the replica is in sync, and written by a server other than `former`. Returns its worker. */
function inSync(former = 0): Promise<{ readonly node: TestNode; readonly server: number }> {
  return eventually(
    async () => {
      const { secondCopy, doing } = await cluster.vm("db");
      const node = cluster.node(secondCopy.worker);
      const [{ pid: server = former } = {}] = serversOf(node);
      if (server === former || (await cluster.vm("db")).secondCopy.state !== "in-sync") throw new Error(doing);
      return { node, server };
    },
    waitMs,
    "the replica is in sync",
  );
}

async function writesMore(): Promise<void> {
  const before = writer.blocks.total;
  await eventually(() => writer.blocks.total > before + 3, waitMs, "the guest flushes more blocks");
}

/** The copy has every block that was flushed while the log said that it is in sync. */
async function expectAllInCopy(former = 0): Promise<{ readonly node: TestNode; readonly server: number }> {
  for (;;) {
    const copy = await inSync(former);
    await writesMore();
    const flushed = writer.blocks.copy();
    const content = fileOn(copy.node).toString("latin1", 0, areasMib * 2 ** 20);
    // On a busy machine, a link may be cut at any time.
    if (!isAlive(copy.server)) continue;
    always(() => expect(flushed.missingIn(content)).toBeNull());
    return copy;
  }
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a VM with two copies of its disk", () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, { flags: [...shortLeases().flags, "--scrub-every", "3s"] });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    await cluster.any.json(["vm", "create", "db", "--disk", "64", "--replicas", "2", "--wait", "--timeout", "300s"]);
    const { uuid, secondCopy, failover } = await cluster.vm("db");
    expect([secondCopy.state, failover]).toEqual(["in-sync", undefined]);
    const context = { address: () => cluster.live[0]?.address, report: (text: string) => void problems.push(text) };
    writer = new WritingVm("db", uuid, "qemu", context);
    writer.start();
    return () => writer.stop();
  });

  const step = story("keeps every flushed write through failures, snapshots and moves");

  step("shows its copy, which cannot be deleted", async () => {
    const { node } = await expectAllInCopy();
    // The holes of the disk are holes of the copy.
    expect(statSync(join(node.dataDir, "vms", writer.uuid, "disk.raw")).blocks * 512).toBeLessThan(8 * 2 ** 20);
    expect(succeeded(await node.cli(["vm", "status", "db"])).stdout).toContain(` on ${node.name}`);
    expect(succeeded(await node.cli(["volume", "list"])).stdout).toMatch(`db  ${node.name}`);
    expectRefusal(await node.cli(["volume", "forget", "db", node.name, "--yes"]), 6, "CONFLICT", /--replicas 1/);
  });

  for (const signal of ["SIGKILL", "SIGSTOP"] as const)
    step(`goes on after ${signal} to the server of its copy, which comes back`, async () => {
      const { node, server } = await inSync();
      const logged = node.log.length;
      killIfThere(server, signal);
      await expectAllInCopy(server);
      expect(node.log.slice(logged)).toMatch(/"from":"changes","into":"patch"/);
      expect(await events()).toMatch(
        signal === "SIGKILL" ? /falls behind: (a write|its qemu-nbd)/ : /not answered for 5 s/,
      );
    });

  step("is compared with its copy while it writes, and a flipped byte is reported and repaired", async () => {
    const { node, server } = await inSync();
    const home = await owner();
    const logged = home.log.length;
    await eventually(() => home.log.slice(logged).includes("is equal to its replica"), waitMs, "a comparison");
    expect(await events()).not.toContain("differs from the disk");
    const offset = 33 * 2 ** 20 + 5;
    const before = node.log.length;
    const file = openSync(join(node.dataDir, "vms", writer.uuid, "disk.raw"), "r+");
    writeSync(file, Buffer.of(1), 0, 1, offset);
    closeSync(file);
    await eventually(async () => (await events()).includes("differs from the disk at 33 MiB"), waitMs, "the event");
    await expectAllInCopy(server);
    expect([fileOn(node)[offset], fileOn(home)[offset]]).toEqual([0, 0]);
    expect(node.log.slice(before)).toMatch(/"from":"comparison","into":"new file"/);
  });

  step("keeps its copy in sync through a restart, without a comparison, although the copy was away", async () => {
    const restart = async () => {
      const { server: failed } = await inSync();
      killIfThere(failed, "SIGKILL");
      const { node, server } = await expectAllInCopy(failed);
      await delay(untrustedAfterResyncMs);
      const logged = node.log.length;
      const seen = (await events()).length;
      await cluster.any.json(["vm", "restart", "db", "--wait"]);
      await expectAllInCopy(server);
      return [(await events()).slice(seen).includes("falls behind"), node.log.slice(logged).includes("being filled")];
    };
    // On a busy machine, a link may be cut at any time.
    await eventually(async () => !(await restart()).includes(true), waitMs, "a restart without an exclusion");
  });

  step("writes its copy during and after a snapshot, and after its disk has grown", async () => {
    await cluster.any.json(["snapshot", "create", "db", "first"]);
    await expectAllInCopy();
    succeeded(await cluster.any.cli(["vm", "set", "db", "--disk", "80"]));
    await eventually(async () => fileOn((await inSync()).node).length === 80 * 2 ** 20, waitMs, "the copy grows");
    await expectAllInCopy();
  });

  step("writes its copy while both daemons restart", async () => {
    const { node } = await inSync();
    for (const one of [node, await owner()]) {
      await one.kill9();
      await one.start();
    }
    await expectAllInCopy();
  });

  step("goes on if its daemon dies while QEMU waits for a copy that hangs, and accepts no other", async () => {
    const { server } = await inSync();
    const home = await owner();
    await home.kill9();
    killIfThere(server, "SIGSTOP");
    const qmp = await QmpClient.connect({ path: join(home.dataDir, "vms", writer.uuid) }, "qmp.sock", waitMs, () => {});
    // The daemon probes a silent copy in this way. It gets no answer, unless the link had ended before.
    await qmp.execute("human-monitor-command", { "command-line": 'qemu-io copy "read 0 512"' }, 500).catch(() => null);
    qmp.close();
    await home.start();
    await expectAllInCopy(server);
  });

  step("keeps its owner from stopping safely until the copy has caught up", async () => {
    const { node, server } = await inSync();
    const home = await owner();
    // No new file can be made in the place of this directory.
    const obstacle = join(node.dataDir, "vms", writer.uuid, "copy-server", "filling.raw");
    await eventually(() => (mkdirSync(obstacle), true), waitMs, "the copy is complete");
    for (const { pid } of serversOf(node)) killIfThere(pid, "SIGKILL");
    const says = (args: string, text: string) =>
      eventually(async () => (await home.cli(args.split(" "))).stderr.includes(text), waitMs, `${args}: ${text}`);
    await says("cluster wait --caught-up --timeout 3s", "the replica of VM db is not in sync");
    await eventually(async () => /cannot be stored in .*EISDIR/.test((await cluster.vm("db")).doing), waitMs, "why");
    await says("node stop --safely", `${node.name} has no copy in sync yet`);
    rmSync(obstacle, { recursive: true });
    succeeded(await home.cli(["cluster", "wait", "--caught-up", "--timeout", "100s"]));
    await expectAllInCopy(server);
  });

  step("runs on the worker of its copy, with every flushed write, after its machine is lost", async () => {
    const lost = await owner();
    const copy = await eventually(
      async () => {
        const { node, server } = await expectAllInCopy();
        lost.pause();
        if (isAlive(server)) return node;
        return void lost.resume();
      },
      waitMs,
      "the owner stands still while its copy is in sync",
    );
    await lost.kill9();
    await endProcessesIn(lost.dataDir);
    rmSync(join(lost.dataDir, "vms"), { recursive: true });
    const { checks } = writer;
    await eventually(() => writer.checks > checks, waitMs, "another guest has checked the disk");
    expect([await owner(), problems]).toEqual([copy, []]);
    expect(fileOn(copy).length).toBe(80 * 2 ** 20);

    await lost.start();
    expect((await expectAllInCopy()).node).toBe(lost);
  });

  step("keeps its copy in sync when it stops, and fills it again when a snapshot is restored", async () => {
    await cluster.any.json(["snapshot", "create", "db", "second"]);
    await writesMore();
    await writer.stop();
    const { node } = await inSync();
    await cluster.any.json(["vm", "stop", "db", "--wait"]);
    expect((await cluster.vm("db")).secondCopy.state).toBe("in-sync");
    const stopped = fileOn(node);
    const inode = inodeOn(node);
    expect(stopped.equals(fileOn(await owner()))).toBe(true);
    await cluster.any.json(["snapshot", "restore", "db", "second", "--yes"]);
    expect(await events()).toMatch(/falls behind: a snapshot is restored/);
    await eventually(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", waitMs, "the copy is filled");
    expect([fileOn(node).equals(stopped), fileOn(node).equals(fileOn(await owner()))]).toEqual([false, true]);
    expect(inodeOn(node), "the copy is changed in its place").toBe(inode);
  });

  step("gets another copy before its worker is drained, and moves there without copying", async () => {
    const home = await owner();
    const drained = (await cluster.vm("db")).secondCopy.worker;
    succeeded(await home.cli(["worker", "drain", drained, "--monitor", "--timeout", "120s"]));
    const { secondCopy } = await cluster.vm("db");
    const node = cluster.node(secondCopy.worker);
    expect([secondCopy.state, node.name === drained, fileOn(node).equals(fileOn(home))]).toEqual([
      "in-sync",
      false,
      true,
    ]);
    await cluster.any.json(["vm", "migrate", "db", "--wait"]);
    expect(await owner()).toBe(node);
    expect(node.log).toContain("is here as its replica");
    await eventually(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", waitMs, "the copy is filled");
  });

  step("boots without a copy that is lost while it is stopped, and compares it after a forced stop", async () => {
    const node = cluster.node((await cluster.vm("db")).secondCopy.worker);
    rmSync(join(node.dataDir, "vms", writer.uuid, "disk.raw"));
    await cluster.any.json(["vm", "start", "db", "--wait"]);
    expect(await events()).toMatch(/falls behind: it cannot be linked at the start: .*disk\.raw is missing/);
    const { server } = await inSync();
    await cluster.any.json(["vm", "stop", "db", "--force", "--wait"]);
    const logged = node.log.length;
    await cluster.any.json(["vm", "start", "db"]);
    await inSync(server);
    expect(node.log.slice(logged)).toMatch(/"from":"comparison","into":"patch"/);
    expect(fileOn(node).equals(fileOn(await owner()))).toBe(true);
  });

  step("leaves no file and no server behind when it is deleted", async () => {
    await cluster.any.json(["vm", "delete", "db", "--wait", "--yes"]);
    await eventually(async () => (await cluster.any.json(["volume", "list"])).volumes.length === 0, waitMs, "no copy");
    expect([cluster.nodes.flatMap(serversOf), problems]).toEqual([[], []]);
  });
});
