/**
 * Simulates a cluster on virtual time: the consensus, state and trace of the product run on a simulated clock, network
 * and disk. The result depends only on the options: the same seed gives the same trace, byte for byte.
 */

import { assert } from "../base/assert.ts";
import { newestLevel, workingLevel } from "../core/state-machine/model/level.ts";
import { defaultRaftOptions, type RaftOptions } from "../core/raft/state.ts";
import { Ceph } from "./world/ceph.ts";
import { Chance } from "./world/chance.ts";
import { Client } from "./clients/client.ts";
import { Faults, goodDisk, healAll } from "./faults/faults.ts";
import { swarm } from "./faults/fault-kinds.ts";
import { History } from "./clients/history.ts";
import { MemoryDisk } from "./disk/memory-disk.ts";
import { traceHash } from "./node/memory-trace.ts";
import { Network } from "./world/network.ts";
import { SimulatedNode } from "./node/node.ts";
import { formCluster, Operator } from "./world/operator.ts";
import { advance, type Pause } from "./world/time-steps.ts";
import { quietPhase } from "./clients/quiet.ts";
import { Scheduler } from "./world/scheduler.ts";
import type { SimulationOptions, SimulationResult, SimulationStats } from "./simulation.ts";
import type { SimulationParts } from "./simulation-parts.ts";
import { simulatedLeases } from "./node/leases.ts";
import { Upgrade } from "./upgrade/upgrade.ts";
import { BackupTarget } from "./world/backup-target.ts";
import { noStats, recordProblem, type World } from "./world/world.ts";

export type { SimulationOptions, SimulationResult, SimulationStats } from "./simulation.ts";
export type { SimulationParts } from "./simulation-parts.ts";

/** Small limits, so that log compaction, snapshots and full send windows occur often. */
const crampedRaft: RaftOptions = {
  ...defaultRaftOptions,
  keepEntries: 24,
  maxInflightMessages: 8,
  maxAppendEntries: 16,
  maxPromoteLag: 16,
};

const formWithinMs = 60_000;
/** The rate above which messages count as a storm, per three clients. Fewer than three clients count as three. */
const mostMessagesPerMs = 10;

/** Runs a simulation in memory to its end. */
export function simulate(options: SimulationOptions): SimulationResult {
  const run = eachPause(options);
  const step = run.next();
  assert(step.done === true, "a run in memory waits for nothing");
  return step.value;
}

/** Runs a simulation with real disks. Virtual time stands still while they work. */
export async function simulateOnDisks(options: SimulationOptions): Promise<SimulationResult> {
  const run = eachPause(options);
  for (;;) {
    const step = run.next();
    if (step.done === true) return step.value;
    if (step.value.kind === "waits") await step.value.until();
  }
}

/** Runs a simulation with pauses. In a pause, the caller may take the lines so far, or must wait for a disk. */
export function* eachPause(options: SimulationOptions): Generator<Pause, SimulationResult> {
  const chance = new Chance(options.seed);
  const kinds = options.faults === "swarm" ? swarm(chance.stream("swarm")) : options.faults;
  const parts = newParts(newWorld(options, chance));
  const { world, operator } = parts;
  if (isUpgraded(options, chance)) {
    world.upgrade = new Upgrade(world);
    world.network.refuses = (from, to) => world.upgrade?.refuses(from, to) ?? false;
  }
  if (options.backups === true)
    world.backups = new BackupTarget(world.scheduler, chance.stream("backups"), (text) => recordProblem(world, text));
  const history = new History();
  world.onDamage = (node) => parts.replace(node, false);
  formCluster(operator, Array.from({ length: options.nodes }, parts.newNode));
  for (let at = 0; at < (options.learners ?? 0); at++) operator.enqueueJoin(parts.newNode(), true);
  operator.start();
  yield* advance(world, formWithinMs, () => operator.idle);
  if (!operator.idle) world.problems.push("the cluster was not formed in time");
  const clients = newClients(world, history, options);
  const faults = new Faults(parts, { kinds, pace: options.pace ?? 1 });
  for (const client of clients) client.start();
  faults.start();
  world.upgrade?.start(options.seconds);
  if (options.faultsForMs !== undefined) world.scheduler.after(options.faultsForMs, () => faults.stop());
  options.script?.(parts);
  const broken = (): boolean => world.problems.length > 0 || isStorm(world, clients.length);
  yield* advance(world, world.scheduler.nowMs + options.seconds * 1_000, () => broken() || options.isOver?.() === true);
  faults.stop();
  healAll(parts);
  if (!broken()) yield* quietPhase(world, operator, clients, history);
  return {
    ...resultOf(world, history),
    seed: options.seed,
    faults: kinds,
    schedule: faults.schedule,
    upgraded: world.upgrade !== null,
  };
}

/**
 * Whether the cluster is upgraded during the run. By default, this happens in one of five runs in which the seed
 * decides everything.
 */
function isUpgraded(options: SimulationOptions, chance: Chance): boolean {
  const { upgrade, faults, script, planted = null, networkShare = 0 } = options;
  const isFree = faults === "swarm" && script === undefined && planted === null && networkShare === 0;
  return upgrade ?? planted?.showsInUpgrade ?? (isFree && chance.stream("upgraded").happens(0.2));
}

/** Detects messages that cause each other endlessly, which would fill the memory. */
function isStorm(world: World, clients: number): boolean {
  const { network, scheduler, problems } = world;
  if (network.stats.messages < 20_000 + scheduler.nowMs * mostMessagesPerMs * Math.max(1, clients / 3)) return false;
  problems.push(`at ${scheduler.nowMs.toFixed(1)} ms: a storm of ${network.stats.messages} messages`);
  return true;
}

function newWorld(options: SimulationOptions, chance: Chance): World {
  const scheduler = new Scheduler();
  const network = new Network(scheduler, chance.stream("network"));
  const planted = options.planted ?? null;
  const raft = { ...crampedRaft, ...(options.learners && { learnersPerTick: 1 }), ...options.raft };
  const waiting: (() => Promise<void>)[] = [];
  const problems: string[] = [];
  return {
    scheduler,
    chance,
    network,
    raft,
    rows: options.rows ?? { maxRows: 40, maxDelayMs: 150 },
    tickMs: 10,
    diskStallMs: raft.electionTimeoutMs * 3,
    planted,
    leases: options.leases === true ? (options.leaseTimes ?? simulatedLeases) : null,
    nodes: new Map(),
    level: levelOfRun(options),
    freezes: options.freezes === true,
    upgrade: null,
    waiting,
    linesPerFile: options.linesPerFile,
    windowMs: options.windowMs ?? Infinity,
    openDisk: (name) => options.openDisk?.(name, (job) => void waiting.push(job)) ?? new MemoryDisk(planted),
    onDamage: () => {},
    disk: goodDisk,
    launchCrashChance: 0,
    networkShare: options.networkShare ?? 0,
    scarce: options.scarce === true,
    workerCpus: options.workerCpus ?? (options.scarce === true ? 5 : 16),
    slowVmsMs: options.slowVmsMs ?? 0,
    backups: null,
    ceph: new Ceph(scheduler, chance.stream("ceph"), (text) => recordProblem({ problems, scheduler }, text)),
    hangChance: options.scarce === true ? 0.04 : 0,
    written: new Map(),
    problems,
    stats: noStats(),
  };
}

function newParts(world: World): SimulationParts {
  const operator = new Operator(world);
  const newNode = (): SimulatedNode => addNode(world);
  const replace = (gone: SimulatedNode, asLearner: boolean): void => {
    operator.enqueueRemoval(gone.id);
    operator.enqueueJoin(newNode(), asLearner);
  };
  return { world, operator, newNode, replace, byName: (name) => byName(world, name) };
}

function addNode(world: World): SimulatedNode {
  const number = world.nodes.size + 1;
  const id = `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
  const member = { id, name: `n${number}`, address: `10.0.0.${number}:7400` };
  const node = world.upgrade === null ? new SimulatedNode(world, member) : world.upgrade.newNode(member);
  world.planted?.changeNode?.(node);
  world.nodes.set(id, node);
  return node;
}

function byName(world: World, name: string): SimulatedNode {
  const node = [...world.nodes.values()].find((one) => one.member.name === name);
  if (node === undefined) throw new TypeError(`no node is named ${name}`);
  return node;
}

function newClients(world: World, history: History, options: SimulationOptions): Client[] {
  const { clients = 3, thinkMs = 120, vmShare = 0.15, programShare = 0, moveShare } = options;
  return Array.from(
    { length: clients },
    (_, at) => new Client(world, history, { name: `c${at + 1}`, thinkMs, vmShare, programShare, moveShare }),
  );
}

function resultOf(world: World, history: History): Omit<SimulationResult, "seed" | "faults" | "schedule" | "upgraded"> {
  const nodes = [...world.nodes.values()].filter((node) => node.incarnation > 0);
  for (const node of nodes) node.flush();
  const stats: SimulationStats = {
    ...world.stats,
    virtualSeconds: world.scheduler.nowMs / 1_000,
    ...world.network.stats,
    lines: nodes.reduce((sum, { trace }) => sum + trace.written, 0),
    acknowledged: history.acknowledged,
  };
  const lines = nodes.map(({ id, member, trace }) => ({ node: id, name: member.name, lines: trace.lines }));
  return {
    lines,
    stats,
    requests: history.requests,
    problems: world.problems,
    traceHash: traceHash(nodes.map(({ trace }) => trace.hash)),
  };
}

function levelOfRun({ level = newestLevel }: SimulationOptions): number {
  assert(level >= workingLevel, "simulated workers do not wait for a level, so none may run below the working one");
  return level;
}
