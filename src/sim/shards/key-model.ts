/**
 * The checks of a simulated cluster with shards. The model sees each entry when the first node applies it. A request
 * takes effect there; a batch over several shards at its `batch-decide`, for all keys at once. Replies, reads and the
 * keys of each group must agree with the one tree that results. Problems begin with an invariant of `Shards.tla`.
 */

import { present } from "../../base/assert.ts";
import type { Applied, AppliedEntry } from "../../core/state-machine/apply.ts";
import { getBatch } from "../../core/state-machine/batch-steps.ts";
import { openEnvelope } from "../../core/state-machine/envelope.ts";
import { mostBatches } from "../../core/state-machine/model/kv/batch-record.ts";
import type { Command, Envelope, KvOperation, Reply } from "../../core/state-machine/model/commands.ts";
import { shardName, shardOf } from "../../core/state-machine/model/kv/shard-layout.ts";
import { getShard, isOver, layoutOf, openGroupOf, ownsKey, shareOf } from "../../core/state-machine/state/shards.ts";
import { emptyState, type ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { GroupId } from "../../core/raft/message.ts";
import { recordProblem } from "../world/world.ts";
import {
  isSameState,
  KeyTree,
  refusal,
  resultOf,
  stateText,
  type ChangeOrigin,
  type KeyState,
  type Result,
} from "./key-tree.ts";
import type { ShardWorld } from "./shard-world.ts";

export interface KeyRequest {
  readonly client: string;
  readonly sequence: number;
  readonly operations: readonly KvOperation[];
  /** The request went to a single group. A recovery may lose it along with its reply, or find it in a log. */
  isDirect: boolean;
  isInDoubt: boolean;
  /** The result with which the request took effect. */
  effect?: Result;
}

type ModelWorld = Pick<ShardWorld, "scheduler" | "problems" | "shardStats" | "lost" | "onCommit">;
const nameOf = ({ client, sequence }: { client: string; sequence: number }): string =>
  `request ${sequence} of ${client}`;

function stateIn(state: ReplicatedState, key: string): KeyState {
  const record = state.kv.peek(key);
  return { value: record?.value ?? null, version: record?.version ?? 0 };
}

export class KeyModel {
  readonly tree = new KeyTree();
  readonly #world: () => ModelWorld;
  readonly #requests = new Map<string, KeyRequest>();
  /** For each group, the state of the node that has applied most. */
  readonly #latest = new Map<GroupId, { index: number; state: ReplicatedState }>();
  /** For each shard, the last group that was opened. */
  readonly #opened = new Map<number, GroupId>([[0, "meta"]]);
  /** For each shard, the only group that may be opened. */
  readonly #founded = new Map<number, GroupId | null>();

  constructor(world: () => ModelWorld) {
    this.#world = world;
  }

  get meta(): ReplicatedState {
    return this.stateOf("meta");
  }

  stateOf(group: GroupId): ReplicatedState {
    return this.#latest.get(group)?.state ?? emptyState();
  }

  #problem(text: string): void {
    recordProblem(this.#world(), text);
  }

  #shardOf(key: string): number {
    return shardOf(key, layoutOf(this.meta));
  }

  #homeOf(key: string): GroupId {
    return present(this.#opened.get(this.#shardOf(key)), "each shard of the layout was opened");
  }

  addRequest(client: string, sequence: number, operations: readonly KvOperation[]): KeyRequest {
    const request = { client, sequence, operations, isDirect: false, isInDoubt: false };
    this.#requests.set(nameOf(request), request);
    return request;
  }

  /** Call it when a node submits a command to one group. */
  observeSubmission(envelope: Envelope): void {
    const request = envelope.command.kind.startsWith("kv-") ? this.#requests.get(nameOf(envelope)) : undefined;
    if (request !== undefined) request.isDirect = true;
  }

  checkReply(request: KeyRequest, reply: Reply): void {
    const result = resultOf(reply);
    const { effect = refusal } = request;
    if (request.isInDoubt || (!reply.ok && reply.code === "SESSION_EXPIRED")) return;
    request.effect = effect;
    if (result !== effect) this.#problem(`AppliedOnce: ${nameOf(request)} got "${result}", its effect was "${effect}"`);
  }

  /** Begins a read. Returns the check of its result. */
  beginRead(key: string): (seen: KeyState) => void {
    const changes = this.tree.changesOf(key);
    const first = changes.length - 1;
    return (seen) => {
      if (changes.slice(first).some((change) => isSameState(change, seen))) return;
      const missed = present(changes[first], "a key has a state");
      const invariant = missed.batch === undefined ? "ReadsAreFresh" : "NobodySeesHalf";
      this.#problem(`${invariant}: a read of ${key} returned ${stateText(seen)} after ${stateText(missed)}`);
    };
  }

  /** Call it when a group starts at a node. The first one is its founder. */
  observeStart(group: GroupId, state: ReplicatedState, index: number): void {
    if (index > 0 && !this.#latest.has(group)) this.#latest.set(group, { index, state });
  }

  /** Call it whenever a node has applied a command. */
  observe(group: GroupId, state: ReplicatedState, entry: AppliedEntry, { reply, changes }: Applied): void {
    const latest = this.#latest.get(group);
    if (latest !== undefined && entry.index <= latest.index) return;
    this.#latest.set(group, { index: entry.index, state });
    const envelope = openEnvelope(entry.payload, state);
    if ("refused" in envelope) return this.#problem(`an entry of ${group} is invalid: ${envelope.message}`);
    if (changes.length === 0) return;
    const { command } = envelope;
    const request = this.#requests.get(nameOf(envelope));
    if (request !== undefined && command.kind !== "batch-begin") this.#observeWrite(group, request, reply);
    else if (reply.ok) this.#observeStep(group, command);
    this.#world().onCommit({ group, command, reply });
  }

  #observeWrite(group: GroupId, request: KeyRequest, reply: Reply): void {
    const { lost, shardStats } = this.#world();
    if (!reply.ok && reply.code === "CHANGE_PENDING") return;
    const foreign = request.operations.find(({ key }) => this.#homeOf(key) !== group);
    if (foreign !== undefined && lost.has(group)) return;
    if (foreign !== undefined) return this.#problem(`OneHome: ${group} decided about ${foreign.key}`);
    shardStats.writes += 1;
    this.#takeEffect(request, resultOf(reply), { entry: { group, index: reply.index } });
    this.#checkKeys(group, request.operations, "NothingLost");
  }

  #takeEffect(request: KeyRequest, result: Result, origin: ChangeOrigin): void {
    const expected = this.tree.resultOf(request.operations);
    if (request.effect !== undefined && !request.isInDoubt)
      this.#problem(`AppliedOnce: ${nameOf(request)} was decided again after "${request.effect}"`);
    else if (result !== expected)
      this.#problem(`AllOrNothing: ${nameOf(request)} had the result "${result}" instead of "${expected}"`);
    request.effect = result;
    if (result !== refusal) this.tree.write(request.operations, { ...origin, write: { name: nameOf(request) } });
  }

  /** Checks that each readable key of the group (owned and not locked) has the same state as in the model's tree. */
  #checkKeys(group: GroupId, keys: Iterable<{ readonly key: string }>, invariant: string): void {
    const state = this.stateOf(group);
    for (const { key } of keys) {
      if (this.#homeOf(key) !== group || !ownsKey(state, key) || state.locks.get(key) !== undefined) continue;
      const found = stateIn(state, key);
      const expected = this.tree.get(key);
      if (!isSameState(found, expected))
        this.#problem(`${invariant}: ${group} has ${stateText(found)} at ${key} instead of ${stateText(expected)}`);
    }
  }

  #observeStep(group: GroupId, command: Command): void {
    const { shardStats } = this.#world();
    switch (command.kind) {
      case "batch-decide":
        return this.#observeDecision(command.id);
      case "batch-finish":
        if (![...this.#opened.values()].includes(group)) shardStats.replayed += 1;
        return this.#checkKeys(group, getBatch(this.meta, command.id)?.operations ?? [], "NobodySeesHalf");
      case "batch-end":
        return this.#checkEnd(command.id);
      case "shard-open":
        if (command.group === this.#founded.get(command.shard)) return this.#observeOpening(command.shard);
        return this.#problem(`OneHome: ${command.group} was given up, and opened nevertheless`);
      case "shard-plan":
      case "shard-recover":
        return void this.#founded.set(command.shard, null);
      case "shard-found":
        this.#founded.set(command.shard, getShard(this.meta, command.shard)?.group ?? null);
        return void (shardStats.refoundings += 1);
      case "shard-move":
        return void (shardStats.moves += 1);
    }
  }

  #observeDecision(id: number): void {
    const { asked, operations, outcome } = present(getBatch(this.meta, id), "a decided batch has a row");
    const request = present(this.#requests.get(nameOf(asked)), "a client has sent the batch");
    const { shardStats } = this.#world();
    if (outcome?.is === "answered") return void (shardStats.answered += 1);
    if (outcome?.is !== "committed") return void (shardStats[outcome?.code === "NO_QUORUM" ? "late" : "refused"] += 1);
    shardStats.committed += 1;
    for (const { key } of operations) {
      const home = openGroupOf(this.meta, this.#shardOf(key));
      if (home === null || this.stateOf(home).locks.get(key) !== id)
        this.#problem(`NobodySeesHalf: batch ${id} is committed, but ${key} is not locked for it`);
      const before = this.tree.changesOf(key).findLast(({ batch }) => batch !== undefined)?.batch ?? 0;
      if (before > id) this.#problem(`AllOrNothing: a recovery would write ${key} by batch ${before} after ${id}`);
    }
    this.#takeEffect(request, resultOf({ ok: true, index: 0, value: outcome }), { batch: id });
  }

  /** Checks that every shard has finished an ended batch, because a lock granted later would never be released. */
  #checkEnd(id: number): void {
    const { meta } = this;
    for (const { key } of getBatch(meta, id)?.operations ?? []) {
      const state = this.stateOf(openGroupOf(meta, this.#shardOf(key)) ?? "");
      const share = shareOf(state);
      if (share === undefined || !isOver(share, id) || state.locks.get(key) === id)
        this.#problem(`NoLockForEver: batch ${id} has ended, but the shard of ${key} has not finished it`);
      if ((share?.pending.length ?? 0) > mostBatches) this.#problem(`Bounded: a shard remembers too many batches`);
    }
    if (Math.max(meta.batches.size, meta.outcomes.size) > mostBatches)
      this.#problem("Bounded: meta has too many batches");
  }

  #observeOpening(shard: number): void {
    const { shardStats, lost } = this.#world();
    const group = getShard(this.meta, shard)?.group ?? "";
    const former = this.#opened.get(shard);
    if (group === former) return;
    this.#opened.set(shard, group);
    shardStats.refoundings -= 1;
    shardStats[former === undefined ? "splits" : "recoveries"] += 1;
    const keys = [...this.tree.keys].filter((key) => this.#shardOf(key) === shard);
    for (const other of this.#opened.values()) {
      const shared =
        other === group || lost.has(other) ? undefined : keys.find((key) => ownsKey(this.stateOf(other), key));
      if (shared !== undefined) return this.#problem(`OneHome: both ${other} and ${group} have ${shared}`);
    }
    if (former !== undefined) this.#acceptLosses(shard, this.stateOf(group), new Set(keys));
    this.checkGroup(group);
  }

  /**
   * Resets the model's tree to the keys of a recovered shard. The shard may have lost writes, but not those of a batch
   * that `meta` still records.
   */
  #acceptLosses(shard: number, state: ReplicatedState, keys: ReadonlySet<string>): void {
    const doubtful = new Set<string>();
    for (const request of this.#requests.values()) {
      if (!request.isDirect || !request.operations.some(({ key }) => keys.has(key))) continue;
      if (request.effect === undefined || request.isInDoubt)
        for (const one of request.operations) doubtful.add(`${one.key} ${"value" in one ? one.value : null}`);
      request.isInDoubt = true;
    }
    for (const key of keys) {
      const changes = this.tree.changesOf(key);
      const found = stateIn(state, key);
      const kept = changes.findLastIndex(
        ({ batch }) => batch !== undefined && getBatch(this.meta, batch) !== undefined,
      );
      const isAllowed = changes.slice(Math.max(kept, 0)).some(({ value }) => value === found.value);
      if (!isAllowed && !doubtful.has(`${key} ${found.value}`))
        this.#problem(
          `AllOrNothing: recovered ${shardName(shard)} has ${stateText(found)} at ${key}, and lacks a batch`,
        );
      changes.push(found);
    }
  }

  checkGroup(group: GroupId): void {
    this.#checkKeys(
      group,
      [...this.tree.keys].map((key) => ({ key })),
      "NothingLost",
    );
  }
}
