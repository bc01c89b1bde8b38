/** Finds the disks that other nodes have left in the paths of the pools of this worker, and takes one for an import. */

import { UserError } from "../../../base/errors.ts";
import { fitsVm, isDescribed, lastUserOf } from "../../../core/state-machine/decisions/disks/left-disks.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import { copyKey } from "../../../core/state-machine/model/disks/volume-record.ts";
import { takeDisk } from "../../../drivers/disks/pools/disk-takeover.ts";
import type { MachinePool } from "../../../drivers/disks/pools/machine-pools.ts";
import { type NodeDirectory, type StoredDisk, userOfDirectory } from "../../../drivers/disks/pools/node-directories.ts";
import { uuidOf } from "../../../drivers/run-directory.ts";
import { linkTarget } from "../../../drivers/disks/volumes/volume-directory.ts";
import type { ExecutorOptions } from "../executor-options.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "pools" | "state">;

/** What the daemon knows about its cluster beyond the replicated state. */
export interface Members {
  readonly clusterId: string;
  readonly isMember: (node: NodeId) => boolean;
}

/** See `FoundDisk` in the proto. */
export type LeftState = "brought" | "former" | "member" | "importable" | "raw";

export interface LeftDisk extends StoredDisk {
  readonly parent: NodeDirectory;
  /** The node of this cluster that had it last. Null: it is of another cluster. */
  readonly node: NodeId | null;
  readonly state: LeftState;
}

export class LeftDisks {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** It changes nothing. */
  async findIn(path: string, members: Members): Promise<readonly LeftDisk[]> {
    const { pools } = this.#options;
    return (await pools.survey(path)).flatMap((parent) =>
      pools.at(parent.directory) === undefined ? this.#ofOtherNode(parent, members) : this.#ofFailedImports(parent),
    );
  }

  /** Searches all pools that can be used. */
  async findAll(members: Members): Promise<readonly (LeftDisk & { readonly pool: MachinePool })[]> {
    const usable = this.#options.pools.all.filter(({ watch }) => watch.problem === null);
    const found = usable.map(async (pool) => (await this.findIn(pool.path, members)).map((one) => ({ ...one, pool })));
    return (await Promise.all(found)).flat();
  }

  /** Throws if a daemon or a guest still uses the directory of one of these disks. */
  async requireUnused(disks: readonly LeftDisk[]): Promise<void> {
    const { pools, self } = this.#options;
    for (const directory of new Set(disks.map(({ parent }) => parent.directory))) {
      const user = pools.at(directory) === undefined ? await userOfDirectory(directory) : null;
      if (user !== null)
        throw new UserError("WRONG_STATE", `${directory} is still in use: ${user}`, {
          node: self,
          next: "Stop the daemon and the VMs of that node, and repeat the command. No disk was taken.",
        });
    }
  }

  /** Makes the disk that of the VM `uuid`, which does not exist yet. May be repeated. */
  async take(disk: LeftDisk, pool: MachinePool, uuid: string): Promise<void> {
    const dir = this.#options.runs.of(uuid);
    await this.requireUnused([disk]);
    if (this.#isLinked({ ...disk, uuid }) || (await takeDisk(dir, disk.directory, pool.directory))) return;
    throw new UserError("CONFLICT", `another command has taken the disk in ${disk.directory}`, {
      next: "See `blixard vm list`.",
    });
  }

  /** Returns whether a new VM can have the uuid of the disk, and with it the same MAC addresses. */
  async keepsUuid(disk: LeftDisk): Promise<boolean> {
    const { state, runs } = this.#options;
    if (state().vmUuids.has(disk.uuid)) return false;
    return this.#isLinked(disk) || !(await runs.list()).some((dir) => uuidOf(dir) === disk.uuid);
  }

  #ofOtherNode(parent: NodeDirectory, { clusterId, isMember }: Members): readonly LeftDisk[] {
    const { state, self } = this.#options;
    const isOfCluster = parent.cluster === clusterId || state().formerWorkers.has(parent.node);
    const node = isOfCluster ? lastUserOf(state(), parent.node, self) : null;
    if (node === self) return [];
    const stateOf = (disk: StoredDisk): LeftState => {
      if (node !== null && isMember(node)) return "member";
      if (node !== null && fitsVm(state(), disk, self)) return "former";
      return isDescribed(disk) ? "importable" : "raw";
    };
    const left = parent.disks.filter((disk) => !this.#isLinked(disk));
    return left.map((disk) => ({ ...disk, parent, node, state: stateOf(disk) }));
  }

  /** An import takes the disk before it creates the VM. Until then, the description names the other node. */
  #ofFailedImports(parent: NodeDirectory): readonly LeftDisk[] {
    const { state, self } = this.#options;
    const isKnown = (uuid: string): boolean => state().vmUuids.has(uuid) || state().copies.has(copyKey(uuid, self));
    return parent.disks
      .filter((disk) => isDescribed(disk) && disk.description?.node !== self && !isKnown(disk.uuid))
      .map((disk) => ({ ...disk, parent, node: null, state: "importable" }));
  }

  #isLinked({ uuid, directory }: StoredDisk): boolean {
    return linkTarget(this.#options.runs.of(uuid)) === directory;
  }
}
