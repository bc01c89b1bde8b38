/**
 * Client for programs: many concurrent reads and writes over one stream. When the stream breaks, the session connects
 * to another daemon and sends all unanswered requests again with the same sequence numbers, so each write is applied
 * once.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../base/errors.ts";
import { sessionWindow } from "../core/state-machine/model/commands.ts";
import { parseAddress } from "./address.ts";
import { largestBodyBytes } from "./channel.ts";
import { insecure } from "./access/credentials.ts";
import type {
  KvGetResponse,
  KvWriteResponse,
  SessionRequest,
  SessionRequestOperation,
  SessionResponse,
} from "./messages.generated.ts";
import { SessionLine } from "./session-line.ts";
import { fromDetail } from "./status.ts";
import type { Init } from "./wire.ts";
import type { Security } from "./access/security.ts";

export interface SessionOptions {
  /** Time limit for a request, including all attempts. */
  readonly timeoutMs?: number;
  /**
   * Maximum number of sent requests without a response; further ones wait. A write also waits until the write 1,024
   * before it has its response, because the cluster would forget the earlier one.
   */
  readonly maxInFlight?: number;
  /** Maximum number of waiting requests; further ones fail with OVERLOADED. */
  readonly maxWaiting?: number;
  readonly security?: Security;
}

export interface Session {
  /** Id of the session in the cluster. */
  readonly name: string;
  put(key: string, value: string): Promise<KvWriteResponse>;
  putIfAbsent(key: string, value: string): Promise<KvWriteResponse>;
  compareAndSwap(key: string, value: string, condition: SwapCondition): Promise<KvWriteResponse>;
  delete(key: string, ifVersion?: number): Promise<KvWriteResponse>;
  get(key: string, consistent?: boolean): Promise<KvGetResponse>;
  /** Ends the session. Unanswered requests fail with OUTCOME_UNKNOWN. */
  close(): void;
}

export interface SwapCondition {
  readonly ifVersion?: number;
  readonly ifValue?: string;
}

type Operation = Init<SessionRequestOperation>;
type Answer = KvWriteResponse | KvGetResponse;

interface Pending {
  readonly sequence: number;
  readonly operation: Operation;
  readonly bytes: number;
  readonly deadline: number;
  sent: boolean;
  /** The request was sent before, so it may be in the log already. */
  again: boolean;
  /** The last temporary error that a daemon returned. */
  refusal: UserError | undefined;
  resolve(answer: Answer): void;
  reject(error: UserError): void;
}

/** Temporary errors, after which the request is sent again with the same sequence number. */
const retryableCodes: ReadonlySet<string> = new Set([
  "NO_LEADER",
  "NOT_LEADER",
  "NO_QUORUM",
  "OUTCOME_UNKNOWN",
  "TIMEOUT",
  "OVERLOADED",
  "UNREACHABLE",
]);
const resendAfterMs = 50;
/**
 * The first sequence number for reads. The cluster stores no replies to reads, so they must not use up the window of
 * the writes, which are numbered from 1.
 */
const firstRead = 2 ** 52;

/** Opens a session with a cluster through any of its daemons. Throws `UserError` if an address is malformed. */
export function openSession(addresses: string | readonly string[], options: SessionOptions = {}): Session {
  return new ClientSession(typeof addresses === "string" ? [addresses] : addresses, options);
}

/** Approximate size of a text in bytes; exact if it may exceed the limit. */
function sizeOf(text: string): number {
  return text.length < largestBodyBytes / 4 ? text.length : Buffer.byteLength(text);
}

class ClientSession implements Session {
  readonly name = randomUUID();
  readonly #options: Required<SessionOptions>;
  readonly #line: SessionLine;
  /** Unanswered requests by sequence number, in the order in which they were made, and so by deadline. */
  readonly #pending = new Map<number, Pending>();
  /** The unanswered requests that must be sent, or sent again, in order. */
  #waiting: Pending[] = [];
  readonly #refused = new Set<Pending>();
  #inFlight = 0;
  /** Applied index of the node that first opened the session. All requests of the session have a higher one. */
  #opened: number | undefined;
  #lastWrite = 0;
  #lastRead = firstRead;
  /** All writes below this number were answered, or their time is over. */
  #acknowledged = 1;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #resendTimer: NodeJS.Timeout | undefined;
  #over: UserError | undefined;

  constructor(addresses: readonly string[], options: SessionOptions) {
    for (const address of addresses) parseAddress(address);
    if (addresses.length === 0) throw new UserError("INVALID_ARGUMENT", "a session needs the address of a daemon");
    this.#options = {
      timeoutMs: 10_000,
      maxInFlight: sessionWindow,
      maxWaiting: 65_536,
      security: insecure,
      ...options,
    };
    this.#line = new SessionLine(addresses, this.#options.security, this.name, {
      up: (appliedIndex) => {
        this.#opened ??= appliedIndex;
        this.#sendAgain();
      },
      response: (response) => this.#receive(response),
      failed: (error) => this.#end(error),
    });
  }

  put(key: string, value: string): Promise<KvWriteResponse> {
    return this.#write({ kind: "put", value: { key, value } }, sizeOf(key) + sizeOf(value));
  }

  putIfAbsent(key: string, value: string): Promise<KvWriteResponse> {
    return this.#write({ kind: "putIfAbsent", value: { key, value } }, sizeOf(key) + sizeOf(value));
  }

  compareAndSwap(key: string, value: string, condition: SwapCondition): Promise<KvWriteResponse> {
    return this.#write({ kind: "compareAndSwap", value: { key, value, ...condition } }, sizeOf(key) + sizeOf(value));
  }

  delete(key: string, ifVersion?: number): Promise<KvWriteResponse> {
    return this.#write({ kind: "delete", value: { key, ifVersion } }, sizeOf(key));
  }

  async get(key: string, consistent = true): Promise<KvGetResponse> {
    return (await this.#ask({ kind: "get", value: { key, read: { consistent } } }, sizeOf(key))) as KvGetResponse;
  }

  close(): void {
    this.#end(new UserError("OUTCOME_UNKNOWN", "the session was closed before the answer came"));
  }

  async #write(operation: Operation, bytes: number): Promise<KvWriteResponse> {
    return (await this.#ask(operation, bytes)) as KvWriteResponse;
  }

  #ask(operation: Operation, bytes: number): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.#over !== undefined) return reject(this.#over);
      // An oversized request would make the daemon close the stream, which all other requests share.
      if (bytes > largestBodyBytes) {
        return reject(
          new UserError("MESSAGE_TOO_LARGE", `a request of ${bytes} bytes is too large`, {
            next: "Store less in one value.",
          }),
        );
      }
      if (this.#waiting.length >= this.#options.maxWaiting) {
        return reject(new UserError("OVERLOADED", `${this.#options.maxWaiting} requests of this session wait already`));
      }
      const deadline = Date.now() + this.#options.timeoutMs;
      const sequence = operation.kind === "get" ? ++this.#lastRead : ++this.#lastWrite;
      const pending = {
        sequence,
        operation,
        bytes: bytes + 64,
        deadline,
        sent: false,
        again: false,
        refusal: undefined,
        resolve,
        reject,
      };
      this.#pending.set(sequence, pending);
      this.#waiting.push(pending);
      this.#deadlineTimer ??= setTimeout(() => this.#expire(), this.#options.timeoutMs);
      this.#pump();
    });
  }

  /** Sends waiting requests up to the limits. */
  #pump(): void {
    if (!this.#line.isUp || this.#waiting.length === 0) return;
    while (this.#acknowledged < this.#lastWrite && !this.#pending.has(this.#acknowledged)) this.#acknowledged += 1;
    let taken = 0;
    for (const pending of this.#waiting) {
      if (this.#inFlight >= this.#options.maxInFlight) break;
      // Requests that are sent again come first and are within the window, so the oldest one never waits here.
      if (pending.operation.kind !== "get" && pending.sequence >= this.#acknowledged + sessionWindow) break;
      taken += 1;
      if (!this.#pending.has(pending.sequence)) continue;
      this.#inFlight += 1;
      pending.sent = true;
      this.#line.send(this.#requestOf(pending), pending.bytes);
    }
    if (taken > 0) this.#waiting.splice(0, taken);
  }

  #requestOf({ sequence, operation, again }: Pending): Init<SessionRequest> {
    const acknowledged = this.#acknowledged;
    return again ? { sequence, acknowledged, operation, opened: this.#opened } : { sequence, acknowledged, operation };
  }

  /** Called when a new stream is open: sends all unanswered requests again, in order. */
  #sendAgain(): void {
    this.#inFlight = 0;
    this.#refused.clear();
    this.#waiting = [...this.#pending.values()];
    for (const pending of this.#waiting) pending.again ||= pending.sent;
    this.#pump();
  }

  #receive({ sequence, result }: SessionResponse): void {
    const pending = this.#pending.get(sequence);
    // The response frees a slot even if its request has timed out.
    this.#inFlight = Math.max(0, this.#inFlight - 1);
    if (pending !== undefined) this.#settle(pending, result);
    this.#pump();
  }

  #settle(pending: Pending, result: SessionResponse["result"]): void {
    if (result?.kind === "error") {
      const error = fromDetail(result.value);
      if (retryableCodes.has(error.code)) return this.#sendLater(pending, error);
      this.#pending.delete(pending.sequence);
      return pending.reject(error);
    }
    this.#pending.delete(pending.sequence);
    if (result?.kind === "write" || result?.kind === "get") pending.resolve(result.value);
    else pending.reject(new UserError("FAILED", "the daemon sent an invalid answer"));
  }

  #sendLater(pending: Pending, refusal: UserError): void {
    pending.refusal = refusal;
    pending.again = true;
    this.#refused.add(pending);
    this.#resendTimer ??= setTimeout(() => {
      this.#resendTimer = undefined;
      const again = [...this.#refused].sort((a, b) => a.sequence - b.sequence);
      this.#refused.clear();
      this.#waiting = [...again, ...this.#waiting];
      this.#pump();
    }, resendAfterMs);
  }

  /** Fails the requests whose deadline has passed, and sends those that waited for them. The oldest are first. */
  #expire(): void {
    this.#deadlineTimer = undefined;
    const now = Date.now();
    for (const pending of this.#pending.values()) {
      if (pending.deadline > now) {
        this.#deadlineTimer = setTimeout(() => this.#expire(), pending.deadline - now);
        break;
      }
      this.#pending.delete(pending.sequence);
      this.#refused.delete(pending);
      pending.reject(this.#lateError(pending));
    }
    this.#pump();
  }

  #lateError({ sent, operation, refusal }: Pending): UserError {
    const { timeoutMs } = this.#options;
    if (!sent) {
      const why = this.#line.isUp ? "earlier requests were not answered" : "no daemon could be reached";
      return new UserError("UNREACHABLE", `${why} within ${timeoutMs} ms, so this one was not sent`);
    }
    if (operation.kind === "get") return new UserError("TIMEOUT", `no answer within ${timeoutMs} ms`);
    const why = refusal === undefined ? "" : `; the last answer was ${refusal.code}: ${refusal.message}`;
    return new UserError("OUTCOME_UNKNOWN", `no answer within ${timeoutMs} ms${why}`);
  }

  #end(error: UserError): void {
    if (this.#over !== undefined) return;
    this.#over = error;
    clearTimeout(this.#deadlineTimer);
    clearTimeout(this.#resendTimer);
    this.#line.close();
    const rest = [...this.#pending.values()];
    this.#pending.clear();
    for (const { reject } of rest) reject(error);
  }
}
