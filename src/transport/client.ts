/**
 * Client of a daemon, used by commands and by daemons. Each unary call returns a promise and has a deadline; all errors
 * are a `UserError`.
 */

import type { Duplex } from "node:stream";
import {
  type Client,
  type ClientUnaryCall,
  Metadata,
  type ServiceError,
  connectivityState,
  status,
} from "@grpc/grpc-js";
import type { Phrase } from "../base/phrase.ts";
import { UserError } from "../base/errors.ts";
import { commandLineOnly, either, flag, sentences, withFlags } from "../base/flagged-text.ts";
import { isOwnAddress } from "../base/loopback-address.ts";
import { hungDaemonMs, machineSilenceMs, nextAddressAfterMs } from "../base/time-limits.ts";
import type { NodeId } from "../core/raft/message.ts";
import { type Caller, clientField, secretField, sourceField, writeCaller } from "./access/caller.ts";
import { parseAddress } from "./address.ts";
import { daemonSilenceMs, openChannel } from "./channel.ts";
import { ChunkSender } from "./chunk-stream.ts";
import type { Dial } from "./http2/dialled-stream.ts";
import type { Refusal } from "./http2/message-stream.ts";
import { type Attempt, ChannelRace, type OpenChannel, type Target } from "./channel-race.ts";
import { insecure } from "./access/credentials.ts";
import { requestSection } from "./volume-sections.ts";
import { openVolumeStream } from "./volume-stream.ts";
import {
  type DiskChunk,
  type HeldDiskRequest,
  type VmCarryRequest,
  type VmDiskPiece,
  clusterMethods,
  imageMethods,
  kvMethods,
  serviceMethods,
  taskMethods,
  vmMethods,
  workerMethods,
} from "./messages.generated.ts";
import { fromStatus } from "./status.ts";
import type { AnyMethod, Init, Method } from "./wire.ts";
import type { Security } from "./access/security.ts";
import { phrase, textOf } from "../core/state-machine/texts/wording.ts";

export interface ClientOptions {
  /** Time limit for a call, including the time to connect. */
  readonly timeoutMs: number;
  readonly security?: Security;
  /** The node that must answer, if the connection is encrypted. Default: any node of the cluster. */
  readonly node?: NodeId;
  /** Path of the Unix socket of the daemon. If it refuses, the client connects to the address. */
  readonly socket?: string | undefined;
  /** Addresses of other nodes that can answer as well. They are tried in this order. */
  readonly others?: readonly string[];
  /** Time without data after which the connection is closed. */
  readonly silenceMs?: number | undefined;
  /** Time for the other machine to accept the connection. Default: that of the call. */
  readonly acceptMs?: number;
  /** The client for whom a node makes the calls. */
  readonly client?: Caller | undefined;
  /** For the web process: it uses only `socket`. `secret`: that of the login for which it makes the calls. */
  readonly web?: {
    readonly secret: string | null;
    /** Returns the address of the request that causes the present call. */
    readonly source?: () => string | undefined;
  };
}

export interface CallOptions {
  readonly timeoutMs?: number;
  /**
   * Allows a failover to one of the `others`: if the connection breaks, or the daemon is silent and another one
   * answers, the call fails at once and later calls go to the other daemon. A connection fails over only once, so that
   * a slow network does not use up the time of a command.
   */
  readonly mayMove?: boolean;
}

export interface StreamOptions {
  /** Time limit of the whole stream. Default: none. */
  readonly timeoutMs?: number;
  /** Cancels the stream at once, also while no message comes. */
  readonly signal?: AbortSignal;
}

/** The unary methods of a service. */
export type Calls<Methods> = {
  readonly [
    Name in keyof Methods as Methods[Name] extends Method<infer _Request, infer _Response, false, false> ? Name : never
  ]: Methods[Name] extends Method<infer Request, infer Response, false, false>
    ? (request: Init<Request>, options?: CallOptions) => Promise<Response>
    : never;
};

/** The methods of a service that return a stream. A stream is cancelled when the caller stops iterating. */
export type Streams<Methods> = {
  readonly [
    Name in keyof Methods as Methods[Name] extends Method<infer _Request, infer _Response, false, true> ? Name : never
  ]: Methods[Name] extends Method<infer Request, infer Response, false, true>
    ? (request: Init<Request>, options?: StreamOptions) => AsyncIterable<Response>
    : never;
};

export interface Connection {
  readonly address: string;
  readonly cluster: Calls<typeof clusterMethods> & Streams<typeof clusterMethods>;
  readonly kv: Calls<typeof kvMethods> & Streams<typeof kvMethods>;
  readonly vm: Calls<typeof vmMethods> & Streams<typeof vmMethods>;
  readonly service: Calls<typeof serviceMethods> & Streams<typeof serviceMethods>;
  readonly task: Calls<typeof taskMethods> & Streams<typeof taskMethods>;
  readonly worker: Calls<typeof workerMethods>;
  readonly image: Calls<typeof imageMethods> & Streams<typeof imageMethods>;
  /** Connects to another daemon of the cluster with the same options. Calls to a machine that is off fail early. */
  connectTo(address: string, timeoutMs: number): Connection;
  /** Like `vm.readHeldDisk`, but faster for many chunks: it uses a connection of its own. See `requestSection`. */
  readSection(request: Init<HeldDiskRequest>, options?: StreamOptions): AsyncIterable<VmDiskPiece>;
  /** Like `vm.writeDisk`, but faster for many chunks: it uses one stream for all. See `chunk-stream.ts`. */
  sendChunk(chunk: Init<DiskChunk>, options?: CallOptions): Promise<void>;
  /** Opens the connection over which the disk of a VM comes in a live migration. It does not end with `close`. */
  openDisk(move: Init<VmCarryRequest>): Duplex;
  close(): void;
}

/**
 * Methods that change nothing, or that can be repeated safely, besides those that a viewer may call. If the response is
 * lost, the outcome is not in doubt.
 */
const reads: ReadonlySet<AnyMethod> = new Set<AnyMethod>([
  clusterMethods.identify,
  clusterMethods.history,
  clusterMethods.readHistory,
  clusterMethods.copyHistory,
  clusterMethods.backup,
  clusterMethods.trace,
  clusterMethods.listHeldFiles,
  clusterMethods.readHeldFile,
  clusterMethods.keepTraces,
  clusterMethods.awaitTraceEnd,
  clusterMethods.readCheckpoint,
  clusterMethods.readScheduleKey,
  clusterMethods.getValidation,
  clusterMethods.probeNode,
  kvMethods.get,
  kvMethods.list,
  kvMethods.watch,
  vmMethods.listLocalSnapshots,
  vmMethods.readLocalSnapshot,
  vmMethods.feed, // a repeated part is ignored
  vmMethods.holdDisk,
  vmMethods.readHeldDisk,
  vmMethods.receiveDisk,
  vmMethods.writeDisk, // a repeated chunk is written again
  imageMethods.upload, // a repeated part is ignored
  imageMethods.fetch,
]);

/** Pause between liveness probes of the daemon, during a call that may fail over. */
const probePauseMs = 1_000;

const adviceAboutDaemon = sentences(
  either(
    "Start it with `systemctl start blixard` or `blixard node start`",
    withFlags`name another with ${flag("addr")}`,
  ),
  commandLineOnly("If you have no cluster yet, run `blixard init`."),
);
const adviceAboutMachine = either(
  "Check the network, and that the daemon runs on that machine",
  withFlags`name another with ${flag("addr")}`,
);

/** Starting a daemon or a cluster here does not help if that of another machine is out of reach. */
export function adviceAbout(address: string) {
  const host = /^\[?([^/]*?)\]?:\d+$/.exec(address)?.[1] ?? "localhost";
  return host === "localhost" || isOwnAddress(host) ? adviceAboutDaemon : adviceAboutMachine;
}

const adviceIfSilent = sentences(
  "Its machine may be busy, off or behind a firewall.",
  either("Try again", withFlags`name another with ${flag("addr")}`),
);
const adviceIfBusy = sentences(
  "The daemon is busy or hangs.",
  either(withFlags`Give more time with ${flag("timeout")}`, withFlags`name another with ${flag("addr")}`),
);
const adviceAboutNode =
  "The request needs this node. See `blixard cluster health`; start its daemon, or wait until its VMs have failed over.";

/** The time was over before a daemon answered or refused the connection. The request was not sent. */
export class NoAnswer extends UserError {
  constructor({ target, isAccepted }: Attempt, next: string | Phrase = isAccepted ? adviceIfBusy : adviceIfSilent) {
    const said = phrase("daemon-silent", target.address, isAccepted ? "accepted" : "none");
    super("UNREACHABLE", textOf(said), { next: sentences("The request was not sent.", next) }, said);
  }
}

/**
 * Creates a client for the daemon at `address`. It connects when it is first used. Throws `UserError` if the address is
 * malformed.
 */
export function connectClient(address: string, options: ClientOptions): Connection {
  const line = new Line(address, options);
  const { node, socket: _socket, others: _others, ...same } = options;
  const vm = callsOf(vmMethods, line);
  const fromWorker = <Request>(method: Method<Request, VmDiskPiece, false, true>, request: Init<Request>) => {
    const { security = insecure } = options;
    const dial = { address: parseAddress(address), security, node, silenceMs: daemonSilenceMs };
    const errorOf = (reason: Refusal): Error =>
      fromStatus(reason) ?? new UserError("UNREACHABLE", `the connection to ${address} broke: ${reason.details}`);
    return requestSection(dial, method, request, errorOf);
  };
  return {
    address,
    cluster: callsOf(clusterMethods, line),
    kv: callsOf(kvMethods, line),
    vm: {
      ...vm,
      readDisk: (request) => fromWorker(vmMethods.readDisk, request),
      readHeldDisk: (request, limits) =>
        node === undefined ? vm.readHeldDisk(request, limits) : fromWorker(vmMethods.readHeldDisk, request),
    },
    service: callsOf(serviceMethods, line),
    task: callsOf(taskMethods, line),
    worker: callsOf(workerMethods, line),
    image: callsOf(imageMethods, line),
    connectTo(other, timeoutMs) {
      if (options.web !== undefined) throw new UserError("UNREACHABLE", "the web console reaches only its own daemon");
      return connectClient(other, { ...same, timeoutMs, acceptMs: machineSilenceMs });
    },
    readSection: (request, limits) => line.readSection(request, limits),
    sendChunk: (chunk, limits) => line.sendChunk(chunk, limits),
    openDisk: (move) => openVolumeStream(address, options, move),
    close: () => line.close(),
  };
}

type AnyUnary = Method<unknown, unknown, false, false>;

type AnyStream = Method<unknown, unknown, false, true>;

function callsOf<Methods extends object>(methods: Methods, line: Line): Calls<Methods> & Streams<Methods> {
  const calls: Record<string, unknown> = {};
  for (const [name, method] of Object.entries(methods) as [string, AnyMethod][]) {
    if (method.requestStream) continue;
    calls[name] = method.responseStream
      ? (request: Init<unknown>, options?: StreamOptions) =>
          line.stream(method as unknown as AnyStream, request, options)
      : (request: Init<unknown>, options?: CallOptions) => line.call(method as unknown as AnyUnary, request, options);
  }
  return calls as Calls<Methods> & Streams<Methods>;
}

/** One channel, and the translation of its errors. */
class Line {
  readonly #timeoutMs: number;
  readonly #acceptMs: number | undefined;
  readonly #metadata = new Metadata();
  readonly #source: (() => string | undefined) | undefined;
  readonly #needsOneNode: boolean;
  #race: ChannelRace;
  /** Whether a failover to another daemon is possible. False without `others`, after a failover, and after `close`. */
  #mayMove: boolean;
  /** The calls that a failover to another daemon ends. */
  readonly #movable = new Set<ClientUnaryCall>();
  /** Stops the liveness probes. Set while `#movable` has calls. */
  #stopWatching: (() => void) | undefined;
  /** Why the server was not accepted at the last attempt to connect. grpc-js passes on only the text of an error. */
  #refusal: UserError | undefined;
  readonly #address: string;
  readonly #options: ClientOptions;
  #chunks: ChunkSender | undefined;
  #isClosed = false;

  constructor(address: string, options: ClientOptions) {
    const { timeoutMs, acceptMs, security = insecure, node, client, web } = options;
    if (client !== undefined) this.#metadata.set(clientField, writeCaller(client));
    if (web?.secret != null) this.#metadata.set(secretField, web.secret);
    this.#address = address;
    this.#options = options;
    this.#source = web?.source;
    this.#timeoutMs = timeoutMs;
    this.#acceptMs = acceptMs;
    this.#needsOneNode = node !== undefined;
    const targets = targetsOf(address, options, this.#notingRefusals(security));
    this.#mayMove = targets.length > 1;
    this.#race = new ChannelRace(targets);
  }

  async call<Request, Response>(
    method: Method<Request, Response, false, false>,
    request: Init<Request>,
    { timeoutMs = this.#timeoutMs, mayMove = false }: CallOptions = {},
  ): Promise<Response> {
    const deadline = Date.now() + timeoutMs;
    const attempt = this.#race.winner ?? (await this.#connect(timeoutMs));
    const { path, requestSerialize, responseDeserialize } = method;
    const race = this.#race;
    const wasConnected = attempt === race.winner;
    const isMovable = mayMove && wasConnected && this.#mayMove;
    return new Promise((resolve, reject) => {
      const done = (error: ServiceError | null, response?: Response): void => {
        if (this.#movable.delete(call) && this.#movable.size === 0) this.#endWatch();
        if (error === null) return resolve(response as Response);
        const isLost = isMovable && isConnectionLost(error);
        if (isLost && this.#mayMove) this.#moveTo(race.rematch());
        const { address } = attempt.target;
        if (isLost && race !== this.#race) reject(connectionLost(address, method));
        else reject(this.#explain(error, method, { address, wasConnected, timeoutMs }));
      };
      const call = attempt.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#headers(),
        { deadline },
        done,
      );
      if (!isMovable) return;
      this.#movable.add(call);
      this.#stopWatching ??= watchSilence(attempt.client, () => this.#tryOthers());
    });
  }

  async *stream<Request, Response>(
    method: Method<Request, Response, false, true>,
    request: Init<Request>,
    { timeoutMs = Infinity, signal }: StreamOptions = {},
  ): AsyncGenerator<Response> {
    const deadline = Date.now() + timeoutMs;
    const connectMs = timeoutMs === Infinity ? Math.max(this.#timeoutMs, hungDaemonMs) : timeoutMs;
    const attempt = this.#race.winner ?? (await this.#connect(connectMs, signal));
    signal?.throwIfAborted();
    const sending = { address: attempt.target.address, wasConnected: attempt === this.#race.winner, timeoutMs };
    const { path, requestSerialize, responseDeserialize } = method;
    const call = attempt.client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      this.#headers(),
      { deadline },
    );
    // Prevents an unhandled `error` event. The loop below throws the error when it reads the next message.
    call.on("error", () => undefined);
    const cancel = (): void => call.cancel();
    signal?.addEventListener("abort", cancel);
    try {
      for await (const chunk of call) yield chunk as Response;
    } catch (error) {
      throw isServiceError(error) ? this.#explain(error, method, sending) : error;
    } finally {
      signal?.removeEventListener("abort", cancel);
      cancel();
    }
  }

  readSection(request: Init<HeldDiskRequest>, limits: StreamOptions = {}): AsyncIterable<VmDiskPiece> {
    const method = vmMethods.readHeldDisk;
    const { winner } = this.#race;
    if (winner === undefined || this.#isClosed) return this.stream(method, request, limits);
    const sending = { address: winner.target.address, wasConnected: true, timeoutMs: limits.timeoutMs ?? Infinity };
    const errorOf = (reason: Refusal): Error => this.#explain(reason, method, sending);
    return requestSection(this.#dialOf(winner), method, request, errorOf, limits);
  }

  /** If a stream has ended without confirming a chunk, no other one is tried. */
  async sendChunk(chunk: Init<DiskChunk>, { timeoutMs = this.#timeoutMs }: CallOptions = {}): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    const { winner } = this.#race;
    if (winner !== undefined && !this.#isClosed) {
      if (this.#chunks === undefined || (this.#chunks.isOver && this.#chunks.hasConfirmed))
        this.#chunks = new ChunkSender(this.#dialOf(winner));
      const outcome = this.#chunks.isOver ? "unconfirmed" : await this.#chunks.send(chunk, timeoutMs);
      if (outcome === "confirmed") return;
      if (outcome === "late") throw timedOut(winner.target.address, timeoutMs, true);
    }
    await this.call(vmMethods.writeDisk, chunk, { timeoutMs: Math.max(1, Math.ceil(endMs - performance.now())) });
  }

  close(): void {
    this.#isClosed = true;
    this.#mayMove = false;
    this.#endWatch();
    this.#race.close();
    this.#chunks?.close();
  }

  /** Describes another connection by the same route. */
  #dialOf({ target, usesFirstRoute }: Attempt): Omit<Dial, "path"> {
    const { security = insecure, node, silenceMs = hungDaemonMs } = this.#options;
    const socket = target.address === this.#address && usesFirstRoute ? this.#options.socket : undefined;
    return { address: parseAddress(target.address), security, node, socket, silenceMs, metadata: this.#headers() };
  }

  #headers(): Metadata {
    const headers = this.#metadata.clone();
    const source = this.#source?.();
    if (source) headers.set(sourceField, source);
    return headers;
  }

  /** Also resolves if the connection was refused; the call then fails with that reason. */
  async #connect(timeoutMs: number, signal?: AbortSignal): Promise<Attempt> {
    const { kind, attempt } = await this.#race.wait({ timeoutMs, acceptMs: this.#acceptMs, signal });
    if (kind === "silent") throw new NoAnswer(attempt, this.#needsOneNode ? adviceAboutNode : undefined);
    if (kind === "closed") throw this.#unreachable(attempt.target.address, "the client was closed before it connected");
    return attempt;
  }

  #notingRefusals(security: Security): Security {
    const { checkServer } = security;
    if (checkServer === undefined) return security;
    return {
      ...security,
      checkServer: (socket) =>
        checkServer(socket).catch((error: unknown) => {
          this.#refusal = error instanceof UserError ? error : undefined;
          throw error;
        }),
    };
  }

  /** Tries the other daemons, and fails over only when one answers. Returns a function that cancels the attempt. */
  #tryOthers(): () => void {
    const race = this.#race.rematch();
    void race.wait({ timeoutMs: Infinity }).then(({ kind }) => kind === "connected" && this.#moveTo(race));
    return () => {
      if (race !== this.#race) race.close();
    };
  }

  #moveTo(race: ChannelRace): void {
    if (!this.#mayMove) return;
    this.#mayMove = false;
    this.#race.close();
    this.#race = race;
    this.#endWatch();
    for (const call of this.#movable) call.cancel();
  }

  #endWatch(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  #explain(error: Refusal, method: AnyMethod, { address, wasConnected, timeoutMs }: Sending): UserError {
    const decoded = fromStatus(error);
    if (decoded !== undefined) return decoded;
    if (!wasConnected) return this.#refusal ?? this.#unreachable(address, reasonOf(error.details));
    const isRead = isRepeatable(method);
    switch (error.code) {
      case status.DEADLINE_EXCEEDED:
        return timedOut(address, timeoutMs, isRead);
      case status.RESOURCE_EXHAUSTED: {
        const next = isRead
          ? "Request less data at once, or upgrade the daemon if its version is older."
          : "Send less data at once.";
        return new UserError("MESSAGE_TOO_LARGE", `the request or its answer is too large: ${error.details}`, { next });
      }
      case status.UNIMPLEMENTED: {
        const next = "Update the older of the two.";
        return new UserError(
          "NOT_IMPLEMENTED",
          `the daemon at ${address} has a version that does not support this request`,
          { next },
        );
      }
      default: {
        // Errors of the daemon were handled above. So this status comes from gRPC and means that the connection broke
        // (UNAVAILABLE, CANCELLED, INTERNAL).
        const reason = `the connection broke before the answer came (${error.details})`;
        return isRead ? this.#unreachable(address, reason) : unknownOutcome(address, reason);
      }
    }
  }

  #unreachable(address: string, reason: string): UserError {
    const next = this.#needsOneNode ? adviceAboutNode : adviceAbout(address);
    return new UserError("UNREACHABLE", `no daemon can be reached at ${address}: ${reason}`, { next });
  }
}

/** How a call was sent. */
interface Sending {
  readonly address: string;
  readonly wasConnected: boolean;
  readonly timeoutMs: number;
}

function targetsOf(address: string, options: ClientOptions, security: Security): readonly Target[] {
  const { node, socket, others = [], silenceMs, web } = options;
  const bySocket: OpenChannel = (onAccepted) => openChannel(address, insecure, { silenceMs, socket, onAccepted });
  const localRoutes = socket === undefined ? [] : [bySocket];
  if (web !== undefined) return [{ address, routes: localRoutes }];
  return [...new Set([address, ...others])].map((to) => {
    const byPort: OpenChannel = (onAccepted) => openChannel(to, security, { silenceMs, node, onAccepted });
    return { address: to, routes: to === address ? [...localRoutes, byPort] : [byPort] };
  });
}

function timedOut(address: string, timeoutMs: number, isRead: boolean): UserError {
  const message = `the daemon at ${address} did not answer within ${Math.ceil(timeoutMs)} ms`;
  if (isRead)
    return new UserError("TIMEOUT", message, {
      next: either("Try again", withFlags`give more time with ${flag("timeout")}`),
    });
  const next = "Check whether the change was made before you repeat it.";
  return new UserError("TIMEOUT", `${message}: outcome unknown`, { next });
}

export function isRepeatable(method: AnyMethod): boolean {
  return method.may.includes("viewer") || reads.has(method);
}

function unknownOutcome(address: string, reason: string): UserError {
  const next = "Check whether the change was made before you repeat it.";
  return new UserError("OUTCOME_UNKNOWN", `outcome unknown: ${reason} (daemon at ${address})`, { next });
}

function isConnectionLost(error: ServiceError): boolean {
  return (
    fromStatus(error) === undefined && [status.UNAVAILABLE, status.CANCELLED, status.INTERNAL].includes(error.code)
  );
}

/** Returns an error after which the call is repeated. */
function connectionLost(address: string, method: AnyMethod): UserError {
  if (!isRepeatable(method)) return unknownOutcome(address, "the connection was lost before the answer came");
  return new UserError("TIMEOUT", `the daemon at ${address} has stopped answering`, { next: adviceIfSilent });
}

/**
 * Probes the daemon repeatedly with `Identify`. Calls `onSilence` if a response is late, and the callback that
 * `onSilence` returns if the response still arrives. Returns a function that stops the probes. The channel's keepalive
 * is unsuitable, because it would also end calls that cannot be retried.
 */
function watchSilence(client: Client, onSilence: () => () => void): () => void {
  const { path, requestSerialize, responseDeserialize } = clusterMethods.identify;
  let probe: ClientUnaryCall | undefined;
  let lateTimer: NodeJS.Timeout | undefined;
  let onSilenceEnd: (() => void) | undefined;
  let isWatching = true;
  const answered = (): void => {
    clearTimeout(lateTimer);
    onSilenceEnd?.();
    onSilenceEnd = undefined;
    if (isWatching) probeTimer.refresh();
  };
  const probeTimer = setTimeout(() => {
    if (client.getChannel().getConnectivityState(false) === connectivityState.SHUTDOWN) return;
    probe = client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, answered);
    lateTimer = setTimeout(() => (onSilenceEnd = onSilence()), nextAddressAfterMs);
  }, probePauseMs);
  return () => {
    isWatching = false;
    clearTimeout(probeTimer);
    answered();
    probe?.cancel();
  };
}

function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && "code" in error && "details" in error;
}

/** Translates an error text of grpc-js for users. */
function reasonOf(details: string): string {
  if (details.includes("ECONNREFUSED")) return "the connection was refused";
  if (details.includes("ENOTFOUND") || details.includes("Name resolution failed")) return "its host name is unknown";
  return /Last error: (?:Error: )?(.*?)\. Resolution note:/.exec(details)?.[1] ?? details;
}
