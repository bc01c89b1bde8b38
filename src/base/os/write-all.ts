import type { FileHandle } from "node:fs/promises";

/** Writes all bytes of `data` at `position`. A single write may accept only a part. */
export async function writeAll(file: FileHandle, data: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < data.length;)
    done += (await file.write(data, done, data.length - done, position + done)).bytesWritten;
}
