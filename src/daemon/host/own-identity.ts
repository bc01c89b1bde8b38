/** Identity of this node, in memory and on disk. */

import { SerialQueue } from "../../base/serial-queue.ts";
import type { FencedStorage, StoredIdentity } from "../../log-store/storage.ts";
import type { EpochTrace } from "../../trace/writing/epoch-trace.ts";

export class OwnIdentity {
  readonly #storage: FencedStorage;
  readonly #trace: EpochTrace;
  #stored: StoredIdentity;
  /** Changes wait for each other, so that none is lost. */
  readonly #writes = new SerialQueue();

  constructor(storage: FencedStorage, trace: EpochTrace, stored: StoredIdentity) {
    this.#storage = storage;
    this.#trace = trace;
    this.#stored = stored;
  }

  get stored(): StoredIdentity {
    return this.#stored;
  }

  /** Empty if the node belongs to no cluster. */
  get clusterId(): string {
    return this.#stored.clusterId ?? "";
  }

  /** Epoch of the cluster; 1 if there is none. */
  get epoch(): number {
    return this.#stored.epoch ?? 1;
  }

  /** Changes the identity on disk, then in memory. */
  change(changes: Partial<StoredIdentity>): Promise<void> {
    const write = async (): Promise<void> => {
      await this.#storage.setIdentity({ ...this.#stored, ...changes });
      this.#stored = { ...this.#stored, ...changes };
    };
    return this.#writes.run(write);
  }

  async enterCluster(clusterId: string, epoch: number): Promise<void> {
    await this.change({ clusterId, epoch });
    this.#trace.enter(epoch);
  }

  /**
   * Records that the cluster has removed this node, so that the node knows it after a restart even if no member
   * answers. `stored` contains this at once, because the removal is reported more than once.
   */
  markRemoved(configurationIndex: number): Promise<void> {
    this.#stored = { ...this.#stored, removedAt: configurationIndex };
    return this.change({ removedAt: configurationIndex });
  }

  unmarkRemoved(): Promise<void> {
    return this.change({ removedAt: undefined });
  }
}
