/** The Ceph pools of the cluster on this machine: a runner for each, and whether this worker can use it. */

import { randomUUID } from "node:crypto";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

import { UserError } from "../../../base/errors.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { CephPoolSettings } from "../../../core/state-machine/model/disks/ceph-pool-record.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { listCephPools, cephVolumeOf } from "../../../core/state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { fallBack, logUnexpected, tryOr } from "../../../base/os/expected-errors.ts";
import type { CephAccess } from "../../../drivers/ceph/ceph-files.ts";
import { CephRunner } from "../../../drivers/ceph/ceph-runner.ts";
import { hasServerHere } from "../../../drivers/ceph/ceph-servers.ts";
import { CephWatch } from "../../../drivers/ceph/ceph-watch.ts";
import { monotonicClock } from "../../host/clocks.ts";

interface Options {
  readonly self: NodeId;
  readonly dataDir: string;
  readonly state: () => ReplicatedState;
}

/** No pool has a name with a dot. */
const trialPrefix = ".trial-";

export class CephPools {
  readonly #options: Options;
  readonly #directory: string;
  readonly #watches = new Map<string, CephWatch>();
  #isSwept = false;

  constructor(options: Options) {
    this.#options = options;
    this.#directory = join(options.dataDir, "ceph");
  }

  /** The runner may be kept: it follows a change of the key or the monitors. */
  runner(name: string): CephRunner {
    const watch = this.watch(name);
    if (watch !== undefined) return watch.ceph;
    throw new UserError("POOL_UNAVAILABLE", `the cluster has no Ceph pool ${name}`, {
      next: "See `blixard pool list`.",
    });
  }

  /** Returns why the last check has failed, or null. The text follows the name of the pool. */
  problem(name: string): string | null {
    return this.#watches.get(name)?.problem ?? null;
  }

  /** Returns whether the Ceph that has the volume of this VM has a monitor or an OSD on this machine. */
  async servesHere(uuid: string): Promise<boolean> {
    const state = this.#options.state();
    const pool = cephVolumeOf(state, getVmByUuid(state, uuid))?.pool;
    return pool === undefined || hasServerHere(this.runner(pool));
  }

  watch(name: string): CephWatch | undefined {
    const row = this.#options.state().cephPools.get(name);
    if (row === undefined) return undefined;
    const access = accessOf(row);
    const watch = this.#watches.get(name) ?? watchCeph(new CephRunner(join(this.#directory, name), access));
    this.#watches.set(name, watch);
    if (JSON.stringify(watch.ceph.access) !== JSON.stringify(access)) watch.change(access);
    return watch;
  }

  /** Must be called periodically. `onChange` is called when a check has found another problem, or none. */
  maintain(onChange: () => void): void {
    const state = this.#options.state();
    this.#forgetRemoved(state);
    for (const { name } of listCephPools(state)) {
      const watch = this.watch(name);
      if (watch === undefined || !state.workers.has(this.#options.self)) continue;
      const before = watch.problem;
      void watch.maintain().then(() => watch.problem === before || onChange());
    }
  }

  /** Runs `work` with settings that the cluster has not accepted yet. */
  async withTrial<T>(access: CephAccess, work: (ceph: CephRunner) => Promise<T>): Promise<T> {
    this.#forgetRemoved(this.#options.state());
    const name = trialPrefix + randomUUID();
    try {
      return await work(new CephRunner(join(this.#directory, name), access));
    } finally {
      this.#removeFiles(name);
    }
  }

  stop(): void {
    for (const watch of this.#watches.values()) watch.end();
  }

  /** Deletes the keys of removed pools. The first call also deletes those that an earlier daemon has left. */
  #forgetRemoved({ cephPools }: ReplicatedState): void {
    const names = this.#isSwept ? [...this.#watches.keys()] : this.#storedNames();
    this.#isSwept = true;
    for (const name of names.filter((one) => !cephPools.has(one))) {
      this.#watches.get(name)?.end();
      this.#watches.delete(name);
      this.#removeFiles(name);
    }
  }

  #storedNames(): readonly string[] {
    return tryOr(() => readdirSync(this.#directory), fallBack([], "absent"));
  }

  /** Synchronous, so that it cannot overtake the files of a pool that is added again. */
  #removeFiles(name: string): void {
    // If this fails, the next daemon tries again.
    tryOr(() => rmSync(join(this.#directory, name), { recursive: true, force: true }), logUnexpected);
  }
}

function accessOf({ name, cephPool, user, secretKey, config, fsid }: CephPoolSettings): CephAccess {
  return { name, cephPool, user, key: secretKey, config: { ...config, fsid } };
}

function watchCeph(ceph: CephRunner): CephWatch {
  return new CephWatch(ceph, monotonicClock);
}
