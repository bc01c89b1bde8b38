/**
 * Volumes that clients send to this worker for VMs that are to be created. What has arrived is deleted when the client
 * ends its stream without having created the VM.
 */

import { assert } from "../../../base/assert.ts";
import { freeMemory } from "../../../base/chunk-memory.ts";
import { atNode, UserError } from "../../../base/errors.ts";
import { fallBack, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { packings, unpack } from "../../../base/os/packed-pieces.ts";
import type { DiskChunk, IncomingDisk } from "../../../transport/messages.generated.ts";
import type { Init } from "../../../transport/wire.ts";
import { DamagedChunk, type NewVolume } from "../../../drivers/disks/volumes/incoming-volume.ts";
import type { ArrivedVolume, VolumeDraft } from "../../../drivers/disks/volumes/volume-store.ts";
import { type DraftOptions, openDraft } from "./volume-drafts.ts";
import { volumePieces } from "../transfers/volume-pieces.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import { heartbeat, reportUntil } from "./heartbeat.ts";
import type { PointInTimeViews } from "./point-in-time-views.ts";
import type { Name } from "../../../core/state-machine/model/records.ts";

export interface AwaitedVolume {
  readonly uuid: string;
  readonly bytes: number;
  /** Size of the data in the volume, without holes. */
  readonly dataBytes: number;
  /** Id of a point-in-time view with the same content, or "". */
  readonly like: string;
  /** The worker that has this view. */
  readonly likeNodeId: string;
  readonly copies: boolean;
  /** The pool that gets the volume. Default: the data directory. */
  readonly storage?: Name;
}

/** An existing VM takes the content of a volume. */
export interface Handover {
  readonly vmUuid: string;
  /** The snapshot that gets the former content. */
  readonly former: string;
  /** Has the names of the newer disks that may lack data, because the volume was damaged. */
  readonly done: Promise<readonly string[]>;
  /** In bytes. */
  readonly copied: () => number;
}

/** Called with the number of bytes that this worker has. */
type OnBytes = (bytes: number) => void;
type Options = DraftOptions & Pick<ExecutorOptions, "self" | "dataNetwork">;

const dialMs = 5_000;

export class IncomingVolumes {
  readonly #options: Options;
  readonly #views: PointInTimeViews;
  readonly #volumes = new Map<string, VolumeDraft>();
  readonly #handovers = new Map<string, Handover>();

  constructor(options: Options, views: PointInTimeViews) {
    this.#options = options;
    this.#views = views;
  }

  /**
   * Accepts chunks for the VM `uuid` until `signal` aborts. If this worker has the point-in-time view `like`, the new
   * volume is a reflink of it or, with `copies`, a copy, and needs no chunks. With `copies`, a view on another worker
   * is fetched from there.
   */
  async *receive(awaited: AwaitedVolume, signal: AbortSignal): AsyncGenerator<Init<IncomingDisk>> {
    const { uuid, copies } = awaited;
    const { self: nodeId } = this.#options;
    assert(!this.#volumes.has(uuid), "each volume that arrives has a new uuid");
    let copied = 0;
    const opening = this.#open(awaited, (bytes) => void (copied = bytes), signal).catch((error: unknown) => {
      throw atNode(nodeId, error);
    });
    try {
      if (copies) yield* reportUntil(opening, () => ({ copied }));
      const volume = await opening;
      this.#volumes.set(uuid, volume);
      yield { uuid, nodeId, shared: volume.isFilled, unpacks: true };
      yield* heartbeat(signal);
    } finally {
      this.#volumes.delete(uuid);
      this.#handovers.delete(uuid);
      await opening.then((volume) => volume.close(), reportedElsewhere);
    }
  }

  #open(awaited: AwaitedVolume, onBytes: OnBytes, signal: AbortSignal): Promise<VolumeDraft> {
    const { uuid, bytes, dataBytes, like, likeNodeId, copies } = awaited;
    const { self } = this.#options;
    if (copies && like !== "" && likeNodeId !== self) return this.#fetch(awaited, onBytes, signal);
    const copying = copies ? { signal, onBytes } : undefined;
    return this.#views.use(like, (volume) =>
      openDraft(this.#options, uuid, awaited.storage, { bytes, dataBytes, like: volume, copying }),
    );
  }

  /** Fetches the volume as a migration does. The source is a point-in-time view, so it does not change meanwhile. */
  async #fetch(awaited: AwaitedVolume, onBytes: OnBytes, signal: AbortSignal): Promise<VolumeDraft> {
    const { uuid, bytes, dataBytes, like: id, likeNodeId: nodeId } = awaited;
    const source = await this.#options.dataNetwork.dial(nodeId, dialMs);
    if (source === null) throw new UserError("UNREACHABLE", `the address of node ${nodeId} is not known`);
    const fetching: NewVolume["fetching"] = {
      ask: (section) => volumePieces(source.vm.readHeldDisk({ id, nodeId, ...section }), signal),
      onProgress: (progress) => onBytes(progress.bytes),
    };
    try {
      return await openDraft(this.#options, uuid, awaited.storage, { bytes, dataBytes, fetching });
    } catch (error) {
      if (!(error instanceof UserError) || error.code !== "UNREACHABLE") throw error;
      throw new UserError(error.code, `the copy of the disk was interrupted: ${error.message}`, {
        next: "Run the command again when both workers answer.",
      });
    } finally {
      source.close();
    }
  }

  async write(chunk: DiskChunk): Promise<void> {
    try {
      const volume = this.#of(chunk.uuid);
      await (chunk.packing === "" ? volume.write(chunk) : writeStored(volume, chunk));
    } catch (error) {
      throw atNode(this.#options.self, error);
    }
  }

  /**
   * Makes the volume that of the VM, and calls `create`. Deletes the volume if the cluster refuses to create the VM,
   * unless an earlier request has created it. If the outcome is not known, the volume stays, because the VM may exist.
   */
  async completeFor<T>(
    uuid: string,
    { chunks, diskMib }: { readonly chunks: number; readonly diskMib: number },
    create: () => Promise<T>,
    exists: () => Promise<boolean>,
  ): Promise<T> {
    const volume = this.#of(uuid);
    const sentMib = Math.ceil(volume.bytes / 2 ** 20);
    if (sentMib > diskMib)
      throw new UserError(
        "INVALID_ARGUMENT",
        `the disk has ${sentMib} MiB, the specification of the VM ${diskMib} MiB`,
        {
          node: this.#options.self,
          next: "Send a specification with the size of the disk.",
        },
      );
    await volume.complete(chunks);
    try {
      return await create();
    } catch (error) {
      const isRefused = error instanceof UserError && refusals.has(error.code);
      if (isRefused && !(await exists().catch(fallBack(true, "no-quorum")))) await volume.withdraw();
      throw error;
    }
  }

  /** Calls `take` with the complete volume, which must have this size. It accepts no more chunks. */
  handOver(
    uuid: string,
    sent: Pick<Handover, "vmUuid" | "former"> & { readonly chunks: number; readonly diskMib: number },
    take: (arrived: ArrivedVolume, onBytes: OnBytes) => Handover["done"],
  ): Handover {
    const { vmUuid, former, chunks, diskMib } = sent;
    const volume = this.#of(uuid);
    if (volume.bytes !== diskMib * 2 ** 20)
      throw new UserError("CONFLICT", `the disks that were sent do not have the ${diskMib} MiB of those of the VM`, {
        node: this.#options.self,
        next: "They were not replaced. Run the command again.",
      });
    this.#volumes.delete(uuid);
    let copied = 0;
    let incomplete: readonly string[] = [];
    const taken = volume.handOver(chunks, async (arrived) => {
      incomplete = await take(arrived, (bytes) => void (copied = bytes));
    });
    const done = taken.then(() => incomplete);
    const handover = { vmUuid, former, done, copied: () => copied };
    this.#handovers.set(uuid, handover);
    return handover;
  }

  /** The handover stays available until the client ends the stream of this volume. */
  handoverOf(uuid: string): Handover | undefined {
    return this.#handovers.get(uuid);
  }

  #of(uuid: string): VolumeDraft {
    const volume = this.#volumes.get(uuid);
    if (volume !== undefined) return volume;
    throw new UserError("CONFLICT", "this worker does not expect the disk any more", {
      node: this.#options.self,
      next: "Run the command again.",
    });
  }
}

/** No length in a stored piece counts: `unpack` has its own limit, and the volume checks the length and the hash. */
async function writeStored(volume: VolumeDraft, chunk: DiskChunk): Promise<void> {
  const packing = packings.find((known) => known === chunk.packing);
  if (packing === undefined)
    throw new UserError("INVALID_ARGUMENT", "the packing of the chunk is not known", {
      next: `Use one of ${packings.join(", ")}.`,
    });
  try {
    const data = await unpack(packing, chunk.data);
    await volume.write({ ...chunk, data });
    if (packing !== "none") freeMemory(data);
  } catch (error) {
    if (!(error instanceof DamagedChunk)) throw error;
    throw new UserError("BACKUP_DAMAGED", `the piece for MiB ${chunk.place} does not have the content of its hash`, {
      next: "Verify the archive, and send the piece again.",
    });
  }
}

/** Errors that are replies of the log: this request has not created the VM, and will not do so. */
const refusals: ReadonlySet<string> = new Set([
  "ALREADY_EXISTS",
  "NO_CAPACITY",
  "WRONG_STATE",
  "NOT_FOUND",
  "INVALID_ARGUMENT",
  "CONFLICT",
]);
