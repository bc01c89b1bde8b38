/**
 * While Ceph is down or full, a guest waits for its disk, and QEMU may answer nothing. That is no fault of the VM. So a
 * boot, a resume or a health check that fails meanwhile is repeated when Ceph is back. The lease and a stop do not
 * wait.
 */

import { setTimeout as delay } from "node:timers/promises";

import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { cephVolumeOf } from "../../../core/state-machine/state/ceph-volumes.ts";
import { reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { probeTimeoutMs, tryWrite } from "../../../drivers/ceph/ceph-probe.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { LocalVms } from "../local-vms.ts";

type Options = Pick<ExecutorOptions, "state" | "cephPools">;

const pollMs = 500;

export class CephOutages {
  readonly #options: Options;
  readonly #vms: Pick<LocalVms, "handleOf">;

  constructor(options: Options, vms: Pick<LocalVms, "handleOf">) {
    this.#options = options;
    this.#vms = vms;
  }

  /** Returns the outcome of the last attempt. One has failed if it throws, or returns a reason. */
  async outlast<T>(uuid: string, signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    const { state, cephPools } = this.#options;
    const vm = getVmByUuid(state(), uuid);
    const pool = cephVolumeOf(state(), vm)?.pool;
    if (pool === undefined) return attempt();
    const handle = this.#vms.handleOf(uuid);
    const isOver = (): boolean =>
      signal.aborted ||
      handle === undefined ||
      this.#vms.handleOf(uuid) !== handle ||
      getVmByUuid(state(), uuid)?.generation !== vm?.generation;
    const hasProblem = (): boolean => cephPools.problem(pool) !== null;
    for (;;) {
      let hadProblem = hasProblem();
      const timer = setInterval(() => (hadProblem ||= hasProblem()), pollMs).unref();
      const outcome = attempt().finally(() => clearInterval(timer));
      const isGood = await outcome.then((result) => typeof result !== "string", reportedElsewhere);
      if (isGood || isOver()) return outcome;
      // The regular check of the pool notices an outage only after some seconds.
      hadProblem ||= (await tryWrite(cephPools.runner(pool), { timeoutMs: probeTimeoutMs })) !== null;
      if (!hadProblem) return outcome;
      do await delay(pollMs, undefined, { ref: false });
      while (hasProblem() && !isOver());
      if (isOver()) return outcome;
    }
  }
}
