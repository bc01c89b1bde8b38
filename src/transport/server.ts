/** gRPC server of a daemon. Peers, commands, programs, health checks and reflection use the same port. */

import {
  logVerbosity,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptor,
  type ServerWritableStream,
  type ServiceDefinition,
  setLogVerbosity,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import { present } from "../base/assert.ts";
import { UserError } from "../base/errors.ts";
import { either, flag, withFlags } from "../base/flagged-text.ts";
import { formatAddress, parseAddress } from "./address.ts";
import { findGroup, prepareSocketPath } from "./admin-socket.ts";
import { type CallObserver, countNames, measured, methodName } from "./serving/call-observer.ts";
import { type Caller, callerField, readCaller, stranger } from "./access/caller.ts";
import { peerGoneS, serverOptions } from "./channel.ts";
import { serveChunks } from "./chunk-stream.ts";
import { type SectionParts, serveSection, type StreamParts } from "./volume-sections.ts";
import { acceptVolumeStream } from "./volume-stream.ts";
import type { OnFailure } from "./serving/failed-call.ts";
import { Health, healthMethods } from "./serving/health.ts";
import { type Limits, defaultLimits } from "./serving/limits.ts";
import type { StreamService } from "./http2/connection.ts";
import { Listener } from "./http2/listener.ts";
import type { HandshakeCounts } from "./tls/gate.ts";
import type { AnyCall, UnaryMethod } from "./http2/unary-call.ts";
import {
  clusterMethods,
  imageMethods,
  kvMethods,
  peerMethods,
  serviceMethods,
  taskMethods,
  vmMethods,
  workerMethods,
} from "./messages.generated.ts";
import { methodsByService } from "./methods-by-service.ts";
import { OpenCalls } from "./serving/open-calls.ts";
import type { PeerService } from "./peers/peer.ts";
import type { Page } from "./serving/pages.ts";
import { Permissions } from "./access/permissions.ts";
import { Reflection, reflectionMethods } from "./reflection.ts";
import { serveStream } from "./serving/served-stream.ts";
import { type SessionLimits, serveSession } from "./serving/served-session.ts";
import { type CallContext, type InParts, type ServiceHandlers, isInParts } from "./service.ts";
import { toStatus } from "./status.ts";
import type { IdentifySecret } from "./access/web-secrets.ts";
import type { AnyMethod, Init, Method } from "./wire.ts";
import { WireError } from "./wire-buffer.ts";
import type { Security } from "./access/security.ts";

/**
 * Keeps grpc-js from starting the handler of a cancelled call. Node.js reports the reset of a stream also as the end of
 * its request. So a handler would run for an incomplete or malformed request, and after a deadline it would never be
 * told to end. The end of a request therefore waits one turn, and is dropped if the call is cancelled by then.
 */
const dropCancelledCalls: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    start: (begin) => begin({ onReceiveHalfClose: (next) => void setImmediate(next) }),
  });

export interface ServerOptions {
  /** Name of this node, for error messages. */
  readonly node: string;
  readonly security: Security;
  readonly handlers: ServiceHandlers;
  readonly identifySecret?: IdentifySecret;
  /** Pages for clients of HTTP/1.1. */
  readonly pages?: readonly Page[];
  /** Measures unary calls. */
  readonly observer?: CallObserver;
  /** Called with errors of handlers that are not a `UserError`. They are bugs; the client gets a general message. */
  readonly report?: (method: string, error: unknown) => void;
  /** Improves the error of a unary call before the client gets it. */
  readonly reword?: (error: UserError) => UserError;
  /** Called with each call that lacks the rights, or whose handler has thrown a `UserError`. */
  readonly onFailure?: OnFailure;
  readonly sessionLimits?: SessionLimits;
  /** A client that reads nothing from a stream for this time is disconnected. Default: 10 s. */
  readonly readerTimeoutMs?: number;
  readonly limits?: Partial<Limits>;
}

export interface ServerStatistics {
  /** Open connections by the kind of the client. */
  readonly connections: ReadonlyMap<string, number>;
  /** Open streams by the name of the method. */
  readonly streams: ReadonlyMap<string, number>;
  readonly handshakes: HandshakeCounts;
}

export interface RunningServer {
  /** Starts listening; resolves to the address with the actual port. Port 0 means any free port. */
  bind(address: string): Promise<string>;
  /** Also listens at a data address, until the returned function is called. */
  bindData(address: string): Promise<() => void>;
  /** Also listens on the Unix socket for administrators. `address`: that of `bind`. Returns the path of the socket. */
  bindSocket(address: string): Promise<string>;
  /** Does the same for the web process, which runs as the user `uid`; undefined: as the user of the daemon. */
  bindConsoleSocket(address: string, uid: number | undefined): Promise<string>;
  /** Accepts calls of peers from now on. */
  servePeers(service: PeerService): void;
  /** Closes the connections of removed users and nodes, and of users whose role has changed. */
  closeRevoked(): void;
  /** Returns numbers for metrics. */
  statistics(): ServerStatistics;
  /** Sets the status that the health service reports. */
  setServing(serving: boolean): void;
  /** Ends streams at once and waits up to `graceMs` for other calls; then ends those with an error. */
  close(graceMs: number): Promise<void>;
}

const services: readonly Readonly<Record<string, AnyMethod>>[] = [peerMethods, ...Object.values(methodsByService)];

/** Upper limit of the deadline of a call, also for calls without one. */
const longestCallMs = 10 * 60 * 1000;
/** A stream without a deadline may last for hours. Each of its requests to the cluster has this limit. */
const streamRequestMs = 10_000;

type Report = (method: string, error: unknown) => void;

const asIs = (bytes: Buffer): Buffer => bytes;

/** Returns the name of a service, which is part of the path of its methods: `/blixard.v1.Kv/Get`. */
function serviceNameOf(methods: Readonly<Record<string, AnyMethod>>): string {
  return present(Object.values(methods)[0], "a service has methods").path.split("/")[1] ?? "";
}

/** Requests are passed on as bytes, so that the daemon can send a clear error if one is malformed. */
function definitionOf(methods: Readonly<Record<string, AnyMethod>>): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(methods).map(([name, method]) => [
      name,
      { ...method, requestDeserialize: asIs, responseSerialize: serializerOf(method) },
    ]),
  ) as unknown as ServiceDefinition;
}

/** Context of a call. The signal is created on demand: few handlers use it, and it costs a tenth of a call. */
class ServedCall implements CallContext {
  /** A field, not a getter: a handler that copies the context must not lose the user for whom it calls another node. */
  readonly caller: Caller;
  readonly deadlineMs: number;
  readonly #call: AnyCall;
  #controller: AbortController | undefined;

  /** `defaultMs` is the limit of a call without a deadline. */
  constructor(call: AnyCall, defaultMs = longestCallMs) {
    const deadline = call.getDeadline();
    const leftMs = (typeof deadline === "number" ? deadline : deadline.getTime()) - Date.now();
    this.deadlineMs = leftMs === Infinity ? defaultMs : Math.max(0, Math.min(leftMs, longestCallMs));
    this.caller = callerOf(call);
    this.#call = call;
  }

  get signal(): AbortSignal {
    if (this.#controller !== undefined) return this.#controller.signal;
    const controller = new AbortController();
    this.#controller = controller;
    if (this.#call.cancelled) controller.abort();
    else this.#call.on("cancelled", () => controller.abort());
    return controller.signal;
  }
}

function callerOf({ caller, metadata }: AnyCall): Caller {
  if (caller !== undefined) return caller;
  const [text] = metadata?.get(callerField) ?? [];
  return typeof text === "string" ? readCaller(text) : stranger;
}

function statusOf(error: unknown, method: string, report: Report): ReturnType<typeof toStatus> {
  if (error instanceof UserError) return toStatus(error);
  if (error instanceof WireError)
    return toStatus(new UserError("INVALID_ARGUMENT", `the request is malformed: ${error.message}`));
  report(method, error);
  const next = "The log of the daemon says more.";
  return toStatus(new UserError("FAILED", "the request failed inside the daemon: this is a bug of blixard", { next }));
}

/** Work that obeys the signal of its call ends with such an error. */
function isAbort(error: unknown): boolean {
  return error instanceof Error && error.name === "AbortError";
}

type Handle<Request, Response> = (
  request: Request,
  context: CallContext,
) => Promise<Init<Response>> | InParts<Response>;

interface Context {
  readonly report: Report;
  readonly reword: (error: UserError) => UserError;
  readonly onFailure: OnFailure;
  /** Unary calls may finish while the daemon stops; streams are ended at once. */
  readonly calls: OpenCalls;
  readonly streams: OpenCalls;
  readonly readerTimeoutMs: number;
  readonly observer: CallObserver;
  /** Unary methods by path. `Connection` serves them without grpc-js if the request allows it. */
  readonly methods: Map<string, UnaryMethod>;
  /** Bidirectional streams of peers and programs by path. Only `Connection` serves them. */
  readonly duplex: Map<string, StreamService>;
  /** Paths of the methods that grpc-js can serve. */
  readonly relayed: Set<string>;
}

function serveUnary<Request, Response>(
  method: Method<Request, Response, false, false>,
  handle: Handle<Request, Response>,
  { report, reword, onFailure, calls, observer }: Context,
): UnaryMethod["handle"] {
  const begin = measured(method.path, observer);
  return async (call, callback) => {
    let answered = false;
    const observeEnd = begin();
    const answer: typeof callback = (error, response) => {
      if (answered) return;
      // Throws if the response cannot be encoded; then the error is sent instead.
      callback(error, response);
      answered = true;
      forget();
      observeEnd(error);
    };
    const forget = calls.add((error) => answer(toStatus(error)));
    try {
      const result = handle(method.requestDeserialize(call.request), new ServedCall(call));
      answer(null, await (isInParts(result) ? joined(method, result) : result));
    } catch (thrown) {
      const error = call.cancelled && isAbort(thrown) ? new UserError("TIMEOUT", "the call was cancelled") : thrown;
      if (error instanceof UserError)
        onFailure({ path: method.path, caller: callerOf(call), request: call.request, error });
      answer(statusOf(error instanceof UserError ? reword(error) : error, method.path, report));
    }
  };
}

/** Encodes the parts of a response as one message. */
export async function joined<Response>(
  { responseSerialize }: Pick<Method<never, Response, false, false>, "responseSerialize">,
  parts: InParts<Response>,
): Promise<Buffer> {
  const encoded: Buffer[] = [];
  for await (const part of parts) encoded.push(responseSerialize(part));
  return Buffer.concat(encoded);
}

/** Responses in parts are bytes already. */
function serializerOf({ responseSerialize }: AnyMethod): (response: unknown) => Buffer {
  return (response) => (Buffer.isBuffer(response) ? response : responseSerialize(response as never));
}

/** Creates the implementations of all unary methods of a service. */
function unaryImplementations(
  methods: Readonly<Record<string, AnyMethod>>,
  handlers: object,
  context: Context,
): UntypedServiceImplementation {
  const implementations: UntypedServiceImplementation = {};
  for (const [name, method] of Object.entries(methods)) {
    if (method.requestStream || method.responseStream) continue;
    const handle = (handlers as Readonly<Record<string, Handle<unknown, unknown>>>)[name];
    // Call it as a method, because `handlers` may be an object with state.
    if (handle !== undefined) {
      const bound: Handle<unknown, unknown> = (request, context) => handle.call(handlers, request, context);
      const serve = serveUnary(method as unknown as Method<unknown, unknown, false, false>, bound, context);
      implementations[name] = serve;
      context.methods.set(method.path, { handle: serve, responseSerialize: serializerOf(method) });
    }
  }
  return implementations;
}

type HandleStream = (request: unknown, context: CallContext) => AsyncIterable<Init<unknown>>;
type StreamMethod = Method<unknown, unknown, false, true>;

/**
 * The readers of these streams write files, or are people with a pager. Backups fail by themselves if their target
 * hangs for 15 minutes.
 */
const slowStreams: ReadonlySet<AnyMethod> = new Set<AnyMethod>([
  clusterMethods.backup,
  clusterMethods.history,
  clusterMethods.readHistory,
  clusterMethods.exportAudit,
  imageMethods.fetch,
]);
const slowReaderTimeoutMs = 16 * 60_000;
const resumableStreams: ReadonlySet<AnyMethod> = new Set<AnyMethod>([clusterMethods.events, kvMethods.watch]);

/** Creates the implementations of all methods of a service that return a stream. */
function streamImplementations(
  methods: Readonly<Record<string, AnyMethod>>,
  handlers: object,
  { report, onFailure, streams, readerTimeoutMs }: Context,
): UntypedServiceImplementation {
  const implementations: UntypedServiceImplementation = {};
  for (const [name, method] of Object.entries(methods)) {
    if (method.requestStream || !method.responseStream) continue;
    const handle = (handlers as Readonly<Record<string, HandleStream>>)[name];
    if (handle === undefined) continue;
    const { requestDeserialize, path } = method as unknown as StreamMethod;
    const slowReader = {
      readerTimeoutMs: slowStreams.has(method) ? slowReaderTimeoutMs : readerTimeoutMs,
      advice: resumableStreams.has(method)
        ? withFlags`Continue with ${flag("since")} and the index of the last message.`
        : "Check the disk or the pipe to which the command writes, then try again.",
    };
    implementations[name] = (call: ServerWritableStream<Buffer, Init<unknown>>): void => {
      const open = async function* (): AsyncGenerator<Init<unknown>> {
        yield* handle.call(handlers, requestDeserialize(call.request), new ServedCall(call, streamRequestMs));
      };
      const fail = (error: unknown): void => {
        if (error instanceof UserError) onFailure({ path, caller: callerOf(call), request: call.request, error });
        call.emit("error", statusOf(error, path, report));
      };
      void serveStream(call, { messages: open(), ...slowReader, register: (end) => streams.add(end, path), fail });
    };
  }
  return implementations;
}

function addService(
  server: Server,
  methods: Readonly<Record<string, AnyMethod>>,
  handlers: object,
  context: Context,
): void {
  server.addService(definitionOf(methods), {
    ...unaryImplementations(methods, handlers, context),
    ...streamImplementations(methods, handlers, context),
  });
  for (const { path } of Object.values(methods)) context.relayed.add(path);
}

function addServices(server: Server, { handlers, sessionLimits }: ServerOptions, context: Context): void {
  const { cluster, image, kv, service, task, vm, worker } = handlers;
  addService(server, clusterMethods, cluster, context);
  addService(server, imageMethods, image, context);
  addService(server, workerMethods, worker, context);
  addService(server, kvMethods, kv, context);
  const { path } = kvMethods.session;
  const serve: StreamService["serve"] = (stream) => {
    const report = (error: unknown): void => context.report(path, error);
    try {
      serveSession(stream, {
        open: (end) => kv.session(end),
        limits: sessionLimits,
        report,
        register: (end) => context.streams.add(end, path),
      });
    } catch (error) {
      stream.abort(statusOf(error, path, context.report));
    }
  };
  context.duplex.set(path, { serve });
  const open: StreamService["serve"] = (stream) =>
    acceptVolumeStream(stream, (move, disk) => vm.mirrorDisk(move, disk));
  context.duplex.set(vmMethods.mirrorDisk.path, { serve: open });
  addSections(vmMethods.readDisk, (request, call) => vm.readDisk(request, call), context);
  addSections(vmMethods.readHeldDisk, (request, call) => vm.readHeldDisk(request, call), context);
  const chunkParts = streamPartsOf(vmMethods.writeChunks.path, context);
  const serveDisk: StreamService["serve"] = (stream) =>
    serveChunks(stream, async (chunk, call) => vm.writeDisk(chunk, call), chunkParts);
  context.duplex.set(vmMethods.writeChunks.path, { serve: serveDisk, hasChunks: true });
  // Users may read a console in a pager. The console is stored in a file, so a waiting reader costs nothing.
  const patient = { ...context, readerTimeoutMs: Infinity };
  addService(server, vmMethods, vm, patient);
  addService(server, serviceMethods, service, patient);
  addService(server, taskMethods, task, patient);
}

function addReflection(reflection: Reflection, context: Context): void {
  for (const { path } of reflectionMethods)
    context.duplex.set(path, { serve: (stream) => reflection.serve(stream, streamPartsOf(path, context)) });
}

function addSections<Request>(
  method: SectionParts<Request>["method"],
  read: SectionParts<Request>["read"],
  context: Context,
): void {
  const parts = { method, read, ...streamPartsOf(method.path, context) };
  context.duplex.set(method.path, { serve: (stream) => serveSection(stream, parts) });
}

function streamPartsOf(path: string, { streams, report }: Context): StreamParts {
  return { toRefusal: (error) => statusOf(error, path, report), register: (end) => streams.add(end, path) };
}

/** Creates the server. It listens after `bind` is called. */
export async function createServer(options: ServerOptions): Promise<RunningServer> {
  // grpc-js writes errors to stderr that the daemon reports itself, with an error code.
  setLogVerbosity(logVerbosity.NONE);
  const server = new Server({
    ...serverOptions,
    "grpc.max_concurrent_streams": 4096,
    interceptors: [dropCancelledCalls],
  });
  const { report = () => {}, readerTimeoutMs = 10_000, pages = [], observer = () => () => {} } = options;
  const context: Context = {
    report,
    reword: options.reword ?? ((error) => error),
    onFailure: options.onFailure ?? (() => {}),
    calls: new OpenCalls(),
    streams: new OpenCalls(),
    readerTimeoutMs,
    observer,
    methods: new Map(),
    duplex: new Map(),
    relayed: new Set(),
  };
  const health = new Health(services.map(serviceNameOf));
  const reflection = new Reflection();
  addServices(server, options, context);
  addService(server, healthMethods, health, context);
  addReflection(reflection, context);
  const methods = [...services, healthMethods].flatMap((service): readonly AnyMethod[] => Object.values(service));
  // The listener is responsible for TLS, so grpc-js always gets plain connections.
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const listener = new Listener(options.security, {
    permissions: new Permissions(options.node, [...methods, ...reflectionMethods, ...pages]),
    identifySecret: options.identifySecret,
    pages,
    methods: context.methods,
    streams: context.duplex,
    isRelayed: (path) => context.relayed.has(path),
    inject: (connection) => injector.injectConnection(connection),
    report: (error) => report("connection", error),
    onFailure: context.onFailure,
    limits: { ...defaultLimits, ...options.limits },
    unfinished: { bytes: 0 },
  });
  return {
    bind: (address) => bind(listener, address),
    bindData: (address) =>
      listener.listenAlso(parseAddress(address)).catch((error: Error) => {
        throw bindError(address, error.message);
      }),
    async bindSocket(address) {
      const path = prepareSocketPath(address);
      await listener.listenForAdministrators(path, findGroup());
      return path;
    },
    async bindConsoleSocket(address, uid) {
      const path = prepareSocketPath(address).replace(/sock$/, "web");
      await listener.listenForWeb(path, uid);
      return path;
    },
    servePeers(service) {
      const common = { silenceS: peerGoneS, isForPeers: true } as const;
      context.duplex.set(peerMethods.connect.path, { serve: service.connect, ...common });
      context.duplex.set(peerMethods.pullSnapshot.path, { serve: service.pullSnapshot, ...common });
    },
    closeRevoked: () => listener.closeRevoked(),
    statistics: () => ({
      connections: countNames(listener.callers, ({ kind }) => kind),
      streams: countNames(context.streams.paths, methodName),
      handshakes: listener.handshakes,
    }),
    setServing: (isServing) => health.setServing(isServing),
    close: (graceMs) => close(server, listener, context, graceMs).finally(() => reflection.close()),
  };
}

async function bind(listener: Listener, text: string): Promise<string> {
  const address = parseAddress(text, 0);
  try {
    return formatAddress({ ...address, port: await listener.listen(address) });
  } catch (error) {
    throw bindError(text, error instanceof Error ? error.message : String(error));
  }
}

function bindError(address: string, reason: string): UserError {
  if (reason.includes("EADDRINUSE")) {
    const next = either("Stop the other program", withFlags`give another port with ${flag("listen")}`);
    return new UserError("PORT_IN_USE", `cannot listen on ${address}: another program uses this port`, { next });
  }
  if (reason.includes("EACCES")) {
    const next = "Give a port above 1023.";
    return new UserError("INVALID_ARGUMENT", `cannot listen on ${address}: this user may not use this port`, { next });
  }
  const next = "Give an address of this machine, for example 127.0.0.1:7001.";
  return new UserError(
    "INVALID_ARGUMENT",
    `cannot listen on ${address}: it is not an address of this machine (${reason})`,
    { next },
  );
}

/** Time for clients to receive the error that ends their calls. */
const finalErrorMs = 200;

async function close(server: Server, listener: Listener, { calls, streams }: Context, graceMs: number): Promise<void> {
  let timer = setTimeout(() => {
    calls.end(new UserError("OUTCOME_UNKNOWN", "outcome unknown: the daemon stopped before it answered"));
    timer = setTimeout(() => {
      server.forceShutdown();
      listener.destroy();
    }, finalErrorMs);
  }, graceMs);
  const closed = new Promise<void>((resolve) => server.tryShutdown(() => resolve()));
  streams.end(new UserError("UNREACHABLE", "the daemon is stopping"));
  await Promise.all([closed, listener.close()]);
  clearTimeout(timer);
}
