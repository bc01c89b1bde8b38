/**
 * Readers that follow the log: watchers of keys and readers of events. Each is only a cursor into data that the node
 * keeps anyway. It gets the next message when it has taken the previous one, so there is no queue that could grow.
 */

import { UserError } from "../../base/errors.ts";
import type { Clock } from "../../core/loops/ports.ts";
import type { Requests } from "./requests.ts";

/** Source of messages for a reader. */
export interface Feed<Message> {
  /** Returns the next messages after index `after`. Throws COMPACTED if they are not available. */
  page(after: number): FeedPage<Message>;
  /** Returns a progress marker: all requested messages up to `index` have been sent. */
  marker(index: number): Message;
}

export interface FeedPage<Message> {
  readonly messages: readonly Message[];
  /** The page, together with earlier ones, covers all entries up to this index. */
  readonly reached: number;
  readonly more: boolean;
  /** The feed has ended, without a marker. */
  readonly isOver?: boolean;
}

export interface FollowerLimits {
  /** Maximum number of concurrent readers. */
  readonly readers: number;
  /** Interval of progress markers for a reader that gets no messages while the log grows. */
  readonly markerMs: number;
  /**
   * A marker is also sent after this number of entries, so that the reader can resume from an index that the node still
   * keeps.
   */
  readonly markerEntries: number;
}

const defaultFollowerLimits: FollowerLimits = { readers: 1_024, markerMs: 1_000, markerEntries: 4_096 };

export interface Reading {
  /** Begin after this index. */
  readonly since: number;
  /** Continue with new entries; otherwise end after the last applied entry. */
  readonly follow: boolean;
  readonly signal: AbortSignal;
}

export class Followers {
  readonly #limits: FollowerLimits;
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #readers = 0;
  /** Number of times that entries were applied. */
  #changes = 0;

  constructor(requests: Requests, clock: Clock, limits: FollowerLimits = defaultFollowerLimits) {
    this.#limits = limits;
    this.#clock = clock;
    requests.onWake(() => {
      this.#changes += 1;
      for (const resume of this.#waiting) resume();
    });
  }

  /**
   * Streams the messages of `feed` in order, each exactly once. Adds a progress marker when the reader has caught up,
   * and from time to time afterwards.
   */
  read<Message>(feed: Feed<Message>, reading: Reading): AsyncGenerator<Message> {
    return this.counted(this.#follow(feed, reading));
  }

  /** Counts the reader of these messages against the limit. */
  async *counted<Message>(messages: AsyncIterable<Message>): AsyncGenerator<Message> {
    const { readers } = this.#limits;
    if (this.#readers >= readers) {
      throw new UserError("OVERLOADED", `${readers} readers follow this node already`, {
        next: "Ask another member, or try again later.",
      });
    }
    this.#readers += 1;
    try {
      yield* messages;
    } finally {
      this.#readers -= 1;
    }
  }

  async *#follow<Message>(feed: Feed<Message>, { since, follow, signal }: Reading): AsyncGenerator<Message> {
    const { markerMs, markerEntries } = this.#limits;
    let cursor = since;
    let marked = since;
    let markedMs = -Infinity;
    while (!signal.aborted) {
      const changes = this.#changes;
      const { messages, reached, more, isOver } = feed.page(cursor);
      if (isOver === true) return;
      yield* messages;
      cursor = reached;
      const now = this.#clock();
      const caughtUp = !more && (markedMs === -Infinity || (cursor > marked && now - markedMs >= markerMs));
      if (caughtUp || cursor - marked >= markerEntries) {
        yield feed.marker(cursor);
        marked = cursor;
        markedMs = now;
      }
      if (more) await new Promise((resolve) => setImmediate(resolve));
      else if (!follow) return;
      // Wait only if nothing was applied while the reader processed the messages.
      else if (changes === this.#changes) await this.#change(cursor > marked ? markerMs : Infinity, signal);
    }
  }

  /** Waits until entries are applied, at most `ms`. */
  #change(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const resume = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(resume);
        signal.removeEventListener("abort", resume);
        resolve();
      };
      const timer = Number.isFinite(ms) ? setTimeout(resume, ms) : undefined;
      this.#waiting.add(resume);
      signal.addEventListener("abort", resume, { once: true });
      if (signal.aborted) resume();
    });
  }
}
