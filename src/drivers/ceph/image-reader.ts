/** Reads an image or one of its snapshots. Its server starts with the first read, so an unused reader costs nothing. */

import { UserError } from "../../base/errors.ts";
import { reportedElsewhere } from "../../base/os/expected-errors.ts";
import { chunkBytes } from "../disks/volumes/chunk-reader.ts";
import { ImageServer, type ServerMode, type ImageServerOptions } from "./image-server.ts";
import type { RbdImage } from "./rbd-image.ts";

export class ImageReader {
  readonly #start: () => Promise<ImageServer>;
  #server: Promise<ImageServer> | null = null;
  #isClosed = false;

  constructor(image: RbdImage, serverOptions: ImageServerOptions, snapshot?: string) {
    const mode: ServerMode = snapshot === undefined ? "read" : { snapshot };
    this.#start = () => ImageServer.start(image, serverOptions, mode);
  }

  /** See `BlockDevice.read`. */
  async read(buffer: Buffer, position: number): Promise<number> {
    if (this.#isClosed) throw new UserError("CONFLICT", "the hold on the disk has ended");
    this.#server ??= this.#start();
    return readFrom(await this.#server, buffer, position);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const server = await this.#server?.catch(reportedElsewhere); // the read has reported that
    await server?.end();
  }
}

export function readFrom(server: ImageServer, buffer: Buffer, position: number): Promise<number> {
  return server.use(async (client) => {
    const length = Math.min(buffer.length, client.size - position);
    return length <= 0 ? 0 : (await client.read(buffer.subarray(0, length), position, chunkBytes)).length;
  });
}
