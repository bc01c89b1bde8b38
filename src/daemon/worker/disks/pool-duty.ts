/** Checks the pools of this worker, reports them to the cluster, and adds and removes them for admins. */

import { setImmediate as nextTurn } from "node:timers/promises";

import { UserError, withAdvice } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { briefMs, within } from "../../../base/time-limits.ts";
import type { Command } from "../../../core/state-machine/model/commands.ts";
import {
  defaultPool,
  fillingShares,
  isFilling,
  isSamePools,
  poolOn,
} from "../../../core/state-machine/model/disks/pool-record.ts";
import { mostStoredVolumes, presentPoolOf, storageOf } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { StoredVolume, WorkerPool } from "../../../core/state-machine/model/disks/pool-record.ts";
import type { Name } from "../../../core/state-machine/model/records.ts";
import type { CephPoolRecord } from "../../../core/state-machine/model/disks/ceph-pool-record.ts";
import { copyKey } from "../../../core/state-machine/model/disks/volume-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { listCephPools } from "../../../core/state-machine/state/ceph-volumes.ts";
import { fallBack, isError } from "../../../base/os/expected-errors.ts";
import type { AddedPool, MachinePool, NewPool } from "../../../drivers/disks/pools/machine-pools.ts";
import { type PoolSpace, spaceAt } from "../../../drivers/disks/pools/pool-directory.ts";
import { uuidOf } from "../../../drivers/run-directory.ts";
import { isUuid } from "../../../drivers/vm-name.ts";
import { poolOf } from "../../../drivers/disks/volumes/volume-directory.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { oneTimeEnvelope } from "../../requests/one-time-envelope.ts";
import type { DiskChecks } from "./disk-checks.ts";
import { DiskDescriptions } from "./disk-descriptions.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { FormerPools } from "./former-pools.ts";
import { type LeftDisk, LeftDisks, type Members } from "./left-disks.ts";
import type { SnapshotDuty } from "../backups/snapshot-duty.ts";
import type { VolumeMover } from "./volume-mover.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "pools" | "cephPools" | "state" | "requests" | "log">;
type Snapshots = Pick<SnapshotDuty, "usedMib" | "noteChange">;
/** Writes a report to the log, in the name of the user who has caused it. */
export type SubmitReport = (command: Command) => Promise<unknown>;

const checkEveryMs = 5_000;
const reviewEveryMs = 1_000;
/** Number of directories after which the review yields, so that the daemon answers heartbeats and calls. */
const directoriesPerTurn = 100;
/** A daemon that starts waits so long for its pools, because the VMs that it adopts need them. */
const firstCheckMs = 2_000;
/** Each report is an entry of the log, so a smaller change of the free space is not reported. */
const reportedShare = 0.01;

export class PoolDuty {
  readonly left: LeftDisks;
  readonly formerPools: FormerPools;
  readonly descriptions: DiskDescriptions;
  readonly #options: Options;
  readonly #mover: VolumeMover;
  readonly #snapshots: Snapshots;
  readonly #disks: Pick<DiskChecks, "findInCopy">;
  /** Reports are made one after the other, so that the last one describes the present pools. */
  readonly #reports = new SerialQueue();
  #ownSpace: PoolSpace | null = null;
  #checkAtMs = 0;
  #reviewAtMs = 0;

  constructor(options: Options, mover: VolumeMover, snapshots: Snapshots, disks: DiskChecks) {
    this.#options = options;
    this.#mover = mover;
    this.#snapshots = snapshots;
    this.#disks = disks;
    this.left = new LeftDisks(options);
    this.formerPools = new FormerPools(options, (uuid) => this.noteFiles(uuid));
    this.descriptions = new DiskDescriptions(options);
  }

  get cephPools(): Options["cephPools"] {
    return this.#options.cephPools;
  }

  async start(): Promise<void> {
    await this.formerPools.load();
    await within(firstCheckMs, Promise.all(this.#options.pools.all.map(({ watch }) => watch.check())), undefined);
  }

  /** Must be called periodically. */
  maintain(): void {
    this.#options.cephPools.maintain(() => void this.report());
    if (monotonicClock() >= this.#checkAtMs) {
      this.#checkAtMs = monotonicClock() + checkEveryMs;
      for (const { watch } of this.#options.pools.all) void watch.check();
    }
    if (monotonicClock() < this.#reviewAtMs) return;
    this.#reviewAtMs = Infinity;
    this.formerPools.maintain();
    const pauseMs = this.#hasPools() ? reviewEveryMs : checkEveryMs;
    void this.report().then(() => (this.#reviewAtMs = monotonicClock() + pauseMs));
  }

  /** If this fails, `maintain` repeats it. */
  report(): Promise<void> {
    const { requests, log } = this.#options;
    return this.#report((command) => requests.execute(oneTimeEnvelope(command), briefMs)).catch((error: unknown) =>
      log.debug("the pools are not reported yet", { error: withAdvice(error) }),
    );
  }

  async add(asked: NewPool, submit: SubmitReport): Promise<AddedPool> {
    const added = await this.#options.pools.add(asked);
    if (asked.isNewDisk === true) await this.#noteLosses(asked.pool);
    await this.#report(submit);
    return added;
  }

  /** Returns what other nodes have left in the path of a pool that is about to be added. */
  async findLeft({ pool, path }: NewPool, members: Members): Promise<readonly LeftDisk[]> {
    const { watch } = this.#options.pools.named(pool) ?? {};
    await watch?.check();
    // Do not search a stalled pool, which would block a thread.
    return watch?.isStalled === true ? [] : this.left.findIn(path, members);
  }

  bring(name: string, disks: readonly LeftDisk[], epoch: number): Promise<void> {
    const pool = this.#options.pools.named(name);
    if (pool === undefined) throw new UserError("CONFLICT", `the pool ${name} was removed meanwhile`);
    return this.formerPools.bring(pool, disks, epoch);
  }

  /** Describes a disk that was taken from another node, and reports its snapshots. */
  async noteFiles(uuid: string): Promise<void> {
    await Promise.all([this.descriptions.update(uuid), this.#snapshots.noteChange(uuid)]);
  }

  /** Reports the files missing after a pool's drive was replaced, so that no lost replica counts as in sync. */
  async #noteLosses(name: string): Promise<void> {
    const { pools, runs } = this.#options;
    const directory = pools.named(name)?.directory ?? "";
    for (const uuid of (await runs.linkedTo(directory)).filter(isUuid)) {
      if (poolOf(runs.of(uuid)) !== directory) continue;
      // Recreate the target directory of the symlink, because a restore needs it.
      try {
        await runs.newVolume(runs.of(uuid));
      } catch (error) {
        // The VM may have been deleted meanwhile.
        if (isError(error, "absent") && poolOf(runs.of(uuid)) === null) continue;
        throw error;
      }
      await this.#disks.findInCopy(uuid);
    }
  }

  /** Refuses while any symlink points into the pool, even that of a VM which the cluster does not know. */
  async remove(name: string, submit: SubmitReport): Promise<void> {
    const { pools, runs, state } = this.#options;
    const directory = pools.named(name)?.directory;
    const [user] = directory === undefined ? [] : await runs.linkedTo(directory);
    if (user !== undefined) {
      const what = getVmByUuid(state(), user)?.spec.name ?? user;
      throw new UserError("WRONG_STATE", `the pool ${name} still has files of the VM ${what}`, {
        next: "Wait until its move, restore or deletion has ended, or move it with `blixard vm migrate --storage`.",
      });
    }
    await pools.remove(name);
    await this.#report(submit);
  }

  #report(submit: SubmitReport): Promise<void> {
    return this.#reports.run(async () => {
      const { state, self: node } = this.#options;
      if (!state().workers.has(node)) return;
      const stored = await this.#review();
      const pools = [
        ...this.#options.pools.all.map((pool) => this.#described(pool)),
        ...listCephPools(state()).flatMap((pool) => this.#describedCeph(pool) ?? []),
        ...(await this.#fillingDefault()),
      ];
      if (stored.length === 0 && isSamePools(state().workers.get(node)?.pools, pools)) return;
      await submit({ kind: "worker-report", node, pools, ...(stored.length > 0 && { stored }) });
    });
  }

  /** Begins the moves that are due. Returns the files that are in another pool than the state says. */
  async #review(): Promise<readonly StoredVolume[]> {
    const { runs } = this.#options;
    this.#mover.maintainCeph();
    const stored: StoredVolume[] = [];
    const uuids = (this.#hasPools() ? await runs.list() : []).map(uuidOf);
    void this.descriptions.review(uuids);
    for (const [at, uuid] of uuids.entries()) {
      if (at % directoriesPerTurn === 0) await nextTurn();
      this.#mover.maintain(uuid);
      const pool = this.#mover.poolOf(uuid);
      if (pool !== undefined && pool !== (this.#recordedPool(uuid) ?? pool)) stored.push({ uuid, pool });
    }
    return stored.slice(0, mostStoredVolumes);
  }

  #hasPools(): boolean {
    const { pools, state } = this.#options;
    return pools.all.length > 0 || state().cephPools.size > 0;
  }

  #recordedPool(uuid: string): Name | undefined {
    const { state, self } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    const copy = state().copies.get(copyKey(uuid, self));
    return vm?.owner === self && vm.disk !== "shared" ? presentPoolOf(vm) : copy && storageOf(copy);
  }

  /** Until the first check of a new daemon has ended, the last report of the former one stands. */
  #described({ name, path, sizeMib, watch }: MachinePool): WorkerPool {
    const reported = this.#reported(name);
    if (!watch.isChecked && reported?.path === path) return reported;
    const { problem } = watch;
    const inPool = [...this.#snapshots.usedMib()].filter(([uuid]) => this.#mover.poolOf(uuid) === name);
    const snapshotMib = inPool.reduce((sum, [, usedMib]) => sum + usedMib, 0);
    const sizes = { sizeMib, snapshotMib, ...this.#spaceToReport(name, watch.space) };
    return { name: name as Name, kind: "directory", path, ...sizes, ...(problem !== null && { problem }) };
  }

  /** Like `#described`. */
  #describedCeph({ name, cephPool, sizeMib }: CephPoolRecord): WorkerPool | undefined {
    const { problem, space = null } = this.#options.cephPools.watch(name) ?? {};
    if (problem === undefined) return this.#reported(name)?.kind === "ceph" ? this.#reported(name) : undefined;
    const sizes = { sizeMib, snapshotMib: 0, ...this.#spaceToReport(name, space) };
    return { name, kind: "ceph", path: cephPool, ...sizes, ...(problem !== null && { problem }) };
  }

  /** Returns the data directory if it has disks and fills up. Otherwise the state needs no row for it. */
  async #fillingDefault(): Promise<readonly WorkerPool[]> {
    const { state, self, runs } = this.#options;
    if ((state().usage.get(self)?.diskMib ?? 0) === 0) return [];
    this.#ownSpace = await spaceAt(runs.dataDir).catch(fallBack(this.#ownSpace));
    const space = this.#spaceToReport(defaultPool, this.#ownSpace);
    const share = this.#reported(defaultPool) === undefined ? fillingShares.begin : fillingShares.end;
    const pool = { name: defaultPool, kind: "directory", path: runs.dataDir, sizeMib: 0, snapshotMib: 0 } as const;
    return isFilling(space, share) ? [{ ...pool, ...space }] : [];
  }

  #spaceToReport(name: string, found: PoolSpace | null): PoolSpace {
    const { totalMib = 0, freeMib = 0 } = this.#reported(name) ?? {};
    const reported = { totalMib, freeMib };
    if (found === null) return reported;
    const changeMib = Math.max(Math.abs(found.freeMib - freeMib), Math.abs(found.totalMib - totalMib));
    const beginsToFill = isFilling(found) && !isFilling(reported);
    return changeMib > found.totalMib * reportedShare || beginsToFill ? found : reported;
  }

  #reported(name: string): WorkerPool | undefined {
    return poolOn(this.#options.state().workers.get(this.#options.self), name);
  }
}
