/** An image as a block device, through an admitted `ImageServer`. */

import { assert } from "../../base/assert.ts";
import type { Holes } from "../../system/holes.ts";
import type { BlockDevice } from "../block-device.ts";
import type { NbdClient } from "../nbd-client.ts";
import type { ChunkSet } from "./chunk-set.ts";
import { readFrom } from "./image-reader.ts";
import type { ImageServer } from "./image-server.ts";

/** An admitted server. */
export interface Writer {
  readonly server: ImageServer;
  readonly address: string;
  /** The index of the entry that has admitted it. */
  readonly index: number;
}

export class ImageDevice implements BlockDevice {
  #writer: Writer;
  /** The chunks that may have data. */
  readonly data: ChunkSet;
  readonly #enlarge: (bytes: number) => Promise<Writer>;

  /** A server knows only the size that the image had at its start. So `enlarge` ends it, and admits another one. */
  constructor(writer: Writer, data: ChunkSet, enlarge: (bytes: number) => Promise<Writer>) {
    this.#writer = writer;
    this.data = data;
    this.#enlarge = enlarge;
  }

  get writer(): Writer {
    return this.#writer;
  }

  size(): Promise<number> {
    return this.#use(async (client) => client.size);
  }

  read(buffer: Buffer, position: number): Promise<number> {
    return readFrom(this.#writer.server, buffer, position);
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

  async grow(bytes: number): Promise<void> {
    if ((await this.size()) >= bytes) return;
    await this.flush();
    this.#writer = await this.#enlarge(bytes);
  }

  #use<T>(work: (client: NbdClient) => Promise<T>): Promise<T> {
    return this.#writer.server.use(work);
  }
}
