/** Merges the client sessions of several groups, so that no request that a group has answered is applied again. */

import { getBatch } from "./batch-steps.ts";
import { sessionRows } from "./state/session.ts";
import type { ReplicatedState, Store } from "./state/state.ts";
import type { RowText } from "./tables/row-change.ts";
import { phrase } from "./texts/wording.ts";

/** A reply as `state/session.ts` stores it from level 3 on. Earlier ones have no hash, and are only copied. */
type StoredReply = readonly [sequence: number, index: number, request: unknown, ...answer: readonly unknown[]];

interface MergedSession {
  lastIndex: number;
  floor: number;
  /** By the key of the row, and the sequence number. */
  readonly rows: Map<string, Map<number, StoredReply>>;
}

export class MergedSessions {
  readonly #sessions = new Map<string, MergedSession>();

  /** Adds the replies of a group, except those to `batch-begin`. They replace replies that were added earlier. */
  addReplies(state: ReplicatedState): void {
    this.#add(state, (reply) => (isBegin(reply) ? null : reply));
  }

  /**
   * Adds the replies to batches over several shards. `meta` has stored only that they began, so the reply follows from
   * the outcome. If `meta` has no outcome, the reply is `SESSION_EXPIRED`.
   */
  addBatches(meta: ReplicatedState): void {
    this.#add(meta, (reply, client) => {
      if (!isBegin(reply)) return null;
      const [sequence, id, request] = reply;
      const outcome = getBatch(meta, id)?.outcome;
      if (outcome?.is === "committed") return [sequence, outcome.index, request, { items: outcome.items }];
      if (outcome?.is === "refused")
        return [sequence, outcome.index, request, outcome.code, outcome.message, outcome.items];
      return [sequence, id, request, "SESSION_EXPIRED", phrase("request-forgotten", client, sequence)];
    });
  }

  #add(state: ReplicatedState, convert: (reply: StoredReply, client: string) => StoredReply | null): void {
    for (const { key, value } of sessionRows(state as Store)) {
      const client = key.slice(0, key.lastIndexOf("/"));
      const [lastIndex, floor, ...stored] = JSON.parse(value ?? "") as [number, number, ...StoredReply[]];
      for (const reply of stored.map((one) => convert(one, client))) {
        if (reply === null) continue;
        const session = this.#sessions.get(client) ?? { lastIndex, floor, rows: new Map() };
        this.#sessions.set(client, session);
        session.lastIndex = Math.max(session.lastIndex, lastIndex);
        session.floor = Math.max(session.floor, floor);
        session.rows.set(key, (session.rows.get(key) ?? new Map<number, StoredReply>()).set(reply[0], reply));
      }
    }
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Returns the rows. Indexes of different groups cannot be compared, and no two sessions may have the same last use.
   * So each gets one of the next `size` indexes after `after`.
   */
  *rows(after: number): Generator<RowText> {
    const ordered = [...this.#sessions.values()].sort((one, other) => one.lastIndex - other.lastIndex);
    for (const [at, { floor, rows }] of ordered.entries())
      for (const [key, replies] of rows)
        yield { table: "session", key, value: JSON.stringify([after + at + 1, floor, ...replies.values()]) };
  }
}

/** Only the reply to an accepted `batch-begin` has an `id` that equals the index of its entry. */
function isBegin([, index, , value]: StoredReply): boolean {
  return typeof value === "object" && value !== null && "id" in value && value.id === index;
}
