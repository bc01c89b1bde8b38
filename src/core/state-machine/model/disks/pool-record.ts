/**
 * Storage pools (row D7). A worker reports its pools, and a VM names one with `storage`. Pools of the same name on
 * several workers are one pool to the VM. The data directory is the pool `default` of every worker.
 *
 * The worker knows where files are. The state follows its reports, so that placement can count the used space.
 */

import { type Check, isCount, isIdentifier, isListOf, isMessage, isName, isOneOf } from "../check-value.ts";
import { isShape, shape } from "../check-value.ts";
import type { Name } from "../names.ts";
import { mostCephPools } from "./ceph-pool-record.ts";

export const defaultPool = "default" as Name;
/** Maximum number of pools per worker. */
export const mostPools = 32;
/** Maximum number of volumes per report. */
export const mostStoredVolumes = 200;

export interface WorkerPool {
  readonly name: Name;
  /** `directory`: only this worker reaches the files. `ceph`: a pool of the cluster (`ceph-pool-record.ts`). */
  readonly kind: "directory" | "ceph";
  /** The directory that an admin has named, or the name of the pool in Ceph. */
  readonly path: string;
  /** The capacity that placement may assign. For `default`, the worker's `diskMib` counts instead. */
  readonly sizeMib: number;
  /** The space that snapshots use in this pool. It is included in the total of `WorkerSnapshots`. */
  readonly snapshotMib: number;
  /** Of the file system, at the last check that has succeeded. */
  readonly totalMib: number;
  readonly freeMib: number;
  /** Why the pool cannot be used. The text follows its name. */
  readonly problem?: string;
}

/** Set while the owner has the volume in another pool than `storage` says. */
export interface StoredIn {
  readonly pool: Name;
  /** The generation that has begun with a failover. Its start does not wait until the volume has moved. */
  readonly failedOver?: number;
}

/** The pool in which a worker has its files of a VM. */
export interface StoredVolume {
  readonly uuid: string;
  readonly pool: Name;
}

interface HasPools {
  readonly pools?: readonly WorkerPool[];
}

/** Returns the pool in which a specification wants its volume, or in which a copy is. */
export function storageOf({ storage }: { readonly storage?: Name }): Name {
  return storage ?? defaultPool;
}

/** Returns the pool in which the owner has the volume. */
export function presentPoolOf(vm: { readonly spec: { readonly storage?: Name }; readonly storedIn?: StoredIn }): Name {
  return vm.storedIn?.pool ?? storageOf(vm.spec);
}

/** A worker reports `default` only while it fills up. */
export function poolOn(worker: HasPools | undefined, name: string): WorkerPool | undefined {
  return worker?.pools?.find((pool) => pool.name === name);
}

/** Returns the pools that admins have added on this worker. */
export function addedPools(worker: HasPools | undefined): readonly WorkerPool[] {
  return worker?.pools?.filter(({ name, kind }) => name !== defaultPool && kind === "directory") ?? [];
}

/** Returns the key of this worker's pool in the view `usage`. */
export function usageKey(node: string, pool: Name): string {
  return pool === defaultPool ? node : `${node}/${pool}`;
}

/** A pool fills up when less than `begin` of it is free, and until `end` is. */
export const fillingShares = { begin: 0.1, end: 0.15 } as const;

export function isFilling(pool: Pick<WorkerPool, "freeMib" | "totalMib">, share: number = fillingShares.begin) {
  return pool.freeMib < pool.totalMib * share;
}

const sizes = { sizeMib: isCount(0), snapshotMib: isCount(0), totalMib: isCount(0), freeMib: isCount(0) };
const poolShape = shape(
  { name: isName, kind: isOneOf("directory", "ceph"), path: isMessage, ...sizes },
  { problem: isMessage },
);

const areSomePools = isListOf(isShape(poolShape), mostPools + mostCephPools + 1);

/** The list is empty when the last pool has been removed. */
export const areWorkerPools: Check = (value) =>
  Array.isArray(value) && value.length === 0 ? null : areSomePools(value);
export const areStoredVolumes: Check = isListOf(
  isShape(shape({ uuid: isIdentifier, pool: isName })),
  mostStoredVolumes,
);

/** Rows are compared byte by byte, so the pools and their fields have a fixed order. */
export function poolFields(all: readonly WorkerPool[] = []): HasPools {
  const pools = all
    .toSorted((one, other) => (one.name < other.name ? -1 : Number(one.name > other.name)))
    .map(({ name, kind, path, sizeMib, snapshotMib, totalMib, freeMib, problem }) => {
      const copy = { name, kind, path, sizeMib, snapshotMib, totalMib, freeMib };
      return problem === undefined ? copy : { ...copy, problem };
    });
  return pools.length === 0 ? {} : { pools };
}

export function isSamePools(one?: readonly WorkerPool[], other?: readonly WorkerPool[]): boolean {
  return JSON.stringify(poolFields(one)) === JSON.stringify(poolFields(other));
}
