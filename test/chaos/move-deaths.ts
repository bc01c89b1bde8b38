/**
 * Live migrations of a VM with a replica, in which each party dies in each step. A step is recognised by a line in
 * the trace of a daemon, or by a file of its run directory.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

import type { Chance } from "../../src/sim/world/chance.ts";
import { recover, tryOr } from "../../src/base/os/expected-errors.ts";
import type { Cluster } from "../system/support/cluster.ts";
import { atThisPace, eventually } from "../system/support/eventually.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { endProcessesIn, killIfThere, processesIn } from "../system/support/own-processes.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import type { WritingVm } from "./writing-vm.ts";

export interface MoveScene {
  readonly cluster: Cluster;
  readonly chance: Chance;
  readonly writer: WritingVm;
  readonly source: TestNode;
  readonly target: TestNode;
  /** The worker of the replica, or the third worker if the target has the copy. */
  readonly other: TestNode;
}

const waitMs = 240_000;
/** A move that has failed by itself never reaches the step. */
const stepWithinMs = 30_000;

/** Returns a function that says whether the trace of this node has got a line of this event since the call. */
function traced({ traces }: TestNode, event: string): () => boolean {
  const files = (): string[] =>
    readdirSync(traces, { recursive: true, encoding: "utf8" }).flatMap((file) =>
      file.endsWith(".jsonl") ? [join(traces, file)] : [],
    );
  const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  const seen = new Map(files().map((path) => [path, sizeOf(path)]));
  const changedMs = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const [path = ""] = [...seen.keys()].sort((a, b) => changedMs(b) - changedMs(a));
  return () => tryOr(() => readFileSync(path).includes(`"${event}"`, seen.get(path)), recover(false, "absent"));
}

const steps: Readonly<Record<string, (scene: MoveScene) => () => boolean>> = {
  "the target starts": ({ target }) => traced(target, "AwaitVm"),
  "it has joined the copy": ({ target, writer }) => {
    const launched = traced(target, "AwaitVm");
    const link = join(target.dataDir, "vms", writer.uuid, "link");
    return () => launched() && existsSync(join(link, "arriving")) && existsSync(join(link, "link.json"));
  },
  "the guest is suspended": ({ source }) => traced(source, "SuspendVm"),
  "the switch is proposed": ({ target }) => traced(target, "AskHandOver"),
  "the guest continues": ({ target }) => traced(target, "ContinueVm"),
};

const kill = (processes: readonly { readonly pid: number }[]): void =>
  processes.forEach(({ pid }) => killIfThere(pid, "SIGKILL"));

/** Finds the processes beforehand, because a step lasts milliseconds. */
function dying(node: TestNode, { chance }: MoveScene, withMachine: boolean): () => Promise<void> {
  const guests = withMachine ? processesIn(node.dataDir) : [];
  return async () => {
    const killed = node.kill9();
    kill(guests);
    await killed;
    if (withMachine) await endProcessesIn(node.dataDir);
    await pass(chance.between(50, 700));
    await node.start();
  };
}

const parties: Readonly<Record<string, (scene: MoveScene) => () => Promise<void> | void>> = {
  "source's daemon": (scene) => dying(scene.source, scene, false),
  "target's daemon": (scene) => dying(scene.target, scene, false),
  "source's machine": (scene) => dying(scene.source, scene, true),
  "target's machine": (scene) => dying(scene.target, scene, true),
  "third machine": (scene) => dying(scene.other, scene, true),
  "source's QEMU": ({ source }) => {
    const guests = guestsIn(source.dataDir);
    return () => kill(guests);
  },
  "target's QEMU": (scene) => () => kill(guestsIn(scene.target.dataDir)),
  "qemu-nbd": (scene) => () =>
    kill(
      scene.cluster.nodes
        .flatMap(({ dataDir }) => processesIn(dataDir))
        .filter((it) => it.commandLine[0] === "qemu-nbd"),
    ),
};

export const moveDeaths: readonly (readonly [party: string, step: string])[] = Object.keys(parties).flatMap((party) =>
  Object.keys(steps).map((step) => [party, step] as const),
);

/** Begins a move, and kills the party in the step. Returns false if the move has not got so far. */
export async function dieInMove(scene: MoveScene, [party, step]: (typeof moveDeaths)[number]): Promise<boolean> {
  const { cluster, writer, source, target } = scene;
  const { name } = writer;
  const isReached = steps[step]!(scene);
  const die = parties[party]!(scene);
  const request = { client: crypto.randomUUID(), sequence: 1, acknowledged: 1 };
  const begun = source.ask((client) => client.vm.migrate({ request, name, to: target.name, live: true }));
  let endMs = performance.now() + atThisPace(stepWithinMs);
  begun.catch(() => (endMs = 0));
  while (!isReached() && performance.now() < endMs) await pass(1);
  const hasDied = isReached();
  if (hasDied) await die();
  const isSettled = async (): Promise<boolean> => {
    const { movingTo, observed } = await cluster.vm(name);
    // A guest whose memory was lost is not booted by itself, and a policy would wait longer after each death.
    if (!movingTo && (observed === "failed" || observed === "stopped")) await cluster.any.json(["vm", "restart", name]);
    return !movingTo && observed === "running";
  };
  await eventually(isSettled, waitMs, "the move is over, and the VM runs");
  return hasDied;
}
