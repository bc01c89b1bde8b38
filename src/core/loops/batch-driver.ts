/**
 * On the leader of `meta`: carries out the batches over several shards (`spec/Shards.tla`).
 *
 * Each shard has its own log, but a batch must be written in all of its shards or in none. It is a two-phase commit,
 * whose coordinator state is a row of `meta` (`core/state-machine/model/kv/batch-record.ts`):
 *
 * 1. The batch waits until the earlier batches with a common key are decided, so that locks cannot deadlock.
 * 2. `batch-lock`, in each shard, checks the conditions and locks the keys. Its reply is the vote of that shard.
 * 3. `batch-decide`, in `meta`, records the outcome. It aborts the batch if a shard refuses or does not vote in time.
 * 4. `batch-finish`, in each shard, writes the keys of a committed batch, and releases the locks.
 * 5. `batch-end`, in `meta`, records that every shard has finished.
 *
 * No shard writes before `meta` has the outcome, and an outcome never changes. Each command may be repeated or come
 * late. A crash loses only what this leader has learned from the shards: the next leader reads the row, and asks them
 * again.
 */

import { UserError } from "../../base/errors.ts";
import { GrowingPauses } from "../../base/backoff.ts";
import { batchesBefore, finishOf, getBatch } from "../state-machine/batch-steps.ts";
import { batchKey } from "../state-machine/model/kv/batch-record.ts";
import type { BatchRecord, BatchVote, Reply, SpanningCommand } from "../state-machine/model/commands.ts";
import { partsOf, pendingBatches, type BatchPart } from "../state-machine/state/shards.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { Clock, Pending } from "./ports.ts";
import { resultsOf, spawn, wait, type Task } from "./task.ts";

export interface BatchPorts {
  /** The state of `meta` at this node. */
  readonly state: () => ReplicatedState;
  readonly isLeader: () => boolean;
  readonly clock: Clock;
  /**
   * Gives the reply of the group with this id, or fails with a `UserError`. For `meta` it first waits until this node
   * has applied an accepted command.
   */
  readonly submit: (group: string, command: SpanningCommand, timeoutMs: number) => Pending<Reply>;
  /** Waits for the next change of `meta`, at most `ms`. */
  readonly nextChange: (ms: number) => Pending<void>;
}

/** A batch is aborted if a shard has not voted within this time. */
export const voteWithinMs = 10_000;
const attemptMs = 2_000;
const retryMs = 20;

/** What this leader has learned about one batch, by `partKey`. */
interface Progress {
  readonly votes: Map<string, BatchVote>;
  readonly finished: Set<string>;
}

/**
 * Identifies a part by its group and its number of operations. The key changes when the shard is recovered or gives
 * keys to a new shard, so that an earlier answer does not count.
 */
const partKey = ({ group, indexes }: BatchPart): string => `${group}/${indexes.length}`;

function refusalKey(group: string, command: SpanningCommand): string {
  return `${group} ${command.kind} ${"id" in command ? command.id : ""}`;
}

export class BatchDriver {
  readonly #ports: BatchPorts;
  readonly #driven = new Set<number>();
  /** A lock is often refused for a moment, and writers wait for it, so the first pauses are very short. */
  readonly #refusals = new GrowingPauses(1, voteWithinMs);

  constructor(ports: BatchPorts) {
    this.#ports = ports;
  }

  /** Call it when `meta` has applied entries or has a new leader. */
  wake(): void {
    const { state, isLeader } = this.#ports;
    if (state().batches.size === 0 || !isLeader()) return;
    for (const id of pendingBatches(state())) if (!this.#driven.has(id)) spawn(this.#drive(id));
  }

  *#drive(id: number): Task<void> {
    const { state, isLeader, clock, nextChange } = this.#ports;
    this.#driven.add(id);
    const lateMs = clock() + voteWithinMs;
    const progress: Progress = { votes: new Map(), finished: new Set() };
    let before: readonly number[] | undefined;
    for (;;) {
      const batch = state().batches.get(batchKey(id));
      if (batch === undefined || !isLeader()) break;
      before = (before ?? batchesBefore(state(), batch)).filter((other) => isUndecided(state(), other));
      let isDone = false;
      if (batch.outcome !== undefined) isDone = yield* this.#finish(batch, progress);
      else if (clock() >= lateMs) isDone = yield* this.#decide(batch, progress, true);
      else if (before.length === 0) isDone = yield* this.#lock(batch, progress);
      if (!isDone) yield* wait(nextChange(retryMs));
    }
    this.#driven.delete(id);
  }

  *#lock(batch: BatchRecord, progress: Progress): Task<boolean> {
    const { id, asked } = batch;
    const { votes } = progress;
    const hasAll = yield* this.#tell(
      partsOf(this.#ports.state(), batch.operations).filter((part) => !votes.has(partKey(part))),
      ({ operations }) => ({ kind: "batch-lock", id, asked, operations }),
      (part, group, { index, value }) => votes.set(partKey(part), { ...(value as object), group, index }),
    );
    return hasAll && (yield* this.#decide(batch, progress, false));
  }

  *#decide({ id, operations }: BatchRecord, progress: Progress, isLate: boolean): Task<boolean> {
    const votes = partsOf(this.#ports.state(), operations).flatMap((part) => progress.votes.get(partKey(part)) ?? []);
    return yield* this.#record({ kind: "batch-decide", id, votes, isLate });
  }

  *#finish(batch: BatchRecord, { finished }: Progress): Task<boolean> {
    const meta = this.#ports.state();
    const parts = partsOf(meta, batch.operations);
    const hasAll = yield* this.#tell(
      parts.filter((part) => !finished.has(partKey(part))),
      (part) => finishOf(meta, batch, part),
      (part) => finished.add(partKey(part)),
    );
    const groups = parts.flatMap(({ group }) => group ?? []);
    return hasAll && (yield* this.#record({ kind: "batch-end", id: batch.id, groups }));
  }

  /** Sends each part its command at the same time. Returns whether all have accepted it. */
  *#tell(
    parts: readonly BatchPart[],
    commandFor: (part: BatchPart) => SpanningCommand,
    note: (part: BatchPart, group: string, reply: Extract<Reply, { ok: true }>) => void,
  ): Task<boolean> {
    const { submit, clock } = this.#ports;
    const open = parts
      .flatMap((part) => (part.group === null ? [] : [{ part, group: part.group, command: commandFor(part) }]))
      .filter(({ group, command }) => !this.#refusals.isPaused(refusalKey(group, command), clock()));
    const replies = yield* resultsOf(open.map(({ group, command }) => submit(group, command, attemptMs)));
    let accepted = 0;
    for (const [at, { part, group, command }] of open.entries()) {
      const reply = replies[at];
      if (reply?.ok === false) this.#refusals.begin(refusalKey(group, command), clock());
      if (reply?.ok !== true) continue;
      note(part, group, reply);
      accepted += 1;
    }
    return accepted === parts.length;
  }

  *#record(command: SpanningCommand): Task<boolean> {
    const { submit, clock } = this.#ports;
    const key = refusalKey("meta", command);
    if (this.#refusals.isPaused(key, clock())) return false;
    try {
      const { ok } = yield* wait(submit("meta", command, attemptMs));
      if (!ok) this.#refusals.begin(key, clock());
      return ok;
    } catch (error) {
      if (error instanceof UserError) return false;
      throw error;
    }
  }
}

function isUndecided(meta: ReplicatedState, id: number): boolean {
  const batch = getBatch(meta, id);
  return batch !== undefined && batch.outcome === undefined;
}
