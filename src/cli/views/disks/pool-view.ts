/** Storage pools as answers. */

import { poolWarnings } from "../../../client/disks/pool-warnings.ts";
import { formatMebibytes } from "../../../client/values/size.ts";
import type { FoundDisk, ListPoolsResponse, PoolResponse, PoolView } from "../../../transport/messages.generated.ts";
import type { Answer } from "../../terminal/answer.ts";
import { freshnessJson, freshnessNotes } from "../freshness.ts";
import { type Choice, chosenRows, type Listing, renderListing } from "../listing.ts";

/** The columns of `pool list`. */
export const poolListing: Listing<PoolView> = {
  what: "pool",
  columns: {
    name: { cell: ({ name }) => name },
    worker: { cell: ({ worker }) => worker },
    state: { cell: ({ state }) => (state === "available" ? state : { text: state, tone: "warning" }) },
    size: { cell: ({ sizeMib }) => formatMebibytes(sizeMib), sortBy: ({ sizeMib }) => sizeMib, right: true },
    unassigned: {
      cell: ({ unassignedMib }) => formatMebibytes(unassignedMib),
      sortBy: ({ unassignedMib }) => unassignedMib,
      right: true,
    },
    free: {
      cell: ({ freeMib, totalMib }) => (totalMib === 0 ? null : formatMebibytes(freeMib)),
      sortBy: ({ freeMib }) => freeMib,
      right: true,
    },
    path: { cell: ({ kind, path }) => (kind === "ceph" ? `Ceph pool ${path}` : path || "the data directory") },
  },
  usual: () => ["name", "worker", "state", "size", "unassigned", "free", "path"],
  filters: ["name", "worker", "state"],
};

export function poolList({ pools, freshness }: ListPoolsResponse, choice: Choice = {}): Answer {
  const shown = chosenRows(poolListing, pools, choice);
  const none = pools.length === 0 ? "there is no worker" : "no pool fits the filters";
  return {
    json: { pools: shown.map(poolJson), freshness: freshnessJson(freshness) },
    notes: [...freshnessNotes(freshness), ...(shown.length === 0 ? [none] : poolWarnings(shown))],
    text: (paint) => renderListing(poolListing, shown, choice, paint),
  };
}

export function poolAdded({ index, pool, sharesBlocks, notes, foundDisks }: PoolResponse): Answer {
  if (pool?.kind === "ceph")
    return {
      json: { ...poolJson(pool), index },
      text: () => `pool ${pool.name} has ${formatMebibytes(pool.sizeMib)} in the Ceph pool ${pool.path}`,
      notes: [...notes, ...(pool.state === "unconfirmed" ? poolWarnings([pool]) : [])],
    };
  const snapshots = sharesBlocks
    ? "snapshots and clones in this pool are instant: its file system shares blocks, as XFS and Btrfs do"
    : "each snapshot and clone in this pool copies all data; XFS and Btrfs make snapshots instant";
  return {
    json: { ...(pool && poolJson(pool)), sharesBlocks, foundDisks: foundDisks.map(foundDiskJson), index },
    text: () => `pool ${pool?.name} of ${pool?.worker} has ${formatMebibytes(pool?.sizeMib ?? 0)} in ${pool?.path}`,
    notes: [...notes, snapshots],
  };
}

export function poolRemoved({ index, pool }: PoolResponse): Answer {
  return {
    json: { name: pool?.name, worker: pool?.worker || null, index },
    text: () => `pool ${pool?.name} removed from ${pool?.worker || "the cluster"}`,
  };
}

export function poolConfirmed({ index, pool }: PoolResponse): Answer {
  return {
    json: { ...(pool && poolJson(pool)), index },
    text: () => `pool ${pool?.name} is confirmed: this cluster starts its VMs, and fences their former writers`,
  };
}

function foundDiskJson({ vm, modifiedMs, ...disk }: FoundDisk) {
  return { vm: vm || null, ...disk, modified: new Date(modifiedMs).toISOString() };
}

function poolJson({ name, kind, nodeId, worker, path, state, problem, ...sizes }: PoolView) {
  const { sizeMib, unassignedMib, totalMib, freeMib } = sizes;
  return {
    name,
    kind,
    nodeId: nodeId || null,
    worker: worker || null,
    path: path || null,
    state,
    problem: problem || null,
    sizeMib,
    unassignedMib,
    totalMib: totalMib || null,
    freeMib: totalMib === 0 ? null : freeMib,
  };
}
