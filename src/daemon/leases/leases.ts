/** The leases of a node: its own lease as a worker, and the leases of all workers while it is the leader. */

import { randomUUID } from "node:crypto";
import type { TracedClusterStep } from "../../trace/event.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { leaseClock, monotonicClock } from "../host/clocks.ts";
import type { DaemonConfig } from "../host/config.ts";
import { DutyLoop } from "../../core/loops/duty-loop.ts";
import type { Ports } from "../host/daemon-ports.ts";
import type { FailoverCount } from "../metrics/failover-count.ts";
import type { LocalExecutor } from "../worker/local-executor.ts";
import { LeaseLoop } from "../../core/loops/lease-loop.ts";
import type { Log } from "../host/log.ts";
import { promiseOf } from "../host/task-promise.ts";
import { timers } from "../host/timers.ts";

export interface LeasesOptions extends Ports<"self" | "groupMember" | "requests" | "log"> {
  readonly config: DaemonConfig;
  readonly executor: LocalExecutor;
  readonly trace: TraceWriter;
  readonly failoverCount: FailoverCount;
}

const noCapacityPauseMs = 2_000;
/** The wait for the lease of a restart. Without a leader, a longer one would only use up the present lease. */
const leastRestartWaitMs = 3_000;
/** With a leader, the grant may be waiting for slow disks. */
const longestRestartWaitMs = 10_000;

export class Leases {
  readonly duties: DutyLoop;
  readonly worker: LeaseLoop;
  readonly #executor: LocalExecutor;
  readonly #log: Log;
  readonly #groupMember: LeasesOptions["groupMember"];
  #stopped = false;

  constructor(options: LeasesOptions) {
    const { self, config, groupMember, requests, executor, log, failoverCount } = options;
    this.#executor = executor;
    this.#log = log;
    this.#groupMember = groupMember;
    const trace = (step: TracedClusterStep): void => {
      if (this.#stopped) return;
      options.trace.append(groupMember.raft.group, step);
      options.trace.flush();
    };
    this.duties = new DutyLoop({
      policy: config.failover,
      noCapacityPauseMs,
      groupMember,
      requests,
      trace,
      sessionId: randomUUID(),
      clock: monotonicClock,
      log: log.for("failover", groupMember.raft.group),
      count: failoverCount,
    });
    this.worker = new LeaseLoop({
      self,
      terms: config.lease,
      state: () => groupMember.state,
      requests,
      trace,
      timers,
      sessionId: randomUUID(),
      clock: leaseClock,
      vms: executor.leased,
      log: log.for("lease", groupMember.raft.group),
    });
  }

  /** Gets a lease that lasts until this daemon has started again. */
  async prepareRestart(): Promise<void> {
    const spareMs = this.#groupMember.raft.leader === null ? 0 : (this.worker.leftMs() ?? 0) / 2;
    const waitMs = Math.max(leastRestartWaitMs, Math.min(longestRestartWaitMs, spareMs));
    if (await promiseOf(this.worker.prepareRestart(waitMs))) return;
    const leftMs = this.worker.leftMs();
    this.#log.warn("the cluster has granted no longer lease for the restart; VMs end with the present one", { leftMs });
  }

  /** Stops the renewals and detaches from the VMs. They continue to run until their watchdogs end them. */
  stop(): void {
    this.worker.stop();
    this.#executor.stop();
    this.#stopped = true;
  }
}
