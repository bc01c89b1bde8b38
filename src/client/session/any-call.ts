/** Makes any call of the proto with retries, for programs: the client of the package, and the HTTP API. */

import { randomUUID } from "node:crypto";
import { type CallOptions, type Connection, type StreamOptions, isRepeatable } from "../../transport/client.ts";
import type { KvBatchRequest } from "../../transport/messages.generated.ts";
import { methodsByService } from "../../transport/methods-by-service.ts";
import type { AnyMethod, Init } from "../../transport/wire.ts";
import { realClock } from "./clock.ts";
import { ReleaseCheck } from "./release-check.ts";
import { type RequestKind, withRetries } from "./retry.ts";

export type ServiceName = keyof typeof methodsByService;

/** A method by the names that a `Connection` has for it. */
export interface AnyCall {
  readonly service: ServiceName;
  readonly name: string;
  readonly method: AnyMethod;
  readonly kind: RequestKind;
}

/** Returns all calls that have one request. */
export function allCalls(): readonly AnyCall[] {
  return (Object.keys(methodsByService) as ServiceName[]).flatMap((service) =>
    Object.entries(methodsByService[service])
      .filter(([, method]) => !method.requestStream)
      .map(([name, method]) => ({ service, name, method, kind: kindOf(method) })),
  );
}

/** Returns an object like a `Connection`, with the result of `make` for each call. */
export function callsByService(make: (call: AnyCall) => unknown): Readonly<Record<string, object>> {
  const made: Record<string, Record<string, unknown>> = {};
  for (const call of allCalls()) (made[call.service] ??= {})[call.name] = make(call);
  return made;
}

/** Returns the names of the fields of a request. A decoded message has all of them. */
export function requestFields(method: AnyMethod): readonly string[] {
  return Object.keys(method.requestDeserialize(Buffer.alloc(0)) as object);
}

function kindOf(method: AnyMethod): RequestKind {
  if (isRepeatable(method)) return "read";
  return requestFields(method).includes("request") ? "write" : "once";
}

/** Lists of VMs omit their typed fields for former clients, unless the request asks for them. */
export function withDefaults({ name }: AnyCall, request: object): object {
  return name === "list" ? { typed: true, ...request } : request;
}

/** Returns the function of the connection for this call. */
export function functionOf<Result>(connection: Connection, { service, name }: AnyCall) {
  return connection[service][name as never] as (request: object, options: CallOptions & StreamOptions) => Result;
}

/** Lends a connection for one attempt. */
export type Lender = <T>(work: (connection: Connection) => Promise<T>) => Promise<T>;

export interface RequestOptions {
  /** The time limit of all attempts together. */
  readonly timeoutMs: number;
  /** The id of a change. Default: a random one. */
  readonly requestId?: string | undefined;
}

/** Makes a call that has one answer. All attempts of a change have the same request id, so it is applied once. */
export async function callWithRetries(
  lend: Lender,
  call: AnyCall,
  request: object,
  { timeoutMs, requestId = randomUUID() }: RequestOptions,
): Promise<unknown> {
  const { kind } = call;
  const endMs = realClock.now() + timeoutMs;
  const release = new ReleaseCheck();
  if (kind === "read") release.waive();
  const opened = kind === "write" ? await appliedIndex(lend, keysOf(call, request), timeoutMs / 2, release) : null;
  let attempts = 0;
  const attempt = (leftMs: number): Promise<unknown> => {
    const id = { client: requestId, sequence: 1, acknowledged: 1, opened: attempts++ === 0 ? null : opened };
    const sent = kind === "write" ? { ...request, request: id } : request;
    const options = { timeoutMs: Math.ceil(leftMs), mayMove: kind !== "once" };
    return lend((connection) =>
      release.before(connection, options, (rest) => functionOf<Promise<unknown>>(connection, call)(sent, rest)),
    );
  };
  const leftMs = Math.max(1, endMs - realClock.now());
  return withRetries(attempt, { kind, timeoutMs: leftMs, clock: realClock, wasReached: true });
}

/** Returns the keys that a request writes. Their shards have other indexes than `meta`. */
export function keysOf(
  { service }: AnyCall,
  request: Init<KvBatchRequest> & { readonly key?: string },
): readonly string[] {
  if (service !== "kv") return [];
  return request.operations?.map(({ operation }) => operation?.value.key ?? "") ?? [request.key ?? ""];
}

/**
 * Returns an applied index of the group that will decide a request about these keys, or 0 if the daemon does not
 * answer. With 0, a request whose session was deleted is refused, not applied again.
 */
export async function appliedIndex(
  lend: Lender,
  keys: readonly string[],
  timeoutMs: number,
  release: ReleaseCheck,
  mayMove = true,
): Promise<number> {
  try {
    const options = { timeoutMs: Math.ceil(timeoutMs), mayMove };
    const { groups, opened, program } = await lend(({ cluster }) => cluster.nodeStatus({ keys }, options));
    release.note(program);
    return opened ?? groups[0]?.appliedIndex ?? 0;
  } catch {
    // The call that follows reports why the daemon does not answer.
    return 0;
  }
}
