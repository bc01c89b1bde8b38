/**
 * Carries out the decisions of `LeaderDuties` for workers while this daemon is the leader. It passes time, requests and
 * answers to it as events.
 */

import { unreachable } from "../../assert.ts";
import { UserError } from "../../errors.ts";
import type { FailoverPolicy } from "../../worker/duties/lease-book.ts";
import type { NodeId } from "../../machine/model/records.ts";
import type { Replica } from "../../replica/replica.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import { LeaderDuties } from "../../worker/duties/leader-duties.ts";
import type {
  CommandAnswer,
  DutyEffect,
  DutyEvent,
  PendingRenewal,
  Submission,
} from "../../worker/duties/duty-event.ts";
import type { Attempt } from "../../shell/attempts.ts";
import type { Log } from "../host/log.ts";
import type { FailoverCount } from "../metrics/failover-count.ts";
import type { Clock } from "../../shell/ports.ts";
import { OwnSession } from "../requests/own-session.ts";
import type { Requests } from "../requests/requests.ts";

export interface DutyLoopOptions {
  readonly policy: FailoverPolicy;
  readonly replica: Replica;
  readonly requests: Requests;
  readonly trace: (step: TracedClusterStep) => void;
  readonly clock: Clock;
  readonly log: Log;
  readonly count: FailoverCount;
}

const submitTimeoutMs = 5_000;
const noRoomPauseMs = 2_000;

interface Waiting {
  readonly timeoutMs: number;
  readonly resolve: (attempt: Attempt) => void;
}

export class DutyLoop {
  readonly #options: DutyLoopOptions;
  readonly #duties: LeaderDuties;
  readonly #session: OwnSession;
  /** Requests without an answer, by id. */
  readonly #waiting = new Map<number, Waiting>();
  #lastRequest = 0;

  constructor(options: DutyLoopOptions) {
    this.#options = options;
    this.#duties = new LeaderDuties({ policy: options.policy, noRoomPauseMs });
    this.#session = new OwnSession(options.requests);
  }

  /** Must be called periodically. */
  passTime(): void {
    const { replica, clock, count } = this.#options;
    this.#step({ kind: "time" });
    count.passTime(replica.machine, clock());
  }

  /** Returns the health of a worker as this node assesses it while it is the leader. */
  readonly health = (node: NodeId): ReturnType<LeaderDuties["healthOf"]> =>
    this.#duties.healthOf(this.#options.replica.machine, node, this.#options.clock());

  /** Handles the request of a worker to renew its lease. */
  renew(node: NodeId, epoch: number, timeoutMs: number): Promise<Attempt> {
    return this.#ask(timeoutMs, (request) => ({ kind: "renewal-requested", request, node, epoch }));
  }

  /** Handles the assertion of an operator that the machine of a worker is off (row W8). */
  assertOff(node: NodeId, asserted: string): Promise<Attempt> {
    return this.#ask(submitTimeoutMs, (request) => ({ kind: "off-asserted", request, node, asserted }));
  }

  #ask(timeoutMs: number, eventFor: (request: number) => DutyEvent): Promise<Attempt> {
    return new Promise((resolve) => {
      const request = ++this.#lastRequest;
      this.#waiting.set(request, { timeoutMs, resolve });
      this.#step(eventFor(request));
    });
  }

  #answer(request: number, attempt: Attempt): void {
    this.#waiting.get(request)?.resolve(attempt);
    this.#waiting.delete(request);
  }

  #step(event: DutyEvent): void {
    const { replica, clock } = this.#options;
    for (const effect of this.#duties.step(event, replica, clock())) this.#carryOut(effect);
  }

  #carryOut(effect: DutyEffect): void {
    const { trace, log, count, clock } = this.#options;
    switch (effect.kind) {
      case "trace":
        if (effect.step.event === "ExpireLease") count.noteExpiry(effect.step.worker, effect.step.silentMs, clock());
        return trace(effect.step);
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "submit":
        return void this.#submit(effect.submission);
      case "confirm-leadership":
        return void this.#confirm(effect.renewal);
      case "answer":
        return this.#answer(effect.request, effect.answer);
      default:
        return unreachable(effect);
    }
  }

  async #submit(submission: Submission): Promise<void> {
    const answer = await this.#session.submit(submission.command, submitTimeoutMs).then(
      (reply): CommandAnswer => ({ kind: "replied", reply }),
      (error: unknown): CommandAnswer => {
        if (!(error instanceof UserError)) throw error;
        return { kind: "refused", refusal: { code: error.code, message: error.message, leader: null } };
      },
    );
    const { command } = submission;
    if (command.kind === "vm-reassign" && answer.kind === "replied" && answer.reply.ok)
      this.#options.count.noteMove(command.name, command.from);
    this.#step({ kind: "submit-answered", submission, answer });
  }

  async #confirm(renewal: PendingRenewal): Promise<void> {
    const timeoutMs = this.#waiting.get(renewal.request)?.timeoutMs ?? 0;
    const attempt = await this.#options.requests.attemptHere({ kind: "read-index" }, timeoutMs);
    if (attempt.kind === "readable") this.#step({ kind: "leadership-confirmed", renewal });
    else this.#answer(renewal.request, attempt);
  }
}
