/**
 * Requests to one node. It handles them if it is the leader, and otherwise forwards them to the leader that it knows.
 */

import { encodeEnvelope } from "../../core/state-machine/envelope.ts";
import { isVmCommand } from "../../core/member/traced.ts";
import type { SimulatedNode } from "./node.ts";
import type { Attempt, Attempts } from "../../core/loops/attempts.ts";
import type { Question } from "../world/question.ts";

type Done = (attempt: Attempt) => void;

/** Longer than callers wait, so that they also get late answers. */
const timeoutMs = 10_000;

export class Forwarding {
  readonly #node: SimulatedNode;
  readonly #attempts: Attempts;
  #waiters: { readonly index: number; readonly run: () => void }[] = [];

  constructor(node: SimulatedNode, attempts: Attempts) {
    this.#node = node;
    this.#attempts = attempts;
  }

  /** Makes one attempt at `question`. Requests and answers between nodes carry the logical clock, like messages. */
  ask(question: Question, done: Done): void {
    const node = this.#node;
    const raft = node.groupMember?.raft;
    if (raft === undefined) return;
    // A follower's core asks the leader for a read index by itself.
    if (raft.role === "Leader" || question.kind === "read-index") return this.attemptHere(question, timeoutMs, done);
    const { leader } = raft;
    if (leader === null)
      return done({ kind: "refused", refusal: { code: "NO_LEADER", message: "no leader is known", leader: null } });
    const {
      incarnation,
      world: { network, nodes },
    } = node;
    node.flush();
    const askedAt = node.traceClock;
    network.carry(node.id, leader, () => {
      nodes.get(leader)?.answerForwarded(question, askedAt, (attempt, answeredAt) => {
        network.carry(leader, node.id, () =>
          node.runInIncarnation(incarnation, () => {
            node.observe(answeredAt);
            done(attempt);
          }),
        );
      });
    });
  }

  /**
   * Handles a request that another node has forwarded. Trace lines on which the answer depends are written before the
   * answer is sent.
   */
  answerForwarded(question: Question, done: (attempt: Attempt, clock: number) => void): void {
    this.attemptHere(question, timeoutMs, (attempt) => {
      this.#node.flush();
      done(attempt, this.#node.traceClock);
    });
  }

  /** Calls `run` when the state has reached `index`. */
  whenApplied(index: number, run: () => void): void {
    if ((this.#node.groupMember?.appliedIndex ?? 0) >= index) run();
    else this.#waiters.push({ index, run });
  }

  /** Must be called when the state has reached `index`. */
  applied(index: number): void {
    const ready = this.#waiters.filter((waiter) => waiter.index <= index);
    if (ready.length === 0) return;
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > index);
    for (const waiter of ready) waiter.run();
  }

  /** Makes one attempt at this node, which should be the leader. */
  attemptHere(question: Question, withinMs: number, done: Done): void {
    switch (question.kind) {
      case "submit": {
        const { envelope } = question;
        const kind = isVmCommand(envelope.command) ? "vm" : "command";
        return this.#attempts.propose(kind, encodeEnvelope(envelope), withinMs, done);
      }
      case "read-index":
        return this.#attempts.read(withinMs, done);
      case "change":
        return this.#attempts.change(question.change, withinMs, done);
      case "transfer":
        return this.#attempts.transfer(question.to, withinMs, done);
      case "renew-lease":
        return this.#node.parts?.leases?.renew(question.node, question.epoch, withinMs, done);
    }
  }
}
