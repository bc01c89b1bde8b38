/** Requests about the snapshots that other workers store. */

import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { Connection } from "../../../transport/client.ts";
import { parseDescription } from "../../../drivers/disks/snapshots/snapshot-description.ts";
import type { SnapshotSource, VolumeSnapshot } from "../../../drivers/disks/snapshots/volume-snapshots.ts";
import { callAndClose, requireConnection } from "../../host/member-call.ts";
import { volumePieces } from "../transfers/volume-pieces.ts";

const requestMs = 30_000;

/** A snapshot of the VM `uuid` on the worker `node`. */
export interface PlacedSnapshot extends VolumeSnapshot {
  readonly uuid: string;
  readonly node: NodeId;
}

type Dial = (node: NodeId, timeoutMs: number) => Connection | null | Promise<Connection | null>;

export class RemoteSnapshots {
  readonly #dialNode: Dial;

  constructor(dialNode: Dial) {
    this.#dialNode = dialNode;
  }

  async list(node: NodeId, uuid: string, timeoutMs = requestMs): Promise<readonly PlacedSnapshot[]> {
    const { snapshots } = await this.#at(node, timeoutMs, ({ vm }) => vm.listLocalSnapshots({ uuid }));
    return snapshots.map(({ snapshot: name, createdMs, bytes, usedBytes, description }) => {
      return { uuid, node, name, createdMs, bytes, usedBytes, description: parseDescription(description) };
    });
  }

  async remove({ node, uuid, name: snapshot, createdMs }: PlacedSnapshot): Promise<void> {
    await this.#at(node, requestMs, ({ vm }) => vm.deleteLocalSnapshot({ uuid, snapshot, createdMs }));
  }

  /** Runs `work` with the content of a snapshot. `signal` ends the reading with an error. */
  read<T>(placed: PlacedSnapshot, signal: AbortSignal, work: (source: SnapshotSource) => Promise<T>): Promise<T> {
    const { node, uuid, name: snapshot, createdMs, bytes, usedBytes, description } = placed;
    return this.#at(node, requestMs, ({ vm }) =>
      work({
        createdMs,
        bytes,
        usedBytes,
        description,
        async *ask(section) {
          signal.throwIfAborted();
          yield* volumePieces(vm.readLocalSnapshot({ uuid, snapshot, createdMs, ...section }), signal);
        },
      }),
    );
  }

  async #at<T>(node: NodeId, timeoutMs: number, ask: (worker: Connection) => Promise<T>): Promise<T> {
    return callAndClose(requireConnection(await this.#dialNode(node, timeoutMs), node), ask);
  }
}
