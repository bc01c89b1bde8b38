/**
 * The order of the checks. The workers form a ring, and each in turn is the target of its predecessor. So the time
 * grows with their number, and at most two guests run, one on each of two workers:
 *
 *     target    boot, KVM, confinement, disk ─┐                      ┌─ freeze, fence ─┐
 *                                             ├─ network, firewall ──┤                 ├─ two migrations ── more pools
 *     source    boot ─────────────────────────┘                      └─ replica ───────┘
 *
 * The first migration goes to the replica, and sends only memory. The second one also sends a disk.
 */

import type { UserError } from "../../base/errors.ts";
import type { PoolView, WorkerView } from "../../transport/messages.generated.ts";
import { listedPools } from "../disks/pool-warnings.ts";
import { checkFence } from "./fence-check.ts";
import { checkFirewall } from "./firewall-check.ts";
import { checkFreeze } from "./freeze-check.ts";
import { checkLinks } from "./link-check.ts";
import type { ObservedGuest } from "./observed-guest.ts";
import { checkLiveMigration, checkNetwork, checkReplica } from "./pair-checks.ts";
import { checkRestores, type TemporaryBackup } from "./restore-checks.ts";
import { failed, skipped, warning } from "./results.ts";
import { attempt, type ValidationRun, type Worker } from "./validation-run.ts";
import { booted, checkPool, checkWorker, unavailablePool, withGuest } from "./worker-checks.ts";

const replicaAdvice = "The replica moves to the source, so both workers need qemu-nbd and open disk ports.";
const diskAdvice = "The target needs a writable pool with free space. Compare the versions of QEMU on both.";

/** With `only`, one other worker takes part as its partner. */
export async function checkWorkers(
  run: ValidationRun,
  workers: readonly WorkerView[],
  only: WorkerView | undefined,
  backup: TemporaryBackup,
): Promise<void> {
  const tested: Worker[] = [];
  for (const worker of only === undefined ? workers : [only]) if (await isUsable(run, worker)) tested.push(worker);
  if (workers.length === 0)
    run.record({ check: "worker", nodes: [] }, warning("the cluster has no worker", "Run `blixard worker register`."));
  const partner = only !== undefined && tested.length > 0 ? await findPartner(run, workers, only) : undefined;
  const ring = partner === undefined ? tested : [...tested, partner];
  for (const [at, target] of ring.entries()) {
    const source = ring.at(at - 1) ?? target;
    await (source === target ? checkAlone(run, target) : checkPair(run, source, target, target !== partner));
    for (const pool of target === partner ? [] : await poolsOf(run, target))
      if (pool.name !== "default")
        await run.check({ check: "disk", nodes: [target.name], pool: pool.name }, () => checkPool(run, target, pool));
  }
  const sound = run.results.find(({ pool, outcome }) => pool === "default" && outcome === "passed");
  const worker = tested.find(({ name }) => name === sound?.nodes[0]);
  if (worker !== undefined) return checkRestores(run, worker, backup);
  for (const check of ["snapshot", "backup"] as const)
    run.record({ check, nodes: [] }, skipped("no test guest could write to its disk"));
}

/** Returns a worker that can take a test guest. Those with the most free memory come first. */
export async function findPartner(
  run: ValidationRun,
  workers: readonly WorkerView[],
  of: Worker,
): Promise<Worker | undefined> {
  const others = workers.filter(({ nodeId }) => nodeId !== of.nodeId);
  for (const worker of others.sort((one, other) => other.freeMemoryMib - one.freeMemoryMib))
    if ((await obstacleOn(run, worker)) === null) return worker;
  return undefined;
}

async function obstacleOn(run: ValidationRun, worker: WorkerView): Promise<string | null> {
  return worker.health === "failed" ? "it has lost its lease" : ((await run.refusalOn(worker))?.message ?? null);
}

async function isUsable(run: ValidationRun, worker: WorkerView): Promise<boolean> {
  const obstacle = await obstacleOn(run, worker);
  if (obstacle === null) return true;
  const nodes = [worker.name];
  const command = `\`blixard cluster validate --worker ${worker.name}\``;
  const next =
    worker.admin === "drained" ? `Only ${command} enters a drained worker.` : `Correct that, then run ${command}.`;
  const finding = worker.health === "failed" ? failed : warning;
  run.record({ check: "worker", nodes }, finding(`nothing was tried: ${obstacle}`, next));
  for (const pool of await poolsOf(run, worker))
    if (pool.state === "unavailable") run.record({ check: "disk", nodes, pool: pool.name }, unavailablePool(pool));
  return false;
}

async function poolsOf({ daemon }: ValidationRun, worker: Worker): Promise<readonly PoolView[]> {
  return ((await daemon.read(listedPools)) ?? []).filter(({ nodeId }) => nodeId === worker.nodeId);
}

async function checkAlone(run: ValidationRun, worker: Worker): Promise<void> {
  const nodes = [worker.name];
  const noNetwork = await networkObstacle(run, nodes);
  const guest = await checkWorker(run, worker, noNetwork === null);
  await run.check({ check: "firewall", nodes }, async () => {
    if (noNetwork !== null) return skipped(noNetwork);
    return withGuest(guest, async (server) => {
      const client = await run.boot(worker, { hasNetwork: true });
      return checkFirewall(run, server, client).finally(() => run.remove(client));
    });
  });
  await checkDeadlines(run, worker, guest);
  await run.remove(guest);
  for (const check of ["network", "replica", "live-migration", "disk-migration"] as const)
    run.record({ check, nodes }, skipped("no other worker can take a test guest"));
}

/** The fence comes last, because it kills the guest. */
async function checkDeadlines(run: ValidationRun, worker: Worker, guest: ObservedGuest | UserError): Promise<void> {
  const nodes = [worker.name];
  await run.check({ check: "freeze", nodes }, () => withGuest(guest, (up) => checkFreeze(run, worker, up)));
  await run.check({ check: "fence", nodes }, () => withGuest(guest, (up) => checkFence(run, worker, up)));
}

async function checkPair(run: ValidationRun, source: Worker, target: Worker, checksTarget: boolean): Promise<void> {
  const nodes = [source.name, target.name];
  await checkLinks(run, source, target);
  const noNetwork = await networkObstacle(run, nodes);
  const hasNetwork = noNetwork === null;
  const resident = await (checksTarget
    ? checkWorker(run, target, hasNetwork)
    : attempt(run.boot(target, { hasNetwork })));
  run.observer.begins({ check: "network", nodes });
  const migrant = await attempt(run.boot(source, { hasNetwork, replica: target }));
  await run.check({ check: "network", nodes }, async () => {
    // The partner has no check of its boot.
    if (!checksTarget) booted(resident);
    return hasNetwork
      ? withGuest(migrant, (sender) => withGuest(resident, (receiver) => checkNetwork(run, sender, receiver)))
      : skipped(noNetwork);
  });
  if (checksTarget)
    await run.check({ check: "firewall", nodes: [target.name] }, async () =>
      hasNetwork
        ? withGuest(migrant, (client) => withGuest(resident, (server) => checkFirewall(run, server, client)))
        : skipped(noNetwork),
    );
  await Promise.all([
    run.check({ check: "replica", nodes }, async () => checkReplica(booted(migrant))),
    checksTarget && checkDeadlines(run, target, resident),
  ]);
  await run.remove(resident);
  await run.check({ check: "live-migration", nodes }, () =>
    withGuest(migrant, (up) => checkLiveMigration(run, up, target, replicaAdvice)),
  );
  await run.remove(migrant);
  await run.check({ check: "disk-migration", nodes }, async () => {
    const guest = await run.boot(source);
    return checkLiveMigration(run, guest, target, diskAdvice).finally(() => run.remove(guest));
  });
}

async function networkObstacle({ daemon, network }: ValidationRun, nodes: readonly string[]): Promise<string | null> {
  const { networks } = await daemon.read((client, options) =>
    client.cluster.listNetworks({ read: { consistent: true } }, options),
  );
  const own = networks.find(({ name }) => name === network);
  if (own === undefined) return "the cluster could not create a private network";
  const absent = own.absent.find(({ name }) => nodes.includes(name));
  return absent === undefined ? null : `${absent.name} ${absent.reason}`;
}
