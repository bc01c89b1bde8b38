/** Connects the two lease shells of the daemon to a simulated node, with short durations. */

import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Attempt } from "../../core/loops/attempts.ts";
import { DepartureLoop } from "../../core/loops/departure-loop.ts";
import { DutyLoop } from "../../core/loops/duty-loop.ts";
import { LeaseLoop, type LeasedVms } from "../../core/loops/lease-loop.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import type { FailoverPolicy } from "../../core/worker/duties/lease-book.ts";
import type { LeaseTimes } from "../../core/worker/lease/worker-lease.ts";
import type { LeaseTerms } from "../../core/state-machine/decisions/failover/lease-terms.ts";
import type { SimulatedNode } from "./node.ts";
import { shellPorts } from "./shell-ports.ts";

export interface LeaseWorld {
  readonly terms: LeaseTerms;
  readonly policy: FailoverPolicy;
  /** Intervals that differ from those of a daemon. */
  readonly times?: Partial<LeaseTimes>;
}

/** Durations for clocks that run at 0.9 to 1.1 of the true rate. */
export const simulatedLeases: LeaseWorld = {
  terms: { leaseMs: 3_000, killBudgetMs: 500 },
  policy: {
    failoverAfterMs: 4_250,
    driftPermille: 250,
    degradedAfterMs: 1_000,
    failedAfterMs: 4_250,
    movesPerMinute: 60,
    // These workers renew only three times within a lease. One renewal may be lost.
    overdueShare: 0.75,
  },
  // An answer may arrive after the next request was sent, so that late answers are tested too.
  times: { renewEveryMs: 1_000, retryEveryMs: 1_000, retryWithoutLeaseEveryMs: 300, renewTimeoutMs: 300 },
};

const dutiesEveryMs = 100;

export class Leases {
  readonly #node: SimulatedNode;
  readonly #worker: LeaseLoop;
  readonly #duties: DutyLoop;
  readonly #departures: DepartureLoop;

  constructor(
    node: SimulatedNode,
    groupMember: GroupMember,
    vms: LeasedVms,
    { terms, policy, times = {} }: LeaseWorld,
  ) {
    this.#node = node;
    const trace = (step: TracedClusterStep): void => this.#record(step);
    this.#worker = new LeaseLoop({
      ...shellPorts(node, "lease"),
      terms,
      times,
      trace,
      state: () => groupMember.state,
      vms: node.world.planted?.outlivesLease ? { ...vms, endAll: () => {} } : vms,
    });
    this.#duties = new DutyLoop({
      ...shellPorts(node, "duties"),
      policy,
      noCapacityPauseMs: 0,
      groupMember,
      trace,
      count: { noteExpiry: () => {}, noteMove: () => {}, passTime: () => {} },
    });
    this.#departures = new DepartureLoop({
      ...shellPorts(node, "departures"),
      state: () => groupMember.state,
      mayRun: () => this.mayRun(),
      // Simulated workers have no processors that could differ, and no connections.
      guestOf: () => undefined,
      isReachable: () => true,
    });
  }

  start(): void {
    this.#worker.start();
    this.#node.every(dutiesEveryMs, dutiesEveryMs, () => {
      this.#duties.passTime();
      this.#departures.passTime();
    });
  }

  get departures(): DepartureLoop {
    return this.#departures;
  }

  mayRun(): boolean {
    return this.#worker.mayRun();
  }

  /** Whether this node, as the leader, gives up no lease because of an outage. */
  suspendsFailovers(): boolean {
    return this.#duties.health(this.#node.id).suspendsFailovers;
  }

  /** Handles the request of a worker to renew its lease. */
  renew(node: NodeId, epoch: number, timeoutMs: number, done: (attempt: Attempt) => void): void {
    this.#duties.renew(node, epoch, timeoutMs, done);
  }

  /**
   * Handles an operator's fencing confirmation for a worker (row W8). Returns whether the worker's lease was declared
   * expired.
   */
  assertOff(node: NodeId, asserted: string, done: (attempt: Attempt) => void = () => {}): boolean {
    const { stats } = this.#node.world;
    const before = stats.failovers;
    this.#duties.assertOff(node, asserted, done);
    return stats.failovers > before;
  }

  #record(step: TracedClusterStep): void {
    const { stats } = this.#node.world;
    if (step.event === "ExpireLease") stats.failovers += 1;
    if (step.event === "LapseReservation") stats.rollbacks += 1;
    this.#node.record(step);
  }
}
