/** Handlers for pools in Ceph. Each worker tries new settings before an entry makes them those of the cluster. */

import { setTimeout as delay } from "node:timers/promises";

import { cephSettingProblem, isCephKey, isCephName } from "../../../core/state-machine/model/disks/ceph-settings.ts";
import { UserError } from "../../../base/errors.ts";
import { either, flag, withFlags } from "../../../base/flagged-text.ts";
import { isExpired } from "../../../core/state-machine/decisions/failover/lease.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import type { Name, NodeId, WorkerRecord } from "../../../core/state-machine/model/records.ts";
import { listWorkers, workerName } from "../../../core/state-machine/state/query.ts";
import { listCephVolumes, reachesPool } from "../../../core/state-machine/state/ceph-volumes.ts";
import { claimPool, hasLostPool } from "../../../core/loops/ceph/claims.ts";
import type { AddPoolRequest, CephSource, PoolResponse } from "../../../transport/messages.generated.ts";
import type { TryCephRequest, TryCephResponse } from "../../../transport/messages.generated.ts";
import type { CallContext } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import type { CephAccess } from "../../../drivers/ceph/ceph-files.ts";
import { accessProblem, examineCeph } from "../../../drivers/ceph/ceph-trial.ts";
import { PoolObject } from "../../../drivers/ceph/pool-object.ts";
import { monotonicClock, wallClock } from "../../host/clocks.ts";
import type { DialNode } from "../../host/connections.ts";
import { promiseOf } from "../../host/task-promise.ts";
import { clientEnvelope } from "../../requests/client-envelope.ts";
import type { PoolDuty } from "../../worker/disks/pool-duty.ts";
import { type ServiceParts, timeoutOf } from "../service-parts.ts";
import { cephPoolView } from "./pool-view.ts";

export interface CephParts extends ServiceParts {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly dialNode: DialNode;
  readonly poolDuty: Pick<PoolDuty, "cephPools">;
}

/** A trial of one worker runs two programs, of which each may wait ten seconds. */
const trialMs = 25_000;
/** How long the response waits for the pool reports of the workers, so that the next command can place a VM. */
const reportsMs = 15_000;
const pollMs = 100;
const mostClaimants = 3;

interface Trial {
  readonly worker: WorkerRecord;
  readonly problem: string;
}

export async function addCephPool(
  parts: CephParts,
  name: Name,
  asked: AddPoolRequest,
  context: CallContext,
): Promise<Init<PoolResponse>> {
  if (asked.path !== "" || asked.node !== "" || asked.newDisk)
    throw new UserError("INVALID_ARGUMENT", "a Ceph pool belongs to the whole cluster, and has no directory", {
      next: withFlags`Leave out the path, ${flag("node")} and ${flag("new-disk")}.`,
    });
  const endMs = monotonicClock() + timeoutOf(context);
  const leftMs = (): number => Math.max(1, endMs - monotonicClock());
  const { cephPool, user, key, config } = checkedAccess(name, asked.ceph);
  const request = { name, ceph: asked.ceph, examines: false, claims: false };
  const trials = await Promise.all(
    listWorkers(parts.groupMember.state).map(async ({ worker }) => {
      const { problem = "" } = await tryAt(parts, worker.node, request, Math.min(trialMs, leftMs()));
      return { worker, problem };
    }),
  );
  const reaching = reachingWorkers(parts, name, trials);
  const examiner = reaching.find(({ node }) => node === parts.self.id) ?? (reaching[0] as WorkerRecord);
  const found = await tryAt(parts, examiner.node, { ...request, examines: true }, leftMs());
  if (found.problem) throw unusable(name, [{ worker: examiner, problem: found.problem }]);
  const sizeMib = asked.sizeMib || parts.groupMember.state.cephPools.get(name)?.sizeMib || found.freeMib;
  if (!sizeMib)
    throw new UserError("INVALID_ARGUMENT", `Ceph does not say how much capacity its pool ${cephPool} has`, {
      next: either("Check with `ceph df` that a manager runs", withFlags`give ${flag("size")}`),
    });
  const command = { name, fsid: found.fsid ?? "", cephPool, user, secretKey: key, config, sizeMib };
  await submit(parts, { kind: "pool-set", ...command }, context, leftMs());
  const haveReported = () => reaching.every(({ node }) => reachesPool(parts.groupMember.state, node, name));
  await waitUntil(haveReported, Math.min(reportsMs, leftMs() / 2));
  const { state } = parts.groupMember;
  const notes = causesOf(name, trials).map((cause) => `${cause}; its VMs run on the other workers`);
  if (found.readOnly === true)
    notes.push(
      `no disk was tried, because another cluster may use pool ${name}; ` +
        `this one changes nothing there until \`blixard pool confirm ${name}\` takes the disks over`,
    );
  return { index: state.lastIndex, pool: cephPoolView(state, name), notes };
}

export async function changeCephPool(
  parts: CephParts,
  command: Extract<Command, { kind: "pool-remove" | "pool-confirm" }>,
  context: CallContext,
): Promise<Init<PoolResponse>> {
  const before = cephPoolView(parts.groupMember.state, command.name);
  const endMs = monotonicClock() + timeoutOf(context);
  if (command.kind === "pool-remove" && command.leavesImages !== true)
    await waitUntil(() => !awaitsDeletions(parts, command.name), timeoutOf(context) / 2);
  if (command.kind === "pool-confirm" && before !== null) await claimAnywhere(parts, command.name, endMs);
  await submit(parts, command, context, Math.max(1, endMs - monotonicClock()));
  const { state } = parts.groupMember;
  return { index: state.lastIndex, pool: cephPoolView(state, command.name) ?? before };
}

/**
 * Claims the pool in Ceph, which alone can tell which of two clusters confirmed it last. Must precede the log entry
 * that lets workers use the pool.
 */
async function claimAnywhere(parts: CephParts, name: Name, endMs: number): Promise<void> {
  const { state } = parts.groupMember;
  const others = [...state.workers.keys()].filter((node) => node !== parts.self.id && !isExpired(state, node));
  const reaching = others.filter((node) => reachesPool(state, node, name));
  const { self } = parts;
  const nodes = reachesPool(state, self.id, name) ? [self.id, ...reaching] : [...reaching, self.id];
  const problems: string[] = [];
  for (const node of nodes.slice(0, mostClaimants)) {
    const timeoutMs = Math.max(1, Math.min(trialMs, endMs - monotonicClock()));
    const { problem = "" } = await tryAt(parts, node, { name, ceph: null, examines: false, claims: true }, timeoutMs);
    if (problem === "") return;
    problems.push(`on ${node === self.id ? self.name : workerName(state, node)}, it ${problem}`);
  }
  throw new UserError("POOL_UNAVAILABLE", `pool ${name} must be confirmed in Ceph, too: ${problems.join("; ")}`, {
    next: "Run the command again when a worker reaches Ceph, and Ceph has free space.",
  });
}

async function claimHere(parts: CephParts, name: string): Promise<Init<TryCephResponse>> {
  const pool = new PoolObject(parts.poolDuty.cephPools.runner(name), parts.clusterId());
  try {
    await promiseOf(claimPool(pool, parts.epoch(), wallClock()));
    return {};
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { problem: `cannot be written: ${error.message}` };
  }
}

/** Returns whether the pool has only images that a worker is deleting. That takes longer than `vm delete --wait`. */
function awaitsDeletions({ groupMember: { state } }: CephParts, name: Name): boolean {
  const images = listCephVolumes(state).filter(({ pool }) => pool === name);
  const isUsable = ["available", "filling"].includes(cephPoolView(state, name)?.state ?? "");
  return isUsable && images.length > 0 && images.every(({ state }) => state === "dropped");
}

async function waitUntil(holds: () => boolean, longestMs: number): Promise<void> {
  const endMs = monotonicClock() + longestMs;
  while (!holds() && monotonicClock() < endMs) await delay(pollMs);
}

/** Tries the settings on this worker. */
export function tryCeph(parts: CephParts, asked: TryCephRequest): Promise<Init<TryCephResponse>> {
  if (asked.claims) return claimHere(parts, asked.name);
  return parts.poolDuty.cephPools.withTrial(checkedAccess(asked.name, asked.ceph), async (ceph) => {
    if (!asked.examines) return { problem: (await accessProblem(ceph)) ?? "" };
    // Write nothing if the pool is unconfirmed (this may be a trial recovery), or if another cluster has claimed it.
    const mayWrite = async (): Promise<boolean> =>
      parts.groupMember.state.cephPools.get(asked.name)?.isUnconfirmed !== true &&
      !(await promiseOf(hasLostPool(new PoolObject(ceph, parts.clusterId()), parts.epoch())));
    const found = await examineCeph(ceph, mayWrite);
    if ("problem" in found) return found;
    return { fsid: found.fsid, freeMib: found.space?.freeMib ?? 0, readOnly: found.isReadOnly };
  });
}

/** Also for a worker of the cluster that this one was restored from, whose lease may not have ended yet. */
const failedWorker = "was not tried: the worker has failed";

async function tryAt(parts: CephParts, node: NodeId, request: TryCephRequest, timeoutMs: number) {
  if (node === parts.self.id) return tryCeph(parts, request);
  const notTried = (why: string): Init<TryCephResponse> => ({ problem: `was not tried: ${why}` });
  const worker = isExpired(parts.groupMember.state, node) ? null : parts.dialNode(node, Math.ceil(timeoutMs));
  if (worker === null) return { problem: failedWorker };
  return worker.worker
    .tryCeph(request)
    .catch((error: Error) => notTried(error.message))
    .finally(() => worker.close());
}

/** Throws if no worker can use the pool, or if the new settings would take it from a worker. */
function reachingWorkers(parts: CephParts, name: Name, trials: readonly Trial[]): readonly WorkerRecord[] {
  if (trials.length === 0)
    throw new UserError("NOT_FOUND", "the cluster has no worker that could try the pool", {
      next: "Run `blixard worker register` first.",
    });
  const { state } = parts.groupMember;
  const reaching = trials.filter(({ problem }) => problem === "").map(({ worker }) => worker);
  if (reaching.length === 0) throw unusable(name, trials);
  const losing = trials.filter(
    ({ worker: { node }, problem }) =>
      problem !== "" && problem !== failedWorker && reachesPool(state, node, name) && !isExpired(state, node),
  );
  if (losing.length > 0) throw unusable(name, losing);
  return reaching;
}

function unusable(name: Name, trials: readonly Trial[]): UserError {
  return new UserError("POOL_UNAVAILABLE", `with these settings, ${causesOf(name, trials).join("; and ")}`, {
    next: "Correct this, and run the command again. Nothing was changed.",
  });
}

/** Returns each problem once, with the workers that have it. */
function causesOf(name: Name, trials: readonly Trial[]): readonly string[] {
  const problems = new Set(trials.map(({ problem }) => problem).filter((problem) => problem !== ""));
  const causes = [...problems].map((problem) => {
    const workers = trials.filter((trial) => trial.problem === problem).map(({ worker }) => worker.name);
    return `on ${workers.sort().join(", ")}, pool ${name} ${problem}`;
  });
  return causes.sort();
}

/** The command line has checked all this, but other clients may not have. */
function checkedAccess(name: string, source: CephSource | null): CephAccess {
  const { pool: cephPool = "", user = "", key = "", settings = [] } = source ?? {};
  const config = Object.fromEntries(settings.map((setting) => [setting.name, setting.value]));
  const [problem] = [
    isCephName(cephPool) ? null : "the name of the pool in Ceph may have only letters, digits, '_', '.' and '-'",
    isCephName(user) ? null : "the name of the user of Ceph may have only letters, digits, '_', '.' and '-'",
    isCephKey(key) ? null : "the key is not a cephx key",
    ...settings.map((setting) => cephSettingProblem(setting.name, setting.value)),
    config["mon_host"] === undefined ? "the settings lack mon_host" : null,
  ].filter((one) => one !== null);
  if (problem === undefined) return { name, cephPool, user, key, config };
  throw new UserError("INVALID_ARGUMENT", problem, { next: "See `blixard pool add --help`." });
}

function submit({ requests, groupMember }: CephParts, command: Command, { caller }: CallContext, timeoutMs: number) {
  return requests.execute(clientEnvelope(groupMember.state, command, caller), timeoutMs);
}
