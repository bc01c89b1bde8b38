/** The calls of the pages about storage. The daemon refuses the list of pools to a user of projects. */

import { UserError } from "../../base/errors.ts";
import { inParallel } from "../../base/serial-queue.ts";
import { withDefaultSpace } from "../../client/disks/pool-space.ts";
import { requireUserError } from "../../client/session/user-error.ts";
import { unreachableNote } from "../../client/snapshots/snapshot-notes.ts";
import { formatBytes } from "../../client/values/size.ts";
import { listVolumes } from "../../client/vms/workload-list.ts";
import type { PoolView, VolumeView } from "../../transport/messages.generated.ts";
import { asSentence } from "../sentence.ts";
import type { PoolData, PoolRow, PoolSnapshots } from "../storage-data.ts";
import { poolOfVolume, poolRows, storedRows } from "../views/pool-rows.ts";
import type { Call, CallParts } from "./call.ts";
import { doubtAbout } from "../views/cluster-state.ts";

/** The snapshots of each VM of a page take one request. */
const pageRows = 50;
const requestsAtOnce = 8;

/** Only a leader declares a worker failed. Without one, the daemon still lists the last reports as they were. */
async function poolsOf(
  { session, state }: CallParts,
  isWanted: (pool: PoolView) => boolean,
): Promise<readonly PoolView[]> {
  const { pools } = await session.read((daemon, options) => daemon.worker.listPools({}, options));
  return pools.filter(isWanted).map((pool) => {
    const doubt = pool.state === "unknown" ? "" : doubtAbout(state, pool.nodeId);
    return doubt === "" ? pool : { ...pool, state: "doubtful", problem: doubt };
  });
}

/** With `worker`, only its pools, and what it stores. */
async function rows(parts: CallParts): Promise<readonly PoolRow[]> {
  const { session, fields } = parts;
  const worker = fields.text("worker");
  const pools = await poolsOf(parts, (pool) => worker === "" || pool.worker === worker);
  const [measured, { volumes }] = await Promise.all([withDefaultSpace(session, pools), listVolumes(session, false)]);
  return poolRows(
    measured,
    volumes.filter(({ nodeName }) => worker === "" || nodeName === worker || nodeName === ""),
  );
}

async function pageOf(parts: CallParts) {
  const { session, fields } = parts;
  const name = fields.text("name");
  const pools = await poolsOf(parts, (pool) => pool.name === name);
  if (pools.length === 0) throw new UserError("NOT_FOUND", `there is no pool ${name}`, { next: "See Storage." });
  const { volumes } = await listVolumes(session, false);
  const inPool = volumes.filter((volume) => poolOfVolume(volume) === name);
  const from = fields.count("from") < inPool.length ? fields.count("from") : 0;
  const paging = { from, size: pageRows, total: inPool.length };
  return { name, pools, volumes, inPool, paging, shown: inPool.slice(from, from + pageRows) };
}

async function pool(parts: CallParts): Promise<PoolData> {
  const { pools, inPool, shown, paging } = await pageOf(parts);
  const [row] = poolRows(await withDefaultSpace(parts.session, pools), inPool);
  const hasVm = (name: string, uuid: string): boolean => parts.workloads.vm.get(name)?.view.uuid === uuid;
  return { pool: row as PoolRow, stored: storedRows(shown, pools, hasVm), paging };
}

/** Returns the snapshots of the VMs on one page of a pool. */
async function snapshots(parts: CallParts): Promise<PoolSnapshots> {
  const { session, workloads } = parts;
  const { name, volumes, shown } = await pageOf(parts);
  const vms = new Set(shown.flatMap(({ vm, uuid }) => (workloads.vm.get(vm)?.view.uuid === uuid ? vm : [])));
  const found: PoolSnapshots["snapshots"][number][] = [];
  const warnings = new Set<string>();
  await inParallel(vms, requestsAtOnce, async (vm) => {
    try {
      const listed = await session.read((daemon, options) => daemon.vm.listSnapshots({ name: vm }, options));
      for (const worker of listed.unreachable) warnings.add(asSentence(unreachableNote(worker)));
      for (const { snapshot, nodeId, nodeName, createdMs, usedBytes } of listed.snapshots) {
        const beside = volumeBeside(volumes, vm, nodeId);
        if (beside === undefined || poolOfVolume(beside) !== name) continue;
        const worker = beside.sharedPool === "" ? nodeName : "";
        found.push({ vm, name: snapshot, worker, createdMs, size: formatBytes(usedBytes) });
      }
    } catch (error) {
      warnings.add(asSentence(`the snapshots of ${vm} are not known: ${requireUserError(error).message}`));
    }
  });
  found.sort((one, other) => one.vm.localeCompare(other.vm, "en") || one.createdMs - other.createdMs);
  return { snapshots: found, warnings: [...warnings].sort() };
}

/** A snapshot is in the pool of the file that its worker has of the VM. Without one, that of the disk stands for it. */
function volumeBeside(volumes: readonly VolumeView[], vm: string, node: string): VolumeView | undefined {
  const own = volumes.filter((volume) => volume.vm === vm);
  return own.find(({ nodeId }) => nodeId === node) ?? own.find(({ state }) => state === "disk");
}

export const storageCalls: Readonly<Record<string, Call>> = {
  "Pool.Rows": { is: "read", run: rows },
  "Pool.Get": { is: "read", run: pool },
  "Pool.Snapshots": { is: "read", run: snapshots },
};
