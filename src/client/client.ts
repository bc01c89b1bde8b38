/// <reference types="node" preserve="true" />
/** What the package exports: `import { connect } from "blixard"`. See docs/how-to/typescript.md. */

import { UserError } from "../base/errors.ts";
import { ignore } from "../base/os/expected-errors.ts";
import {
  type AnyCall,
  type ServiceName,
  callWithRetries,
  functionOf,
  withDefaults,
  callsByService,
  requestFields,
} from "./session/any-call.ts";
import type { Connection } from "../transport/client.ts";
import { type Session, type SessionOptions as AllSessionOptions, openSession } from "../transport/session.ts";
import { type Destination, type DestinationOptions, connectRoundRobin, findDestination } from "./destination.ts";
import { NodeConnections, roamingConnection } from "./node-connections.ts";
import { DaemonSession } from "./session/daemon-session.ts";
import { namesOfFields, withOwnAdvice } from "./session/own-advice.ts";
import type { VmView } from "../transport/messages.generated.ts";
import {
  cloneFields,
  cloneOperation,
  type CloneRequest,
  type CloneResult,
  type OpenSession,
  type OperationOptions,
  waitOperation,
  type WaitRequest,
} from "./vm-operations.ts";

export { type ErrorCode, UserError as BlixardError } from "../base/errors.ts";
export type * as Messages from "../transport/messages.generated.ts";
export type { Session, SwapCondition } from "../transport/session.ts";
export type { CloneRequest, CloneResult, OperationOptions, WaitRequest };

export interface ConnectOptions extends DestinationOptions {
  /** The time limit of each call, including its retries. Default: 10 s. */
  readonly timeoutMs?: number | undefined;
}

export interface CallOptions {
  /** The time limit of the call, including its retries. Default: that of `connect`. */
  readonly timeoutMs?: number | undefined;
  /** Another call with this id gets the first answer, and changes nothing. Default: a random id. */
  readonly requestId?: string | undefined;
}

export interface StreamOptions {
  /** The time limit of the whole stream. Default: none. */
  readonly timeoutMs?: number;
  /** Ends the stream. The loop that reads it throws the reason of the signal. */
  readonly signal?: AbortSignal;
}

export type SessionOptions = Omit<AllSessionOptions, "security">;

/** The calls of a service. Fields that a request omits are zero; the client adds the request id. */
type Service<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (request: infer Request, options?: never) => infer Result
    ? (
        request?: Omit<Request, "request">,
        options?: Result extends Promise<unknown> ? CallOptions : StreamOptions,
      ) => Result
    : never;
};

type Services = { readonly [Name in ServiceName]: Service<Connection[Name]> };

interface VmOperations {
  /**
   * Resolves to the VM when it is in a state, and to null for `gone`. Throws `DRIVER_FAILED` if the VM has ended
   * instead. The default time limit is 5 minutes for `running`, and otherwise 1 minute.
   */
  wait(request: WaitRequest, options?: OperationOptions): Promise<VmView | null>;
  /** Creates a VM with the settings of another one and a copy of its disks. It has no time limit by default. */
  clone(request: CloneRequest, options?: OperationOptions): Promise<CloneResult>;
}

export interface Client extends Services {
  readonly vm: Services["vm"] & VmOperations;
  /** Opens a stream for many reads and writes of keys at once. It moves to another node by itself. */
  session(options?: SessionOptions): Session;
  /** Ends the streams and sessions of this client, and closes its connection when the calls under way have ended. */
  close(): void;
}

const defaultTimeoutMs = 10_000;
/** Time to update the context. */
const updateMs = 2_000;

/** Connects to a cluster. Throws `BlixardError` if no node answers, or if the cluster does not know the caller. */
export async function connect(options: ConnectOptions = {}): Promise<Client> {
  const timeoutMs = checkedTimeout(options.timeoutMs ?? defaultTimeoutMs);
  const destination = await findDestination(options);
  const nodes = new NodeConnections((attempt) => connectRoundRobin(destination, attempt, timeoutMs));
  try {
    await nodes.lend(({ cluster }) => cluster.nodeStatus({}));
  } catch (error) {
    nodes.close();
    rethrow(error);
  }
  // The context still works if it cannot be updated, for example on a read-only file system.
  await destination.context
    ?.update(() => nodes.lend(({ cluster }) => cluster.contacts({}, { timeoutMs: updateMs })))
    .catch(ignore("UserError", "denied", "EROFS"));
  return clientOf(destination, nodes, timeoutMs);
}

function checkedTimeout(timeoutMs: number): number {
  if (timeoutMs > 0 && timeoutMs < 2 ** 31) return timeoutMs;
  throw new UserError("INVALID_ARGUMENT", `timeoutMs is ${timeoutMs}`, { next: "Give 1 ms to 24 days." });
}

function clientOf({ addresses, security }: Destination, nodes: NodeConnections, timeoutMs: number): Client {
  /** The streams and sessions that are open. */
  const open = new Set<{ close(): void }>();
  const services = callsByService((call) => {
    if (call.method.responseStream)
      return (request: object = {}, options: StreamOptions = {}) => streamOf(nodes, open, call, request, options);
    return async (request: object = {}, { timeoutMs: limitMs = timeoutMs, requestId }: CallOptions = {}) => {
      if (requestId !== undefined && call.kind === "once") throw withoutRequestId(call);
      const options = { timeoutMs: checkedTimeout(limitMs), requestId };
      return callWithRetries(nodes.lend, call, withDefaults(call, request), options).catch((error: unknown) =>
        rethrow(error, requestFields(call.method)),
      );
    };
  }) as unknown as Services;
  const openDaemon: OpenSession = (options) => {
    if (options.timeoutMs !== null) checkedTimeout(options.timeoutMs);
    const connect = () => roamingConnection(nodes, () => {});
    return new DaemonSession({ ...options, address: addresses.join(", "), requestMs: timeoutMs, connect });
  };
  return {
    ...services,
    vm: {
      ...services.vm,
      wait: (request, options = {}) => waitOperation(openDaemon, request, options).catch(rethrow),
      clone: (request, options = {}) =>
        cloneOperation(openDaemon, request, options).catch((error: unknown) => rethrow(error, cloneFields)),
    },
    session(options = {}) {
      nodes.requireOpen();
      const session = openSession(addresses, { timeoutMs, ...options, security });
      const close = session.close.bind(session);
      open.add(session);
      return Object.assign(session, { close: () => void (open.delete(session) && close()) });
    },
    close() {
      nodes.close();
      for (const each of open) each.close();
    },
  };
}

const optionNames: Readonly<Record<string, string>> = {
  timeout: "`timeoutMs`",
  addr: "`address`",
  context: "`context`",
};

/** Throws the error with advice that names the options of the client and the `fields` of the request. */
function rethrow(error: unknown, fields: readonly string[] = []): never {
  if (!(error instanceof UserError)) throw error;
  const nameOf = (flag: string) => optionNames[flag] ?? namesOfFields(fields)(flag);
  throw withOwnAdvice(error, { nameOf, otherwise: "Change the request." });
}

function withoutRequestId({ service, name }: AnyCall): UserError {
  return new UserError("INVALID_ARGUMENT", `${service}.${name} has no request id, so it cannot be repeated safely`, {
    next: "Leave out requestId.",
  });
}

/** Reads a stream. It ends without an error when the client is closed. */
async function* streamOf(
  nodes: NodeConnections,
  open: Set<{ close(): void }>,
  call: AnyCall,
  request: object,
  { signal: given, ...limit }: StreamOptions,
): AsyncGenerator<unknown> {
  given?.throwIfAborted();
  const controller = new AbortController();
  const stream = { close: () => controller.abort() };
  const options = { ...limit, signal: controller.signal };
  open.add(stream);
  given?.addEventListener("abort", stream.close);
  try {
    yield* nodes.stream((connection) => functionOf<AsyncIterable<unknown>>(connection, call)(request, options));
  } catch (error) {
    given?.throwIfAborted();
    if (!controller.signal.aborted) rethrow(error, requestFields(call.method));
  } finally {
    open.delete(stream);
    given?.removeEventListener("abort", stream.close);
  }
}
