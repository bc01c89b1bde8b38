/**
 * The one process through which the daemon writes an image. Ceph's `exclusive-lock` does not keep others out: living
 * clients pass it back and forth, and a frozen one takes it again later. Only the blocklist stops a client for good.
 *
 *     fencing epoch ── start ── find its address ── commit it ── note it ── it writes ── it ends ── release
 *
 * A daemon may die or freeze between any two steps. The next epoch then finds the address in the row and fences it, or
 * the process has never written.
 */

import { UserError } from "../../base/errors.ts";
import { assert } from "../../base/assert.ts";
import { isError, logUnexpected, reportedElsewhere } from "../../base/os/expected-errors.ts";
import type { Holes } from "../../base/os/holes.ts";
import type { BlockDevice } from "../disks/volumes/block-device.ts";
import type { NbdClient } from "../disks/volumes/nbd-client.ts";
import type { ChunkSet } from "./chunk-set.ts";
import { findAddresses } from "./image-client.ts";
import { readFrom } from "./image-reader.ts";
import type { ImageRecord, ImageFencingEpoch } from "./image-record.ts";
import { ImageServer, type ImageServerOptions } from "./image-server.ts";
import type { RbdImage } from "./rbd-image.ts";

export interface WriterSite {
  readonly image: RbdImage;
  readonly serverOptions: ImageServerOptions;
  readonly record: ImageRecord;
  readonly fencingEpoch: ImageFencingEpoch;
}

interface Admitted {
  readonly server: ImageServer;
  readonly addresses: readonly string[];
  ending?: Promise<void>;
}

export class ImageWriter implements BlockDevice {
  /** The chunks that may have data. */
  readonly data: ChunkSet;
  readonly #site: WriterSite;
  #process: Admitted;

  private constructor(site: WriterSite, process: Admitted, data: ChunkSet) {
    this.#site = site;
    this.#process = process;
    this.data = data;
  }

  /** The caller must close the writer before the fencing epoch ends. */
  static async open(site: WriterSite): Promise<ImageWriter> {
    const data = await site.image.chunks();
    return new ImageWriter(site, await admit(site), data);
  }

  /** Runs `work` with a writer, and makes its writes durable. `signal` also ends a write that waits for Ceph. */
  static async use<T>(site: WriterSite, work: (writer: ImageWriter) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const writer = await ImageWriter.open(site);
    const abort = (): void => void writer.close().catch(reportedElsewhere); // it is awaited below
    signal?.addEventListener("abort", abort);
    try {
      signal?.throwIfAborted();
      const result = await work(writer);
      await writer.flush();
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
      await writer.close();
    }
  }

  close(): Promise<void> {
    return (this.#process.ending ??= end(this.#site, this.#process));
  }

  size(): Promise<number> {
    return this.#use(async (client) => client.size);
  }

  read(buffer: Buffer, position: number): Promise<number> {
    return readFrom(this.#process.server, buffer, position);
  }

  holes(): Holes {
    return this.data.holes();
  }

  reserve(bytes: number): Promise<void> {
    return this.grow(bytes);
  }

  write(data: Uint8Array, position: number): Promise<void> {
    this.data.addBytes(position, data.length);
    return this.#use((client) => {
      assert(position + data.length <= client.size, "an image is enlarged before it is written");
      return client.write(data, position);
    });
  }

  /** Ceph frees each of its objects that lies within the range. */
  writeZeros(position: number, length: number): Promise<void> {
    return this.#use((client) => client.writeZeros(position, length));
  }

  flush(): Promise<void> {
    return this.#use((client) => client.flush());
  }

  /** Restarts and readmits the server, because `qemu-nbd` reads the image size only at its start. */
  async grow(bytes: number): Promise<void> {
    if ((await this.size()) >= bytes) return;
    await this.flush();
    await this.close();
    await this.#site.image.grow(bytes);
    this.#process = await admit(this.#site);
  }

  #use<T>(work: (client: NbdClient) => Promise<T>): Promise<T> {
    return this.#process.server.use(work);
  }
}

async function admit(site: WriterSite): Promise<Admitted> {
  const { image, serverOptions, record, fencingEpoch } = site;
  const server = await ImageServer.start(image, serverOptions, "write");
  let addresses: readonly string[] = [];
  try {
    addresses = await findAddresses(server.dir, image, 1);
    await fencingEpoch.admit(addresses);
    await record.noteWriters(addresses);
    return { server, addresses };
  } catch (error) {
    await end(site, { server, addresses });
    throw error;
  }
}

async function end({ fencingEpoch }: WriterSite, { server, addresses }: Admitted): Promise<void> {
  const isOrderly = await server.end();
  try {
    await fencingEpoch.release(addresses, isOrderly);
  } catch (error) {
    if (!isError(error, UserError)) logUnexpected(error);
    // The worker releases this writer when the fencing epoch has ended.
  }
}
