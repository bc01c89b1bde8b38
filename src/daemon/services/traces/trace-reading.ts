/** Reads traces, archived traces and checkpoints: from the disk of this node, or from another member. */

import { UserError } from "../../../base/errors.ts";
import { hungDaemonMs } from "../../../base/time-limits.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { TraceStore } from "../../../trace/archive/trace-store.ts";
import type { StoredFileCalls } from "../../../trace/archive/stored-file-survey.ts";
import type { PieceReader } from "../../../trace/transfer/piece-reader.ts";
import type { TracePiece } from "../../../trace/transfer/trace-pieces.ts";
import type { Connection } from "../../../transport/client.ts";
import type { TracePart, TraceRequest } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import type { DialNode } from "../../host/connections.ts";

/** A reader asks again and again, and a new connection costs more than many requests. So it is kept for this time. */
const idleMs = 30_000;

interface KeptConnection {
  readonly connection: Connection;
  readers: number;
  idle?: NodeJS.Timeout;
}

/** The readers of the disk of this node. */
export interface OwnReaders {
  readonly pieces: PieceReader;
  readonly store: TraceStore;
}

export class TraceReading {
  readonly store: TraceStore;
  /** The `holder` of a request must be an id. */
  readonly storedFiles: StoredFileCalls = {
    list: (request, signal) =>
      request.holder === this.#self
        ? this.store.list(request.closedOnly)
        : this.#fromMember(request.holder, ({ cluster }) => cluster.listHeldFiles(request, { signal })),
    read: (request, signal) =>
      request.holder === this.#self
        ? this.store.read(request.path, request.offset)
        : this.#fromMember(request.holder, ({ cluster }) => cluster.readHeldFile(request, { signal })),
  };
  readonly #self: NodeId;
  readonly #own: PieceReader;
  readonly #dialNode: DialNode;
  readonly #kept = new Map<NodeId, KeptConnection>();

  constructor(self: NodeId, { pieces, store }: OwnReaders, dialNode: DialNode) {
    this.#self = self;
    this.#own = pieces;
    this.store = store;
    this.#dialNode = dialNode;
  }

  /** `request.node` must be an id. */
  read(request: TraceRequest, signal: AbortSignal): AsyncIterable<Init<TracePart>> {
    if (request.node === this.#self) return asParts(this.#own.read(request));
    return this.#fromMember(request.node, ({ cluster }) => cluster.trace(request, { signal }));
  }

  async close(): Promise<void> {
    for (const [node, kept] of this.#kept) this.#drop(node, kept);
    await Promise.all([this.#own.close(), this.store.close()]);
  }

  async *#fromMember<Part>(node: NodeId, call: (member: Connection) => AsyncIterable<Part>): AsyncIterable<Part> {
    const kept = this.#kept.get(node) ?? this.#connect(node);
    clearTimeout(kept.idle);
    kept.readers++;
    let hasFailed = false;
    try {
      yield* call(kept.connection);
    } catch (error) {
      // Drop the connection: the member may have a new address, and a new connection starts without a backoff.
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

export async function* asParts(pieces: AsyncIterable<TracePiece>): AsyncIterable<Init<TracePart>> {
  for await (const { data, ...piece } of pieces)
    yield { ...piece, data: Buffer.from(data.buffer, data.byteOffset, data.length) };
}
