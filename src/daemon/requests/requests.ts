/**
 * Requests through the log. A client may call any node, but only the leader can propose, and the leader may change
 * while a request is in progress.
 *
 * 1. The leader makes an attempt itself (`core/loops/attempts.ts`). Any other node forwards the request to the leader.
 * 2. If the node that was asked does not lead or cannot be reached, the request is retried until its deadline.
 * 3. After an accepted command, `submit` waits until this node has applied the entry, so that a read here sees it.
 *
 * A command keeps its sequence number in the client's session, so it is applied once however often it is sent
 * (`core/state-machine/state/session.ts`). Only commands are retried after an unknown outcome; a membership change is
 * not.
 *
 * Nothing here is stored. After a timeout or a crash of this node the command may still be committed, and the client
 * can send it again with the same request id.
 */

import { type ErrorCode, UserError } from "../../base/errors.ts";
import { diskChangeRefusal } from "../../core/state-machine/decisions/ceph/image-disks.ts";
import { encodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { Envelope, Refusal, Reply } from "../../core/state-machine/model/commands.ts";
import { levelOf } from "../../core/state-machine/model/level.ts";
import { textOf } from "../../core/state-machine/texts/wording.ts";
import type { ConfigurationChange } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import { isVmCommand } from "../../core/member/traced.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Attempt, Attempts } from "../../core/loops/attempts.ts";
import { awaitAnswers } from "../../core/loops/guarded-change.ts";
import type { LevelQuestion, LevelRaise } from "../../core/loops/level-raise.ts";
import { promiseOf } from "../host/task-promise.ts";
import type { Clock } from "../../core/loops/ports.ts";
import { type Task, wait } from "../../core/loops/task.ts";
import { groupName } from "../../core/state-machine/model/kv/shard-layout.ts";
import { capacityAdvice } from "./capacity-advice.ts";
import type { Phrase } from "../../base/phrase.ts";
import { received } from "../../core/state-machine/texts/phrase-match.ts";
import { readAgainAdvice } from "../../core/state-machine/model/expectation.ts";

/** Functions of the daemon that `Requests` needs. */
export interface RequestsParts {
  readonly self: NodeId;
  /** Sends a request to another node and returns the result of its attempt. */
  ask(leader: NodeId, group: GroupId, question: Question, timeoutMs: number): Promise<Attempt>;
  addressOf(node: NodeId): string | null;
  /** Renews the lease of a worker. Only the leader can do this. */
  renew(node: NodeId, epoch: number, timeoutMs: number): Promise<Attempt>;
  /**
   * Declares the lease of a worker expired, because an operator asserts that its machine is off. Only the leader can do
   * this.
   */
  assertOff(node: NodeId, asserted: string): Promise<Attempt>;
  /** Raises the level of the cluster. Only the leader can do this. */
  readonly levelRaise: () => Pick<LevelRaise, "answer" | "refusalOfChange">;
}

/** Request from a daemon to the leader. */
export type Question =
  | { readonly kind: "submit"; readonly envelope: Envelope }
  | { readonly kind: "read-index" }
  | { readonly kind: "change"; readonly change: ConfigurationChange }
  | { readonly kind: "transfer"; readonly to: NodeId | null }
  | { readonly kind: "renew-lease"; readonly node: NodeId; readonly epoch: number }
  | { readonly kind: "assert-off"; readonly node: NodeId; readonly asserted: string }
  | LevelQuestion;

/** Gets each command before it goes to the log, and passes it on with `send`. */
export type SubmitFilter = (envelope: Envelope, send: (envelope: Envelope) => Promise<Reply>) => Promise<Reply>;

const retryPauseMs = 20;

export class Requests {
  readonly #group: GroupId;
  readonly #groupMember: GroupMember;
  readonly #attempts: Attempts;
  readonly clock: Clock;
  readonly #parts: RequestsParts;
  #wake: (() => void)[] = [];
  readonly #listeners = new Set<() => void>();
  #filter: SubmitFilter = (envelope, send) => send(envelope);

  constructor(group: GroupId, groupMember: GroupMember, attempts: Attempts, clock: Clock, parts: RequestsParts) {
    this.#group = group;
    this.#groupMember = groupMember;
    this.#attempts = attempts;
    this.clock = clock;
    this.#parts = parts;
  }

  /** Index of the last entry that this node has applied. */
  get appliedIndex(): number {
    return this.#groupMember.appliedIndex;
  }

  /** Wakes all waiters. Called when the role or the leader has changed, or entries were applied. */
  notifyWaiters(): void {
    for (const resume of this.#wake.splice(0)) resume();
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` at each `notifyWaiters`, permanently. */
  onWake(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Lets all later commands of `submit` pass `filter`. */
  filterBy(filter: SubmitFilter): void {
    this.#filter = filter;
  }

  /** Waits for the next change of the leader or of the applied index, at most `ms`. */
  nextChange(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(1, ms));
      this.#wake.push(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  /**
   * Executes a command through the log and returns its reply. A follower returns only when it has applied the entry
   * itself, so a later read on this node sees the write (row P3).
   */
  submit(envelope: Envelope, timeoutMs: number): Promise<Reply> {
    return this.#filter(envelope, (passed) => this.#submit(passed, timeoutMs));
  }

  async #submit(envelope: Envelope, timeoutMs: number): Promise<Reply> {
    const deadline = this.clock() + timeoutMs;
    const attempt = await this.#persist({ kind: "submit", envelope }, timeoutMs, this.#groupMember.appliedIndex);
    if (attempt.kind !== "replied") throw this.#failure(attempt, timeoutMs);
    const { reply } = attempt;
    if (reply.ok && this.#groupMember.appliedIndex < reply.index) await this.#catchUp(reply.index, deadline);
    return reply;
  }

  /** The deadline is no failure: the entry was applied, and only this node is behind. */
  async #catchUp(index: number, deadline: number): Promise<void> {
    while (this.#groupMember.appliedIndex < index && this.clock() < deadline)
      await this.nextChange(deadline - this.clock());
  }

  /** Like `submit`, but throws if the command was refused. Returns the index and the value. */
  async execute<Value>(
    envelope: Envelope,
    timeoutMs: number,
  ): Promise<{ readonly index: number; readonly value: Value }> {
    const { state } = this.#groupMember;
    const early = diskChangeRefusal(state, envelope.command);
    if (early !== null) throw this.#error(early.code, textOf(early.message, levelOf(state)), early.message);
    const reply = await this.submit(envelope, timeoutMs);
    if (!reply.ok) throw this.errorOf(reply);
    return { index: reply.index, value: reply.value as Value };
  }

  /** Changes the configuration; returns the index of the committed entry. */
  async change(change: ConfigurationChange, timeoutMs: number): Promise<number> {
    const attempt = await this.#persist({ kind: "change", change }, timeoutMs);
    if (attempt.kind === "changed") return attempt.index;
    throw this.#failure(attempt, timeoutMs);
  }

  async transfer(to: NodeId | null, timeoutMs: number): Promise<NodeId> {
    const attempt = await this.#persist({ kind: "transfer", to }, timeoutMs);
    if (attempt.kind === "transferred") return attempt.leader;
    throw this.#failure(attempt, timeoutMs);
  }

  /**
   * Transfers leadership before this node stops. The core chooses the successor. Returns when a leader is known and all
   * requests to this node have been answered, or at the deadline. Until then this node still votes, and acknowledges
   * the first entries of its successor.
   */
  async transferLeadership(timeoutMs: number): Promise<void> {
    const deadline = this.clock() + timeoutMs;
    await this.attemptHere({ kind: "transfer", to: null }, timeoutMs);
    const { raft } = this.#groupMember;
    while ((raft.leader === null || this.#attempts.open > 0) && this.clock() < deadline)
      await this.nextChange(deadline - this.clock());
  }

  /** Returns when this node has applied everything that was committed before the call (row R3). */
  async linearize(timeoutMs: number): Promise<void> {
    const deadline = this.clock() + timeoutMs;
    const attempt = await this.#persist({ kind: "read-index" }, timeoutMs);
    if (attempt.kind !== "readable") throw this.#failure(attempt, timeoutMs);
    while (this.#groupMember.appliedIndex < attempt.index) {
      if (this.clock() >= deadline) throw this.#failure({ kind: "late" }, timeoutMs);
      await this.nextChange(deadline - this.clock());
    }
  }

  /**
   * Returns true if the leader has confirmed the renewal of a worker's lease. There is no retry, because the next
   * renewal replaces this one.
   */
  async renewLease(node: NodeId, epoch: number, timeoutMs: number): Promise<boolean> {
    const { leader, role } = this.#groupMember.raft;
    const question: Question = { kind: "renew-lease", node, epoch };
    if (role !== "Leader" && leader === null) return false;
    const asked =
      role === "Leader" || leader === null
        ? this.attemptHere(question, timeoutMs)
        : this.#parts.ask(leader, this.#group, question, timeoutMs);
    const attempt = await asked;
    return attempt.kind === "renewed" && attempt.granted;
  }

  /**
   * Declares the lease of a worker expired, because an operator asserts that its machine is off. Returns when the entry
   * has been applied.
   */
  async assertOff(node: NodeId, asserted: string, timeoutMs: number): Promise<Reply> {
    const deadline = this.clock() + timeoutMs;
    const reply = await this.#carryOut({ kind: "assert-off", node, asserted }, timeoutMs);
    await this.#catchUp(reply.index, deadline);
    return reply;
  }

  /** Raises the level of the cluster, or fixes it at its current value. Returns when the entry has been applied. */
  changeLevel(question: LevelQuestion, timeoutMs: number): Promise<Reply> {
    return this.#carryOut(question, timeoutMs);
  }

  async #carryOut(question: Question, timeoutMs: number): Promise<Reply> {
    const attempt = await this.#persist(question, timeoutMs);
    if (attempt.kind !== "replied") throw this.#failure(attempt, timeoutMs);
    if (!attempt.reply.ok) throw this.errorOf(attempt.reply);
    return attempt.reply;
  }

  /**
   * Makes one attempt at this node, which should be the leader. If it is a candidate, waits for the outcome of the
   * election first.
   */
  attemptHere(question: Question, timeoutMs: number): Promise<Attempt> {
    if (this.#groupMember.raft.role === "Candidate" && timeoutMs > 0) return this.#attemptLater(question, timeoutMs);
    switch (question.kind) {
      case "submit": {
        const { envelope } = question;
        const kind = isVmCommand(envelope.command) ? "vm" : "command";
        return new Promise((done) => this.#attempts.propose(kind, encodeEnvelope(envelope), timeoutMs, done));
      }
      case "read-index":
        return new Promise((done) => this.#attempts.read(timeoutMs, done));
      case "change":
        return promiseOf(this.#changeHere(question.change, timeoutMs));
      case "transfer":
        return new Promise((done) => this.#attempts.transfer(question.to, timeoutMs, done));
      case "renew-lease":
        return this.#parts.renew(question.node, question.epoch, timeoutMs);
      case "assert-off":
        return this.#parts.assertOff(question.node, question.asserted);
      case "raise-level":
      case "hold-level":
        return promiseOf(this.#parts.levelRaise().answer(question, timeoutMs));
    }
  }

  *#changeHere(change: ConfigurationChange, timeoutMs: number): Task<Attempt> {
    const deadline = this.clock() + timeoutMs;
    const pause = (ms: number): Promise<void> => this.nextChange(ms);
    const group = { raft: this.#groupMember.raft, attempts: this.#attempts, clock: this.clock, pause };
    const refusal = (yield* awaitAnswers(group, change, timeoutMs)) ?? this.#parts.levelRaise().refusalOfChange;
    if (refusal !== null) return { kind: "refused", refusal };
    return yield* wait(new Promise<Attempt>((done) => this.#attempts.change(change, deadline - this.clock(), done)));
  }

  async #attemptLater(question: Question, timeoutMs: number): Promise<Attempt> {
    const deadline = this.clock() + timeoutMs;
    await this.nextChange(timeoutMs);
    return this.attemptHere(question, deadline - this.clock());
  }

  /**
   * Retries until the result is final or the time has passed. `opened` is an index that was applied before the first
   * attempt. With it the cluster can detect that a session was forgotten meanwhile, and does not apply a repeated
   * command twice.
   */
  async #persist(first: Question, timeoutMs: number, opened = 0): Promise<Attempt> {
    let question = first;
    const deadline = this.clock() + timeoutMs;
    let mayBeInLog = false;
    let successor: NodeId | null = null;
    for (;;) {
      const left = deadline - this.clock();
      if (left <= 0) return mayBeInLog ? { kind: "late" } : noLeader;
      const { role } = this.#groupMember.raft;
      const leader: NodeId | null = successor ?? this.#groupMember.raft.leader;
      let last: Attempt;
      // The core of a follower asks the leader for a read index itself, once for many readers.
      if ((role === "Leader" && successor === null) || (leader !== null && question.kind === "read-index"))
        last = await this.attemptHere(question, left);
      else if (leader !== null) last = await this.#parts.ask(leader, this.#group, question, left);
      else {
        await this.nextChange(Math.min(left, 100));
        continue;
      }
      // A refusal says nothing about an earlier attempt.
      if (!mayTryAgain(question, last))
        return mayBeInLog && last.kind === "refused" ? { kind: "lost", replaced: false } : last;
      mayBeInLog ||= mayBeApplied(last);
      if (mayBeInLog && question.kind === "submit")
        question = { kind: "submit", envelope: { opened, ...question.envelope } };
      // Try the named leader at once, but only once without a pause: two nodes may each take the other for the leader.
      successor = successor === null ? this.#successorIn(last, leader) : null;
      if (successor === null && deadline - this.clock() > 0)
        await this.nextChange(Math.min(retryPauseMs, deadline - this.clock()));
    }
  }

  /** Returns the node that `asked` has named as the leader instead of itself. */
  #successorIn(attempt: Attempt, asked: NodeId | null): NodeId | null {
    if (attempt.kind !== "refused" || attempt.refusal.code !== "NOT_LEADER") return null;
    const { leader } = attempt.refusal;
    return leader === asked || leader === this.#parts.self ? null : leader;
  }

  #failure(attempt: Attempt, timeoutMs: number): UserError {
    const seconds = (timeoutMs / 1000).toFixed(1);
    if (attempt.kind === "refused") return this.#error(attempt.refusal.code, attempt.refusal.message);
    if (attempt.kind === "late") {
      return this.#error(
        "NO_QUORUM",
        `no quorum confirmed the request within ${seconds} s; whether it will be applied is not known`,
      );
    }
    return this.#error(
      "OUTCOME_UNKNOWN",
      "the leader changed while the request was under way; whether it was applied is not known",
    );
  }

  /** Returns the error for a refused command. */
  errorOf({ code, message, phrase }: Refusal): UserError {
    return this.#error(code, message, phrase);
  }

  /** Creates an error with this node, the group, and the address of the leader. */
  #error(code: ErrorCode, message: string, phrase?: Phrase): UserError {
    const { leader } = this.#groupMember.raft;
    const address = leader === null ? null : this.#parts.addressOf(leader);
    const ofCapacity = code === "NO_CAPACITY" ? capacityAdvice(received(message, phrase)) : undefined;
    const advice = code === "OBJECT_CHANGED" ? readAgainAdvice : ofCapacity;
    const details = {
      node: this.#parts.self,
      group: groupName(this.#group),
      ...(address === null ? {} : { leader: address }),
      ...(code === "NO_LEADER"
        ? { next: "Check that a majority of the voters is running. See `blixard cluster status`." }
        : {}),
      ...(code === "NO_QUORUM" ? { next: "The same request may be sent again: it is applied once." } : {}),
      ...(advice === undefined ? {} : { next: advice }),
    };
    return new UserError(code, message, details, phrase);
  }
}

/** The request was never sent to a leader, so it was certainly not applied. */
const noLeader: Attempt = {
  kind: "refused",
  refusal: { code: "NO_LEADER", message: "no leader is known to this node", leader: null },
};

/** Returns true if the request may be in a log after this attempt. */
function mayBeApplied(attempt: Attempt): boolean {
  if (attempt.kind === "lost") return !attempt.replaced;
  return attempt.kind === "late" || (attempt.kind === "refused" && attempt.refusal.code === "OUTCOME_UNKNOWN");
}

/** Returns true if the request can be repeated safely and another leader may give a final result. */
function mayTryAgain(question: Question, attempt: Attempt): boolean {
  if (attempt.kind === "lost") return question.kind === "submit" || attempt.replaced;
  if (attempt.kind !== "refused") return false;
  const { code } = attempt.refusal;
  return (
    code === "NOT_LEADER" ||
    code === "NO_LEADER" ||
    code === "UNREACHABLE" ||
    (code === "OUTCOME_UNKNOWN" && question.kind === "submit")
  );
}
