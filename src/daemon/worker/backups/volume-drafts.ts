/** Begins the volume of a VM that does not exist yet, or the content for a restore in place, in any pool. */

import type { Name } from "../../../core/state-machine/model/records.ts";
import { ignore } from "../../../base/os/expected-errors.ts";
import { FileVolume } from "../../../drivers/disks/volumes/file-volume.ts";
import type { NewVolume } from "../../../drivers/disks/volumes/incoming-volume.ts";
import type { VolumeDraft } from "../../../drivers/disks/volumes/volume-store.ts";
import type { ExecutorOptions } from "../executor-options.ts";

export type DraftOptions = Pick<ExecutorOptions, "runs" | "state" | "cephVolumes">;

const mebibyte = 2 ** 20;

/** Without `pool`, the volume is in the data directory. */
export async function openDraft(
  { runs, state, cephVolumes }: DraftOptions,
  uuid: string,
  pool: Name | undefined,
  wanted: NewVolume,
): Promise<VolumeDraft> {
  if (pool === undefined || !state().cephPools.has(pool)) return new FileVolume(runs.of(uuid, pool)).receive(wanted);
  const image = await cephVolumes.draft(uuid, pool, Math.ceil(wanted.bytes / mebibyte));
  // The cluster refuses this if a VM has got the image. If the entry is lost, the worker drops the idle draft later.
  const drop = (): Promise<void> => image.drop().catch(ignore("UserError"));
  const draft = await image.store.receive(wanted).catch(async (error: unknown) => {
    await drop();
    throw error;
  });
  return {
    bytes: draft.bytes,
    isFilled: draft.isFilled,
    write: (chunk) => draft.write(chunk),
    complete: (chunks) => draft.complete(chunks),
    handOver: (chunks, take) => draft.handOver(chunks, take),
    withdraw: () => draft.withdraw().finally(drop),
    close: () => draft.close().finally(drop),
  };
}
