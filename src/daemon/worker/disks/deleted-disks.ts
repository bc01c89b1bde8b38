/**
 * Removes the content of deleted disks from the files of this worker: from the volumes of its VMs that do not run, and
 * from its replicas in sync. Each worker follows the state by itself, so one that was down catches up. For a VM that
 * runs here, its driver does this.
 */

import { GrowingPauses } from "../../../base/backoff.ts";
import { withAdvice } from "../../../base/errors.ts";
import { briefMs, settlesWithin } from "../../../base/time-limits.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { gapsOf } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { copyInSync, getVmByUuid, listVms } from "../../../core/state-machine/state/query.ts";
import { freeDeletedRanges, hasDeletedData } from "../../../drivers/disks/volumes/deleted-ranges.ts";
import { volumeOf } from "../../../drivers/disks/volumes/volume-choice.ts";
import { monotonicClock } from "../../host/clocks.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "log">;

const reviewEveryMs = 3_000;
const retry = { firstMs: 10_000, lastMs: 3_600_000 };
/** The cleanup skips a VM that has one of these jobs, and retries at the next review. */
const busyJobs = ["adopt", "run", "start", "delete", "restore", "relocate", "resync", "snapshot", "resize"] as const;

export class DeletedDisks {
  readonly #options: Options;
  readonly #vms: LocalVms;
  /** By uuid: the value of `#taskOf` for which the cleanup is complete. */
  readonly #done = new Map<string, string>();
  readonly #pauses = new GrowingPauses(retry.firstMs, retry.lastMs);
  #reviewAtMs = 0;

  constructor(options: Options, vms: LocalVms) {
    this.#options = options;
    this.#vms = vms;
  }

  /** Must be called periodically. */
  maintain(): void {
    if (monotonicClock() < this.#reviewAtMs) return;
    this.#reviewAtMs = Infinity;
    void this.#review().finally(() => (this.#reviewAtMs = monotonicClock() + reviewEveryMs));
  }

  async #review(): Promise<void> {
    const { state, self } = this.#options;
    const own = listVms(state(), self).map(({ uuid }) => uuid);
    const copies = [...state().replicaHolders].flatMap(([uuid, node]) => (node === self ? [uuid] : []));
    const uuids = new Set([...own, ...copies].filter((uuid) => this.#taskOf(uuid) !== null));
    for (const uuid of this.#done.keys()) if (!uuids.has(uuid)) this.#done.delete(uuid);
    // A pool that hangs must not delay the others.
    for (const uuid of uuids) await settlesWithin(briefMs, this.free(uuid));
  }

  /** Frees what is due for one VM, unless other work uses its file. Never rejects. */
  async free(uuid: string): Promise<void> {
    const task = this.#taskOf(uuid);
    if (task === null || this.#done.get(uuid) === task || this.#vms.hasJob(uuid, ...busyJobs)) return;
    if (this.#pauses.isPaused(`${uuid} ${task}`, monotonicClock())) return;
    try {
      await this.#vms.asJob(uuid, "resize", async ({ handle }) => {
        const vm = getVmByUuid(this.#options.state(), uuid);
        if (vm === undefined || handle !== undefined || this.#taskOf(uuid) !== task) return;
        if (await freeDeletedDisks(this.#options, this.#vms, vm)) this.#done.set(uuid, task);
      });
    } catch (error) {
      this.#pauses.begin(`${uuid} ${task}`, monotonicClock());
      this.#options.log.warn("a deleted disk is not freed yet", { uuid, error: withAdvice(error) });
    }
  }

  /** Returns a key that changes whenever the local file may contain more deleted data. Null: nothing to free. */
  #taskOf(uuid: string): string | null {
    const { state, self } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    if (vm?.spec.disks === undefined || vm.disk !== "made" || vm.desired === "deleted") return null;
    const gaps = gapsOf(vm.spec);
    if (gaps.length === 0 || vm.migration !== undefined) return null;
    const copy = copyInSync(state(), vm);
    if (vm.owner !== self && copy?.node !== self) return null;
    return JSON.stringify([gaps, vm.owner, vm.owner === self ? 0 : copy?.sinceIndex]);
  }
}

/**
 * Frees the deleted disks of a VM that does not run here. The caller has a job that excludes other changes. Returns
 * false if this must be tried again later.
 */
export async function freeDeletedDisks({ self, runs, log }: Options, vms: LocalVms, vm: VmRecord): Promise<boolean> {
  const { uuid, spec } = vm;
  if (gapsOf(spec).length === 0) return true;
  const dir = runs.of(uuid);
  const volume = volumeOf(dir);
  if (!(await volume.exists())) return true;
  if (volume.isInCeph) return !vms.hasJob(uuid, "start", "run") && volume.fit(spec).then(() => true);
  if (!(await hasDeletedData(dir, spec))) return true;
  // A damaged file stays as it is. The change would also hide that another program has written the file.
  if ((await (vm.owner === self ? vms.disks.findBeforeUse(uuid) : vms.disks.findInCopy(uuid))) !== null) return true;
  const isRead = (): boolean => vms.hasJob(uuid, "read");
  const outcome = await vms.disks.whileChanging(uuid, () => freeDeletedRanges(dir, spec, isRead));
  if (outcome === "impossible") log.warn("the file system cannot free a deleted disk", { vm: spec.name, uuid });
  return outcome !== "deferred";
}
