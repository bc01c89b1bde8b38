/** The connection of a program that runs for long. When its node fails, the next call goes to another one. */

import { type ErrorCode, UserError } from "../base/errors.ts";
import type { Connection } from "../transport/client.ts";
import { callsByService, functionOf } from "./session/any-call.ts";

/** After these errors, another node may do better: this one is down, silent, or cut off from the others. */
const reasonsToLeave: ReadonlySet<ErrorCode> = new Set([
  "UNREACHABLE",
  "TIMEOUT",
  "OUTCOME_UNKNOWN",
  "NO_LEADER",
  "NO_QUORUM",
  "REMOVED",
]);

interface Shared {
  readonly connection: Connection;
  /** Number of calls in progress. An abandoned connection is closed when this reaches 0. */
  users: number;
}

export class NodeConnections {
  readonly #open: (attempt: number) => Connection;
  #current: Shared | undefined;
  #attempt = 0;
  #isClosed = false;

  /** `open` connects to the first node that answers. Each `attempt` begins with a different node. */
  constructor(open: (attempt: number) => Connection) {
    this.#open = open;
  }

  readonly lend = async <T>(work: (connection: Connection) => Promise<T>): Promise<T> => {
    const shared = this.#take();
    try {
      return await work(shared.connection);
    } catch (error) {
      throw this.#noted(shared, error);
    } finally {
      this.#release(shared);
    }
  };

  async *stream<T>(open: (connection: Connection) => AsyncIterable<T>): AsyncGenerator<T> {
    const shared = this.#take();
    try {
      yield* open(shared.connection);
    } catch (error) {
      throw this.#noted(shared, error);
    } finally {
      this.#release(shared);
    }
  }

  /** Throws after `close`. */
  requireOpen(): void {
    if (this.#isClosed) throw new UserError("WRONG_STATE", "the client is closed", { next: "Call `connect` again." });
  }

  close(): void {
    this.#isClosed = true;
    if (this.#current?.users === 0) this.#current.connection.close();
    this.#current = undefined;
  }

  #take(): Shared {
    this.requireOpen();
    this.#current ??= { connection: this.#open(this.#attempt++), users: 0 };
    this.#current.users += 1;
    return this.#current;
  }

  #noted(shared: Shared, error: unknown): unknown {
    if (shared === this.#current && error instanceof UserError && reasonsToLeave.has(error.code))
      this.#current = undefined;
    return error;
  }

  #release(shared: Shared): void {
    shared.users -= 1;
    if (shared.users === 0 && shared !== this.#current) shared.connection.close();
  }
}

/** Returns a connection whose next call goes to another node whenever its node fails. A session repeats the calls. */
export function roamingConnection(nodes: NodeConnections, close: () => void): Connection {
  const services = callsByService(
    (call) =>
      (request: object, options: object = {}) =>
        call.method.responseStream
          ? nodes.stream((node) => functionOf<AsyncIterable<unknown>>(node, call)(request, options))
          : nodes.lend((node) => functionOf<Promise<unknown>>(node, call)(request, { ...options, mayMove: true })),
  );
  return { ...services, close } as unknown as Connection;
}
