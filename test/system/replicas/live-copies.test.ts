/** A VM with a replica migrates live, and its disks grow, while it writes (rows D5, V5). */

import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect } from "vitest";
import { areasMib } from "../../chaos/flushed-blocks.ts";
import { WritingVm } from "../../chaos/writing-vm.ts";
import { type Cluster, shortLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import { endProcessesIn, killIfThere, processesIn } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const waitMs = 180_000;
const problems: string[] = [];
let cluster: Cluster;
let writer: WritingVm;

const serversOf = ({ dataDir }: TestNode) => processesIn(dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");
const pathOn = ({ dataDir }: TestNode): string => join(dataDir, "vms", writer.uuid, "disk.raw");
const events = async (): Promise<string> => succeeded(await cluster.any.cli(["events"])).stdout;
const inGuest = async (script: string): Promise<string> =>
  succeeded(await cluster.any.cli(["vm", "exec", "db", "--timeout", "90s", "--", "sh", "-c", script])).stdout;
const bootId = (): Promise<string> => inGuest("cat /proc/sys/kernel/random/boot_id");
const move = (...flags: string[]) => cluster.any.json(["vm", "migrate", "db", "--live", "--wait", ...flags]);

/** Waits until the copy is in sync, and the guest has flushed more. Both files must have all of it. */
async function places(): Promise<{ owner: TestNode; keeper: TestNode; third: TestNode }> {
  await eventually(async () => (await cluster.vm("db")).secondCopy.state === "in-sync", waitMs, "the copy is in sync");
  const before = writer.blocks.total;
  await eventually(() => writer.blocks.total > before + 3, waitMs, "the guest flushes more blocks");
  const flushed = writer.blocks.copy();
  const { ownerName, secondCopy } = await cluster.vm("db");
  // On a busy machine, a link may be cut at any time.
  if (secondCopy.state !== "in-sync") return places();
  const owner = cluster.node(ownerName);
  const keeper = cluster.node(secondCopy.worker);
  for (const node of [owner, keeper])
    expect(flushed.missingIn(readFileSync(pathOn(node)).toString("latin1", 0, areasMib * 2 ** 20))).toBeNull();
  return { owner, keeper, third: cluster.nodes.find((node) => node !== owner && node !== keeper)! };
}

/** Runs `work`, during which the guest must not boot, and the copy must not fall behind. */
async function undisturbed(work: () => Promise<unknown>): Promise<void> {
  const id = await bootId();
  const seen = (await events()).split("falls behind").length;
  await work();
  await places();
  expect([await bootId(), (await events()).split("falls behind").length]).toEqual([id, seen]);
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)("a running VM with two copies of its disk", () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, { flags: shortLeases().flags });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    await cluster.any.json(["vm", "create", "db", "--disk", "64", "--replicas", "2", "--wait", "--timeout", "300s"]);
    const context = { address: () => cluster.live[0]?.address, report: (text: string) => void problems.push(text) };
    writer = new WritingVm("db", (await cluster.vm("db")).uuid, "qemu", context);
    writer.start();
    return () => writer.stop();
  });

  const step = story("keeps its copy in sync through live migrations and growth");

  step("moves to its copy and back, and the two files only change roles", async () => {
    for (let round = 0; round < 2; round++) {
      const { owner, keeper } = await places();
      const files = () => [owner, keeper].map((node) => statSync(pathOn(node)).ino);
      const before = files();
      await undisturbed(move);
      expect(await places()).toMatchObject({ owner: keeper, keeper: owner });
      expect([files(), serversOf(keeper)]).toEqual([before, []]);
    }
  });

  step("moves to a third worker, and keeps the same copy", async () => {
    const { keeper, third } = await places();
    const { ino } = statSync(pathOn(keeper));
    await undisturbed(() => move("--to", third.name));
    expect(await places()).toMatchObject({ owner: third, keeper });
    expect(statSync(pathOn(keeper)).ino).toBe(ino);
    await eventually(() => serversOf(keeper).length === 1, waitMs, "the server of the former link ends");
  });

  step("repairs its copy after a move without reading all of it", async () => {
    const { keeper } = await places();
    const logged = keeper.log.length;
    for (const { pid } of serversOf(keeper)) killIfThere(pid, "SIGKILL");
    await eventually(() => keeper.log.slice(logged).includes("being filled"), waitMs, "the repair begins");
    expect(keeper.log.slice(logged)).toMatch(/"from":"changes"/);
  });

  step("restarts after a move without a resync", async () => {
    const exclusions = async (): Promise<number> => (await events()).split("falls behind").length;
    const staysInSync = async (): Promise<boolean> => {
      await places();
      const seen = await exclusions();
      await move();
      await cluster.any.json(["vm", "restart", "db", "--wait"]);
      await places();
      return (await exclusions()) === seen;
    };
    // On a busy machine, a link may be cut at any time.
    await eventually(staysInSync, waitMs, "a move and a restart without an exclusion");
  });

  step("gets a larger disk in both files", async () => {
    const { owner, keeper } = await places();
    await undisturbed(() => cluster.any.json(["vm", "set", "db", "--disk", "80"]));
    await eventually(async () => Number(await inGuest("cat /sys/block/vda/size")) === 80 * 2048, waitMs, "it grows");
    await inGuest("printf end | dd of=/dev/vda bs=1M seek=79 conv=notrunc,fsync");
    const endOf = (node: TestNode) => readFileSync(pathOn(node)).toString("latin1", 79 * 2 ** 20, 79 * 2 ** 20 + 3);
    expect([endOf(owner), endOf(keeper)]).toEqual(["end", "end"]);
    await undisturbed(move);
  });

  step("stays, and continues, if the server of its copy dies during a move", async () => {
    const { owner, keeper } = await places();
    const id = await bootId();
    await cluster.any.json(["vm", "migrate", "db", "--live"]);
    await eventually(() => guestsIn(keeper.dataDir).length > 0, waitMs, "the target waits for the memory");
    for (const { pid } of guestsIn(keeper.dataDir)) killIfThere(pid, "SIGSTOP");
    const hasStayed = (await cluster.vm("db")).ownerName === owner.name;
    for (const { pid } of serversOf(keeper)) killIfThere(pid, "SIGKILL");
    if (hasStayed) await eventually(async () => !(await cluster.vm("db")).movingTo, waitMs, "the move is over");
    for (const { pid } of guestsIn(keeper.dataDir)) killIfThere(pid, "SIGCONT");
    await places();
    expect(await bootId()).toBe(id);
  });

  step("fails over to the file that it has left, with every flushed write", async () => {
    await places();
    await move();
    const { owner, keeper } = await places();
    await owner.kill9();
    await endProcessesIn(owner.dataDir);
    const { checks } = writer;
    await eventually(() => writer.checks > checks, waitMs, "another guest has checked the disk");
    expect([(await cluster.vm("db")).ownerName, problems]).toEqual([keeper.name, []]);
    await owner.start();
    await places();
  });
});
