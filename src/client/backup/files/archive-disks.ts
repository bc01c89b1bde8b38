/** The disks of a backup, for reads at any position. A read fetches and verifies only the pieces that it needs. */

import { UserError } from "../../../base/errors.ts";
import { isError } from "../../../base/os/expected-errors.ts";
import { pieceBytes } from "../archive-format.ts";
import { isMissing } from "../file-store.ts";
import { savedRanges, savedVolume } from "../saved-volume.ts";
import type { VmArchive } from "../vm-archive.ts";
import type { ReadableDisk } from "./nbd-server.ts";

export interface ArchiveDisk extends ReadableDisk {
  readonly name: string;
}

const cachedPieces = 64;

/** Includes the detached disks, because a volume group may span them. The NVRAM is no disk. */
export function disksIn(archive: VmArchive): readonly ArchiveDisk[] {
  const { spec, bytes: savedBytes } = savedVolume(archive);
  const pieceAt = cachedReader(archive, savedBytes);
  return (savedBytes === 0 ? [] : savedRanges(spec, savedBytes / pieceBytes)).map(({ name, offsetMib, diskMib }) => ({
    name,
    bytes: diskMib * pieceBytes,
    async read(position, length) {
      const data = Buffer.alloc(length);
      for (let done = 0; done < length;) {
        const start = (position + done) % pieceBytes;
        const piece = await pieceAt(offsetMib + Math.floor((position + done) / pieceBytes));
        piece?.subarray(start).copy(data, done);
        done += pieceBytes - start;
      }
      return data;
    },
  }));
}

/** The function returns null for zeros. It keeps the pieces that were used last. */
function cachedReader(archive: VmArchive, savedBytes: number): (chunkIndex: number) => Promise<Buffer | null> {
  const cache = new Map<number, Buffer>();
  const explain = (error: unknown): never => {
    if (!isMissing(error) && !isError(error, "ESTALE")) throw error;
    throw new UserError("NOT_FOUND", `${archive.path}, or a file on which it builds, has gone while it was read`, {
      next: "Its schedule may have pruned it. See `blixard backup list --files`.",
    });
  };
  return async (chunkIndex) => {
    if (chunkIndex * pieceBytes >= savedBytes) return null;
    const piece = cache.get(chunkIndex) ?? (await archive.read("disk", chunkIndex).catch(explain));
    cache.delete(chunkIndex);
    if (piece !== null) cache.set(chunkIndex, piece);
    if (cache.size > cachedPieces) cache.delete(cache.keys().next().value ?? 0);
    return piece;
  };
}
