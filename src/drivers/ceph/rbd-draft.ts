/** A new image that a restore, a clone or an import fills. Its row exists, and it counts only when it is complete. */

import { UserError } from "../../base/errors.ts";
import { SerialQueue } from "../../base/serial-queue.ts";
import { chunkBytes, isZero } from "../disks/volumes/chunk-reader.ts";
import {
  type DiskChunk,
  type NewVolume,
  requireAllChunks,
  requireIntactChunk,
} from "../disks/volumes/incoming-volume.ts";
import type { ArrivedVolume, VolumeDraft } from "../disks/volumes/volume-store.ts";
import { askSize, confirmSize, SectionFetcher } from "../disks/volumes/volume-transfer.ts";
import { copySegments } from "./content-copy.ts";
import { plainSegments } from "./content-plan.ts";
import type { ImageWork } from "./image-replacement.ts";
import { ImageWriter } from "./image-writer.ts";

export class RbdDraft implements VolumeDraft {
  readonly bytes: number;
  readonly isFilled: boolean;
  readonly #work: ImageWork;
  readonly #writer: ImageWriter;
  readonly #requests = new SerialQueue();
  readonly #received = new Set<number>();
  #isComplete = false;

  private constructor(work: ImageWork, writer: ImageWriter, bytes: number, isFilled: boolean) {
    this.#work = work;
    this.#writer = writer;
    this.bytes = bytes;
    this.isFilled = isFilled;
  }

  /** The image must exist and be empty. If this succeeds, the draft is responsible for ending `work.fencingEpoch`. */
  static async open(work: ImageWork, wanted: NewVolume): Promise<RbdDraft> {
    await work.image.grow(wanted.bytes);
    const writer = await ImageWriter.open(work);
    try {
      if (writer.data.size > 0) throw new UserError("CONFLICT", `the image ${work.image.spec} is not empty`);
      return new RbdDraft(work, writer, wanted.bytes, await fill(writer, wanted));
    } catch (error) {
      await writer.close();
      throw error;
    }
  }

  async write(chunk: DiskChunk): Promise<void> {
    await requireIntactChunk(chunk, this.bytes);
    await this.#requests.run(async () => {
      if (!isZero(chunk.data)) await this.#writer.write(chunk.data, chunk.place * chunkBytes);
      this.#received.add(chunk.place);
    });
  }

  complete(chunks: number): Promise<void> {
    return this.#requests.run(async () => {
      if (this.#isComplete) return;
      requireAllChunks(this.#received.size, chunks);
      await this.#writer.flush();
      await this.#work.image.noteComplete();
      await this.#end();
      this.#isComplete = true;
    });
  }

  async handOver(chunks: number, take: (arrived: ArrivedVolume) => Promise<void>): Promise<void> {
    await this.complete(chunks);
    await this.#requests.run(async () => {
      const volume = await this.#work.snapshots.openView();
      await take({ kind: "held", volume }).finally(() => volume.release());
    });
  }

  /** Only closes the draft. The image is deleted later, when a log entry has dropped its row. */
  withdraw(): Promise<void> {
    return this.close();
  }

  /** The client may have gone while its last request is in progress. */
  close(): Promise<void> {
    return this.#requests.run(() => this.#end());
  }

  async #end(): Promise<void> {
    await this.#writer.close().finally(() => this.#work.fencingEpoch.end());
  }
}

/** Returns false if the client must send the content. */
async function fill(device: ImageWriter, { like, copying, fetching }: NewVolume): Promise<boolean> {
  if (fetching !== undefined) await fetchContent(device, fetching);
  else if (like === undefined || copying === undefined) return false;
  else {
    const imageMib = (await device.size()) / chunkBytes;
    await copySegments(like, device, plainSegments(imageMib, imageMib), copying);
    await like.check();
  }
  return true;
}

/** The image is empty, so it asks for all chunks that differ from a hole. */
async function fetchContent(device: ImageWriter, { ask, onProgress }: NonNullable<NewVolume["fetching"]>) {
  const total = await askSize(ask);
  await device.grow(total);
  const writes = new SerialQueue();
  let sent = 0;
  await new SectionFetcher(ask, total).fetch(
    { first: 0, until: Math.ceil(total / chunkBytes), hashes: new Map() },
    async ({ place, data }) => {
      sent += data.length;
      if (data.length > 0) await writes.run(() => device.write(data, place * chunkBytes));
    },
    ({ until }) => onProgress?.({ bytes: Math.min(total, until * chunkBytes), total, sent }),
  );
  await confirmSize(ask, total);
}
