/**
 * The open requests of this node to its own member of one Raft group: proposals, reads, membership changes and
 * leadership transfers. An attempt is neither forwarded nor retried; `daemon/requests/requests.ts` does both.
 *
 * 1. Each attempt gets an id and a deadline. If too many are open, it is refused at once.
 * 2. Proposals and reads wait for `gather`, which passes them to the core in batches, so that many share one write or
 *    one round of heartbeats.
 * 3. `settle` matches an output of the core to its attempt. `expire` ends the attempts whose deadline has passed.
 *
 * Each callback is called exactly once. `refused` means that the attempt has added nothing to the log, but after `late`
 * the command may still be committed. The same holds for all attempts that were open at a crash, because nothing here
 * is stored.
 */

import type { Reply } from "../state-machine/model/commands.ts";
import type { ConfigurationChange } from "../raft/configuration.ts";
import type { Proposal, Refusal } from "../raft/event.ts";
import type { GroupId, NodeId } from "../raft/message.ts";
import type { Output } from "../member/group-member.ts";
import type { Loop } from "./loop.ts";
import type { Clock } from "./ports.ts";
import { OpenAttempts } from "./open-attempts.ts";

/** Result of one attempt. */
export type Attempt =
  | { readonly kind: "replied"; readonly reply: Reply }
  | { readonly kind: "changed"; readonly index: number }
  | { readonly kind: "readable"; readonly index: number }
  | { readonly kind: "transferred"; readonly leader: NodeId }
  /** Whether the leader has confirmed the renewal of a worker's lease. */
  | { readonly kind: "renewed"; readonly granted: boolean }
  | { readonly kind: "refused"; readonly refusal: Refusal }
  | { readonly kind: "lost"; readonly replaced: boolean }
  /** There was no answer in time, so the outcome is unknown. */
  | { readonly kind: "late" };

/** Maximum size of a command. The entry must fit in one message to a follower, or it could not be replicated. */
const maxCommandBytes = 2 * 1024 * 1024;

/** Minimum number of commands in a batch while the disk is busy, because each batch costs every node a transaction. */
const leastBatch = 24;
/**
 * While the disk is busy, a batch must also exceed this share of the open attempts. Under load, one batch then fills
 * while the other is being committed.
 */
const batchShare = 0.5;

/**
 * Called once with the result of an attempt, the number that the caller passed as `tag`, and the payload. With the
 * number, one function serves all writes of a session.
 */
export type Answered = (attempt: Attempt, tag: number, payload: Uint8Array) => void;

/** An open request: the proposal for the core together with its callback. One object for both saves memory. */
class Open implements Proposal {
  readonly id: number;
  readonly kind: Proposal["kind"];
  readonly payload: Uint8Array;
  readonly done: Answered;
  readonly tag: number;
  readonly sinceMs: number;
  readonly timeoutMs: number;

  constructor(
    id: number,
    kind: Proposal["kind"],
    payload: Uint8Array,
    done: Answered,
    tag: number,
    sinceMs: number,
    timeoutMs: number,
  ) {
    this.id = id;
    this.kind = kind;
    this.payload = payload;
    this.done = done;
    this.tag = tag;
    this.sinceMs = sinceMs;
    this.timeoutMs = timeoutMs;
  }
}

/** Payload of attempts that are not proposals. */
const noPayload = new Uint8Array(0);

export interface AttemptsOptions {
  readonly group: GroupId;
  readonly loop: Loop;
  /** The clock of the loop. */
  readonly clock: Clock;
  /** The time that new entries get. */
  readonly wallClock: Clock;
  /** Maximum number of attempts without an answer. */
  readonly bound: number;
  /** Counts proposals by their result and duration. */
  readonly count: { add(kind: Attempt["kind"], ms: number): void };
}

/** Pending attempts of this node on one group. Their number is limited; further ones are refused at once. */
export class Attempts {
  readonly #group: GroupId;
  readonly #loop: Loop;
  readonly #clock: Clock;
  readonly #wallClock: Clock;
  readonly #bound: number;
  readonly #count: AttemptsOptions["count"];
  readonly #open = new OpenAttempts<Open>();
  #proposals: Proposal[] = [];
  #reads: number[] = [];
  #isClosed = false;

  constructor({ group, loop, clock, wallClock, bound, count }: AttemptsOptions) {
    this.#group = group;
    this.#loop = loop;
    this.#clock = clock;
    this.#wallClock = wallClock;
    this.#bound = bound;
    this.#count = count;
  }

  /** Number of attempts without an answer. */
  get open(): number {
    return this.#open.size;
  }

  /** Proposes a command; calls `done` exactly once. */
  propose(kind: Proposal["kind"], payload: Uint8Array, timeoutMs: number, done: Answered, tag = 0): void {
    if (payload.length > maxCommandBytes) {
      const message = `the command has ${payload.length} bytes; at most ${maxCommandBytes} fit in an entry`;
      done({ kind: "refused", refusal: { code: "MESSAGE_TOO_LARGE", message, leader: null } }, tag, payload);
      return;
    }
    const open = this.#enter(timeoutMs, done, tag, kind, payload);
    if (open === null) return;
    this.#proposals.push(open);
    this.#loop.ask();
  }

  /** Requests the index that a consistent read must wait for. */
  read(timeoutMs: number, done: Answered, tag = 0): void {
    const open = this.#enter(timeoutMs, done, tag);
    if (open === null) return;
    this.#reads.push(open.id);
    this.#loop.ask();
  }

  /** Begins a round of heartbeats that learners acknowledge, too. */
  callRoll(timeoutMs: number): void {
    this.#loop.handle(this.#group, { kind: "roll-call" });
    this.read(timeoutMs, () => {});
  }

  change(change: ConfigurationChange, timeoutMs: number, done: Answered): void {
    const open = this.#enter(timeoutMs, done);
    if (open !== null)
      this.#loop.handle(this.#group, { kind: "change", id: open.id, change, timeMs: this.#wallClock() });
  }

  transfer(to: NodeId | null, timeoutMs: number, done: Answered): void {
    const open = this.#enter(timeoutMs, done);
    if (open !== null) this.#loop.handle(this.#group, { kind: "transfer", id: open.id, to });
  }

  #enter(
    timeoutMs: number,
    done: Answered,
    tag = 0,
    kind: Proposal["kind"] = "command",
    payload: Uint8Array = noPayload,
  ): Open | null {
    if (this.#isClosed) {
      const message = "this node has left the group";
      done({ kind: "refused", refusal: { code: "UNREACHABLE", message, leader: null } }, tag, payload);
      return null;
    }
    if (this.#open.size >= this.#bound) {
      const message = `more than ${this.#bound} requests are waiting at this node`;
      done({ kind: "refused", refusal: { code: "OVERLOADED", message, leader: null } }, tag, payload);
      return null;
    }
    const open = new Open(this.#open.nextId(), kind, payload, done, tag, this.#clock(), timeoutMs);
    this.#open.add(open);
    return open;
  }

  /**
   * Passes the collected requests to the core as one batch. While the disk is `busy`, commands wait until there are
   * many: each batch costs every node a transaction, whatever its size. A candidate refuses them at once, so that no
   * command waits from one term of this leader until its next.
   */
  gather(busy: boolean): void {
    const mayWait = busy && this.#loop.groupMembers.get(this.#group)?.raft.role !== "Candidate";
    if (this.#proposals.length > (mayWait ? Math.max(leastBatch, this.#open.size * batchShare) : 0)) {
      const proposals = this.#proposals;
      this.#proposals = [];
      this.#loop.handle(this.#group, { kind: "propose", proposals, timeMs: this.#wallClock() });
    }
    if (this.#reads.length === 0) return;
    const ids = this.#reads;
    this.#reads = [];
    this.#loop.handle(this.#group, { kind: "read", ids });
  }

  /** Handles an output of the core. Returns true if it was the answer to an attempt. */
  settle(output: Output): boolean {
    if (!("id" in output)) return false;
    this.#end(this.#open.remove(output.id), output);
    return true;
  }

  /** Ends all attempts whose deadline has passed. */
  expire(): void {
    const now = this.#clock();
    for (const open of this.#open.all())
      if (open.sinceMs + open.timeoutMs <= now) this.#end(this.#open.remove(open.id), { kind: "late" });
  }

  /** Ends all attempts and refuses further ones, because the group does not run here any more. */
  close(): void {
    this.#isClosed = true;
    for (const open of this.#open.all()) this.#end(this.#open.remove(open.id), { kind: "late" });
  }

  #end(open: Open | undefined, attempt: Attempt): void {
    if (open === undefined) return;
    // The clock is read once for all answers of an event.
    if (open.payload !== noPayload) this.#count.add(attempt.kind, this.#loop.nowMs - open.sinceMs);
    open.done(attempt, open.tag, open.payload);
  }
}
