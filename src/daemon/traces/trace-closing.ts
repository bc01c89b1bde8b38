/**
 * Ends the trace of this node after its removal. The cluster refuses its calls by then, so the voters fetch the last
 * lines: each has a call `Cluster.AwaitTraceEnd` open, from before the removal until it has them (`closing-watch.ts`).
 */

import { once } from "node:events";
import { settlesWithin } from "../../base/time-limits.ts";
import { workingLevel, levelOf } from "../../core/state-machine/model/level.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";

export interface TraceClosingOptions {
  readonly groupMember: GroupMember;
  readonly trace: TraceWriter;
}

/** A removed node waits at most this long for the voters, and they for it. */
export const longestClosingMs = 10_000;

export class TraceClosing {
  readonly #options: TraceClosingOptions;
  /** Each resolves when a voter has ended its call. */
  readonly #calls = new Set<Promise<unknown>>();
  #noteClosed: () => void = () => {};
  readonly #closed = new Promise<void>((resolve) => (this.#noteClosed = resolve));
  /** Resolves when the voters have the last lines, or their time is over. */
  readonly fetched = this.#closed.then(() => settlesWithin(longestClosingMs, Promise.all(this.#calls)));

  constructor(options: TraceClosingOptions) {
    this.#options = options;
  }

  /** The specification may not allow the closing line at a lower level. */
  get isPossible(): boolean {
    return levelOf(this.#options.groupMember.state) >= workingLevel;
  }

  /** Answers the call of a voter: at once, and again when the trace is closed. */
  async *answer(signal: AbortSignal): AsyncGenerator<{ readonly isClosed: boolean }> {
    if (!this.isPossible || signal.aborted) return;
    const ended = once(signal, "abort");
    this.#calls.add(ended);
    void ended.then(() => this.#calls.delete(ended));
    yield { isClosed: false };
    await Promise.race([this.#closed, ended]);
    if (!signal.aborted) yield { isClosed: true };
    await ended;
  }

  /** Writes the closing line. All parts of the daemon that write lines must have stopped. */
  async close(): Promise<void> {
    const { trace, groupMember } = this.#options;
    trace.append(groupMember.raft.group, { event: "CloseTrace" });
    trace.close();
    this.#noteClosed();
    await this.fetched;
  }
}
