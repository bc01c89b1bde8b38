/** The one place that chooses the implementation of a volume (`volume-store.ts`). */

import type { RunDir } from "../../driver.ts";
import { FileVolume } from "./file-volume.ts";
import type { VolumeStore } from "./volume-store.ts";

/** A run directory as the daemon passes it. */
export interface VolumeHome extends RunDir {
  /** Returns the volume if the replicated state has it in a pool of the cluster; otherwise null. */
  readonly cephVolume?: (() => VolumeStore | null) | undefined;
}

/** A volume can move to another pool, so call this for each operation. */
export function volumeOf(dir: VolumeHome): VolumeStore {
  return dir.cephVolume?.() ?? new FileVolume(dir);
}
