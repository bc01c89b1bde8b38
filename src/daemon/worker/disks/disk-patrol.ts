/**
 * Checks the files that nobody uses at the moment: the replicas in sync on this worker, and the volumes of its stopped
 * VMs. A pool can be rolled back, and a file overwritten, at any time. That must be known before a failover needs the
 * replica, or before an operator gives it up.
 *
 * The stamp of each replica is checked in every round. Everything else waits until the file is the same in two rounds,
 * so that the patrol does not judge a file which an admin is still copying.
 */

import { stat } from "node:fs/promises";

import { GrowingPauses } from "../../../base/backoff.ts";
import { withAdvice } from "../../../base/errors.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import { isVolumeAtRest } from "../../../core/state-machine/model/disks/volume-record.ts";
import { copyInSync, getVmByUuid, listVms } from "../../../core/state-machine/state/query.ts";
import { fallBack, ignore, sleep } from "../../../base/os/expected-errors.ts";
import { volumePath } from "../../../drivers/run-directory.ts";
import { unlessStalled } from "../../../drivers/disks/volumes/volume-directory.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { DiskChecks } from "./disk-checks.ts";

export interface PatrolPorts extends Pick<ExecutorOptions, "self" | "state" | "runs" | "log"> {
  readonly disks: DiskChecks;
  /** Whether this daemon has applied everything that was committed before its start. */
  readonly isCaughtUp: () => boolean;
  /** Whether a job of this worker uses the file. */
  readonly isBusy: (uuid: string) => boolean;
}

const roundPauseMs = 5_000;
const filePauseMs = 100;
/** A file that stays damaged or in doubt is examined again after growing pauses, because that may read it whole. */
const longestPauseMs = 3_600_000;

export class DiskPatrol {
  readonly #ports: PatrolPorts;
  /** By uuid: what the last round has seen of the file and of its VM. */
  #seen = new Map<string, string>();
  readonly #pauses = new GrowingPauses(roundPauseMs, longestPauseMs);
  /** One comparison runs at a time, and delays no round. */
  readonly #comparisons = new SerialQueue();
  readonly #comparing = new Set<string>();

  constructor(ports: PatrolPorts) {
    this.#ports = ports;
  }

  /** First checks the log once against the stamps of the VMs in `directories`. */
  async run(directories: readonly string[], signal: AbortSignal): Promise<void> {
    const { disks, isCaughtUp } = this.#ports;
    const pause = (ms: number): Promise<boolean> => sleep(ms, { signal, ref: false });
    while (!isCaughtUp()) if (!(await pause(filePauseMs))) return;
    for (const uuid of directories) void this.#attempt(promiseOf(disks.stamps.adopt(uuid)));
    while (await pause(roundPauseMs)) {
      const uuids = this.#watched();
      this.#seen = new Map([...this.#seen].filter(([uuid]) => uuids.has(uuid)));
      for (const uuid of uuids) {
        if (!(await pause(filePauseMs))) return;
        await this.#attempt(this.#visit(uuid));
      }
    }
  }

  #watched(): ReadonlySet<string> {
    const { self, state } = this.#ports;
    const replicas = [...state().replicaHolders].flatMap(([uuid, node]) => (node === self ? [uuid] : []));
    const own = listVms(state(), self).filter((vm) => vm.disk === "made" && isVolumeAtRest(vm));
    return new Set([...replicas, ...own.map(({ uuid }) => uuid)]);
  }

  async #visit(uuid: string): Promise<void> {
    const { self, state, disks } = this.#ports;
    if (copyInSync(state(), { uuid })?.node === self) await promiseOf(disks.stamps.copies.check(uuid));
    const sight = await this.#sightOf(uuid);
    const isQuiet = this.#seen.get(uuid) === sight;
    this.#seen.set(uuid, sight ?? "");
    if (sight === null || !isQuiet || this.#comparing.has(uuid)) return;
    if (this.#pauses.isPaused(sight, monotonicClock())) return;
    const finding = await disks.patrol(uuid);
    if (finding === "sound") return;
    this.#pauses.begin(sight, monotonicClock());
    if (finding === "doubtful") this.#compare(uuid, sight);
  }

  #compare(uuid: string, sight: string): void {
    const resolve = async (): Promise<void> => {
      if ((await this.#sightOf(uuid)) === sight) await promiseOf(this.#ports.disks.stamps.resolveDoubt(uuid));
    };
    this.#comparing.add(uuid);
    void this.#attempt(this.#comparisons.run(resolve)).then(() => this.#comparing.delete(uuid));
  }

  /** Returns a text that changes with the file, its VM and the lease of the other worker; null if it is in use. */
  async #sightOf(uuid: string): Promise<string | null> {
    const { self, state, runs, isBusy } = this.#ports;
    const vm = getVmByUuid(state(), uuid);
    const replica = copyInSync(state(), { uuid })?.node;
    if (vm?.disk !== "made" || !isVolumeAtRest(vm) || isBusy(uuid) || ![vm.owner, replica].includes(self)) return null;
    const dir = runs.of(uuid);
    const file = await unlessStalled(dir, () => stat(volumePath(dir)).catch(fallBack(null, "absent", "EIO", "ELOOP")));
    const lease = state().leases.get(vm.owner === self ? (replica ?? self) : vm.owner);
    return [uuid, vm.changedIndex, replica, lease?.epoch, lease?.held, file?.ino, file?.size, file?.mtimeMs].join();
  }

  /** The pool or the quorum may be unavailable. Each use of the file checks it, too. */
  async #attempt(check: Promise<unknown>): Promise<void> {
    await check
      .catch(ignore("POOL_UNAVAILABLE", "no-quorum", "UserError"))
      .catch((error: unknown) => this.#ports.log.warn("a disk cannot be checked", { error: withAdvice(error) }));
  }
}
