/**
 * The connection of a front end to a daemon. Each request has a time limit, and each write has one request id for all
 * of its attempts.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { connectCommand } from "../../transport/admin-socket.ts";
import { type CallOptions, type Connection, NoAnswer, type StreamOptions } from "../../transport/client.ts";
import type { RequestId } from "../../transport/messages.generated.ts";
import { appliedIndex } from "./any-call.ts";
import { type Clock, realClock } from "./clock.ts";
import { formatDuration } from "../values/duration.ts";
import { namesIn, type NodeNames } from "./node-names.ts";
import { type CheckResult, pollUntil } from "./poll.ts";
import { ReleaseCheck } from "./release-check.ts";
import { type RequestKind, withRetries } from "./retry.ts";
import { type Notify, WaitReport } from "./wait-report.ts";
import { noProgress, type ProgressReport } from "./progress.ts";

/** Default time limits of a request and of a wait for a state. */
export const defaultRequestMs = 10_000;
export const defaultWaitMs = 60_000;
/** The time limit of a request in a program for which no user waits. It covers an election on busy machines. */
export const unattendedRequestMs = 60_000;

/** How a front end words and shows what happens in its sessions. */
export interface FrontEnd {
  /** What a session serves, such as "the command". */
  readonly work: string;
  /** The name by which its users set the time limit; null if they cannot. */
  readonly limitName: string | null;
  /** Whether `notify` can replace its last line. */
  readonly hasTransientLines?: boolean;
  readonly newProgress?: () => ProgressReport;
}

const unattended: FrontEnd = { work: "the work", limitName: null };

export interface SessionOptions {
  readonly address: string;
  /** The time limit of the whole session; null: each request has its default limit. */
  readonly timeoutMs: number | null;
  /** The default limit of each request. */
  readonly requestMs?: number;
  /** The user has not given this limit, so it does not end a wait that makes progress. */
  readonly isDefaultLimit?: boolean;
  /** Shows the user the reason for a wait. */
  readonly notify: Notify;
  readonly frontEnd?: FrontEnd;
  readonly clock?: Clock;
  readonly connect?: typeof connectCommand;
}

export interface WriteOptions {
  /** An id from the user. Another run of the program with it repeats the same request. */
  readonly client?: string;
  /** How long the request may take in a session without a time limit. */
  readonly defaultMs?: number;
  /** The keys that the request writes. Their shards have other indexes than `meta`. */
  readonly keys?: readonly string[];
}

export interface LimitOptions {
  /** Advice for the case that the time is over. */
  readonly next?: string;
  /** Further time for a daemon that ends the stream by itself when the time is over. */
  readonly graceMs?: number;
}

/** A timer may fire this much too early. */
const timerErrorMs = 5;
const statusCommand = "`blixard cluster status`";
const namesMs = 2_000;

export class DaemonSession {
  readonly address: string;
  /** Shows the user a diagnostic line. */
  readonly notify: Notify;
  readonly #frontEnd: FrontEnd;
  readonly #connection: Connection;
  readonly #timeoutMs: number | null;
  readonly #defaultRequestMs: number;
  readonly #isDefaultLimit: boolean;
  readonly #clock: Clock;
  #startMs: number;
  /** The session may switch nodes only until one has answered. Later requests, as in an upload, may need that node. */
  #mayMove = true;
  #isClosed = false;
  readonly #release = new ReleaseCheck(() => this.#clock.now());

  constructor(options: SessionOptions) {
    const { address, timeoutMs, notify, clock = realClock, connect = connectCommand } = options;
    this.#isDefaultLimit = options.isDefaultLimit === true;
    this.#defaultRequestMs = options.requestMs ?? defaultRequestMs;
    this.address = address;
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
    this.#startMs = clock.now();
    this.notify = notify;
    this.#frontEnd = options.frontEnd ?? unattended;
    this.#connection = connect(address, { timeoutMs: timeoutMs ?? this.#defaultRequestMs });
  }

  /** For calls that need neither retries nor a request id from this class. */
  get connection(): Connection {
    return this.#connection;
  }

  /** For the commands of an upgrade, which must also change a daemon of an older release. */
  acceptingAnyRelease(): this {
    this.#release.waive();
    return this;
  }

  newProgress(): ProgressReport {
    return this.#frontEnd.newProgress?.() ?? noProgress;
  }

  /** Returns advice about the time limit, or `otherwise` for users who cannot set it. */
  limitAdvice(advice: (limitName: string) => string, otherwise = ""): string {
    const { limitName } = this.#frontEnd;
    return limitName === null ? otherwise : advice(limitName);
  }

  /** Sends a request that changes nothing, as often as needed. */
  async read<T>(
    ask: (daemon: Connection, options: CallOptions) => Promise<T>,
    defaultMs = this.#defaultRequestMs,
  ): Promise<T> {
    return this.#send("read", ask, this.#requestMs(defaultMs));
  }

  /**
   * Sends a change with the same request id in every attempt, so that it is applied once. Repeated attempts contain the
   * index that was applied before the first one. If the cluster has deleted the session since then, it refuses the
   * attempt instead of applying the change again.
   */
  async write<T>(
    ask: (daemon: Connection, request: RequestId, options: CallOptions) => Promise<T>,
    { client = randomUUID(), defaultMs = this.#defaultRequestMs, keys = [] }: WriteOptions = {},
  ): Promise<T> {
    const request: RequestId = { client, sequence: 1, acknowledged: 1, opened: null };
    const endMs = this.#clock.now() + this.#requestMs(defaultMs);
    const halfMs = (endMs - this.#clock.now()) / 2;
    const opened = await appliedIndex((work) => work(this.#connection), keys, halfMs, this.#release, this.#mayMove);
    let attempts = 0;
    return this.#send(
      "write",
      (daemon, options) => ask(daemon, attempts++ === 0 ? request : { ...request, opened }, options),
      endMs - this.#clock.now(),
    );
  }

  /** Sends a change without a request id. It is sent again only if the first attempt certainly had no effect. */
  async once<T>(
    ask: (daemon: Connection, options: CallOptions) => Promise<T>,
    defaultMs = this.#defaultRequestMs,
  ): Promise<T> {
    this.#mayMove = false;
    return this.#send("once", ask, this.#requestMs(defaultMs));
  }

  /** Polls until a state is reached. */
  wait<T>(
    check: (daemon: Connection, options: CallOptions) => Promise<CheckResult<T>>,
    goal: string,
    next = this.limitAdvice((name) => `Give more time with ${name}, or see ${statusCommand}.`, `See ${statusCommand}.`),
  ): Promise<T> {
    this.#mayMove = false;
    const report = this.#newReport();
    const options = {
      goal,
      next,
      timeoutMs: Math.max(1, this.#leftMs(defaultWaitMs)),
      clock: this.#clock,
      onState: (state: string) => report.show(state),
      isRenewed: this.#isDefaultLimit,
      isExtended: this.#isDefaultLimit || this.#timeoutMs === null,
    };
    const checkOnce = async (timeoutMs: number): Promise<CheckResult<T>> => {
      const seen = await check(this.#openConnection(), { timeoutMs: Math.min(timeoutMs, this.#defaultRequestMs) });
      // Later requests of the command need time, too.
      if (this.#isDefaultLimit && !seen.done && (seen.showsProgress || seen.extraMs)) this.#startMs = this.#clock.now();
      return seen;
    };
    return pollUntil(checkOnce, options).finally(() => report.end());
  }

  /** Reads a stream to its end, or until the time limit of the session is over, if it has one. */
  async *stream<T>(
    open: (daemon: Connection, options: StreamOptions) => AsyncIterable<T>,
    { next = this.#moreTime(), graceMs = 0 }: LimitOptions = {},
  ): AsyncIterable<T> {
    this.#mayMove = false;
    if (this.#timeoutMs === null) return yield* open(this.#connection, {});
    try {
      yield* open(this.#connection, { timeoutMs: Math.ceil(this.#requestMs(0) + graceMs) });
    } catch (error) {
      if (error instanceof NoAnswer) throw error;
      // Report any error at the deadline as a timeout, because one stream that times out may break another.
      if (!(error instanceof UserError) || this.#leftMs(0) + graceMs > timerErrorMs) throw error;
      throw new UserError("TIMEOUT", `${this.#tooLong()}, and was ended (daemon at ${this.address})`, { next });
    }
  }

  /** For long work on this machine: aborts with a `TIMEOUT` error when the time limit is over. */
  timeLimit(): AbortSignal {
    const controller = new AbortController();
    const late = new UserError("TIMEOUT", `${this.#tooLong()}, and was ended while it read its files`, {
      next: this.#moreTime(),
    });
    if (this.#timeoutMs !== null) setTimeout(() => controller.abort(late), this.#leftMs(0)).unref();
    return controller.signal;
  }

  /** Returns the names of the members; none if the daemon does not answer at once. */
  async nodeNames(): Promise<NodeNames> {
    const timeoutMs = Math.ceil(Math.min(namesMs, this.#leftMs(namesMs)));
    if (timeoutMs <= 0) return new Map();
    return this.#connection.cluster.nodeStatus({}, { timeoutMs }).then(namesIn, fallBack(new Map(), "UserError"));
  }

  /** Requests and waits that are still being repeated end with their next attempt. */
  close(): void {
    this.#isClosed = true;
    this.#connection.close();
  }

  #openConnection(): Connection {
    if (this.#isClosed) throw new UserError("WRONG_STATE", `the connection to the daemon at ${this.address} is closed`);
    return this.#connection;
  }

  /** Returns the remaining time: the rest of the time limit, which may be 0, or `defaultMs` without one. */
  #leftMs(defaultMs: number): number {
    return this.#timeoutMs === null ? defaultMs : this.#timeoutMs - (this.#clock.now() - this.#startMs);
  }

  /**
   * Does the same as `leftMs`, but throws if no time is left, because a request without time would have an unknown
   * outcome.
   */
  #requestMs(defaultMs: number): number {
    const leftMs = this.#leftMs(defaultMs);
    if (leftMs > 0) return leftMs;
    const message = `${this.#tooLong()}; its next request was not sent to the daemon at ${this.address}`;
    throw new UserError("TIMEOUT", message, { next: this.#moreTime() });
  }

  #tooLong(): string {
    const { work, limitName } = this.#frontEnd;
    return `${work} took longer than the ${formatDuration(this.#timeoutMs ?? 0)} of ${limitName ?? "its time limit"}`;
  }

  #moreTime(): string {
    return this.limitAdvice((name) => `Give more time with ${name}.`, "Try again.");
  }

  #newReport(): WaitReport {
    return new WaitReport(this.notify, this.#clock, this.#frontEnd.hasTransientLines === true);
  }

  async #send<T>(
    kind: RequestKind,
    ask: (daemon: Connection, options: CallOptions) => Promise<T>,
    timeoutMs: number,
  ): Promise<T> {
    const attempt = (leftMs: number): Promise<T> => {
      const connection = this.#openConnection();
      const options = { timeoutMs: Math.ceil(leftMs), mayMove: this.#mayMove };
      if (kind === "read") return ask(connection, options);
      return this.#release.before(connection, options, (rest) => ask(connection, rest));
    };
    const report = this.#newReport();
    const answer = await withRetries(attempt, {
      kind,
      timeoutMs: Math.max(1, timeoutMs),
      clock: this.#clock,
      onWait: (error: UserError) => report.show(`waiting: ${error.message}`),
    }).finally(() => report.end());
    this.#mayMove = false;
    return answer;
  }
}
