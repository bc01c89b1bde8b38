/**
 * Lets leaders find members that have lost acknowledged entries (`core/raft/forgotten.ts`), and these members retire.
 */

import { type Acknowledged, acknowledgedBy, hasForgotten } from "../../core/raft/forgotten.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import type { RaftState } from "../../core/raft/state.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { memberName, type PastParts } from "./past-parts.ts";

export interface RollbackQuestion extends Acknowledged {
  /** Set when the leader repeats the question, after it has made sure that the member is still in the group. */
  readonly isConfirmed?: true;
}

const answerMs = 10_000;
const askAgainMs = 1_000;

export class RollbackCheck {
  readonly #parts: PastParts;
  #askAtMs = 0;

  constructor(parts: PastParts) {
    this.#parts = parts;
  }

  /** A rolled-back member always reconnects. Check it at once, before a Raft snapshot hides the lost entries. */
  noteConnected(member: NodeId): void {
    for (const { raft } of this.#parts.loop.groupMembers.values()) void this.#examine(raft, member);
  }

  /** Must be called periodically. A member opens its shards after it has connected, and a question may be lost. */
  maintain(): void {
    const { loop, clock, transport } = this.#parts;
    if (clock() < this.#askAtMs) return;
    this.#askAtMs = clock() + askAgainMs;
    for (const { raft } of loop.groupMembers.values()) {
      if (raft.role !== "Leader") continue;
      for (const [member, { mode }] of raft.progress)
        if (mode === "probe" && transport().connected(member)) void this.#examine(raft, member);
    }
  }

  /** Returns whether this node has lost entries that, according to the leader, it had acknowledged. */
  answer(leader: NodeId, group: GroupId, question: RollbackQuestion): boolean {
    const raft = this.#parts.loop.groupMembers.get(group)?.raft;
    if (raft === undefined || !hasForgotten(raft, question)) return false;
    if (question.isConfirmed === true)
      this.#parts.retire({ cause: "rolled-back", member: memberName(this.#parts, leader), index: question.index });
    return true;
  }

  async #examine(raft: RaftState, member: NodeId): Promise<void> {
    const { log } = this.#parts;
    const acknowledged = acknowledgedBy(raft, member);
    if (acknowledged === null) return;
    const progress = raft.progress.get(member);
    if (!(await this.#ask(member, raft.group, acknowledged))) return;
    // A member that has left a shard meanwhile has rightly deleted its log.
    if (raft.progress.get(member) !== progress) return;
    const facts = { member: memberName(this.#parts, member), group: raft.group, index: acknowledged.index };
    log.error("a member has lost entries that it had acknowledged; it was probably rolled back", facts);
    await this.#ask(member, raft.group, { ...acknowledged, isConfirmed: true });
  }

  async #ask(member: NodeId, group: GroupId, rollbackQuestion: RollbackQuestion): Promise<boolean> {
    const { transport, trace } = this.#parts;
    const body = Buffer.from(JSON.stringify({ clock: trace.clock, rollbackQuestion }));
    const reply = await transport().forward(member, group, body, answerMs).catch(fallBack(null, "UserError"));
    return reply !== null && (JSON.parse(Buffer.from(reply).toString()) as { answer?: unknown }).answer === true;
  }
}
