/**
 * Fetches the images of the VMs that may fail over to this worker: their replica is here, or it reaches their pool in
 * Ceph. At the failover, the only other holder of the image may be the machine that was lost. The same holds for a VM
 * that has come here while it was stopped, so that no start has fetched its image.
 */

import { nextBackoffMs } from "../../../base/backoff.ts";
import { lacksBootFiles, missingImage } from "../../state-machine/decisions/failover/takeover.ts";
import type { ImageRecord } from "../../state-machine/model/vms/image-record.ts";
import { getVmByUuid, listImages, listVms, successorOf } from "../../state-machine/state/query.ts";
import { listCephVolumes, reachesPool } from "../../state-machine/state/ceph-volumes.ts";
import { pause } from "./replica.ts";
import { log, request, RequestFailed, sleep, workBeside } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

export function watchCopyImages(worker: Worker): void {
  for (const image of missingImages(worker))
    if (!worker.copyImages.has(image.digest)) workBeside(worker, keepImage(worker, image.digest));
}

function missingImages({ state: replicated, options: { self } }: Worker): readonly ImageRecord[] {
  if (!listImages(replicated).some((image) => lacksBootFiles(image, self))) return [];
  const copied = [...replicated.replicaHolders]
    .filter(([uuid, node]) => node === self || successorOf(replicated, uuid)?.node === self)
    .map(([uuid]) => uuid);
  const inCeph = listCephVolumes(replicated).filter(
    ({ state, pool }) => state === "used" && reachesPool(replicated, self, pool),
  );
  const resting = listVms(replicated, self).filter(({ desired }) => desired === "stopped");
  return [...copied, ...[...inCeph, ...resting].map(({ uuid }) => uuid)].flatMap((uuid) => {
    const vm = getVmByUuid(replicated, uuid);
    return (vm && missingImage(replicated, vm, self)) ?? [];
  });
}

/** Ends when the catalogue lists this worker as a holder, or no such VM needs the image. */
function* keepImage(worker: Worker, digest: string): Steps {
  worker.copyImages.add(digest);
  for (let pauseMs = pause.firstMs; ; pauseMs = nextBackoffMs(pause, pauseMs)) {
    const image = missingImages(worker).find((one) => one.digest === digest);
    if (image === undefined) break;
    try {
      yield* request(worker, { kind: "keep-image", image });
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
      log(worker, "warn", "the image for a failover cannot be fetched", { image: image.name, error: error.message });
    }
    yield* sleep(worker, pauseMs);
  }
  worker.copyImages.delete(digest);
}
