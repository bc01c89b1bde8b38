/**
 * The tree of keys as programs see it, wherever its keys are. A request goes to the group that has its key, and is
 * repeated with the same id while the key moves or is locked.
 */

import { UserError } from "../../../base/errors.ts";
import { getBatch, isUnvoted, replyOfOutcome } from "../../state-machine/batch-steps.ts";
import type { BatchBegun } from "../../state-machine/model/kv/batch-record.ts";
import type { BatchCommand, Envelope, KvOperation, Reply } from "../../state-machine/model/commands.ts";
import { shardName, shardOf, shardsUnder, type Layout } from "../../state-machine/model/kv/shard-layout.ts";
import { layoutOf, partsOf } from "../../state-machine/state/shards.ts";
import type { ReplicatedState } from "../../state-machine/state/state.ts";
import type { Clock } from "../ports.ts";
import { all, any, tried, wait, type Task } from "../task.ts";
import type { Group } from "./local-groups.ts";
import { mergedListing, type Listed } from "./merged-listing.ts";
import { mayPass, type ShardCalls } from "./shard-calls.ts";
import type { Listing, TreeAnswer, TreeQuestion } from "./tree-questions.ts";
import { wholePages } from "./whole-listing.ts";

/** A reply, and the name of the group that gave it. */
export interface GroupReply {
  readonly reply: Reply;
  readonly group: string;
}

export type KeyEnvelope = Envelope & { readonly command: KvOperation | BatchCommand };
type Get = Extract<TreeQuestion, { kind: "get" }>;

/** A write across its attempts. `isInDoubt`: one of them may have been applied. */
interface Write {
  envelope: KeyEnvelope;
  isInDoubt: boolean;
}

const retryMs = 20;
const indexWithinMs = 250;
const mostAskedKeys = 1_000;
/** Size of the keys and values in one answer between daemons. As JSON text they may be six times as large. */
const forwardedBytes = 512 * 1024;

export class KeyGroups {
  readonly calls: ShardCalls;
  readonly #meta: Group;
  readonly #clock: Clock;
  readonly #layoutOf: (meta: ReplicatedState) => Layout;

  /** `knownLayout` may return any earlier layout, because a group refuses the keys that it has given away. */
  constructor(meta: Group, calls: ShardCalls, knownLayout = layoutOf) {
    this.#meta = meta;
    this.calls = calls;
    this.#clock = meta.clock;
    this.#layoutOf = knownLayout;
  }

  get #state(): ReplicatedState {
    return this.#meta.groupMember.state;
  }

  /** False while `meta` has all keys. */
  get isSharded(): boolean {
    return this.#state.share.size > 0;
  }

  /** Returns the group of this key if this node has it, and has all that this daemon has written to it. */
  localOf(key: string): Group | undefined {
    if (!this.isSharded) return this.#meta;
    const layout = layoutOf(this.#state);
    const shard = layout.count <= 1 ? 1 : shardOf(key, layout);
    const group = this.calls.local(shard);
    return group !== undefined && this.calls.hasWritten(shard, group) ? group : undefined;
  }

  /** Returns an index that every group has applied that may get a request about keys: the `opened` of a session. */
  *lowestIndex(): Task<number> {
    const layout = layoutOf(this.#state);
    const shards = [...shardsUnder("", layout), ...(layout.count > 1 ? [0] : [])];
    yield* all(shards.flatMap((shard) => this.calls.refreshIndex(shard, indexWithinMs) ?? []));
    return Math.min(...shards.map((shard) => this.calls.indexOf(shard)));
  }

  /** Carries out an operation or a batch. Throws `UserError` if there is no reply in time. */
  submit(first: KeyEnvelope, timeoutMs: number): Task<GroupReply> {
    const { command } = first;
    const operations = command.kind === "kv-batch" ? command.operations : [command];
    const write: Write = { envelope: first, isInDoubt: false };
    return this.persist(timeoutMs, (leftMs) => this.#write(write, operations, leftMs), write);
  }

  *#write(write: Write, operations: readonly KvOperation[], leftMs: number): Task<GroupReply> {
    const { envelope } = write;
    const layout = this.#layoutOf(this.#state);
    const [shard = layout.count && 1, other] = new Set(operations.map(({ key }) => shardOf(key, layout)));
    const refreshing = other === undefined ? this.calls.refreshIndex(shard, indexWithinMs) : undefined;
    if (refreshing !== undefined) yield* refreshing;
    const opened = this.calls.indexOf(shard);
    try {
      if (other !== undefined) return yield* this.#span(envelope, operations, leftMs);
      return { reply: yield* this.calls.attempt(shard, { kind: "submit", envelope }, leftMs), group: shardName(shard) };
    } catch (error) {
      const mayBeApplied = mayPass(error) && ["OUTCOME_UNKNOWN", "NO_QUORUM", "TIMEOUT"].includes(error.code);
      write.isInDoubt ||= mayBeApplied;
      if (mayBeApplied && other === undefined) write.envelope = { opened, ...envelope };
      throw error;
    }
  }

  /** Lets the leader of `meta` carry out a batch over several shards, and waits for the outcome. */
  *#span(envelope: Envelope, operations: readonly KvOperation[], timeoutMs: number): Task<GroupReply> {
    const deadline = this.#clock() + timeoutMs;
    const { command: _, acknowledged: __, ...asked } = envelope;
    const begin: Envelope = { ...envelope, command: { kind: "batch-begin", asked, operations } };
    const begun = yield* this.calls.attempt(0, { kind: "submit", envelope: begin }, timeoutMs);
    const { id: group, groupMember, requests } = this.#meta;
    // No batch id: this is a retry, and the stored reply dates from when `meta` had the keys.
    const { id } = begun.ok ? (begun.value as Partial<BatchBegun>) : {};
    if (id === undefined) return { reply: begun, group };
    for (; ; yield* wait(requests.nextChange(deadline - this.#clock()))) {
      const batch = getBatch(this.#state, id);
      const outcome = batch?.outcome;
      if (outcome?.is === "answered") {
        const reply = yield* this.calls.attempt(outcome.shard, { kind: "reply", envelope }, deadline - this.#clock());
        return { reply: reply ?? forgotten(envelope, id), group: shardName(outcome.shard) };
      }
      const earlier = isUnvoted(outcome) ? yield* this.#earlierReply(envelope, operations, deadline) : null;
      if (earlier !== null) return earlier;
      if (outcome?.is === "committed")
        for (const [locked, index] of Object.entries(outcome.locks)) this.calls.noteWrite(locked, index);
      if (outcome !== undefined) return { reply: replyOfOutcome(this.#state, outcome), group };
      if (batch === undefined && groupMember.appliedIndex >= id) return { reply: forgotten(envelope, id), group };
      if (this.#clock() >= deadline)
        throw new UserError("TIMEOUT", "not all shards of the batch have answered", { group });
    }
  }

  /** Returns the stored reply if the request ran when one group had all these keys. Each new shard inherits it. */
  *#earlierReply(envelope: Envelope, operations: readonly KvOperation[], deadline: number): Task<GroupReply | null> {
    const { calls } = this;
    const parts = partsOf(this.#state, operations);
    const leftMs = deadline - this.#clock();
    const answers = parts.map(function* ({ shard }): Task<GroupReply | null> {
      const reply = yield* calls.attempt(shard, { kind: "reply", envelope }, leftMs);
      return reply && { reply, group: shardName(shard) };
    });
    const first = yield* tried(any(answers));
    if (first !== undefined) return first;
    throw new UserError("TIMEOUT", "no shard of the batch answers", { group: shardName(parts[0]?.shard ?? 0) });
  }

  get(asked: Omit<Get, "kind">, timeoutMs: number): Task<TreeAnswer<Get>> {
    return this.persist(timeoutMs, (leftMs) =>
      this.calls.attempt(shardOf(asked.key, this.#layoutOf(this.#state)), { kind: "get", ...asked }, leftMs),
    );
  }

  /** Shards answer at different moments. A consistent page has each batch whole or not at all. */
  list(listing: Listing, timeoutMs: number): Task<Listed> {
    let attempts = 0;
    // A batch may delete all keys that a shard has returned, so each attempt asks for more.
    const limit = (): number => Math.max(listing.limit, Math.min(listing.limit * 4 ** attempts++, mostAskedKeys));
    return this.persist(timeoutMs, (leftMs) => this.#list(listing, limit(), leftMs));
  }

  *#list(listing: Listing, limit: number, leftMs: number): Task<Listed> {
    const { calls } = this;
    const layout = this.#layoutOf(this.#state);
    const shards = shardsUnder(listing.prefix, layout);
    const asked = { kind: "list", ...listing, limit: shards.length > 1 ? limit : listing.limit, layout } as const;
    const read = all(
      shards.map(function* (shard) {
        const bytes = calls.local(shard) === undefined ? Math.min(listing.bytes, forwardedBytes) : listing.bytes;
        return { shard, ...(yield* calls.attempt(shard, { ...asked, bytes }, leftMs)) };
      }),
    );
    if (shards.length === 1 || listing.read?.consistent !== true) return mergedListing(yield* read, listing);
    const whole = { meta: this.#meta, calls, listing, deadline: this.#clock() + leftMs };
    const page = mergedListing(yield* wholePages(whole, read), listing);
    // Retry an empty page, because a client needs a last key to continue from.
    if (page.more && page.records.length === 0)
      throw new UserError("CHANGE_PENDING", "the first keys were deleted during the listing");
    return page;
  }

  /** Repeats an attempt while its errors may pass. */
  *persist<Value>(timeoutMs: number, attempt: (leftMs: number) => Task<Value>, write?: Write): Task<Value> {
    const deadline = this.#clock() + timeoutMs;
    for (;;) {
      try {
        return yield* attempt(deadline - this.#clock());
      } catch (error) {
        // Without shards, the request to `meta` has already done its own retries.
        if (!mayPass(error) || (!this.isSharded && error.code !== "CHANGE_PENDING")) throw error;
        if (deadline - this.#clock() <= retryMs) throw this.#failure(error, timeoutMs, write?.isInDoubt === true);
        yield* wait(this.#meta.requests.nextChange(retryMs));
      }
    }
  }

  #failure(last: UserError, timeoutMs: number, isInDoubt: boolean): UserError {
    const { group = this.#meta.id } = last.place;
    const details = { node: this.#meta.groupMember.raft.self, group };
    const what = `${group} did not answer within ${(timeoutMs / 1000).toFixed(1)} s`;
    const health = `Is a majority of ${group} up? See \`blixard cluster health\`.`;
    if (!isInDoubt) return new UserError("NO_LEADER", `${what}: ${last.message}`, { ...details, next: health });
    return new UserError("NO_QUORUM", `${what}; whether the request will be applied is not known`, {
      ...details,
      next: `The same request may be sent again: it is applied once. ${health}`,
    });
  }
}

function forgotten({ client, sequence }: Envelope, index: number): Reply {
  const message = `session ${client} has forgotten request ${sequence}, so it is not known whether the batch was applied`;
  return { ok: false, index, code: "SESSION_EXPIRED", message };
}
