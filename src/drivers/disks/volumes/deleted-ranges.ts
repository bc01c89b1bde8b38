/** Frees the ranges of deleted disks in a file that no guest of this worker has open: a volume at rest, or a copy. */

import { stat } from "node:fs/promises";

import type { Volume } from "../../../core/state-machine/model/disks/volume-layout.ts";
import { dropRestingBitmaps } from "../snapshots/dirty-bitmaps.ts";
import type { RunDir } from "../../driver.ts";
import { removeEqualMarker } from "../copies/equal-marker.ts";
import { volumePath } from "../../run-directory.ts";
import { gapsWithData, rangesWithData } from "./volume-fitting.ts";
import { otherNamesOfVolume } from "./volume-names.ts";
import { whileWhole } from "../copies/volume-patch.ts";
import { freeUnusedRanges } from "./volume-arrangement.ts";

/** `deferred`: the file is being read, or is also a snapshot. `impossible`: its file system cannot make holes. */
export type Freeing = "freed" | "deferred" | "impossible";

export async function hasDeletedData(dir: RunDir, layout: Volume): Promise<boolean> {
  return (await gapsWithData(volumePath(dir), layout)).length > 0;
}

/** Defers while `isRead`, because a change would make the reader fail. Later readers wait until this has ended. */
export function freeDeletedRanges(dir: RunDir, layout: Volume, isRead: () => boolean): Promise<Freeing> {
  const path = volumePath(dir);
  return whileWhole(path, async () => {
    const hasOtherName = (await stat(path)).nlink !== 1 || (await otherNamesOfVolume(dir)).length > 0;
    if (isRead() || hasOtherName) return "deferred";
    // The marker and the bitmaps depend on the file's timestamp, which punching holes changes.
    const forgetTimestamp = (): Promise<void> => removeEqualMarker(dir).then(() => dropRestingBitmaps(dir));
    const isFreed = await freeUnusedRanges(dir, layout, (gaps) => rangesWithData(path, gaps), forgetTimestamp);
    return isFreed ? "freed" : "impossible";
  });
}
