/**
 * Keeps all but the admitted processes from writing an image. Ceph's `exclusive-lock` cannot do that: living clients
 * pass it back and forth, and a frozen one takes it again later. Only the blocklist stops a client for good.
 *
 *     fence the former ones ── start ── find its address ── commit it ── note it ── it writes ── release
 *
 * A daemon may die or freeze between any two steps. The next writer then finds the address in the row, or the process
 * has never written.
 */

import { findAddresses } from "./image-client.ts";
import { ImageDevice, type Writer } from "./image-device.ts";
import type { ImageRecord } from "./image-record.ts";
import { ImageServer, type ServerPlace } from "./image-server.ts";
import type { RbdImage } from "./rbd-image.ts";

export class ImageWriters {
  readonly #image: RbdImage;
  readonly #record: ImageRecord;
  readonly #place: ServerPlace;

  constructor(image: RbdImage, record: ImageRecord, place: ServerPlace) {
    this.#image = image;
    this.#record = record;
    this.#place = place;
  }

  /** Afterwards no former writer changes the image. */
  async fence(): Promise<void> {
    const addresses = this.#record.beginFence();
    if (addresses.length === 0) return;
    await this.#image.fence(addresses);
    await this.#record.noteFenced(addresses);
  }

  /** Runs `work` as the only writer, and makes its writes durable. `signal` also ends a wait for Ceph. */
  async write<T>(work: (device: ImageDevice) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const session = await this.open();
    const abort = (): void => void session.close();
    signal?.addEventListener("abort", abort);
    try {
      signal?.throwIfAborted();
      const result = await work(session.device);
      await session.device.flush();
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
      await session.close();
    }
  }

  /** Admits a writer, which must be closed. `close` never rejects. */
  async open(): Promise<{ readonly device: ImageDevice; close(): Promise<void> }> {
    let writer = await this.#admit();
    let ending: Promise<void> | null = null;
    const close = (): Promise<void> => (ending ??= this.#end(writer));
    const enlarge = async (bytes: number): Promise<Writer> => {
      await close();
      await this.#image.grow(bytes);
      writer = await this.#admit();
      ending = null;
      return writer;
    };
    try {
      return { device: new ImageDevice(writer, await this.#image.chunks(), enlarge), close };
    } catch (error) {
      await close();
      throw error;
    }
  }

  async #admit(): Promise<Writer> {
    await this.fence();
    this.#record.beginOpening();
    const server = await ImageServer.start(this.#image, this.#place, "write");
    let address: string | undefined;
    try {
      [address = ""] = await findAddresses(server.dir, this.#image, 1);
      const index = await this.#record.admit(address);
      await this.#image.noteWriter(address);
      return { server, address, index };
    } catch (error) {
      await (address === undefined ? server.end() : this.#end({ server, address }));
      throw error;
    }
  }

  /** If a step fails, the address stays in the row, and the next writer fences it. */
  async #end({ server, address }: Pick<Writer, "server" | "address">): Promise<void> {
    try {
      const isOrderly = await server.end();
      await this.#image.release([address], isOrderly);
      await this.#record.release(address, isOrderly);
    } catch {
      // Ceph or the cluster does not answer.
    }
  }
}
