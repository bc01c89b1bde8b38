/** Moves the volumes of VMs to their pools on this worker, and lets starts wait for that and for their pool. */

import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";

import { GrowingPauses } from "../../../base/backoff.ts";
import { UserError, withAdvice } from "../../../base/errors.ts";
import { decideRescue, rescueOf } from "../../../core/state-machine/decisions/failover/rescue.ts";
import type { Damage } from "../../../core/state-machine/model/disks/damage-record.ts";
import { defaultPool, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name, VmRecord } from "../../../core/state-machine/model/records.ts";
import { hasVolume, isVolumeAtRest } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid, listVms, replicaOf } from "../../../core/state-machine/state/query.ts";
import { wantsCephPool } from "../../../core/state-machine/state/ceph-volumes.ts";
import { endRelocation, isRelocating, relocateVolume } from "../../../drivers/disks/pools/volume-relocation.ts";
import { CopyServer } from "../../../drivers/qemu/links/copy-server.ts";
import { confirmHome, hasOwnVolume, poolOf } from "../../../drivers/disks/volumes/volume-directory.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";
import { CephMove, type CephMoveOptions } from "../ceph/ceph-move.ts";

type Options = CephMoveOptions & Pick<ExecutorOptions, "pools">;

const pollMs = 500;
const retry = { firstMs: 10_000, lastMs: 600_000 };
/** Maximum number of concurrent background moves. Moves that a start waits for are not limited. */
const mostInBackground = 2;

export class VolumeMover {
  readonly #options: Options;
  readonly #vms: LocalVms;
  readonly #cephMove: CephMove;
  readonly #onMoved: (uuid: string) => Promise<unknown>;
  readonly #moves = new Map<string, Promise<void>>();
  /** Why the last move of a VM has failed, and the request that it was for. */
  readonly #failures = new Map<string, { readonly request: string; readonly text: string }>();
  readonly #pauses = new GrowingPauses(retry.firstMs, retry.lastMs);
  readonly #doing = new Map<string, string>();
  readonly #stopped = new AbortController();
  /** The uuids of this worker's VMs whose Ceph volumes should move to another pool. Null: must be recomputed. */
  #leavingCeph: readonly string[] | null = null;

  /** `onMoved` resolves when the cluster has been told where the files are, or cannot be told now. */
  constructor(options: Options, vms: LocalVms, onMoved: (uuid: string) => Promise<unknown>) {
    this.#options = options;
    this.#vms = vms;
    this.#cephMove = new CephMove(options);
    this.#onMoved = onMoved;
  }

  stop(): void {
    this.#stopped.abort();
  }

  /** Returns the pool that has the files of a VM. Undefined if there are none, or their pool is not known. */
  poolOf(uuid: string): Name | undefined {
    const { runs, pools } = this.#options;
    const directory = poolOf(runs.of(uuid));
    if (directory !== null) return pools.at(directory)?.name as Name | undefined;
    return hasOwnVolume(runs.of(uuid)) ? defaultPool : undefined;
  }

  doingFor(uuid: string): string {
    return this.#doing.get(uuid) ?? "";
  }

  /** Returns why the files of a VM have not moved to its pool, or undefined. */
  failureOf(uuid: string): string | undefined {
    const failure = this.#failures.get(uuid);
    return failure?.request === this.#requestOf(uuid) ? failure.text : undefined;
  }

  /** Must be called periodically for each directory. Begins a move that is due, or completes an interrupted one. */
  maintain(uuid: string): void {
    const pool = this.#targetOf(uuid);
    const needsRest = pool !== undefined || this.#cephMove.isUnsettled(uuid);
    const isDue = (needsRest && this.#isIdle(uuid)) || isRelocating(this.#options.runs.of(uuid));
    if (isDue && this.#moves.size < mostInBackground && !this.#pauses.isPaused(this.#requestOf(uuid), monotonicClock()))
      void this.#move(uuid);
  }

  /** Must be called when VMs have changed in the state. */
  wake(): void {
    this.#leavingCeph = null;
  }

  /** Must be called periodically. Like `maintain`, for volumes in Ceph, whose VMs may have no directory here. */
  maintainCeph(): void {
    const { state, self } = this.#options;
    if (state().cephPools.size === 0) return;
    this.#leavingCeph ??= listVms(state(), self)
      .filter(({ disk, storedIn }) => disk === "shared" && storedIn !== undefined)
      .map(({ uuid }) => uuid);
    for (const uuid of this.#leavingCeph) this.maintain(uuid);
  }

  /** Throws while a move to another pool is due. Call it before a resync, whose link would prevent that move. */
  requireSettled(uuid: string): void {
    const pool = this.#targetOf(uuid);
    if (pool !== undefined && this.#options.pools.all.length > 0 && this.failureOf(uuid) === undefined)
      throw new UserError("CONFLICT", `its worker first moves the former copy to the pool ${pool}`);
  }

  /**
   * Waits for the VM's pool, and for a pending move to another pool. If the move fails, the VM starts in its old pool.
   * Returns a damage if the VM should start from its replica instead.
   */
  async prepareStart({ uuid, spec }: VmRecord, signal: AbortSignal): Promise<Damage | undefined> {
    if (!hasVolume(spec)) return undefined;
    const over = AbortSignal.any([signal, this.#stopped.signal]);
    const { runs } = this.#options;
    for (;;) {
      const problem = await confirmHome(runs.of(uuid)).then(() => null, unavailability);
      over.throwIfAborted();
      if (problem === null) break;
      if (this.#leavesPool(uuid)) return { kind: "unreadable", detail: problem.message };
      await delay(pollMs, undefined, { signal: over });
    }
    if (this.#targetOf(uuid) !== undefined || this.#cephMove.isUnsettled(uuid))
      await Promise.race([this.#move(uuid), once(over, "abort")]);
    return undefined;
  }

  /** Returns whether the pool of a VM has failed, and its replica can take over. */
  #leavesPool(uuid: string): boolean {
    const { state, pools } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm === undefined || pools.named(this.poolOf(uuid) ?? "")?.watch.hasFailed !== true) return false;
    return decideRescue(state(), rescueOf(state(), vm, "failed"), 0).accepted;
  }

  /** Returns the pool to which the files here should move, unless something has precedence. */
  #targetOf(uuid: string): Name | undefined {
    const { state, self } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm === undefined || vm.desired === "deleted" || vm.migration !== undefined) return undefined;
    if (this.#involvesCephPool(vm)) {
      const isHurried = vm.storedIn?.failedOver === vm.generation && vm.desired !== "stopped";
      return vm.owner === self && vm.storedIn !== undefined && !isHurried ? storageOf(vm.spec) : undefined;
    }
    const isOwn = vm.owner === self && vm.storedIn?.failedOver !== vm.generation;
    if (!isOwn && replicaOf(state(), uuid)?.node !== self) return undefined;
    const pool = storageOf(vm.spec);
    return (this.poolOf(uuid) ?? pool) === pool ? undefined : pool;
  }

  #involvesCephPool({ disk, spec }: VmRecord): boolean {
    return disk === "shared" || wantsCephPool(this.#options.state(), spec);
  }

  /** Returns the key of a move for the retry pause. A new target pool or a start of the VM is thus tried at once. */
  #requestOf(uuid: string): string {
    return `${uuid} ${this.#targetOf(uuid)} ${getVmByUuid(this.#options.state(), uuid)?.generation}`;
  }

  /** Returns whether no guest writes the files, here or through a link. */
  #isIdle(uuid: string): boolean {
    const { state, self } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm === undefined || this.#vms.launched().includes(uuid)) return false;
    return isVolumeAtRest(vm) || (vm.owner !== self && replicaOf(state(), uuid)?.state !== "in-sync");
  }

  /** Never rejects. */
  #move(uuid: string): Promise<void> {
    const move = this.#moves.get(uuid) ?? this.#tryMove(uuid).finally(() => this.#moves.delete(uuid));
    this.#moves.set(uuid, move);
    return move;
  }

  async #tryMove(uuid: string): Promise<void> {
    const { runs, log } = this.#options;
    const pool = this.#targetOf(uuid);
    const request = this.#requestOf(uuid);
    try {
      // No job uses the leftovers of an interrupted move, so they can be removed while the guest runs.
      await endRelocation(runs.of(uuid));
      if (this.#vms.launched().includes(uuid)) return;
      await this.#cephMove.settle(uuid);
      if (pool === undefined) return;
      await this.#vms.asJob(uuid, "relocate", ({ cancelled, noteProgress }) =>
        this.#relocate(uuid, pool, cancelled, noteProgress),
      );
      this.#failures.delete(uuid);
      log.info("the disks of a VM have moved to another pool", { uuid, pool });
    } catch (error) {
      const isBusy = error instanceof UserError && ["CONFLICT", "WRONG_STATE"].includes(error.code);
      if (pool !== undefined && !isBusy) this.#failures.set(uuid, { request, text: withAdvice(error) });
      if (!isBusy) this.#pauses.begin(request, monotonicClock());
      log[isBusy ? "debug" : "warn"]("the disks of a VM have not moved to its pool", {
        uuid,
        error: withAdvice(error),
      });
    } finally {
      this.#doing.delete(uuid);
    }
    await this.#onMoved(uuid);
  }

  async #relocate(uuid: string, pool: Name, cancelled: AbortSignal, note: (bytes: number, total: number) => void) {
    const { runs, state, self } = this.#options;
    const dir = runs.of(uuid);
    const outdated = new AbortController();
    const onBytes = (bytes: number, total: number): void => {
      note(bytes, total);
      this.#doing.set(uuid, `moving its disks to pool ${pool}, ${Math.floor((bytes / Math.max(1, total)) * 100)} %`);
    };
    const timer = setInterval(() => {
      if (this.#targetOf(uuid) !== pool) outdated.abort(new UserError("CONFLICT", "the VM has a newer request"));
    }, pollMs).unref();
    try {
      if (this.#targetOf(uuid) !== pool) return;
      this.#failures.delete(uuid);
      await new CopyServer(dir).end();
      // Check the file first, because copying it would hide its damage.
      const vm = getVmByUuid(state(), uuid);
      if (vm?.owner === self && vm.disk === "made") await this.#vms.disks.requireIntact(uuid);
      else if (vm?.disk !== "shared" && (await this.#vms.disks.findInCopy(uuid)) !== null)
        throw new UserError("DISK_FAILED", "it is damaged");
      const signal = AbortSignal.any([cancelled, outdated.signal, this.#stopped.signal]);
      if (vm !== undefined && this.#involvesCephPool(vm)) await this.#cephMove.move(vm, pool, { onBytes, signal });
      else await relocateVolume(dir, runs.of(uuid, pool).pools?.wanted() ?? null, { onBytes, signal });
    } finally {
      clearInterval(timer);
    }
  }
}

function unavailability(error: unknown): UserError {
  if (error instanceof UserError && error.code === "POOL_UNAVAILABLE") return error;
  throw error;
}
