/**
 * The requests of a simulated node's own shells. The simulated network loses messages, so requests without an answer
 * are repeated, as TCP would do.
 */

import { UserError } from "../../base/errors.ts";
import type { Envelope, Reply } from "../../core/state-machine/model/commands.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { Attempt } from "../../core/loops/attempts.ts";
import type { LogRequests } from "../../core/loops/log-requests.ts";
import type { Pending } from "../../core/loops/ports.ts";
import type { Question } from "../world/question.ts";
import type { SimulatedNode } from "./node.ts";
import { pending } from "./virtual-timers.ts";

const repeatEveryMs = 500;

export class VirtualRequests implements LogRequests {
  readonly #node: SimulatedNode;

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  get appliedIndex(): number {
    return this.#node.groupMember?.appliedIndex ?? 0;
  }

  submit(envelope: Envelope, timeoutMs: number): Pending<Reply> {
    if (envelope.command.kind === "vm-preempt") this.#node.world.stats.preemptions += 1;
    return pending(this.#node, (done, failed) => {
      let reply: Reply | null = null;
      this.#node.later(timeoutMs, () => (reply === null ? failed(noQuorum) : done(reply)));
      this.#repeat({ kind: "submit", envelope }, timeoutMs, (attempt) => {
        if (attempt.kind !== "replied") return false;
        reply = attempt.reply;
        this.#node.whenApplied(reply.ok ? reply.index : 0, () => done(attempt.reply));
        return true;
      });
    });
  }

  linearize(timeoutMs: number): Pending<void> {
    return pending(this.#node, (done, failed) => {
      this.#node.later(timeoutMs, () => failed(noQuorum));
      this.#repeat({ kind: "read-index" }, timeoutMs, (attempt) => {
        if (attempt.kind === "readable") this.#node.whenApplied(attempt.index, done);
        return attempt.kind === "readable";
      });
    });
  }

  /** There is no deadline, so that the lease also gets answers after its next request. */
  renewLease(node: NodeId, epoch: number): Pending<boolean> {
    return pending(this.#node, (done) =>
      this.#node.ask({ kind: "renew-lease", node, epoch }, (attempt) =>
        done(attempt.kind === "renewed" && attempt.granted),
      ),
    );
  }

  attemptHere(question: Question, timeoutMs: number): Pending<Attempt> {
    return pending(this.#node, (done) => this.#node.parts?.forwarding.attemptHere(question, timeoutMs, done));
  }

  nextChange(ms: number): Pending<void> {
    return pending(this.#node, (done) => {
      this.#node.whenApplied(this.appliedIndex + 1, done);
      this.#node.later(ms, done);
    });
  }

  /** Asks until `isFinal` has accepted an answer, or the time is over. */
  #repeat(question: Question, leftMs: number, isFinal: (attempt: Attempt) => boolean): void {
    let isAnswered = false;
    const ask = (left: number): void => {
      if (isAnswered || left <= 0) return;
      this.#node.ask(question, (attempt) => void (isAnswered ||= isFinal(attempt)));
      this.#node.later(repeatEveryMs, () => ask(left - repeatEveryMs));
    };
    ask(leftMs);
  }
}

/** One object serves all requests, because making an error is slow and most deadlines pass after their answer. */
const noQuorum = new UserError("NO_QUORUM", "no quorum confirmed the request in time");
