/**
 * The tree of keys as programs see it, wherever its keys are. A request goes to the group that has its key, and is
 * repeated with the same id while the key moves or is locked.
 */

import { UserError } from "../../base/errors.ts";
import { getBatch, isUnvoted, replyOfOutcome } from "../../machine/batch-steps.ts";
import type { BatchBegun } from "../../machine/model/batch-record.ts";
import type { BatchCommand, Envelope, KvOperation, Reply } from "../../machine/model/commands.ts";
import { shardName, shardOf, shardsUnder } from "../../machine/model/shard-layout.ts";
import { layoutOf, partsOf } from "../../machine/state/shards.ts";
import type { MachineState } from "../../machine/state/state.ts";
import type { Clock } from "../../shell/ports.ts";
import type { Group } from "./groups.ts";
import { mergedListing, type Listed } from "./merged-listing.ts";
import { mayPass, type ShardCalls } from "./shard-calls.ts";
import type { Listing, TreeAnswer, TreeQuestion } from "./tree-questions.ts";

/** A reply, and the name of the group that gave it. */
export interface GroupReply {
  readonly reply: Reply;
  readonly group: string;
}

export type KeyEnvelope = Envelope & { readonly command: KvOperation | BatchCommand };
type Get = Extract<TreeQuestion, { kind: "get" }>;

const retryMs = 20;
const indexWithinMs = 250;
/** Size of the keys and values in one answer between daemons. As JSON text they may be six times as large. */
const forwardedBytes = 512 * 1024;

export class KeyGroups {
  readonly calls: ShardCalls;
  readonly #meta: Group;
  readonly #clock: Clock;

  constructor(meta: Group, calls: ShardCalls, clock: Clock) {
    this.#meta = meta;
    this.calls = calls;
    this.#clock = clock;
  }

  get #machine(): MachineState {
    return this.#meta.replica.machine;
  }

  /** False while `meta` has all keys. */
  get isSharded(): boolean {
    return this.#machine.share.size > 0;
  }

  /** Returns the group of this key if this node has it, and has all that this daemon has written to it. */
  localOf(key: string): Group | undefined {
    if (!this.isSharded) return this.#meta;
    const layout = layoutOf(this.#machine);
    const shard = layout.count <= 1 ? 1 : shardOf(key, layout);
    const group = this.calls.local(shard);
    return group !== undefined && this.calls.hasWritten(shard, group) ? group : undefined;
  }

  /** Returns an index that every group has applied that may get a request about keys: the `opened` of a session. */
  async lowestIndex(): Promise<number> {
    const layout = layoutOf(this.#machine);
    const shards = [...shardsUnder("", layout), ...(layout.count > 1 ? [0] : [])];
    await Promise.all(shards.flatMap((shard) => this.calls.refreshIndex(shard, indexWithinMs) ?? []));
    return Math.min(...shards.map((shard) => this.calls.indexOf(shard)));
  }

  /** Carries out an operation or a batch. Throws `UserError` if there is no reply in time. */
  submit(first: KeyEnvelope, timeoutMs: number): Promise<GroupReply> {
    const { command } = first;
    const operations = command.kind === "kv-batch" ? command.operations : [command];
    let envelope = first;
    let isInDoubt = false;
    const attempt = async (leftMs: number): Promise<GroupReply> => {
      const layout = layoutOf(this.#machine);
      const [shard = layout.count && 1, other] = new Set(operations.map(({ key }) => shardOf(key, layout)));
      const refreshing = other === undefined ? this.calls.refreshIndex(shard, indexWithinMs) : undefined;
      if (refreshing !== undefined) await refreshing;
      const opened = this.calls.indexOf(shard);
      try {
        if (other !== undefined) return await this.#span(envelope, operations, leftMs);
        return {
          reply: await this.calls.attempt(shard, { kind: "submit", envelope }, leftMs),
          group: shardName(shard),
        };
      } catch (error) {
        const mayBeApplied = mayPass(error) && ["OUTCOME_UNKNOWN", "NO_QUORUM", "TIMEOUT"].includes(error.code);
        isInDoubt ||= mayBeApplied;
        if (mayBeApplied && other === undefined) envelope = { opened, ...envelope };
        throw error;
      }
    };
    return this.persist(timeoutMs, attempt, () => isInDoubt);
  }

  /** Lets the leader of `meta` carry out a batch over several shards, and waits for the outcome. */
  async #span(envelope: Envelope, operations: readonly KvOperation[], timeoutMs: number): Promise<GroupReply> {
    const deadline = this.#clock() + timeoutMs;
    const { command: _, acknowledged: __, ...asked } = envelope;
    const begin: Envelope = { ...envelope, command: { kind: "batch-begin", asked, operations } };
    const begun = await this.calls.attempt(0, { kind: "submit", envelope: begin }, timeoutMs);
    const { id: group, replica, requests } = this.#meta;
    // Without an id, it is the reply from the time when `meta` had the keys.
    const { id } = begun.ok ? (begun.value as Partial<BatchBegun>) : {};
    if (id === undefined) return { reply: begun, group };
    for (; ; await requests.nextChange(deadline - this.#clock())) {
      const batch = getBatch(this.#machine, id);
      const outcome = batch?.outcome;
      if (outcome?.is === "answered") {
        const reply = await this.calls.attempt(outcome.shard, { kind: "reply", envelope }, deadline - this.#clock());
        return { reply: reply ?? forgotten(envelope, id), group: shardName(outcome.shard) };
      }
      const earlier = isUnvoted(outcome) ? await this.#earlierReply(envelope, operations, deadline) : null;
      if (earlier !== null) return earlier;
      if (outcome?.is === "committed")
        for (const [locked, index] of Object.entries(outcome.locks)) this.calls.noteWrite(locked, index);
      if (outcome !== undefined) return { reply: replyOfOutcome(this.#machine, outcome), group };
      if (batch === undefined && replica.appliedIndex >= id) return { reply: forgotten(envelope, id), group };
      if (this.#clock() >= deadline)
        throw new UserError("TIMEOUT", "not all shards of the batch have answered", { group });
    }
  }

  /** Returns the reply from the time when one group had all these keys. Each of their shards has taken it along. */
  #earlierReply(envelope: Envelope, operations: readonly KvOperation[], deadline: number): Promise<GroupReply | null> {
    const parts = partsOf(this.#machine, operations);
    const answers = parts.map(async ({ shard }) => {
      const reply = await this.calls.attempt(shard, { kind: "reply", envelope }, deadline - this.#clock());
      return reply && { reply, group: shardName(shard) };
    });
    return Promise.any(answers).catch(() => {
      throw new UserError("TIMEOUT", "no shard of the batch answers", { group: shardName(parts[0]?.shard ?? 0) });
    });
  }

  get(asked: Omit<Get, "kind">, timeoutMs: number): Promise<TreeAnswer<Get>> {
    return this.persist(timeoutMs, (leftMs) =>
      this.calls.attempt(shardOf(asked.key, layoutOf(this.#machine)), { kind: "get", ...asked }, leftMs),
    );
  }

  /** Over several shards, the part of each shard is exact, but they are not of the same moment. */
  list(listing: Listing, timeoutMs: number): Promise<Listed> {
    return this.persist(timeoutMs, async (leftMs) => {
      const layout = layoutOf(this.#machine);
      const pages = shardsUnder(listing.prefix, layout).map(async (shard) => {
        const bytes = this.calls.local(shard) === undefined ? Math.min(listing.bytes, forwardedBytes) : listing.bytes;
        return { shard, ...(await this.calls.attempt(shard, { kind: "list", ...listing, bytes, layout }, leftMs)) };
      });
      return mergedListing(await Promise.all(pages), listing);
    });
  }

  /** Repeats an attempt while its errors may pass. `isInDoubt`: a write may have been applied. */
  async persist<Value>(
    timeoutMs: number,
    attempt: (leftMs: number) => Promise<Value>,
    isInDoubt = (): boolean => false,
  ): Promise<Value> {
    const deadline = this.#clock() + timeoutMs;
    for (;;) {
      try {
        return await attempt(deadline - this.#clock());
      } catch (error) {
        // The requests of `meta` have done all that is possible.
        if (!mayPass(error) || (!this.isSharded && error.code !== "CHANGE_PENDING")) throw error;
        if (deadline - this.#clock() <= retryMs) throw this.#failure(error, timeoutMs, isInDoubt());
        await this.#meta.requests.nextChange(retryMs);
      }
    }
  }

  #failure(last: UserError, timeoutMs: number, isInDoubt: boolean): UserError {
    const { group = this.#meta.id } = last.place;
    const place = { node: this.#meta.replica.raft.self, group };
    const what = `${group} did not answer within ${(timeoutMs / 1000).toFixed(1)} s`;
    const health = `Is a majority of ${group} up? See \`blixard cluster health\`.`;
    if (!isInDoubt) return new UserError("NO_LEADER", `${what}: ${last.message}`, { ...place, next: health });
    return new UserError("NO_QUORUM", `${what}; whether the request will be applied is not known`, {
      ...place,
      next: `The same request may be sent again: it is applied once. ${health}`,
    });
  }
}

function forgotten({ client, sequence }: Envelope, index: number): Reply {
  const message = `session ${client} has forgotten request ${sequence}, so it is not known whether the batch was applied`;
  return { ok: false, index, code: "SESSION_EXPIRED", message };
}
