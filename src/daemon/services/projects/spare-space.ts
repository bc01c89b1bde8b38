/**
 * Prevents project users from using the space that is assigned to disks, and enforces the snapshot limits of projects
 * (row Y8). Disks are sparse, so the file system would accept a copy that takes space which a guest needs later. An
 * operation that writes additional data first reserves the space on its worker.
 */

import { UserError } from "../../../base/errors.ts";
import { snapshotMibIn, unassignedMib } from "../../../core/state-machine/decisions/placement/pool-capacity.ts";
import { presentPoolOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, VmRecord } from "../../../core/state-machine/model/records.ts";
import { usedMib } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { dataMibOf } from "../../../base/os/data-size.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import type { CallContext } from "../../../transport/service.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { readAs } from "../service-parts.ts";
import type { VmServiceParts } from "../vms/vm-service-parts.ts";
import { ProjectScope } from "./project-scope.ts";
import { poolSnapshotMib, projectSnapshotMib } from "./snapshot-usage.ts";

/** An amount of 0 is not checked. */
interface Claim {
  /** For people: "the snapshot of VM db". */
  readonly what: string;
  readonly pool: Name;
  readonly poolMib: number;
  readonly project: string;
  readonly snapshotMib: number;
}

type Release = () => void;

const nothingClaimed: Release = () => {};

export class SpareSpace {
  readonly #parts: VmServiceParts;
  readonly #claims = new Set<Claim>();

  constructor(parts: VmServiceParts) {
    this.#parts = parts;
  }

  /** Runs `work`, which makes the present content of the VM a snapshot. */
  async forSnapshot<T>(vm: VmRecord, context: CallContext, work: () => Promise<T>): Promise<T> {
    const isTeam = this.#isTeam(context);
    if (!isTeam && this.#limitOf(vm.spec.project) === undefined) return work();
    const dataMib = await this.#dataMib(vm);
    // Reserve twice the size: during the copy, the worker also keeps the blocks that the guest overwrites.
    const copies = vm.disk !== "shared" && mayRun(vm) ? 2 : 1;
    const release = await this.#claim(snapshotClaim(vm, isTeam ? copies * dataMib : 0, dataMib), context);
    return work().finally(release);
  }

  /** Throws if a new snapshot has exceeded a limit after all, because another worker or a new disk was faster. */
  async confirmSnapshot(vm: VmRecord, context: CallContext): Promise<void> {
    const isTeam = this.#isTeam(context);
    const { project = "", name } = vm.spec;
    const limitMib = this.#limitOf(project);
    if (!isTeam && limitMib === undefined) return;
    await readAs(this.#parts, { consistent: true }, context);
    const isOver = limitMib !== undefined && (await projectSnapshotMib(this.#parts, project, context)) > limitMib;
    if (!isOver && (!isTeam || (await this.#spareMib(presentPoolOf(vm), context)) >= 0)) return;
    throw new UserError("NO_CAPACITY", `other requests have taken the space for the snapshot of VM ${name}`, {
      next: "The snapshot was not kept. Try again.",
    });
  }

  /** Reserves space for reading a running VM's disk: the worker keeps the blocks that the guest overwrites. */
  async forReading(vm: VmRecord, context: CallContext): Promise<Release> {
    if (!this.#isTeam(context) || !mayRun(vm) || vm.disk === "absent" || usedMib(vm.spec) === 0) return nothingClaimed;
    const what = `a consistent copy of the running VM ${vm.spec.name}`;
    return this.#claim({ ...snapshotClaim(vm, await this.#dataMib(vm), 0), what }, context);
  }

  /** For a disk that a client sends. If it replaces that of a VM, the present content becomes a snapshot. */
  async forArrival(arrival: Arrival, context: CallContext): Promise<Release> {
    const { pool, diskMib, replaced, isForTeam } = arrival;
    const isTeam = isForTeam || this.#isTeam(context);
    // The log has assigned its space to a new volume in Ceph.
    const isAssigned = replaced === undefined && this.#parts.groupMember.state.cephPools.has(pool);
    const project = replaced?.spec.project ?? "";
    const isLimited = replaced !== undefined && this.#limitOf(project) !== undefined;
    const snapshotMib = isLimited ? await this.#dataMib(replaced) : 0;
    const poolMib = isTeam && !isAssigned ? diskMib : 0;
    return this.#claim({ what: "the disk that is sent", pool, poolMib, project, snapshotMib }, context);
  }

  async #claim(claim: Claim, context: CallContext): Promise<Release> {
    // Count these claims even if they are released during the measurement, which may miss the data that they wrote.
    const earlier = [...this.#claims];
    this.#claims.add(claim);
    const release = (): void => void this.#claims.delete(claim);
    try {
      if (claim.snapshotMib > 0) await this.#requireQuota(claim, earlier, context);
      if (claim.poolMib > 0) await this.#requirePool(claim, earlier, context);
      return release;
    } catch (error) {
      release();
      throw error;
    }
  }

  async #requireQuota({ project, snapshotMib }: Claim, earlier: readonly Claim[], context: CallContext): Promise<void> {
    const limitMib = this.#limitOf(project);
    if (limitMib === undefined) return;
    const claimedMib = earlier.reduce((sum, one) => sum + (one.project === project ? one.snapshotMib : 0), 0);
    const takenMib = claimedMib + (await projectSnapshotMib(this.#parts, project, context));
    if (takenMib + snapshotMib <= limitMib) return;
    throw new UserError(
      "NO_CAPACITY",
      `project ${project} uses ${takenMib} of ${limitMib} MiB of snapshots, and the next one needs up to ${snapshotMib} MiB`,
      { next: `An admin raises the limit with \`blixard project set ${project} --snapshots\`.` },
    );
  }

  async #requirePool({ what, pool, poolMib }: Claim, earlier: readonly Claim[], context: CallContext): Promise<void> {
    const claimedMib = earlier.reduce((sum, one) => sum + (one.pool === pool ? one.poolMib : 0), 0);
    const spareMib = Math.max(0, (await this.#spareMib(pool, context)) - claimedMib);
    if (poolMib <= spareMib) return;
    throw new UserError(
      "NO_CAPACITY",
      `${what} needs up to ${poolMib} MiB in pool ${pool}, where only ${spareMib} MiB are not assigned to disks or snapshots`,
      {
        node: this.#parts.self,
        next: "Ask an admin for more space in the pool. A stopped VM needs none for a backup.",
      },
    );
  }

  async #spareMib(pool: Name, context: CallContext): Promise<number> {
    const measuredMib = await poolSnapshotMib(this.#parts, pool, context);
    const { state } = this.#parts.groupMember;
    const worker = state.workers.get(this.#parts.self);
    if (worker === undefined) return 0;
    const reportedMib = state.cephPools.has(pool) ? 0 : snapshotMibIn(worker, pool);
    return unassignedMib(state, worker, pool) + reportedMib - measuredMib;
  }

  /** The whole size counts for a volume in Ceph, and for a file that cannot be read. */
  async #dataMib({ uuid, disk, spec }: VmRecord): Promise<number> {
    if (disk === "shared") return usedMib(spec);
    return dataMibOf(volumePath(this.#parts.runDirectory(uuid))).catch(fallBack(usedMib(spec), "absent"));
  }

  #limitOf(project = ""): number | undefined {
    return this.#parts.groupMember.state.projects.get(project)?.snapshotMib;
  }

  #isTeam({ caller }: CallContext): boolean {
    return ProjectScope.of(this.#parts.groupMember, caller) !== null;
  }
}

interface Arrival {
  readonly pool: Name;
  readonly diskMib: number;
  readonly replaced: VmRecord | undefined;
  /** True if a daemon sends the volume on behalf of a project user. */
  readonly isForTeam: boolean;
}

function mayRun({ desired, observed }: VmRecord): boolean {
  return desired !== "stopped" || !["stopped", "failed", "pending"].includes(observed);
}

function snapshotClaim(vm: VmRecord, poolMib: number, snapshotMib: number): Claim {
  const { name, project = "" } = vm.spec;
  return { what: `the snapshot of VM ${name}`, pool: presentPoolOf(vm), poolMib, project, snapshotMib };
}
