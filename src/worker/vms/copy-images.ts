/**
 * Fetches the images of the VMs whose second copy is here. When the copy takes over, the only other holder of the image
 * may be the machine that was lost.
 */

import { nextBackoffMs } from "../../base/backoff.ts";
import { missingImage } from "../../machine/decisions/takeover.ts";
import type { ImageRecord } from "../../machine/model/image-record.ts";
import { getVmByUuid } from "../../machine/state/query.ts";
import { pause } from "./second-copy.ts";
import { log, request, RequestFailed, sleep, workBeside } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

export function watchCopyImages(worker: Worker): void {
  for (const image of missingImages(worker))
    if (!worker.copyImages.has(image.digest)) workBeside(worker, keepImage(worker, image.digest));
}

function missingImages({ machine, options: { self } }: Worker): readonly ImageRecord[] {
  if (machine.images.size === 0) return [];
  return [...machine.secondCopies].flatMap(([uuid, node]) => {
    const vm = node === self ? getVmByUuid(machine, uuid) : undefined;
    return (vm && missingImage(machine, vm, self)) ?? [];
  });
}

/** Ends when the catalogue lists this worker as a holder, or no copy here needs the image. */
function* keepImage(worker: Worker, digest: string): Steps {
  worker.copyImages.add(digest);
  for (let pauseMs = pause.firstMs; ; pauseMs = nextBackoffMs(pause, pauseMs)) {
    const image = missingImages(worker).find((one) => one.digest === digest);
    if (image === undefined) break;
    try {
      yield* request(worker, { kind: "keep-image", image });
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      log(worker, "warn", "the image for a second copy cannot be fetched", { image: image.name, error: error.message });
    }
    yield* sleep(worker, pauseMs);
  }
  worker.copyImages.delete(digest);
}
