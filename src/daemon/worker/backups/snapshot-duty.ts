/** Reports the snapshots of this worker to the cluster, and fetches those of its VMs from workers that are drained. */

import { randomUUID } from "node:crypto";
import { UserError, withAdvice } from "../../../base/errors.ts";
import { briefMs } from "../../../base/time-limits.ts";
import { GrowingPauses } from "../../../base/backoff.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import {
  snapshotsInDrain,
  type StoredSnapshot,
} from "../../../core/state-machine/decisions/migrations/snapshot-drain.ts";
import { isName } from "../../../core/state-machine/model/names.ts";
import {
  isSameSnapshots,
  type ReportedSnapshot,
  summaryOf,
} from "../../../core/state-machine/model/disks/snapshot-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { OwnSession } from "../../../core/loops/own-session.ts";
import { uuidOf } from "../../../drivers/run-directory.ts";
import { monotonicClock } from "../../host/clocks.ts";
import { promiseOf } from "../../host/task-promise.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { RemoteSnapshots } from "./remote-snapshots.ts";
import type { Snapshots } from "./snapshots.ts";

type Options = Pick<ExecutorOptions, "self" | "runs" | "state" | "requests" | "dataNetwork" | "log">;

/** Time between two comparisons of the report with the files. */
const reportEveryMs = 5_000;
/** Time between two searches in the directories of all VMs. They find files that this daemon has not written. */
const searchEveryMs = 600_000;
const fetchEveryMs = 1_000;
const longestPauseMs = 300_000;
const mebibyte = 2 ** 20;

export class SnapshotDuty {
  readonly #options: Options;
  readonly #snapshots: Snapshots;
  readonly #remote: RemoteSnapshots;
  readonly #session: OwnSession;
  /** UUIDs of the VMs whose directories may contain snapshots. */
  readonly #uuids = new Set<string>();
  readonly #refusals = new GrowingPauses(reportEveryMs, longestPauseMs);
  readonly #fetchPauses = new GrowingPauses(fetchEveryMs, longestPauseMs);
  readonly #stopped = new AbortController();
  /** Reports are made one after the other, so that the last one describes the present files. */
  readonly #reports = new SerialQueue();
  #listed: readonly ReportedSnapshot[] | null = null;
  #reportAtMs = 0;
  #searchAtMs = 0;
  #fetchAtMs = 0;

  constructor(options: Options, snapshots: Snapshots) {
    this.#options = options;
    this.#snapshots = snapshots;
    this.#remote = new RemoteSnapshots((node, timeoutMs) => options.dataNetwork.dial(node, timeoutMs));
    this.#session = new OwnSession(options.requests, randomUUID());
  }

  /** Must be called periodically. */
  maintain(): void {
    if (!this.#isActive()) return;
    if (monotonicClock() >= this.#reportAtMs) {
      this.#reportAtMs = Infinity;
      void this.#reportSerially().then(() => (this.#reportAtMs = monotonicClock() + reportEveryMs));
    }
    if (monotonicClock() >= this.#fetchAtMs) {
      this.#fetchAtMs = Infinity;
      void this.#fetchAll().then(() => (this.#fetchAtMs = monotonicClock() + fetchEveryMs));
    }
  }

  /** Reports a change of the snapshots of a VM. If that fails, `maintain` repeats it. */
  noteChange(uuid: string): Promise<void> {
    return this.#reportSerially(uuid);
  }

  /** Returns the space that the snapshots of each VM used at the last listing, by uuid. */
  usedMib(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const { uuid, usedMib } of this.#known()) sums.set(uuid, (sums.get(uuid) ?? 0) + usedMib);
    return sums;
  }

  stop(): void {
    this.#stopped.abort();
  }

  #isActive(): boolean {
    const { state, self } = this.#options;
    return !this.#stopped.signal.aborted && state().workers.has(self);
  }

  #reportSerially(changed?: string): Promise<void> {
    return this.#reports
      .run(() => this.#report(changed))
      .catch((error: unknown) => this.#options.log.debug("snapshots are not reported yet", { error: String(error) }));
  }

  async #report(changed?: string): Promise<void> {
    const { state, self: node, runs } = this.#options;
    if (changed !== undefined) this.#uuids.add(changed);
    if (!this.#isActive()) return;
    if (monotonicClock() >= this.#searchAtMs) {
      for (const dir of await runs.list()) this.#uuids.add(uuidOf(dir));
      this.#searchAtMs = monotonicClock() + searchEveryMs;
    }
    const snapshots = summaryOf(await this.#listAll());
    if (isSameSnapshots(state().workers.get(node)?.snapshots, snapshots)) return;
    if (!this.#isActive() || this.#refusals.isPaused(node, monotonicClock())) return;
    const reply = await promiseOf(this.#session.submit({ kind: "worker-report", node, snapshots }, briefMs));
    if (!reply.ok) this.#refusals.begin(node, monotonicClock());
  }

  /** Lists the files regardless of the cluster state: that may be outdated, and every file uses space. */
  async #listAll(): Promise<readonly ReportedSnapshot[]> {
    const all: ReportedSnapshot[] = [];
    for (const uuid of [...this.#uuids].sort()) {
      const found = await this.#list(uuid);
      if (found?.length === 0) this.#uuids.delete(uuid);
      all.push(...(found ?? this.#lastSeen(uuid)));
    }
    this.#listed = all;
    return all;
  }

  /** Returns null if the pool of the VM is unavailable. */
  async #list(uuid: string): Promise<readonly ReportedSnapshot[] | null> {
    try {
      return (await this.#snapshots.listFiles(uuid)).flatMap(({ name, usedBytes }) =>
        isName(name) ? [{ uuid, name, usedMib: Math.ceil(usedBytes / mebibyte) }] : [],
      );
    } catch (error) {
      if (error instanceof UserError && error.code === "POOL_UNAVAILABLE") return null;
      throw error;
    }
  }

  #lastSeen(uuid: string): readonly ReportedSnapshot[] {
    return this.#known().filter((one) => one.uuid === uuid);
  }

  #known(): readonly ReportedSnapshot[] {
    const { state, self } = this.#options;
    return this.#listed ?? state().workers.get(self)?.snapshots?.first ?? [];
  }

  async #fetchAll(): Promise<void> {
    const { log } = this.#options;
    for (let next = this.#nextToFetch(); next !== undefined; next = this.#nextToFetch()) {
      const about = { vm: next.vm.spec.name, snapshot: next.name, from: next.node };
      await this.#fetch(next).then(
        (name) => name !== null && log.info("a snapshot has followed its VM", { ...about, name }),
        (error: unknown) => log.warn("a snapshot cannot follow its VM yet", { ...about, error: withAdvice(error) }),
      );
      // Back off even after a success, because the report of the other worker may still list the snapshot.
      this.#fetchPauses.begin(keyOf(next), monotonicClock());
    }
  }

  #nextToFetch(): StoredSnapshot | undefined {
    if (!this.#isActive()) return undefined;
    const state = this.#options.state();
    const isDue = (one: StoredSnapshot): boolean =>
      one.vm.owner === this.#options.self &&
      one.vm.migration === undefined &&
      !this.#fetchPauses.isPaused(keyOf(one), monotonicClock());
    return state.workers
      .keys()
      .flatMap((node) => snapshotsInDrain(state, node))
      .find(isDue);
  }

  /** Moves a snapshot to this worker. Returns its name here, or null if it has been deleted. */
  async #fetch({ node, uuid, name }: StoredSnapshot): Promise<string | null> {
    const { state, self } = this.#options;
    const placed = (await this.#remote.list(node, uuid)).find((one) => one.name === name);
    if (placed === undefined) return null;
    const nameHere = await this.#snapshots.fetch(placed, this.#remote, this.#stopped.signal);
    // If the VM has moved on meanwhile, this worker may be about to delete its directory.
    if (getVmByUuid(state(), uuid)?.owner === self) await this.#remote.remove(placed);
    return nameHere;
  }
}

function keyOf({ node, uuid, name }: StoredSnapshot): string {
  return `${node} ${uuid} ${name}`;
}
