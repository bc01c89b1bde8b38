/** Handlers of the gRPC service `Kv`: unary calls and sessions. */

import { unreachable } from "../../assert.ts";
import { UserError } from "../../errors.ts";
import { draftPut } from "../../machine/draft-put.ts";
import { decodeEnvelope, encodeEnvelope } from "../../machine/envelope.ts";
import type { BatchCommand, BatchWritten, KvOperation } from "../../machine/model/commands.ts";
import { kvGet, kvList } from "../../machine/state/query.ts";
import type { KvRecord } from "../../machine/model/records.ts";
import type {
  KvBatchOperation,
  KvBatchRequest,
  KvBatchResponse,
  KvCompareAndSwapRequest,
  KvDeleteRequest,
  KvGetResponse,
  KvWriteResponse,
  RequestId,
  SessionRequest,
} from "../../transport/messages.generated.ts";
import type { PutInFrame } from "../../transport/put-frame.ts";
import type { CallContext, ServiceHandlers, SessionHandler, SessionStream } from "../../transport/service.ts";
import type { Init } from "../../transport/wire.ts";
import { clientIdOf } from "../requests/client-id.ts";
import type { Answered, Attempt } from "../../shell/attempts.ts";
import { maxMessageBytes } from "../host/concrete.ts";
import { envelopeOf, hashedEnvelope, readAs, requireCluster, timeoutOf } from "./service-parts.ts";
import type { ServiceParts } from "./service-parts.ts";
import { watchKeys } from "./watch-service.ts";
import { freshness, needsLeader } from "./views.ts";

const listLimit = 1_000;
/** Maximum size of a response without its keys. */
const freshnessBytes = 1_024;
/** Time limit for a request of a session, since the protocol has no deadline for single requests. */
const sessionTimeoutMs = 10_000;

export function kvService(parts: ServiceParts): ServiceHandlers["kv"] {
  const write = async (request: RequestId | null, operation: KvOperation, context: CallContext) => {
    requireCluster(parts);
    const { index, value } = await parts.requests.execute<{ version: number }>(
      envelopeOf(request, operation, context.caller),
      timeoutOf(context),
    );
    return { index, version: value.version };
  };
  return {
    put: ({ request, key, value }, context) => write(request, { kind: "kv-put", key, value }, context),
    putIfAbsent: ({ request, key, value }, context) =>
      write(request, { kind: "kv-put-if-absent", key, value }, context),
    compareAndSwap: (message, context) => write(message.request, swapOf(message), context),
    delete: (message, context) => write(message.request, deletionOf(message), context),
    async get({ key, read }, context) {
      const fresh = await readAs(parts, read, context);
      return { freshness: fresh, item: itemOf(kvGet(parts.replica.machine, key), key) };
    },
    async list({ prefix, limit, read, after }, context) {
      const fresh = await readAs(parts, read, context);
      const most = limit === 0 ? listLimit : Math.min(limit, listLimit);
      const { records, more } = kvList(
        parts.replica.machine,
        prefix,
        most,
        after === "" ? undefined : after,
        maxMessageBytes - freshnessBytes,
      );
      return { freshness: fresh, items: records, truncated: more };
    },
    batch: (request, context) => writeBatch(parts, request, context),
    watch: (request, context) => watchKeys(parts, request, context),
    session: (stream) => new ProgramSession(parts, stream),
  };
}

/**
 * Writes a batch. A refused batch is a response and not an error, because the client needs the result of each
 * operation.
 */
async function writeBatch(
  parts: ServiceParts,
  asked: KvBatchRequest,
  context: CallContext,
): Promise<Init<KvBatchResponse>> {
  requireCluster(parts);
  const command: BatchCommand = { kind: "kv-batch", operations: asked.operations.map(operationOf) };
  const reply = await parts.requests.submit(hashedEnvelope(parts, asked, command, context), timeoutOf(context));
  const { index } = reply;
  if (reply.ok) return { index, results: (reply.value as BatchWritten).items };
  const { self: node, group } = parts.replica.raft;
  const refusal = { code: reply.code, message: reply.message, node, group };
  return { index, results: reply.items ?? [], refusal };
}

function operationOf({ operation }: KvBatchOperation): KvOperation {
  if (operation === null) throw new UserError("INVALID_ARGUMENT", "an operation of the batch is empty");
  const { kind, value } = operation;
  switch (kind) {
    case "put":
      return { kind: "kv-put", key: value.key, value: value.value };
    case "putIfAbsent":
      return { kind: "kv-put-if-absent", key: value.key, value: value.value };
    case "compareAndSwap":
      return swapOf(value);
    case "delete":
      return deletionOf(value);
    default:
      return unreachable(kind);
  }
}

function deletionOf({ key, ifVersion }: KvDeleteRequest): KvOperation {
  return { kind: "kv-delete", key, ...(ifVersion === null ? {} : { ifVersion }) };
}

function swapOf({ key, value, ifVersion, ifValue }: KvCompareAndSwapRequest): KvOperation {
  const byVersion = ifVersion === null ? {} : { ifVersion };
  return { kind: "kv-cas", key, value, ...byVersion, ...(ifValue === null ? {} : { ifValue }) };
}

function itemOf(record: KvRecord | undefined, key: string): KvRecord {
  if (record !== undefined) return record;
  throw new UserError("NOT_FOUND", `there is no key ${key}`, { next: "List keys with `blixard kv ls /`." });
}

/**
 * Session of a program on this daemon. Its writes are in the log under the id of the session; responses may be sent in
 * any order.
 */
class ProgramSession implements SessionHandler {
  readonly #parts: ServiceParts;
  readonly #stream: SessionStream;
  #client = "";
  #clientBytes = Buffer.alloc(0);
  #ended = false;

  constructor(parts: ServiceParts, stream: SessionStream) {
    this.#parts = parts;
    this.#stream = stream;
  }

  request(request: SessionRequest): void {
    const { operation, sequence } = request;
    requireCluster(this.#parts);
    if (operation === null) throw new UserError("INVALID_ARGUMENT", "the request names no operation");
    if (operation.kind === "open") {
      this.#client = operation.value === "" ? "" : clientIdOf(this.#stream.caller, operation.value);
      this.#clientBytes = Buffer.from(this.#client);
      this.#stream.respond({
        sequence,
        result: { kind: "opened", value: operation.value },
        appliedIndex: this.#parts.replica.appliedIndex,
      });
      return;
    }
    if (this.#client === "") throw new UserError("INVALID_ARGUMENT", "a session must be opened before it is used");
    switch (operation.kind) {
      case "put":
        return this.#write(request, { kind: "kv-put", key: operation.value.key, value: operation.value.value });
      case "putIfAbsent":
        return this.#write(request, {
          kind: "kv-put-if-absent",
          key: operation.value.key,
          value: operation.value.value,
        });
      case "compareAndSwap":
        return this.#write(request, swapOf(operation.value));
      case "delete":
        return this.#write(request, deletionOf(operation.value));
      case "get":
        return this.#read(sequence, operation.value.key, needsLeader(this.#parts.replica, operation.value.read));
    }
  }

  /**
   * Fast path for a put on the leader (`transport/put-frame.ts`): copies the message into a log entry without creating
   * strings or promises. On a follower, and if the bytes must be checked as text, the put takes the normal path through
   * `request`.
   */
  put(put: PutInFrame): void {
    const { replica, attempts } = this.#parts;
    const draft = this.#client === "" || replica.raft.role !== "Leader" ? undefined : draftPut(this.#clientBytes, put);
    if (draft === undefined) return this.request(put.request());
    requireCluster(this.#parts);
    attempts.propose("command", draft, sessionTimeoutMs, this.#ofWrite, put.sequence);
  }

  ended(): void {
    this.#ended = true;
  }

  #write({ sequence, acknowledged, opened }: SessionRequest, command: KvOperation): void {
    const first = { client: this.#client, sequence, acknowledged: Math.max(1, acknowledged), command };
    const envelope = opened === null ? first : { ...first, opened };
    const { replica, attempts, requests } = this.#parts;
    if (replica.raft.role === "Leader") {
      return attempts.propose("command", encodeEnvelope(envelope), sessionTimeoutMs, this.#ofWrite, sequence);
    }
    this.#later(sequence, requests.submit(envelope, sessionTimeoutMs));
  }

  /**
   * Handles the result of an attempt. A pending request is kept only as encoded bytes, to save memory, and decoded if
   * it must be sent again.
   */
  readonly #ofWrite: Answered = (attempt, sequence, payload) => {
    if (attempt.kind === "replied") return this.#answer(sequence, attempt);
    const envelope = decodeEnvelope(payload);
    // The command has not been validated before. Another node would refuse it for the same reason.
    if ("refused" in envelope) return this.#refuse(sequence, new UserError(envelope.refused, envelope.message));
    this.#later(sequence, this.#parts.requests.submit(envelope, sessionTimeoutMs));
  };

  #later(sequence: number, reply: ReturnType<ServiceParts["requests"]["submit"]>): void {
    reply.then(
      (value) => this.#answer(sequence, { kind: "replied", reply: value }),
      (error: unknown) => this.#refuse(sequence, error),
    );
  }

  #answer(sequence: number, { reply }: Extract<Attempt, { kind: "replied" }>): void {
    if (this.#ended) return;
    if (!reply.ok) {
      this.#stream.refuse(sequence, new UserError(reply.code, reply.message));
      return;
    }
    const { version } = reply.value as { version: number };
    const value: Init<KvWriteResponse> = { index: reply.index, version };
    this.#stream.respond({ sequence, result: { kind: "write", value } });
  }

  #refuse(sequence: number, error: unknown): void {
    if (this.#ended) return;
    const shown = error instanceof UserError ? error : new UserError("FAILED", "the request failed inside the daemon");
    this.#stream.refuse(sequence, shown);
  }

  #read(sequence: number, key: string, consistent: boolean): void {
    const answer = (): void => {
      if (this.#ended) return;
      const item = kvGet(this.#parts.replica.machine, key);
      const value: Init<KvGetResponse> = {
        freshness: freshness(this.#parts.replica, consistent),
        ...(item === undefined ? {} : { item }),
      };
      this.#stream.respond({ sequence, result: { kind: "get", value } });
    };
    if (!consistent) {
      answer();
      return;
    }
    const { attempts, requests } = this.#parts;
    const slow = (): void => {
      requests.linearize(sessionTimeoutMs).then(answer, (error: unknown) => this.#refuse(sequence, error));
    };
    attempts.read(sessionTimeoutMs, (attempt) => (attempt.kind === "readable" ? answer() : slow()));
  }
}
