/** Transfers snapshots between nodes: a follower requests the durable rows of its leader. */

import type { NodeId } from "../../core/raft/message.ts";
import { stateFromRows } from "../../core/state-machine/state/state.ts";
import type { Snapshot } from "../../core/raft/event.ts";
import type { FetchedSnapshot } from "../../core/member/group-member.ts";
import type { LoadedRows } from "../../log-store/load.ts";
import type { Row } from "../../log-store/storage.ts";
import type { SimulatedNode } from "./node.ts";

const timeoutMs = 2_000;
/** The requested rows may not yet be on the leader's disk. */
const askAgainMs = 250;

/** A snapshot with its rows, which are written to the disk. */
export interface PulledSnapshot extends FetchedSnapshot {
  readonly rows: readonly Row[];
}

export function pulledSnapshot(snapshot: Snapshot, rows: readonly Row[], token: string): PulledSnapshot {
  return { snapshot, rows, state: () => stateFromRows(rows), token };
}

export class SnapshotPull {
  readonly #node: SimulatedNode;
  #pull = 0;

  constructor(node: SimulatedNode) {
    this.#node = node;
  }

  /** Requests a snapshot. In the end, either it is installed or the core receives `snapshot-failed`. */
  begin(from: NodeId, atLeastIndex: number): void {
    const node = this.#node;
    const pull = ++this.#pull;
    this.#ask(pull, from, atLeastIndex);
    node.later(timeoutMs, () => {
      if (this.#pull !== pull) return;
      this.#pull += 1;
      node.handle({ kind: "snapshot-failed" });
    });
  }

  #ask(pull: number, from: NodeId, atLeastIndex: number): void {
    if (this.#pull !== pull) return;
    const node = this.#node;
    const {
      incarnation,
      world: { network, nodes },
    } = node;
    const askedAt = node.traceClock;
    network.carry(node.id, from, () => {
      nodes.get(from)?.serveSnapshot(atLeastIndex, askedAt, (snapshot, servedAt) => {
        network.carry(from, node.id, () =>
          node.runInIncarnation(incarnation, () => this.#finish(pull, snapshot, servedAt)),
        );
      });
    });
    node.later(askAgainMs, () => this.#ask(pull, from, atLeastIndex));
  }

  #finish(pull: number, { applied, rows }: LoadedRows, servedAt: number): void {
    if (this.#pull !== pull) return;
    this.#pull += 1;
    this.#node.observe(servedAt);
    const fetched = pulledSnapshot(applied, rows, `pull ${pull}`);
    this.#node.install(fetched);
  }
}
