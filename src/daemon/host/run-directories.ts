/** The run directories of the VMs on this node, and the pools that have their disks. */

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { defaultPool } from "../../core/state-machine/model/disks/pool-record.ts";
import type { Name } from "../../core/state-machine/model/records.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import type { DiskRecords, RunDir } from "../../drivers/driver.ts";
import { removeIncomingVolumes } from "../../drivers/disks/volumes/incoming-volume.ts";
import { MountOrder } from "../../drivers/mount-order.ts";
import { MachinePools } from "../../drivers/disks/pools/machine-pools.ts";
import { CopyServer } from "../../drivers/qemu/links/copy-server.ts";
import {
  clearRunDirectory,
  listRunDirectories,
  makeRunDirectory,
  runDirectory,
  uuidOf,
  volumePath,
} from "../../drivers/run-directory.ts";
import type { VolumeHome } from "../../drivers/disks/volumes/volume-choice.ts";
import { linkedPools, poolOf } from "../../drivers/disks/volumes/volume-directory.ts";
import { undoReplacement } from "../../drivers/disks/snapshots/volume-snapshots.ts";
import type { VolumeStore } from "../../drivers/disks/volumes/volume-store.ts";
import { hasNoDeadline } from "../../drivers/supervision/lease-file.ts";
import type { DaemonConfig } from "./config.ts";
import type { Log } from "./log.ts";

/** Directories of the VMs on this node. */
export interface RunDirectories {
  readonly dataDir: string;
  /** `storage` is the pool for new files. Default: that of the VM. */
  readonly of: (uuid: string, storage?: Name) => RunDir;
  /** Returns the VMs that have a link into the pool with this directory, also those that are being created. */
  readonly linkedTo: (pool: string) => Promise<readonly string[]>;
  readonly list: () => Promise<readonly RunDir[]>;
  /** Creates the directory for a new volume, and returns the path of the volume. */
  readonly newVolume: (dir: RunDir) => Promise<string>;
  /** Returns true if the latest process has no deadline. */
  readonly hasNoDeadline: (dir: RunDir) => Promise<boolean>;
  /** Deletes the volumes that clients sent to an earlier daemon for VMs that were not created. */
  readonly removeIncoming: () => Promise<void>;
  /** Ends the server of a replica, and deletes all that describes earlier runs. The VM must have ended. */
  readonly forgetRuns: (dir: RunDir) => Promise<void>;
}

export function openMountOrder({ dataDir }: Pick<DaemonConfig, "dataDir">, pools: MachinePools, log: Log): MountOrder {
  const warn = (problem: string): void =>
    log.warn("at a shutdown, systemd may unmount a disk before its guests have ended", { problem });
  return new MountOrder({ dataDir, pools, clock: () => performance.now(), warn });
}

export function openPools(
  { dataDir }: Pick<DaemonConfig, "dataDir">,
  runs: () => RunDirectories,
  log: Log,
): Promise<MachinePools> {
  return MachinePools.open({ dataDir, recover: (pool) => removeRemains(runs(), pool) }, (problem) =>
    log.error("the list of pools cannot be read; add them again with `blixard pool add`", { problem }),
  );
}

/** Removes what a crash has left of the VMs whose volumes are in `pool`, or in none. */
async function removeRemains(runs: RunDirectories, pool: string | null): Promise<void> {
  await removeIncomingVolumes(join(runs.dataDir, "vms"), pool);
  for (const dir of await runs.list())
    // The pool counts as available only after this work.
    if (poolOf(dir) === pool) await undoReplacement({ ...runs.of(uuidOf(dir)), pools: undefined });
}

interface VolumeLocator {
  readonly pools: MachinePools;
  /** Returns the pool of this machine in which the files of a VM belong. */
  readonly poolOf: (uuid: string) => Name;
  /** Returns the volume of a VM if it is in Ceph. */
  readonly cephVolume?: (uuid: string) => VolumeStore | null;
  readonly records?: (uuid: string) => DiskRecords;
}

/** Without `storage`, no pool is checked, and none gets new files. */
export function openRunDirectories(
  { dataDir }: Pick<DaemonConfig, "dataDir">,
  storage?: VolumeLocator,
): RunDirectories {
  const parent = join(dataDir, "vms");
  const runs: RunDirectories = {
    dataDir,
    of: (uuid, chosen): VolumeHome => {
      const wanted = (): Name | null => {
        const pool = chosen ?? storage?.poolOf(uuid) ?? defaultPool;
        return pool === defaultPool ? null : pool;
      };
      const cephVolume = (): VolumeStore | null => storage?.cephVolume?.(uuid) ?? null;
      const recordsOf = storage?.records;
      const records = recordsOf && ((): DiskRecords => recordsOf(uuid));
      return { ...runDirectory(parent, uuid), pools: storage?.pools.access(wanted), cephVolume, records };
    },
    linkedTo: async (pool) =>
      (await readdir(parent).catch(fallBack([], "absent"))).filter((name) =>
        linkedPools({ path: join(parent, name) }).includes(pool),
      ),
    list: () => listRunDirectories(parent),
    newVolume: async (dir) => {
      await makeRunDirectory(dir);
      return volumePath(dir);
    },
    hasNoDeadline,
    removeIncoming: () => removeRemains(runs, null),
    forgetRuns: (dir) => new CopyServer(dir).breakLink().then(() => clearRunDirectory(dir)),
  };
  return runs;
}
