/**
 * The lag of a node (row G5): the time since the latest message of the leader whose commit index the node has applied.
 * It grows if the node is cut off, and also if it is slow. It needs no common clock, so it lacks the time that the
 * message was under way.
 */

import { allVoters } from "../raft/configuration.ts";
import type { RaftEvent } from "../raft/event.ts";
import { configurationInForce, longestRotationMs, type RaftState } from "../raft/state.ts";

/** Maximum length of `#waiting`. Beyond it, the last item is replaced, which overstates the lag for a while. */
const mostWaiting = 64;

export class Lag {
  /** When the applied state was last known to be current. */
  #currentMs = -Infinity;
  /** Commit indexes that are not applied yet, in ascending order. */
  readonly #waiting: { index: number; heardMs: number }[] = [];
  #heardMs = Infinity;
  /** After a silence, messages are ignored until this time: they may have waited in a socket during a stall. */
  #oldUntilMs: number | null = null;

  /** Must be called after each step. */
  note(raft: RaftState, event: RaftEvent, appliedIndex: number): void {
    if (event.kind === "tick") this.#noteLeading(raft, appliedIndex);
    if (event.kind !== "receive" || event.message.kind !== "AppendEntriesRequest") return;
    const { term, from, leaderCommit } = event.message;
    if (term === raft.currentTerm && from === raft.leader) this.#noteCommit(raft, leaderCommit, appliedIndex);
  }

  #noteCommit(raft: RaftState, index: number, appliedIndex: number): void {
    const { nowMs, options } = raft;
    const wasSilent = nowMs - this.#heardMs > 2 * options.heartbeatMs + longestRotationMs(raft);
    this.#heardMs = nowMs;
    if (wasSilent) this.#oldUntilMs ??= nowMs + options.heartbeatMs / 2;
    if (nowMs < (this.#oldUntilMs ?? 0)) return;
    this.#oldUntilMs = null;
    this.#settle(appliedIndex);
    if (this.#waiting.at(-1)?.index === index || this.#waiting.length === mostWaiting) this.#waiting.pop();
    this.#waiting.push({ index, heardMs: nowMs });
  }

  /** Once a leader has applied an entry of its term, its lag is the time since it last heard from a majority. */
  #noteLeading(raft: RaftState, appliedIndex: number): void {
    if (raft.role !== "Leader" || raft.log.termAt(appliedIndex) !== raft.currentTerm) return;
    const heard = allVoters(configurationInForce(raft).configuration)
      .map(({ id }) => (id === raft.self ? Infinity : (raft.progress.get(id)?.heardMs ?? -Infinity)))
      .sort((one, other) => other - one);
    this.#currentMs = Math.max(this.#currentMs, Math.min(raft.nowMs, heard[heard.length >> 1] ?? -Infinity));
  }

  /** Returns null if the node has not been current since its start. */
  at(raft: RaftState, appliedIndex: number, nowMs: number): number | null {
    if (raft.role === "Leader" && allVoters(configurationInForce(raft).configuration).length === 1) return 0;
    this.#settle(appliedIndex);
    this.#noteLeading(raft, appliedIndex);
    return this.#currentMs === -Infinity ? null : Math.max(0, Math.round(nowMs - this.#currentMs));
  }

  #settle(appliedIndex: number): void {
    for (let [first] = this.#waiting; first !== undefined && first.index <= appliedIndex; [first] = this.#waiting) {
      this.#currentMs = Math.max(this.#currentMs, first.heardMs);
      this.#waiting.shift();
    }
  }
}
