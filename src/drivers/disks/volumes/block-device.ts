/** The content of a volume, as fitting, variables and copies change it. A file and an NBD export both offer this. */

import type { FileHandle } from "node:fs/promises";

import { type Holes, holesOfFile } from "../../../base/os/holes.ts";
import { writeAll } from "../../../base/os/write-all.ts";

/** Positions and lengths are in bytes. One call runs at a time. */
export interface BlockDevice {
  size(): Promise<number>;
  /** Fills `buffer`, and returns how many bytes there were. These are fewer only at the end of the device. */
  read(buffer: Buffer, position: number): Promise<number>;
  /** Returns the holes that the device has now. */
  holes(): Holes;
  /** Must precede writes behind the end. It may enlarge the device up to `bytes`. */
  reserve(bytes: number): Promise<void>;
  write(data: Uint8Array, position: number): Promise<void>;
  /** Makes all earlier writes durable. */
  flush(): Promise<void>;
  /** Enlarges the device durably. It never shrinks. */
  grow(bytes: number): Promise<void>;
}

export function fileDevice(file: FileHandle): BlockDevice {
  const size = async (): Promise<number> => (await file.stat()).size;
  return {
    size,
    read: async (buffer, position) => (await file.read(buffer, 0, buffer.length, position)).bytesRead,
    holes: () => holesOfFile(() => file),
    reserve: () => Promise.resolve(), // a write enlarges a file
    write: (data, position) => writeAll(file, data, position),
    flush: () => file.datasync(),
    async grow(bytes) {
      if ((await size()) >= bytes) return;
      await file.truncate(bytes);
      await file.sync();
    },
  };
}
