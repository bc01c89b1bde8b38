/** Answers `Cluster.Trace`: with the trace of this node, or with what another member sends. */

import { UserError } from "../../../base/errors.ts";
import { hungDaemonMs } from "../../../base/time-limits.ts";
import type { NodeId } from "../../../machine/model/records.ts";
import type { PieceReader } from "../../../trace/piece-reader.ts";
import type { Connection } from "../../../transport/client.ts";
import type { TracePart, TraceRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { DialNode } from "../../host/concrete.ts";

/** A reader asks again and again, and a new connection costs more than many requests. So it is kept for this time. */
const idleMs = 30_000;

interface KeptConnection {
  readonly connection: Connection;
  readers: number;
  idle?: NodeJS.Timeout;
}

export class TraceReading {
  readonly #self: NodeId;
  readonly #own: PieceReader;
  readonly #dialNode: DialNode;
  readonly #kept = new Map<NodeId, KeptConnection>();

  constructor(self: NodeId, own: PieceReader, dialNode: DialNode) {
    this.#self = self;
    this.#own = own;
    this.#dialNode = dialNode;
  }

  /** `request.node` must be an id. */
  async *read(request: TraceRequest, signal: AbortSignal): AsyncIterable<Init<TracePart>> {
    if (request.node !== this.#self) return yield* this.#readMember(request, signal);
    for await (const { data, ...piece } of this.#own.read(request))
      yield { ...piece, data: Buffer.from(data.buffer, data.byteOffset, data.length) };
  }

  async close(): Promise<void> {
    for (const [node, kept] of this.#kept) this.#drop(node, kept);
    await this.#own.close();
  }

  async *#readMember(request: TraceRequest, signal: AbortSignal): AsyncIterable<TracePart> {
    const { node } = request;
    const kept = this.#kept.get(node) ?? this.#connect(node);
    clearTimeout(kept.idle);
    kept.readers++;
    let hasFailed = false;
    try {
      yield* kept.connection.cluster.trace(request, { signal });
    } catch (error) {
      // The member may have another address now, and a new connection does not wait between its attempts.
      hasFailed = true;
      throw error;
    } finally {
      if (hasFailed && this.#kept.get(node) === kept) this.#kept.delete(node);
      if (--kept.readers === 0) {
        if (this.#kept.get(node) === kept) kept.idle = setTimeout(() => this.#drop(node, kept), idleMs).unref();
        else kept.connection.close();
      }
    }
  }

  #connect(node: NodeId): KeptConnection {
    const connection = this.#dialNode(node, hungDaemonMs);
    if (connection === null) throw new UserError("NOT_FOUND", `no member has the id ${node}`);
    const kept = { connection, readers: 0 };
    this.#kept.set(node, kept);
    return kept;
  }

  #drop(node: NodeId, { connection, idle }: KeptConnection): void {
    clearTimeout(idle);
    connection.close();
    this.#kept.delete(node);
  }
}
