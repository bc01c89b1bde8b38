/** Builds the parts of trace lines about images and pools in Ceph (`spec/Images.tla`). No key gets into them. */

import { assert, present } from "../../base/assert.ts";
import { type Entry, payloadOf } from "../../base/entry.ts";
import type { Applied } from "../state-machine/apply.ts";
import { decodeEnvelope } from "../state-machine/envelope.ts";
import type { Command } from "../state-machine/model/commands.ts";
import type { Write } from "../state-machine/model/decision.ts";
import { isCephVolumeCommand, isWriterCommand } from "../state-machine/model/disks/ceph-volume-record.ts";
import { isConfirmed, listCephVolumes } from "../state-machine/state/ceph-volumes.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import type { TracedImageChange, TracedPoolChange } from "../../trace/lines/traced-image.ts";

export interface CephChanges {
  readonly images: readonly TracedImageChange[];
  readonly pools: readonly TracedPoolChange[];
}

type Cause = Pick<TracedImageChange, "index" | "op" | "node" | "guest">;

const none: CephChanges = { images: [], pools: [] };

const isOfImage = (write: Write): boolean => write.table === "shared-volume";
const isOfPool = (write: Write): boolean => write.table === "shared-pool";

/** Follows the entries that one group member applies. */
export class ImageLines {
  /** The image rows as of the last applied entry. They are kept because a deleting write has only the key. */
  readonly #images = new Map<string, Pick<TracedImageChange, "uuid" | "pool">>();
  #pools = new Set<string>();

  /** Call it when the state is restored, or a snapshot has replaced it. */
  restart(state: ReplicatedState): void {
    this.#images.clear();
    for (const { image, uuid, pool } of listCephVolumes(state)) this.#images.set(image, { uuid, pool });
    this.#pools = new Set(state.cephPools.keys());
  }

  /** Returns what an entry that was just applied to `machine` has changed. */
  changesOf(state: ReplicatedState, entry: Entry, { writes }: Applied): CephChanges {
    if (writes[0]?.table === "kv" || !(writes.some(isOfImage) || writes.some(isOfPool))) return none;
    const envelope = decodeEnvelope(payloadOf(entry));
    assert(!("refused" in envelope), "an entry that has written rows has a command");
    const cause = causeOf(entry.index, envelope.command);
    return {
      images: writes.filter(isOfImage).map(({ key }) => this.#imageChange(state, cause, key)),
      pools: writes.filter(isOfPool).flatMap(({ key }) => this.#poolChange(state, cause, key)),
    };
  }

  #imageChange({ cephVolumes }: ReplicatedState, cause: Cause, image: string): TracedImageChange {
    const record = cephVolumes.get(image);
    const { uuid, pool } = record ?? present(this.#images.get(image), "a row that is deleted has existed");
    if (record === undefined) this.#images.delete(image);
    else this.#images.set(image, { uuid, pool });
    return {
      ...cause,
      image,
      uuid,
      pool,
      state: record?.state ?? "none",
      writers: (record?.writers ?? []).map(({ address, node, isFenced }) => ({
        address,
        node,
        fenced: isFenced === true,
      })),
      replacing: record?.replacing !== undefined,
      inDoubt: record?.isInDoubt === true,
    };
  }

  /**
   * Traces a pool as confirmed only when it is created or by `pool-confirm`, so that the check detects a pool that a
   * recovery has failed to mark as unconfirmed.
   */
  #poolChange(state: ReplicatedState, { index, op }: Cause, pool: string): readonly TracedPoolChange[] {
    const isNew = !this.#pools.has(pool);
    if (state.cephPools.has(pool)) this.#pools.add(pool);
    else this.#pools.delete(pool);
    return (isNew || op === "pool-confirm") && isConfirmed(state, pool) ? [{ index, pool }] : [];
  }
}

function causeOf(index: number, command: Command): Cause {
  const node = isWriterCommand(command) || isCephVolumeCommand(command) ? command.node : "";
  const isGuest = command.kind === "writer-admit" && command.isGuest === true;
  return { index, op: command.kind, node, ...(isGuest && { guest: true }) };
}
