/** Handlers of the gRPC service `Kv`: unary calls and sessions. */

import { unreachable } from "../../../base/assert.ts";
import { UserError } from "../../../base/errors.ts";
import { decodeEnvelope, encodeEnvelope } from "../../../core/state-machine/envelope.ts";
import type {
  BatchCommand,
  BatchWritten,
  KvOperation,
  KvWritten,
  Refusal,
  Reply,
} from "../../../core/state-machine/model/commands.ts";
import { shardName, shardOf } from "../../../core/state-machine/model/kv/shard-layout.ts";
import { layoutOf } from "../../../core/state-machine/state/shards.ts";
import { kvGet } from "../../../core/state-machine/state/query.ts";
import type { KvRecord } from "../../../core/state-machine/model/records.ts";
import { maxMessageBytes } from "../../../transport/channel.ts";
import type {
  KvBatchOperation,
  KvBatchRequest,
  KvBatchResponse,
  KvCompareAndSwapRequest,
  KvDeleteRequest,
  KvGetResponse,
  KvWriteResponse,
  Read,
  RequestId,
  SessionRequest,
} from "../../../transport/messages.generated.ts";
import type { CallContext, ServiceHandlers, SessionHandler, SessionStream } from "../../../transport/service.ts";
import type { Init } from "../../../transport/wire.ts";
import { clientIdOf } from "../../requests/client-id.ts";
import type { Answered } from "../../../core/loops/attempts.ts";
import { promiseOf } from "../../host/task-promise.ts";
import { envelopeOf, hashedEnvelope, requireCluster, type ServiceParts, timeoutOf } from "../service-parts.ts";
import { watchKeys } from "./watch-service.ts";
import { freshness, needsLeader } from "../../requests/freshness.ts";
import { writeBlocker } from "../../../core/state-machine/decisions/kv/share.ts";
import type { KeyEnvelope } from "../../../core/loops/shards/key-groups.ts";

const listLimit = 1_000;
/** Maximum size of a response without its keys. */
const freshnessBytes = 1_024;
/** Time limit for a request of a session, since the protocol has no deadline for single requests. */
const sessionTimeoutMs = 10_000;

export function kvService(parts: ServiceParts): ServiceHandlers["kv"] {
  const { keys } = parts.shards;
  const write = async (request: RequestId | null, operation: KvOperation, context: CallContext) => {
    requireCluster(parts);
    const envelope = { ...envelopeOf(request, operation, context.caller), command: operation };
    const { reply, group } = await promiseOf(keys.submit(envelope, timeoutOf(context)));
    if (!reply.ok) throw group === "meta" ? parts.requests.errorOf(reply) : errorIn(parts, group, reply);
    return { index: reply.index, version: (reply.value as KvWritten).version };
  };
  return {
    put: ({ request, key, value }, context) => write(request, { kind: "kv-put", key, value }, context),
    putIfAbsent: ({ request, key, value }, context) =>
      write(request, { kind: "kv-put-if-absent", key, value }, context),
    compareAndSwap: (message, context) => write(message.request, swapOf(message), context),
    delete: (message, context) => write(message.request, deletionOf(message), context),
    async get({ key, read }, context) {
      requireCluster(parts);
      const { item, ...rest } = await promiseOf(keys.get({ key, read }, timeoutOf(context)));
      return { ...rest, item: itemOf(item, key, parts) };
    },

    async list({ limit, ...asked }, context) {
      requireCluster(parts);
      const most = {
        limit: limit === 0 ? listLimit : Math.min(limit, listLimit),
        bytes: maxMessageBytes - freshnessBytes,
      };
      const page = await promiseOf(keys.list({ ...asked, ...most }, timeoutOf(context)));
      return { freshness: page.freshness, position: page.position, items: page.records, truncated: page.more };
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
  const envelope = { ...hashedEnvelope(parts, asked, command, context), command };
  const { reply, group } = await promiseOf(parts.shards.keys.submit(envelope, timeoutOf(context)));
  const { index } = reply;
  if (reply.ok) return { index, results: (reply.value as BatchWritten).items };
  const refusal = { code: reply.code, message: reply.message, node: parts.groupMember.raft.self, group };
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

function errorIn({ groupMember }: ServiceParts, group: string, { code, message, phrase }: Refusal): UserError {
  return new UserError(code, message, { node: groupMember.raft.self, group }, phrase);
}

/** Returns the group of a key for an error, if the cluster has shards. */
function detailsOf({ groupMember: { state }, shards }: ServiceParts, key: string): { readonly group?: string } {
  return shards.keys.isSharded ? { group: shardName(shardOf(key, layoutOf(state))) } : {};
}

function itemOf(record: KvRecord | null, key: string, parts: ServiceParts): KvRecord {
  if (record !== null) return record;
  throw new UserError("NOT_FOUND", `there is no key ${key}`, {
    ...detailsOf(parts, key),
    next: "List keys with `blixard kv ls /`.",
  });
}

/**
 * Session of a program on this daemon. Its writes are in the log under the id of the session; responses may be sent in
 * any order.
 */
class ProgramSession implements SessionHandler {
  readonly #parts: ServiceParts;
  readonly #stream: SessionStream;
  #client = "";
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
      const { groupMember, shards } = this.#parts;
      const opened = (appliedIndex: number): void => {
        if (!this.#ended)
          this.#stream.respond({ sequence, result: { kind: "opened", value: operation.value }, appliedIndex });
      };
      return shards.keys.isSharded
        ? void promiseOf(shards.keys.lowestIndex()).then(opened)
        : opened(groupMember.appliedIndex);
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
        return this.#read(sequence, operation.value.key, operation.value.read);
    }
  }

  ended(): void {
    this.#ended = true;
  }

  #write({ sequence, acknowledged, opened }: SessionRequest, command: KvOperation): void {
    const first = { client: this.#client, sequence, acknowledged: Math.max(1, acknowledged), command };
    const envelope = opened === null ? first : { ...first, opened };
    const group = this.#parts.shards.keys.localOf(command.key);
    if (group?.groupMember.raft.role !== "Leader") return this.#later(envelope);
    group.attempts.propose("command", encodeEnvelope(envelope), sessionTimeoutMs, this.#ofWrite, sequence);
  }

  /**
   * Handles the result of an attempt. A pending request is kept only as encoded bytes, to save memory, and decoded if
   * it must be sent again.
   */
  readonly #ofWrite: Answered = (attempt, sequence, payload) => {
    const reply = attempt.kind === "replied" ? attempt.reply : null;
    if (reply?.ok === true) return this.#answer(sequence, reply);
    const envelope = decodeEnvelope(payload);
    // The key may have moved to another shard, or be locked.
    if (reply !== null && reply.code !== "CHANGE_PENDING")
      return this.#answer(
        sequence,
        reply,
        "command" in envelope && "key" in envelope.command ? envelope.command.key : "",
      );
    // The command has not been validated before. Another node would refuse it for the same reason.
    if ("refused" in envelope) return this.#refuse(sequence, new UserError(envelope.refused, envelope.message));
    this.#later(envelope as KeyEnvelope);
  };

  #later(envelope: KeyEnvelope): void {
    const { sequence } = envelope;
    promiseOf(this.#parts.shards.keys.submit(envelope, sessionTimeoutMs)).then(
      ({ reply }) => this.#answer(sequence, reply, "key" in envelope.command ? envelope.command.key : ""),
      (error: unknown) => this.#refuse(sequence, error),
    );
  }

  #answer(sequence: number, reply: Reply, key = ""): void {
    if (this.#ended) return;
    if (!reply.ok) {
      this.#stream.refuse(
        sequence,
        new UserError(reply.code, reply.message, key === "" ? {} : detailsOf(this.#parts, key), reply.phrase),
      );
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

  /** Answers without a promise if this node has the key. */
  #read(sequence: number, key: string, read: Read | null): void {
    const { keys } = this.#parts.shards;
    const slow = (): void => {
      promiseOf(keys.get({ key, read }, sessionTimeoutMs)).then(
        (value) => this.#found(sequence, value),
        (error: unknown) => this.#refuse(sequence, error),
      );
    };
    const group = keys.localOf(key);
    if (group === undefined) return slow();
    const { groupMember, attempts } = group;
    const consistent = needsLeader(groupMember, read);
    const answer = (): void => {
      const { state } = groupMember;
      if (state.share.size > 0 && writeBlocker(state, key) !== null) return slow();
      this.#found(sequence, { freshness: freshness(groupMember, consistent), item: kvGet(state, key) ?? null });
    };
    if (!consistent) return answer();
    attempts.read(sessionTimeoutMs, (attempt) => (attempt.kind === "readable" ? answer() : slow()));
  }

  #found(sequence: number, value: Init<KvGetResponse>): void {
    if (!this.#ended) this.#stream.respond({ sequence, result: { kind: "get", value } });
  }
}
