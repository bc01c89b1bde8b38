/**
 * The leases of a simulated node: its own lease as a worker, and the leases of all workers while it is the leader. It
 * carries out the decisions of `WorkerLease` and `LeaderDuties` on virtual clocks.
 */

import { unreachable } from "../../assert.ts";
import type { Command } from "../../machine/model/commands.ts";
import type { FailoverPolicy } from "../../worker/duties/lease-book.ts";
import type { LeaseTerms } from "../../worker/lease/lease-keeper.ts";
import type { NodeId } from "../../machine/model/records.ts";
import { LeaderDuties } from "../../worker/duties/leader-duties.ts";
import type {
  CommandAnswer,
  DutyEffect,
  DutyEvent,
  PendingRenewal,
  Submission,
} from "../../worker/duties/duty-event.ts";
import { WorkerLease } from "../../worker/lease/worker-lease.ts";
import type { LeaseEffect, LeaseEvent, LeaseQuestion, LeaseTimes } from "../../worker/lease/worker-lease.ts";
import type { SimulatedNode } from "./node.ts";
import type { Attempt } from "../../shell/attempts.ts";

export interface LeaseWorld {
  readonly terms: LeaseTerms;
  readonly policy: FailoverPolicy;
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
  },
};

const stepEveryMs = 100;
const answerTimeoutMs = 1_500;
/** An answer may arrive after the next request was sent, so that late answers are tested too. */
const times: LeaseTimes = {
  renewEveryMs: 1_000,
  retryEveryMs: 1_000,
  retryWithoutLeaseEveryMs: 300,
  renewTimeoutMs: 300,
  acquireTimeoutMs: 2 * answerTimeoutMs,
};

const unanswered: CommandAnswer = {
  kind: "refused",
  refusal: { code: "OUTCOME_UNKNOWN", message: "no final answer came", leader: null },
};

export class Leases {
  readonly #node: SimulatedNode;
  readonly #lease: WorkerLease;
  readonly #duties: LeaderDuties;
  readonly #client: string;
  /** Callbacks of requests without an answer, by id. */
  readonly #waiting = new Map<number, (attempt: Attempt) => void>();
  #lastRequest = 0;
  #sequence = 0;

  constructor(node: SimulatedNode, { terms, policy }: LeaseWorld) {
    this.#node = node;
    this.#client = `leases-${node.member.name}-${node.incarnation}`;
    this.#lease = new WorkerLease({ self: node.id, terms, times }, node.clock.localMs());
    this.#duties = new LeaderDuties({ policy, noRoomPauseMs: 0 });
  }

  start(): void {
    this.#node.later(stepEveryMs, () => {
      this.#stepLease({ kind: "time" });
      this.#stepDuties({ kind: "time" });
      this.start();
    });
  }

  mayRun(): boolean {
    const { replica, clock } = this.#node;
    return replica !== null && this.#lease.mayRun({ state: replica.machine, nowMs: clock.localMs() });
  }

  /** Handles the request of a worker to renew its lease. */
  renew(node: NodeId, epoch: number, done: (attempt: Attempt) => void): void {
    const request = ++this.#lastRequest;
    this.#waiting.set(request, done);
    this.#stepDuties({ kind: "renewal-requested", request, node, epoch });
  }

  /**
   * Handles the assertion of an operator that the machine of a worker is off (row W8). Returns whether its lease was
   * declared expired.
   */
  assertOff(node: NodeId, asserted: string): boolean {
    const effects = this.#stepDuties({ kind: "off-asserted", request: ++this.#lastRequest, node, asserted });
    return effects.some(({ kind }) => kind === "submit");
  }

  #stepLease(event: LeaseEvent): void {
    const { parts, clock } = this.#node;
    if (parts === null) return;
    const { replica, executor } = parts;
    const view = { nowMs: clock.localMs(), state: replica.machine, running: executor.leased };
    for (const effect of this.#lease.step(event, { ...view, isAdopted: executor.started })) this.#carryOutLease(effect);
  }

  #carryOutLease(effect: LeaseEffect): void {
    const { parts, world } = this.#node;
    switch (effect.kind) {
      case "trace":
        return this.#node.record(effect.step);
      case "log":
        return;
      case "read":
        return this.#read(effect.question);
      case "acquire": {
        const { question, command } = effect;
        return this.#submit(command, (answer) => {
          const reply = answer.kind === "replied" ? answer.reply : null;
          this.#stepLease({ kind: "acquire-answered", question, reply });
        });
      }
      case "renew":
        return this.#renew(effect.question);
      case "set-deadline":
        return parts?.executor.renew(effect.untilMs);
      case "end-vms":
        return world.planted?.outlivesLease ? undefined : parts?.executor.endAll();
      case "check-vms":
        return parts?.executor.wake();
      default:
        return unreachable(effect);
    }
  }

  #read(question: LeaseQuestion): void {
    this.#node.ask({ kind: "read-index" }, (attempt) => {
      const answer = (isCurrent: boolean): void => this.#stepLease({ kind: "read-answered", question, isCurrent });
      if (attempt.kind === "readable") this.#node.whenApplied(attempt.index, () => answer(true));
      else answer(false);
    });
  }

  #renew(question: LeaseQuestion): void {
    this.#node.ask({ kind: "renew-lease", node: this.#node.id, epoch: question.epoch }, (attempt) => {
      const isGranted = attempt.kind === "renewed" && attempt.granted;
      this.#stepLease({ kind: "renew-answered", question, isGranted });
    });
  }

  #stepDuties(event: DutyEvent): readonly DutyEffect[] {
    const { replica, clock } = this.#node;
    if (replica === null) return [];
    const effects = this.#duties.step(event, replica, clock.localMs());
    for (const effect of effects) this.#carryOutDuty(effect);
    return effects;
  }

  #carryOutDuty(effect: DutyEffect): void {
    const { stats } = this.#node.world;
    switch (effect.kind) {
      case "trace":
        if (effect.step.event === "ExpireLease") stats.failovers += 1;
        if (effect.step.event === "LapseReservation") stats.rollbacks += 1;
        return this.#node.record(effect.step);
      case "log":
        return;
      case "submit":
        if (effect.submission.command.kind === "vm-preempt") stats.preemptions += 1;
        return this.#submitDuty(effect.submission);
      case "confirm-leadership":
        return this.#confirm(effect.renewal);
      case "answer":
        return this.#answer(effect.request, effect.answer);
      default:
        return unreachable(effect);
    }
  }

  #submitDuty(submission: Submission): void {
    this.#submit(submission.command, (answer) => this.#stepDuties({ kind: "submit-answered", submission, answer }));
  }

  #confirm(renewal: PendingRenewal): void {
    this.#node.ask({ kind: "read-index" }, (attempt) => {
      if (attempt.kind === "readable") this.#stepDuties({ kind: "leadership-confirmed", renewal });
      else this.#answer(renewal.request, attempt);
    });
  }

  #answer(request: number, attempt: Attempt): void {
    this.#waiting.get(request)?.(attempt);
    this.#waiting.delete(request);
  }

  /** Submits a command without a retry. If it is still needed, the leader decides so again. */
  #submit(command: Command, done: (answer: CommandAnswer) => void): void {
    const sequence = ++this.#sequence;
    let isOver = false;
    const finish = (attempt: Attempt | null): void => {
      if (isOver) return;
      isOver = true;
      done(attempt?.kind === "replied" || attempt?.kind === "refused" ? attempt : unanswered);
    };
    this.#node.ask({ kind: "submit", envelope: { client: this.#client, sequence, acknowledged: 1, command } }, finish);
    this.#node.later(answerTimeoutMs, () => finish(null));
  }
}
