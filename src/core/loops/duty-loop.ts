/**
 * Carries out the decisions of `LeaderDuties` for workers while this daemon is the leader. It passes time, requests and
 * answers to them as events, and turns their effects into trace lines, commands and replies.
 *
 * A deposed leader may not know of its successor, and must neither renew nor end a lease. So two effects are special:
 *
 * - A renewal is granted only after a quorum has confirmed this leader, by a consistent read that began after the
 *   request arrived. Many renewals share one round of heartbeats (`core/worker/duties/renewal-batch.ts`).
 * - `lease-expire` is proposed once, on this node. Other commands may be forwarded and retried, because the state
 *   machine checks their conditions.
 *
 * Nothing here is stored. After a crash, the next leader derives the remaining commands from the replicated state, and
 * gives every worker the full time to renew its lease.
 */

import { unreachable } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import type { FailoverPolicy } from "../worker/duties/lease-book.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { GroupMember } from "../member/group-member.ts";
import type { TracedClusterStep } from "../../trace/event.ts";
import { RenewalBatch } from "../worker/duties/renewal-batch.ts";
import { LeaderDuties } from "../worker/duties/leader-duties.ts";
import type { CommandAnswer, DutyEffect, DutyEvent, PendingRenewal, Submission } from "../worker/duties/duty-event.ts";
import type { Attempt } from "./attempts.ts";
import { LeaderReadings } from "./leader-readings.ts";
import { OwnSession } from "./own-session.ts";
import type { LogRequests } from "./log-requests.ts";
import type { Clock, ShellLog } from "./ports.ts";
import { spawn, wait, type Task } from "./task.ts";

/** Measures how long failovers take. */
export interface FailoverNotes {
  noteExpiry(worker: NodeId, silentMs: number, nowMs: number): void;
  noteMove(name: string, from: NodeId): void;
  passTime(state: ReplicatedState, nowMs: number): void;
}

export interface DutyLoopOptions {
  readonly policy: FailoverPolicy;
  /** Pause before the next attempt to move a VM for which no worker had capacity. */
  readonly noCapacityPauseMs: number;
  readonly groupMember: GroupMember;
  readonly requests: LogRequests;
  /** Unique id of the session with which commands are submitted. */
  readonly sessionId: string;
  readonly trace: (step: TracedClusterStep) => void;
  readonly clock: Clock;
  readonly log: ShellLog;
  readonly count: FailoverNotes;
}

const submitTimeoutMs = 5_000;

type Done = (attempt: Attempt) => void;

interface Waiting {
  readonly timeoutMs: number;
  readonly done: Done;
}

export class DutyLoop {
  readonly #options: DutyLoopOptions;
  readonly #duties: LeaderDuties;
  readonly #renewals = new RenewalBatch();
  readonly #readings = new LeaderReadings();
  readonly #session: OwnSession;
  /** Requests without an answer, by id. */
  readonly #waiting = new Map<number, Waiting>();
  #lastRequest = 0;

  constructor(options: DutyLoopOptions) {
    this.#options = options;
    this.#duties = new LeaderDuties({ policy: options.policy, noCapacityPauseMs: options.noCapacityPauseMs });
    this.#session = new OwnSession(options.requests, options.sessionId);
  }

  /** Must be called periodically. */
  passTime(): void {
    const { groupMember, clock, count } = this.#options;
    this.#step({ kind: "time" });
    this.#confirmDue();
    count.passTime(groupMember.state, clock());
  }

  /** Returns the health of a worker as this node assesses it while it is the leader. */
  readonly health = (node: NodeId): ReturnType<LeaderDuties["healthOf"]> & { readonly suspendsFailovers: boolean } => {
    const { groupMember, clock } = this.#options;
    const suspendsFailovers = node === groupMember.raft.self && this.#duties.suspendsFailovers(groupMember);
    return { ...this.#duties.healthOf(groupMember.state, node, clock()), suspendsFailovers };
  };

  /** Handles the request of a worker to renew its lease. */
  renew(node: NodeId, epoch: number, timeoutMs: number, done: Done): void {
    const arrivedMs = this.#options.clock();
    const answer: Done = (attempt) => {
      if (attempt.kind === "renewed" && attempt.granted) this.#readings.noteGrant(node, arrivedMs);
      done(attempt);
    };
    this.#ask(timeoutMs, answer, (request) => ({ kind: "renewal-requested", request, node, epoch }));
  }

  /** Handles an operator's fencing confirmation that the machine of a worker is off (row W8). */
  assertOff(node: NodeId, asserted: string, done: Done): void {
    this.#ask(submitTimeoutMs, done, (request) => ({ kind: "off-asserted", request, node, asserted }));
  }

  #ask(timeoutMs: number, done: Done, eventFor: (request: number) => DutyEvent): void {
    const request = ++this.#lastRequest;
    this.#waiting.set(request, { timeoutMs, done });
    this.#step(eventFor(request));
  }

  #answer(request: number, attempt: Attempt): void {
    this.#waiting.get(request)?.done(attempt);
    this.#waiting.delete(request);
  }

  #step(event: DutyEvent): void {
    const { groupMember, clock } = this.#options;
    this.#readings.observe(groupMember.raft, clock());
    for (const effect of this.#duties.step(event, groupMember, clock())) this.#carryOut(effect);
  }

  #carryOut(effect: DutyEffect): void {
    const { log } = this.#options;
    switch (effect.kind) {
      case "trace":
        return this.#trace(effect.step);
      case "log":
        return log[effect.level](effect.message, effect.fields);
      case "submit":
        if (effect.submission.command.kind === "lease-expire") return spawn(this.#proposeOnce(effect.submission));
        return spawn(this.#submit(effect.submission));
      case "confirm-leadership":
        this.#renewals.add(effect.renewal, this.#options.groupMember.state);
        return this.#confirmDue();
      case "answer":
        return this.#answer(effect.request, effect.answer);
      default:
        return unreachable(effect);
    }
  }

  #trace(step: TracedClusterStep): void {
    const { trace, count, clock } = this.#options;
    if (step.event !== "ExpireLease") return trace(step);
    count.noteExpiry(step.worker, step.silentMs, clock());
    trace({ ...step, ...this.#readings.atExpiry(step.worker, clock()) });
  }

  /**
   * An expiry is valid only in the term that has decided it, because the next leader may renew the lease (`NewLeader`
   * in `spec/MCLease.tla`). So it is neither forwarded nor retried.
   */
  *#proposeOnce(submission: Submission): Task<void> {
    const attempt = yield* this.#session.send(submission.command, (envelope) =>
      this.#options.requests.attemptHere({ kind: "submit", envelope }, submitTimeoutMs),
    );
    this.#step({ kind: "submit-answered", submission, answer: expiryAnswer(attempt) });
  }

  *#submit(submission: Submission): Task<void> {
    let answer: CommandAnswer;
    try {
      answer = { kind: "replied", reply: yield* this.#session.submit(submission.command, submitTimeoutMs) };
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      answer = { kind: "refused", refusal: { code: error.code, message: error.message, leader: null } };
    }
    const { command } = submission;
    if (command.kind === "vm-reassign" && answer.kind === "replied" && answer.reply.ok)
      this.#options.count.noteMove(command.name, command.from);
    this.#step({ kind: "submit-answered", submission, answer });
  }

  /** Confirms all due renewals in one event loop iteration, so that they share one round of heartbeats. */
  #confirmDue(): void {
    for (const renewal of this.#renewals.takeDue(this.#options.clock())) spawn(this.#confirm(renewal));
  }

  *#confirm(renewal: PendingRenewal): Task<void> {
    const timeoutMs = this.#waiting.get(renewal.request)?.timeoutMs ?? 0;
    const attempt = yield* wait(this.#options.requests.attemptHere({ kind: "read-index" }, timeoutMs));
    if (attempt.kind !== "readable") return this.#answer(renewal.request, attempt);
    this.#renewals.noteConfirmed(renewal);
    this.#step({ kind: "leadership-confirmed", renewal });
  }
}

/** After `NOT_LEADER`, an operator's fencing confirmation goes to the next leader, which decides it anew. */
function expiryAnswer(attempt: Attempt): CommandAnswer {
  if (attempt.kind === "replied" || attempt.kind === "refused") return attempt;
  const code = attempt.kind === "lost" ? "NOT_LEADER" : "NO_QUORUM";
  const message = "no quorum confirmed the end of the lease; whether it will be applied is not known";
  return { kind: "refused", refusal: { code, message, leader: null } };
}
