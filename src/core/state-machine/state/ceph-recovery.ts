/**
 * The effect of a recovery on Ceph. The recovered state may be much older than the images, and the original cluster may
 * still run. So the recovery disables every row that would cause data to be overwritten or deleted.
 */

import type { Write } from "../model/decision.ts";
import type { Happening } from "../model/records.ts";
import type { CephVolumeRecord } from "../model/disks/ceph-volume-record.ts";
import { copyKey } from "../model/disks/volume-record.ts";
import { phrase } from "../texts/wording.ts";
import { getVmByUuid, listCopies } from "./query.ts";
import { listCephPools, listCephVolumes } from "./ceph-volumes.ts";
import type { ReplicatedState } from "./state.ts";

/** Forgets drafts and dropped images without deleting them: a draft may be in use by now, and a drop uncommitted. */
export function cephRecoveryWrites(state: ReplicatedState): readonly Write[] {
  const pools = listCephPools(state).map((pool): Write => {
    return { table: "shared-pool", key: pool.name, record: { ...pool, isUnconfirmed: true } };
  });
  const volumes = listCephVolumes(state).map((volume): Write => {
    const record = volume.state === "used" ? { ...volume, isInDoubt: true as const } : null;
    return { table: "shared-volume", key: volume.image, record };
  });
  // Cancel the deletion of former local files: in lost entries, the volume may have moved back to that worker.
  const files = listCopies(state).flatMap(({ isForgotten, ...copy }): readonly Write[] =>
    isForgotten === true && getVmByUuid(state, copy.uuid)?.disk === "shared"
      ? [{ table: "copy", key: copyKey(copy.uuid, copy.node), record: { ...copy, isOnly: true } }]
      : [],
  );
  return [...pools, ...volumes, ...files];
}

/** Call it before the writes are carried out. */
export function cephRecoveryEvents(state: ReplicatedState): readonly Happening[] {
  const pools = listCephPools(state).map(({ name }) => poolEvent("unconfirmed", name, phrase("pool-named", name)));
  const left = listCephVolumes(state).filter((volume) => volume.state !== "used");
  return [...pools, ...left.map(imageLeftEvent)];
}

export function imageLeftEvent({ pool, namespace, image }: CephVolumeRecord): Happening {
  return poolEvent("image-left", pool, phrase("image-left", namespace, image));
}

export function poolEvent(what: string, pool: string, text: Happening["text"]): Happening {
  return { kind: "cluster", what: `pool-${what}`, subject: pool, node: null, text };
}
