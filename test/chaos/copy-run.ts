/**
 * One run with a disk that has a replica: its guest writes and flushes all the time, while processes and machines
 * die. No guest may lack a flushed block.
 */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { Chance } from "../../src/sim/world/chance.ts";
import type { Cluster } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { endProcessesIn, killIfThere, processesIn, isAlive } from "../system/support/own-processes.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import { areasMib } from "./flushed-blocks.ts";
import { dieInMove, moveDeaths } from "./move-deaths.ts";
import { runningGuests } from "./running-guests.ts";
import { WritingVm } from "./writing-vm.ts";

export interface CopyReport {
  readonly seed: number;
  readonly seconds: number;
  readonly deaths: Readonly<Record<string, number>>;
  readonly failovers: number;
  /** The rounds of resyncs that were sent as patches, and the committed patches that a death has interrupted. */
  readonly patches: number;
  readonly interruptedPatches: number;
  readonly flushed: number;
  readonly checks: number;
  readonly traces: string;
  readonly problems: readonly string[];
}

interface Scene {
  readonly cluster: Cluster;
  readonly owner: TestNode;
  readonly keeper: TestNode;
  readonly chance: Chance;
  readonly writer: WritingVm;
  /** Waits until the guest writes, and its copy is in sync. */
  readonly recovers: () => Promise<unknown>;
  readonly onInterruptedPatch: () => void;
}

const waitMs = 240_000;
const name = "writer";
/** The writer uses the first part of the disk. The rest has data, so that filling the copy takes some time. */
const diskMib = 32;

const killAll = (processes: readonly { readonly pid: number }[], signal: NodeJS.Signals): void =>
  processes.forEach(({ pid }) => killIfThere(pid, signal));
const serversOf = ({ dataDir }: TestNode) => processesIn(dataDir).filter((it) => it.commandLine[0] === "qemu-nbd");

/** Reads the log of all daemons of the node. */
const patchesOf = ({ dataDir, name: node }: TestNode): number =>
  readFileSync(join(dirname(dataDir), `${node}.log`), "utf8").split('"into":"patch"').length - 1;

async function restart(node: TestNode, chance: Chance, withMachine = false): Promise<void> {
  await node.kill9();
  if (withMachine) await endProcessesIn(node.dataDir);
  await pass(chance.between(50, 1_500));
  await node.start();
}

const fileOn = ({ dataDir }: TestNode, { uuid }: WritingVm): string => join(dataDir, "vms", uuid, "disk.raw");
/** The part of the disk that the writer does not change. */
const restOf = (path: string): Buffer => readFileSync(path).subarray(areasMib * 2 ** 20);

/** The copy loses writes that the guest has completed and not flushed. Its repair must bring them back. */
async function cutPower({ cluster, owner, keeper, chance, writer, recovers }: Scene): Promise<void> {
  const inGuest = (script: string) =>
    cluster.any.cli(["vm", "exec", name, "--timeout", "60s", "--", "sh", "-c", script]);
  await writer.stop();
  await inGuest("echo none >writer; sleep 0.5; dd if=/dev/null of=/dev/vda conv=notrunc,fsync");
  const path = fileOn(keeper, writer);
  const place = chance.between(areasMib, diskMib - 1);
  const durable = readFileSync(path);
  const servers = serversOf(keeper);
  await inGuest(`dd if=/dev/urandom of=/dev/vda bs=64k seek=${place * 16} count=4 conv=notrunc`);
  const isSameLink = servers.length > 0 && servers.every(({ pid }) => isAlive(pid));
  await keeper.kill9();
  await endProcessesIn(keeper.dataDir);
  if (isSameLink) writeFileSync(path, durable, { flag: "r+" });
  await keeper.start();
  writer.start();
  await recovers();
  if (isSameLink && !restOf(path).equals(restOf(fileOn(owner, writer))))
    throw new Error(`after a power cut, the copy in sync lacks writes at ${place} MiB`);
}

/** The machine of the copy dies while it applies a patch. Afterwards, the copy must become equal again. */
async function dieInPatch({ cluster, owner, keeper, chance, writer, recovers, onInterruptedPatch }: Scene) {
  const marker = `${fileOn(keeper, writer)}.patch/complete.json`;
  await keeper.kill9();
  await endProcessesIn(keeper.dataDir);
  const change = `dd if=/dev/urandom of=/dev/vda bs=1M seek=${areasMib} count=8 conv=notrunc,fsync`;
  await cluster.any.cli(["vm", "exec", name, "--timeout", "120s", "--", "sh", "-c", change]);
  const over = new AbortController();
  await keeper.start();
  const recovered = recovers().finally(() => over.abort());
  recovered.catch(() => undefined); // it is awaited below
  while (!existsSync(marker) && !over.signal.aborted) await delay(1);
  if (!over.signal.aborted) {
    keeper.pause();
    if (existsSync(marker)) onInterruptedPatch();
    await restart(keeper, chance, true);
  }
  await recovered;
  if (!restOf(fileOn(keeper, writer)).equals(restOf(fileOn(owner, writer))))
    throw new Error("after a death in a patch, the copy in sync differs from the disk");
}

const powerCut = "copy's power";
const inPatch = "copy's machine in a patch";

const deaths: Readonly<Record<string, (scene: Scene) => Promise<void> | void>> = {
  /** If the copy is in sync, it must take over, and the files of the former owner are lost. */
  "owner's machine": async ({ cluster, owner, keeper }) => {
    await owner.kill9();
    await endProcessesIn(owner.dataDir);
    const isSettled = async () => {
      const { ownerId, observed, secondCopy } = await cluster.vm(name, keeper);
      return ownerId !== owner.id ? "moved" : observed === "waiting" && secondCopy.state !== "in-sync" && "stays";
    };
    if ((await eventually(isSettled, waitMs, "the lease of the owner ends")) === "moved")
      rmSync(join(owner.dataDir, "vms"), { recursive: true });
    await owner.start();
  },
  "copy's machine": ({ keeper, chance }) => restart(keeper, chance, true),
  [powerCut]: cutPower,
  [inPatch]: dieInPatch,
  "owner's daemon": ({ owner, chance }) => restart(owner, chance),
  "copy's daemon": ({ keeper, chance }) => restart(keeper, chance),
  /** A policy would wait longer after each death. */
  QEMU: async ({ cluster, owner }) => {
    const guests = guestsIn(owner.dataDir);
    killAll(guests, "SIGKILL");
    if (guests.length > 0) await eventually(() => cluster.any.json(["vm", "restart", name]), waitMs, "it restarts");
  },
  "qemu-nbd": ({ keeper }) => killAll(serversOf(keeper), "SIGKILL"),
  "qemu-nbd hangs": ({ keeper }) => killAll(serversOf(keeper), "SIGSTOP"),
  /** The guest ends in order, and the next one is linked before it runs. Something dies meanwhile. */
  "in a restart": async (scene) => {
    const { cluster, chance } = scene;
    await eventually(() => cluster.any.json(["vm", "restart", name]), waitMs, "it restarts");
    await pass(chance.between(0, 4_000));
    await deaths[chance.pick(["owner's daemon", "owner's machine", "qemu-nbd"])]?.(scene);
  },
};

/** Each live migration has one death. Every fourth goes to the third worker. Returns the deaths by party. */
async function runMoves(
  { cluster, chance, writer, recovers }: Pick<Scene, "cluster" | "chance" | "writer" | "recovers">,
  count: number,
  log: (line: string) => void,
  problems: string[],
): Promise<Record<string, number>> {
  const died: Record<string, number> = {};
  const watch = setInterval(() => {
    const guests = runningGuests(dirname(cluster.nodes[0]!.dataDir), writer.uuid);
    if (guests.length > 1) problems.push(`the VM runs in ${guests.map(({ directory }) => directory).join(" and ")}`);
  }, 250);
  try {
    for (let at = 0, bag: (typeof moveDeaths)[number][] = []; at < count && problems.length === 0;) {
      if (bag.length === 0) bag = chance.shuffle([...moveDeaths]);
      const death = bag.at(-1)!;
      await recovers();
      await cluster.workersAreHealthy();
      const { ownerName, secondCopy } = await cluster.vm(name);
      const source = cluster.node(ownerName);
      const keeper = cluster.node(secondCopy.worker);
      const third = cluster.nodes.find((node) => node !== source && node !== keeper)!;
      const [target, other] = chance.happens(0.25) ? [third, keeper] : [keeper, third];
      log(`move ${at + 1} from ${source.name} to ${target.name}, copy on ${keeper.name}: ${death.join(" when ")}`);
      if (!(await dieInMove({ cluster, chance, writer, source, target, other }, death))) continue;
      at = at + 1;
      bag = bag.slice(0, -1);
      died[`${death[0]} in a move`] = (died[`${death[0]} in a move`] ?? 0) + 1;
    }
  } finally {
    clearInterval(watch);
  }
  return died;
}

export async function runWithCopy(
  cluster: Cluster,
  seed: number,
  { deaths: count, moves }: { readonly deaths: number; readonly moves: number },
  log: (line: string) => void,
) {
  const start = performance.now();
  const chance = new Chance(seed).stream("copies");
  const problems: string[] = [];
  const flags = ["--disk", `${diskMib}`, "--memory", "96", "--restart", "always", "--replicas", "2", "--wait"];
  const { vm } = await cluster.any.json(["vm", "create", name, ...flags]);
  const fill = `dd if=/dev/urandom of=/dev/vda bs=1M seek=${areasMib} count=${diskMib - areasMib} conv=fsync`;
  await cluster.any.cli(["vm", "exec", name, "--timeout", "120s", "--", "sh", "-c", fill]);
  const context = { address: () => cluster.live[0]?.address, report: (text: string) => void problems.push(text) };
  const writer = new WritingVm(name, vm.uuid, "qemu", context);
  const isWhole = async (flushed: number) =>
    writer.blocks.total > flushed && (await cluster.vm(name)).secondCopy.state === "in-sync";
  const recovers = (flushed = writer.blocks.total) =>
    eventually(() => isWhole(flushed), waitMs, "the guest writes, and its copy is in sync");
  writer.start();
  const died: Record<string, number> = {};
  let failovers = 0;
  let interruptedPatches = 0;
  try {
    for (let at = 0, bag: string[] = []; at < count && problems.length === 0; at++) {
      if (bag.length === 0) bag = chance.shuffle(Object.keys(deaths));
      const kind = bag.pop() ?? "";
      // The other deaths come while the last one is being repaired.
      if (chance.happens(0.6) || kind === powerCut || kind === inPatch) await recovers();
      await pass(chance.between(0, 1_500));
      const { ownerName, secondCopy } = await eventually(() => cluster.vm(name), waitMs, "the cluster answers");
      log(`${kind}; the VM is on ${ownerName}, its copy ${secondCopy.state} on ${secondCopy.worker}`);
      await deaths[kind]?.({
        cluster,
        chance,
        writer,
        recovers,
        onInterruptedPatch: () => void interruptedPatches++,
        owner: cluster.node(ownerName),
        keeper: cluster.node(secondCopy.worker),
      });
      died[kind] = (died[kind] ?? 0) + 1;
      if ((await eventually(() => cluster.vm(name), waitMs, "the cluster answers")).ownerName !== ownerName)
        failovers++;
    }
    Object.assign(died, await runMoves({ cluster, chance, writer, recovers }, moves, log, problems));
    await recovers();
  } finally {
    await writer.stop();
  }
  const traces = (await cluster.verifyTraces()).stdout.split("\n")[0] ?? "";
  const seconds = Math.round((performance.now() - start) / 1_000);
  const { checks, blocks } = writer;
  const patches = cluster.nodes.reduce((sum, node) => sum + patchesOf(node), 0);
  return {
    seed,
    seconds,
    deaths: died,
    failovers,
    patches,
    interruptedPatches,
    flushed: blocks.total,
    checks,
    traces,
    problems,
  } satisfies CopyReport;
}

export function copyText(report: CopyReport): string {
  const { seed, seconds, deaths, failovers, patches, interruptedPatches, flushed, checks, traces, problems } = report;
  const kinds = Object.entries(deaths).map(([kind, count]) => `${kind} ${count}`);
  return [
    `seed ${seed}, ${seconds} s: ${kinds.join(", ")}`,
    `disk     ${failovers} failovers, ${flushed} blocks flushed, ${checks} checks in the guests`,
    `resyncs  ${patches} patches, ${interruptedPatches} interrupted after their commit`,
    `traces   ${traces}`,
    problems.length === 0 ? "no flushed block was lost" : `BROKEN:\n${problems.join("\n")}`,
    "",
  ].join("\n");
}
