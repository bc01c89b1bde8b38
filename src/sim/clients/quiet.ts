/**
 * The last phase of every run. All faults have ended, and the cluster must become available and consistent (rows P1,
 * R2).
 */

import { digest, type ReplicatedState } from "../../core/state-machine/state/state.ts";
import { copyInSync, getVm, kvGet, listReservations, listVms } from "../../core/state-machine/state/query.ts";
import { isGivingWay, mayHaveData, staysAtWorker } from "../../core/state-machine/decisions/disks/local-volume.ts";
import { isFree, pendingMigrations } from "../../core/state-machine/decisions/migrations/migration.ts";
import { startProblem } from "../../core/state-machine/decisions/placement/placement.ts";
import { requiredAction } from "../../core/state-machine/state/required-actions.ts";
import { runsAsDesired } from "../../core/state-machine/model/vms/health.ts";
import type { VmRecord } from "../../core/state-machine/model/records.ts";
import { isOver, isTask } from "../../core/state-machine/model/vms/task-state.ts";
import { isMember } from "../../core/raft/configuration.ts";
import { electionTimeMs } from "../../core/raft/election-time.ts";
import { goodDisk, isOverloaded } from "../faults/faults.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import type { Client } from "./client.ts";
import type { History } from "./history.ts";
import { networkProblems } from "./network-check.ts";
import { leaderOf, type Operator } from "../world/operator.ts";
import { advance, type Pause } from "../world/time-steps.ts";
import type { Attempt } from "../../core/loops/attempts.ts";
import { firstDifference } from "./watched.ts";
import { isGone, recordProblem, type World } from "../world/world.ts";
import { disksFor } from "../node/host.ts";
import type { SimulatedNode } from "../node/node.ts";

/** A leader must be elected within this number of election timeouts. */
const leaderWithin = 10;
const convergeWithinMs = 30_000;
const useWithinMs = 10_000;
const askAgainMs = 1_000;
const checkIntervalMs = 50;

/** Runs the healed cluster until all nodes agree, and records the problems that remain. */
export function* quietPhase(
  world: World,
  operator: Operator,
  clients: readonly Client[],
  history: History,
): Generator<Pause, void> {
  for (const client of clients) client.stop();
  if (isOverloaded(world.disk)) yield* requireProgress(world);
  world.disk = goodDisk;
  const { scheduler } = world;
  const deadline = scheduler.nowMs + longestElectionMs(world) * leaderWithin;
  while (scheduler.nowMs < deadline && leaderOf(world) === undefined)
    yield* advance(world, scheduler.nowMs + checkIntervalMs);
  if (leaderOf(world) === undefined) {
    recordProblem(world, `no leader within ${leaderWithin} election timeouts of a healed network${describe(world)}`);
    return;
  }
  const remaining = (): string | undefined => unfinished(world, operator, clients);
  yield* waitUntilSettled(world, convergeWithinMs, remaining, "after everything was healed");
  if (world.problems.length === 0) yield* useEveryNode(world);
  if (world.problems.length === 0)
    yield* waitUntilSettled(world, convergeWithinMs, remaining, "after every node was used");
  checkState(world, history);
}

/** Requires a leader that commits a new entry, while the disks are still overloaded. */
function* requireProgress(world: World): Generator<Pause, void> {
  const envelope = {
    client: "quiet-overloaded",
    sequence: 1,
    acknowledged: 1,
    command: { kind: "kv-put", key: "/quiet/overloaded", value: "" },
  } as const;
  let state: "due" | "asked" | "done" = "due";
  const remaining = (): string | undefined => {
    if (state === "done") return undefined;
    const leader = leaderOf(world);
    if (leader === undefined) return "there is no leader";
    if (state === "due") {
      state = "asked";
      const answered = ({ kind }: Attempt): void => void (state = kind === "replied" ? "done" : "due");
      leader.enter(() => leader.ask({ kind: "submit", envelope }, answered));
    }
    return "the leader has committed no write";
  };
  yield* waitUntilSettled(world, convergeWithinMs, remaining, "after all but the disks was healed");
}

/** Returns the election timeout of the node at which it has grown most. */
function longestElectionMs({ nodes, raft }: World): number {
  const timesMs = [...nodes.values()].flatMap(({ groupMember }) =>
    groupMember === null ? [] : electionTimeMs(groupMember.raft),
  );
  return Math.max(raft.electionTimeoutMs, ...timesMs);
}

/** Waits until `rest` returns undefined. Records a problem if that takes too long. */
function* waitUntilSettled(
  world: World,
  withinMs: number,
  remaining: () => string | undefined,
  when: string,
): Generator<Pause, void> {
  const { scheduler } = world;
  const end = scheduler.nowMs + withinMs;
  while (scheduler.nowMs < end && remaining() !== undefined) yield* advance(world, scheduler.nowMs + checkIntervalMs);
  const what = remaining();
  if (what !== undefined) recordProblem(world, `not settled ${withinMs} ms ${when}: ${what}${describe(world)}`);
}

/** Sends a write and a consistent read to every member. Refused requests are repeated. */
function* useEveryNode(world: World): Generator<Pause, void> {
  const open = new Map<string, () => void>();
  for (const node of memberNodes(world)) {
    const { name } = node.member;
    const envelope = {
      client: `quiet-${name}`,
      sequence: 1,
      acknowledged: 1,
      command: { kind: "kv-put", key: `/quiet/${name}`, value: name },
    } as const;
    const settles =
      (what: string) =>
      (attempt: Attempt): void => {
        if (attempt.kind === "readable" || (attempt.kind === "replied" && attempt.reply.ok)) open.delete(what);
      };
    const write = `a write at ${name}`;
    const read = `a consistent read at ${name}`;
    open.set(write, () => node.enter(() => node.ask({ kind: "submit", envelope }, settles(write))));
    open.set(read, () => node.enter(() => node.ask({ kind: "read-index" }, settles(read))));
  }
  let asked = -Infinity;
  const remaining = (): string | undefined => {
    if (world.scheduler.nowMs - asked >= askAgainMs) {
      asked = world.scheduler.nowMs;
      for (const ask of Array.from(open.values())) ask();
    }
    return open.size === 0 ? undefined : `${[...open.keys()].join(", ")} did not succeed`;
  };
  yield* waitUntilSettled(world, useWithinMs, remaining, "after it was asked");
}

function memberNodes(world: World): SimulatedNode[] {
  const leader = leaderOf(world)?.groupMember?.raft;
  if (leader === undefined) return [];
  const { configuration } = committedConfiguration(leader);
  return [...world.nodes.values()].filter((node) => isMember(configuration, node.id));
}

/** Returns why the cluster is not yet at rest, or undefined. */
function unfinished(world: World, operator: Operator, clients: readonly Client[]): string | undefined {
  const leader = leaderOf(world)?.groupMember;
  if (leader == null) return "there is no leader";
  if (!operator.idle) return "the operator has not completed its tasks";
  if (world.upgrade?.unfinished !== undefined) return world.upgrade.unfinished;
  if (clients.some((client) => !client.idle)) return "a client still waits for an answer";
  const moving = [...leader.state.migrating].find((name) => !cannotMove(world, leader.state, name));
  if (moving !== undefined) return `the move of ${moving} has not come to an end`;
  for (const node of memberNodes(world)) {
    const { groupMember, member } = node;
    const [standing] = node.host.alive().filter(({ isSuspended: stands }) => stands);
    if (standing !== undefined) return `${standing.name} still stands for a move at ${member.name}`;
    if (groupMember == null) return `member ${member.name} is ${node.state}`;
    if (groupMember.appliedIndex !== leader.raft.log.lastIndex)
      return `${member.name} has applied ${groupMember.appliedIndex} of ${leader.raft.log.lastIndex}`;
    const waiting = listVms(groupMember.state, node.id).find(
      (vm) =>
        requiredAction(vm) !== null || hasUnreportedEnd(node, vm.uuid, vm.observed) || isKept(groupMember.state, vm),
    );
    const open = listVms(groupMember.state, node.id).find((vm) => isTask(vm) && !isOver(vm));
    if (open !== undefined) return `${open.spec.name} at ${member.name} has not come to its end`;
    if (waiting !== undefined)
      return `${member.name} has not finished ${waiting.spec.name}: desired ${waiting.desired}, observed ${waiting.observed}`;
    for (const vm of listVms(groupMember.state, node.id)) {
      const has = node.host.processes.get(vm.uuid)?.disks;
      if (runsAsDesired(vm) && has !== undefined && has !== disksFor(vm.spec))
        return `the guest of VM ${vm.spec.name} has the disks ${has}, not ${disksFor(vm.spec)}`;
    }
  }
  const step = world.leases === null ? undefined : pendingMigrations(leader.state)[0];
  if (step !== undefined) return `the leader has not proposed ${JSON.stringify(step)}`;
  for (const id of operator.removed) {
    const node = world.nodes.get(id) as SimulatedNode;
    if (!isGone(node.state) && knowsAny(node, memberNodes(world)))
      return `${node.member.name} was removed and does not know it (${node.state})`;
  }
  return undefined;
}

/**
 * Returns whether a migration is stuck for a valid reason: all copies of the disk are on removed workers; or the VM was
 * preempted, and the worker with its disk has no capacity; or the owner was removed before it had a lease that could
 * expire. The last case occurs only here, because daemons register as workers only when they have a lease.
 */
function cannotMove(world: World, state: ReplicatedState, name: string): boolean {
  const vm = getVm(state, name);
  if (vm === undefined) return false;
  if (state.former.has(vm.owner) && !state.leases.has(vm.owner)) return true;
  if (isFree(vm) && isGivingWay(vm) && staysAtWorker(vm)) return startProblem(state, vm) !== null;
  if (isGivingWay(vm) && mayHaveData(vm) && copyInSync(state, vm) === undefined) return state.former.has(vm.owner);
  const disk = vm.migration?.disk;
  const holders = disk === undefined ? [] : disk.state === "complete" ? [vm.owner, disk.to] : [vm.owner];
  return holders.length > 0 && !memberNodes(world).some(({ id }) => holders.includes(id));
}

/**
 * Whether the node knows any of the remaining members. If all members were replaced while it was away, it can learn
 * nothing from them.
 */
function knowsAny({ groupMember }: SimulatedNode, others: readonly SimulatedNode[]): boolean {
  if (groupMember === null) return true;
  const { configuration } = configurationInForce(groupMember.raft);
  return others.some(({ id }) => isMember(configuration, id));
}

/** Whether the VM has ended but keeps its reserved capacity, because its policy will restart it. */
function isKept(state: ReplicatedState, { spec, desired }: VmRecord): boolean {
  return desired === "running" && state.reservations.get(spec.name)?.state === "kept";
}

function hasProcess(observed: string): boolean {
  return observed === "running" || observed === "paused";
}

function hasUnreportedEnd(node: SimulatedNode, uuid: string, observed: string): boolean {
  return hasProcess(observed) && node.host.processes.get(uuid)?.exit !== null;
}

/**
 * Checks the final state: nodes at the same index have the same digest and report the same changes to watchers,
 * acknowledged writes exist, and the running processes match the records.
 */
function checkState(world: World, history: History): void {
  const [first, ...others] = memberNodes(world).filter((node) => node.groupMember !== null);
  if (first?.groupMember == null) return;
  const { groupMember } = first;
  for (const node of others) {
    if (node.groupMember === null) continue;
    const difference = firstDifference(groupMember.watchCache, node.groupMember.watchCache);
    if (difference !== undefined)
      recordProblem(
        world,
        `${node.member.name} and ${first.member.name} tell watchers other changes at index ${difference}`,
      );
    if (node.groupMember.appliedIndex !== groupMember.appliedIndex) continue;
    if (digest(node.groupMember.state) === digest(groupMember.state)) continue;
    recordProblem(world, `${node.member.name} and ${first.member.name} differ at index ${groupMember.appliedIndex}`);
  }
  const ids = new Set(memberNodes(world).map(({ id }) => id));
  for (const { vm, state, node } of listReservations(groupMember.state)) {
    if (state !== "confirmed" && ids.has(node)) recordProblem(world, `the reservation of ${vm} is still ${state}`);
  }
  for (const problem of history.problems((key) => kvGet(groupMember.state, key))) recordProblem(world, problem);
  checkProcesses(world, groupMember.state);
  for (const problem of networkProblems(memberNodes(world))) recordProblem(world, problem);
}

function checkProcesses(world: World, state: Parameters<typeof listVms>[0]): void {
  const owners = new Map<string, string>();
  for (const node of world.nodes.values()) {
    for (const { uuid } of node.host.running()) {
      const other = owners.get(uuid);
      if (other !== undefined) recordProblem(world, `VM ${uuid} runs on ${other} and on ${node.member.name}`);
      owners.set(uuid, node.member.name);
    }
  }
  for (const vm of listVms(state)) {
    const owner = world.nodes.get(vm.owner);
    owner?.host.volumes.check(vm.uuid, vm.spec.name);
    if (owner?.state !== "up" || requiredAction(vm) !== null) continue;
    const runs = owners.get(vm.uuid) === owner.member.name;
    if (runs !== hasProcess(vm.observed))
      recordProblem(world, `VM ${vm.spec.name} is ${vm.observed} and ${runs ? "runs" : "does not run"}`);
  }
}

function describe(world: World): string {
  const parts = [...world.nodes.values()].map(({ member, state, groupMember }) => {
    if (groupMember === null) return `${member.name} ${state}`;
    const { role, currentTerm, log, commitIndex, leader } = groupMember.raft;
    const { index, configuration } = configurationInForce(groupMember.raft);
    const names = (list: readonly { readonly name: string }[]): string => list.map(({ name }) => name).join();
    const members = `voters ${names(configuration.voters)} learners ${names(configuration.learners)} by ${index}`;
    const leads = leader === null ? "none" : (world.nodes.get(leader)?.member.name ?? leader);
    return `${member.name} ${state} ${role} term ${currentTerm} last ${log.lastTerm}/${log.lastIndex} commit ${commitIndex} leader ${leads} ${members}`;
  });
  return ` [${parts.join("; ")}]`;
}
