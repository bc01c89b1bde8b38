/**
 * Waits on a voter until a member that leaves has closed its trace (`trace-closing.ts`), and has its last lines
 * fetched. The connection dates from before the removal, because the cluster forgets the address and the key of a
 * former member.
 */

import { briefMs, hungDaemonMs, settlesWithin } from "../../base/time-limits.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { StoredFileCalls } from "../../trace/archive/stored-file-survey.ts";
import type { Connection } from "../../transport/client.ts";
import type { DialNode } from "../host/connections.ts";
import type { Log } from "../host/log.ts";
import { longestClosingMs } from "./trace-closing.ts";

export interface ClosingWatchOptions {
  readonly dialNode: DialNode;
  readonly log: Log;
  readonly isMember: (node: NodeId) => boolean;
  /** Copies the trace of the node with these calls. */
  readonly fetch: (node: NodeId, calls: StoredFileCalls, signal: AbortSignal) => Promise<void>;
}

interface Watch {
  readonly cancel: AbortController;
  readonly ended: Promise<void>;
  /** Set when this node has seen the removal. */
  limit?: NodeJS.Timeout;
}

export class ClosingWatch {
  readonly #options: ClosingWatchOptions;
  readonly #watches = new Map<NodeId, Watch>();

  constructor(options: ClosingWatchOptions) {
    this.#options = options;
  }

  /** True while the last lines of a former member may still arrive. */
  get isBusy(): boolean {
    return this.#ofFormerMembers().length > 0;
  }

  /** Resolves when the node knows that this one waits, or has failed to answer. */
  begin(node: NodeId): Promise<void> {
    const { dialNode, log } = this.#options;
    this.#watches.get(node)?.cancel.abort();
    const connection = dialNode(node, hungDaemonMs);
    if (connection === null) return Promise.resolve();
    return new Promise((onAnswer) => {
      const cancel = new AbortController();
      const ended = this.#watch(node, connection, cancel.signal, onAnswer)
        .catch((error: unknown) =>
          log.debug("the end of a trace was not copied", { member: node, error: String(error) }),
        )
        .finally(() => {
          clearTimeout(watch.limit);
          connection.close();
          if (this.#watches.get(node) === watch) this.#watches.delete(node);
          onAnswer();
        });
      const watch: Watch = { cancel, ended };
      this.#watches.set(node, watch);
    });
  }

  /** Waits briefly for the last lines of the members that have just left. */
  async settled(): Promise<void> {
    const watches = this.#ofFormerMembers();
    if (watches.length > 0) await settlesWithin(briefMs, Promise.all(watches.map(({ ended }) => ended)));
  }

  async stop(): Promise<void> {
    const watches = [...this.#watches.values()];
    for (const { cancel } of watches) cancel.abort();
    await Promise.all(watches.map(({ ended }) => ended));
  }

  /** Returns the watches of removed members, and starts a timeout for each: the node may be frozen or partitioned. */
  #ofFormerMembers(): readonly Watch[] {
    const watches = [...this.#watches].flatMap(([node, watch]) => (this.#options.isMember(node) ? [] : [watch]));
    for (const watch of watches) watch.limit ??= setTimeout(() => watch.cancel.abort(), 2 * longestClosingMs).unref();
    return watches;
  }

  async #watch(node: NodeId, { cluster }: Connection, signal: AbortSignal, onAnswer: () => void): Promise<void> {
    const calls: StoredFileCalls = {
      list: (request, end) => cluster.listHeldFiles(request, { signal: end }),
      read: (request, end) => cluster.readHeldFile(request, { signal: end }),
    };
    for await (const { isClosed } of cluster.awaitTraceEnd({ node }, { signal })) {
      onAnswer();
      if (isClosed) return await this.#options.fetch(node, calls, signal);
    }
  }
}
