/** Texts about pools and volumes in Ceph; see `wording.ts`. */

import { flag, withFlags, withHints } from "../../../base/flagged-text.ts";
import { titleOf } from "../../../base/workload-name.ts";
import type { Wording } from "./phrase.ts";

export const cephWordings = {
  "ceph-pool": (pool: string, cephPool: string, fsid: string, sizeMib: number) =>
    `pool ${pool} is the pool ${cephPool} of the Ceph cluster ${fsid}, ${sizeMib} MiB`,
  "image-left": (namespace: string, image: string) =>
    `the cluster neither uses nor deletes the image ${namespace}/${image}, which may exist in Ceph and have data`,
  "ceph-pool-missing": (pool: string) => `the cluster has no Ceph pool ${pool}; \`blixard pool list\` shows the pools`,
  "pool-name-local": (pool: string, holder: string) =>
    `${pool} is the name of a local pool of ${holder}; choose another name for the Ceph pool`,
  "too-many-ceph-pools": (most: number) => `a cluster can have at most ${most} Ceph pools`,
  "ceph-pool-twice": (cephPool: string, pool: string) =>
    `the pool ${cephPool} of this Ceph cluster is already added as ${pool}; use that name`,
  "ceph-pool-differs": (pool: string, cephPool: string, fsid: string) =>
    `pool ${pool} has disks in the pool ${cephPool} of the Ceph cluster ${fsid}; add the other Ceph pool under a new name`,
  "ceph-pool-in-use": (pool: string, vm: string) =>
    `pool ${pool} is in use by ${titleOf(vm)}; first move its disks with \`blixard vm set ${vm} --storage POOL\``,
  "ceph-pool-has-images": (pool: string, count: number) =>
    `pool ${pool} still has ${count === 1 ? "an image" : `${count} images`} that workers are filling or deleting; try again when they have finished`,
  "pool-unconfirmed": (pool: string) =>
    `the cluster was recovered, and changes nothing in pool ${pool} until an admin runs \`blixard pool confirm ${pool}\``,
  "ceph-pool-full": (pool: string, freeMib: number, neededMib: number) =>
    `pool ${pool} has ${freeMib} MiB that are not assigned, and the disks need ${neededMib} MiB`,

  "copies-in-ceph": (vm: string, pool: string) =>
    withHints(
      `${titleOf(vm)} cannot have a replica in pool ${pool}: Ceph replicates its disks, and every worker that reaches the pool can take it over`,
      withFlags`use ${flag("replicas")} 1`,
    ),
  "ceph-of-driver": (vm: string, pool: string, driver: string) =>
    `${titleOf(vm)} cannot have its disks in pool ${pool}: only the driver qemu can use Ceph, not ${driver}`,
  "move-across-ceph": (vm: string, pool: string) =>
    `the disks of ${titleOf(vm)} cannot move into or out of Ceph while it changes its worker; run \`blixard vm set ${vm} --storage ${pool}\` before or after the migration`,
  "stays-local": (pool: string) => `its disks had not moved to pool ${pool} yet, and the migration cancels that move`,
  "copy-in-the-way": (vm: string, worker: string) =>
    `worker ${worker} keeps an older copy of the disks of ${titleOf(vm)}, which their move out of Ceph would overwrite; migrate the VM to another worker first`,
  "disk-in-ceph": (vm: string, pool: string) =>
    withHints(
      `the disks of ${titleOf(vm)} are in the Ceph pool ${pool}, not on a worker, so no data needs to be given up`,
      withFlags`start it without ${flag("accept-data-loss")}`,
    ),

  "disks-of-image": (disks: string) => `it gets the disks that its image in Ceph has: ${disks}`,
  "disks-not-compared": (vm: string) =>
    `the disks of ${titleOf(vm)} cannot change until a worker has compared them with their image in Ceph, which may be newer than this recovered cluster; try again, and see \`blixard vm status ${vm}\` after a start`,
  "disks-need-level": (image: string) =>
    `the volume ${image} in Ceph has newer disks than this recovered cluster knows; the VM gets them at level 8, see \`blixard cluster upgrade\``,
  "disks-were-older": (image: string) =>
    `the VM has just got the newer disks of its volume ${image} in Ceph; try again`,

  "image-unknown": (image: string) => `the cluster has no volume ${image} in Ceph`,
  "image-in-other-state": (image: string, state: string) =>
    `the volume ${image} in Ceph is ${state === "draft" ? "not complete" : state === "used" ? "in use" : "being deleted"}`,
  "image-of-other": (image: string, worker: string) => `worker ${worker} may not write the volume ${image} now`,
  "image-turn-over": (image: string) => `another operation has begun on the volume ${image}`,
  "image-in-doubt": (image: string) => `the metadata of the volume ${image} has not been read since the recovery`,
  "image-has-writer": (image: string, address: string) => `the client ${address} may still write the volume ${image}`,
  "image-without-writer": (image: string, worker: string) =>
    `no process of worker ${worker} is admitted to write the volume ${image}`,
  "writer-fenced": (image: string, address: string) => `the client ${address} of the volume ${image} is blocklisted`,
  "image-half-replaced": (image: string, snapshot: string) =>
    `a rollback or a restore of the volume ${image} is not complete; its snapshot ${snapshot} must be copied back first`,
  "image-outdated": (image: string) => `the VM of the volume ${image} has changed while its disks were being written`,
  "draft-missing": (vm: string, pool: string) =>
    `the disks of ${titleOf(vm)} are not in pool ${pool} any more, because their worker has restarted or waited too long; run the command again`,
} as const satisfies Readonly<Record<string, Wording>>;
