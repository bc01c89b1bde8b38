/**
 * The laws of `spec/MCOutages.tla` for a simulated cluster. The watch sees only the renewals that a leader grants, and
 * the leases that it gives up. It looks at other moments than the leader, so it takes an outage for *certain* or for
 * *possible*, whichever is in favour of the leader.
 */

import { usualLeaseMs } from "../../../src/core/state-machine/decisions/failover/lease-terms.ts";
import type { LeaseRecord, NodeId } from "../../../src/core/state-machine/model/records.ts";
import type { LeaseWorld, Leases } from "../../../src/sim/node/leases.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { leaderOf } from "../../../src/sim/world/operator.ts";
import { recordProblem, type World } from "../../../src/sim/world/world.ts";
import { overdueShare } from "../../../src/core/worker/duties/lease-book.ts";

/** Leases of 3 s, which are renewed ten times within their duration, as those of a daemon are. */
export const frequentRenewals: LeaseWorld = {
  terms: { leaseMs: 3_000, killBudgetMs: 500 },
  policy: {
    failoverAfterMs: 4_500,
    driftPermille: 250,
    // As with `cluster failover --after 5s`, a worker is degraded only about when it fails over.
    degradedAfterMs: 4_400,
    failedAfterMs: 4_500,
    movesPerMinute: 600,
  },
  times: { renewEveryMs: 300, retryEveryMs: 150, retryWithoutLeaseEveryMs: 150, renewTimeoutMs: 300 },
};

const { failoverAfterMs } = frequentRenewals.policy;
const lookEveryMs = 20;
/** The leader looks every 100 ms. */
const slackMs = 250;

interface Silence {
  readonly epoch: number;
  readonly sinceMs: number;
  /** The time in which there was certainly no outage. */
  waitedMs: number;
  mayHaveMetOutage: boolean;
  /** The time without a certain outage since the first one. Absent before that. */
  afterOutageMs?: number;
  isGivenUp: boolean;
}

export class OutageWatch {
  readonly #world: World;
  readonly #watched = new WeakSet<Leases>();
  readonly #silences = new Map<NodeId, Silence>();
  #reign = "";
  /** The number of lines of the leader that were read. */
  #linesRead = 0;
  readonly seen = { outages: 0, expiries: 0, expiriesAfterOutage: 0 };
  #wasOutage = false;
  /** When an outage was last possible, and when it was last not certain. */
  #possibleMs = 0;
  #uncertainMs = 0;
  readonly #violated = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    this.#look();
  }

  #look(): void {
    this.#world.scheduler.after(lookEveryMs, () => this.#look());
    for (const node of this.#world.nodes.values()) this.#watchRenewals(node);
    const leader = leaderOf(this.#world);
    const reign = `${leader?.id} ${leader?.groupMember?.raft.currentTerm}`;
    if (reign !== this.#reign) {
      this.#reign = reign;
      this.#silences.clear();
      this.#linesRead = leader?.trace.lines.length ?? 0;
    }
    if (leader !== undefined) this.#check(leader);
  }

  #watchRenewals(node: SimulatedNode): void {
    const leases = node.parts?.leases;
    if (leases == null || this.#watched.has(leases)) return;
    this.#watched.add(leases);
    const renew = leases.renew.bind(leases);
    leases.renew = (worker, epoch, timeoutMs, done) => {
      const arrivedMs = this.#world.scheduler.nowMs;
      renew(worker, epoch, timeoutMs, (attempt) => {
        if (attempt.kind === "renewed" && attempt.granted) this.#begin(worker, epoch, arrivedMs);
        done(attempt);
      });
    };
  }

  #begin(worker: NodeId, epoch: number, sinceMs: number): Silence {
    const silence = { epoch, sinceMs, waitedMs: 0, mayHaveMetOutage: false, isGivenUp: false };
    this.#silences.set(worker, silence);
    return silence;
  }

  #silenceOf({ node, epoch }: LeaseRecord): Silence {
    const known = this.#silences.get(node);
    return known?.epoch === epoch ? known : this.#begin(node, epoch, this.#world.scheduler.nowMs);
  }

  #check(leader: SimulatedNode): void {
    const { nowMs } = this.#world.scheduler;
    const { leases, workers } = leader.groupMember!.state;
    const held = workers.keys().flatMap((node) => (leases.get(node)?.held === true ? leases.get(node)! : []));
    const isOverdue = (lease: LeaseRecord, marginMs: number): boolean =>
      nowMs - this.#silenceOf(lease).sinceMs >= usualLeaseMs(lease) * overdueShare + marginMs;
    const isOutage = (marginMs: number): boolean =>
      held.filter((lease) => isOverdue(lease, marginMs)).length * 2 > held.length;
    const isCertain = isOutage(slackMs);
    const isPossible = isOutage(-slackMs);
    if (isCertain && !this.#wasOutage) this.seen.outages += 1;

    for (const line of leader.trace.lines.slice(this.#linesRead))
      if (line.event === "ExpireLease") this.#checkExpiry(line.worker, isCertain && this.#wasOutage);
    this.#linesRead = leader.trace.lines.length;
    this.#wasOutage = isCertain;
    this.#checkTrouble(leader, isCertain, isPossible);

    for (const lease of held) {
      const silence = this.#silenceOf(lease);
      if (isCertain && isOverdue(lease, slackMs)) silence.afterOutageMs ??= 0;
      else if (silence.afterOutageMs !== undefined) silence.afterOutageMs += lookEveryMs;
      if (isPossible) silence.mayHaveMetOutage = true;
      else silence.waitedMs += lookEveryMs;
      if (!silence.isGivenUp && silence.waitedMs > failoverAfterMs * (silence.mayHaveMetOutage ? 2 : 1) + slackMs)
        this.#violate(silence.mayHaveMetOutage ? "DeadWorkerFailsOver" : "SingleFailureIsFast", lease.node);
    }
  }

  #checkExpiry(worker: NodeId, isOutage: boolean): void {
    const silence = this.#silences.get(worker);
    if (silence === undefined || silence.isGivenUp) return;
    silence.isGivenUp = true;
    this.seen.expiries += 1;
    if (isOutage) this.#violate("OutageKeepsLeases", worker);
    if (silence.afterOutageMs === undefined) return;
    this.seen.expiriesAfterOutage += 1;
    if (silence.afterOutageMs < failoverAfterMs - slackMs) this.#violate("OthersGetWholeTime", worker);
  }

  /** The trouble may follow the end of an outage by one look of the leader. */
  #checkTrouble(leader: SimulatedNode, isCertain: boolean, isPossible: boolean): void {
    const { nowMs } = this.#world.scheduler;
    if (isPossible) this.#possibleMs = nowMs;
    if (!isCertain) this.#uncertainMs = nowMs;
    const isWrong = leader.parts!.leases!.suspendsFailovers()
      ? nowMs - this.#possibleMs > slackMs
      : nowMs - this.#uncertainMs > slackMs;
    if (isWrong) this.#violate("OutageIsTrouble", leader.id);
  }

  #violate(law: string, node: NodeId): void {
    if (this.#violated.has(law)) return;
    this.#violated.add(law);
    recordProblem(this.#world, `${law} is violated for ${this.#world.nodes.get(node)?.member.name}`);
  }
}
