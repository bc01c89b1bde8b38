/** Advice for a VM with a damaged disk: which data remains, and how to recover it. */

import { storedSnapshots } from "../migrations/snapshot-drain.ts";
import type { Damage } from "../../model/disks/damage-record.ts";
import { levelOf, snapshotLevel } from "../../model/level.ts";
import type { VmRecord } from "../../model/records.ts";
import { backupKey } from "../../model/disks/schedule-record.ts";
import { containsData } from "../../model/disks/volume-record.ts";
import { listCopies, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { cephVolumeOf } from "../../state/ceph-volumes.ts";

const namedLimit = 10;

/** Returns whole sentences, for a VM that cannot start from a copy in sync. */
export function damageAdvice(state: ReplicatedState, vm: VmRecord, { kind }: Damage): string {
  const volume = cephVolumeOf(state, vm);
  if (volume !== undefined) {
    const location = `Its disks belong in the image ${volume.namespace}/${volume.image} of pool ${volume.pool}.`;
    return [location, ...copyAdvice(state, vm), backupAdvice(state, vm, "`blixard vm restore FILE`")].join(" ");
  }
  const start = `\`blixard vm start ${vm.spec.name} --accept-data-loss\``;
  const rescue = {
    missing: `If you have the file, put it back. ${start} starts the VM with an empty disk.`,
    outdated: `If you have the newer disk, put it back. ${start} starts the VM with the older one.`,
    foreign: `If you have the disk, put it back, with the file disk.raw.stamp.json beside it. ${start} starts the VM with the file that is there.`,
    unverified: `When the former worker of the VM is back, \`blixard vm start ${vm.spec.name}\` compares the two files. ${start} starts the VM with the file that is there.`,
    unreadable: "Check the disk and the permissions of the file, and put a readable file in its place.",
  }[kind as string];
  return [
    ...copyAdvice(
      state,
      vm,
      ["outdated", "foreign", "unverified"].includes(kind) ? "another, possibly newer" : "an older",
    ),
    snapshotAdvice(state, vm),
    backupAdvice(state, vm, "`blixard vm restore FILE --in-place`"),
    rescue ?? `${start} starts the VM with what is left of the file.`,
  ].join(" ");
}

function copyAdvice(state: ReplicatedState, { uuid, spec: { name } }: VmRecord, age = "an older"): readonly string[] {
  return listCopies(state, uuid)
    .filter(containsData)
    .slice(0, namedLimit)
    .map(({ node, state: copyState }) => {
      const worker = workerName(state, node);
      return copyState === "in-sync"
        ? `Its replica on ${worker} cannot take over now; \`blixard vm migrate ${name} --to ${worker} --wait\` says why.`
        : `Worker ${worker} has ${age} copy: \`blixard vm clone ${name} NEW-NAME --from ${worker}\`.`;
    });
}

function snapshotAdvice(state: ReplicatedState, { uuid, spec: { name } }: VmRecord): string {
  if (levelOf(state) < snapshotLevel) return `\`blixard snapshot list ${name}\` shows its snapshots.`;
  const stored = state.workers.keys().flatMap((node) => storedSnapshots(state, node));
  const names = stored.filter((one) => one.uuid === uuid).map((one) => one.name);
  if (names.length === 0) return "No snapshot of it is known.";
  const restore = `\`blixard vm stop ${name} --wait\`, then \`blixard snapshot restore ${name} SNAPSHOT\``;
  return `It has the snapshots ${names.slice(0, namedLimit).join(", ")}: ${restore}.`;
}

function backupAdvice(state: ReplicatedState, { uuid }: VmRecord, restore: string): string {
  const [newest] = state.schedules
    .keys()
    .flatMap((schedule) => state.backups.get(backupKey(schedule, uuid))?.good ?? [])
    .sort((one, other) => other.takenMs - one.takenMs);
  return newest === undefined
    ? `No schedule has a backup of it; ${restore} restores one of your own.`
    : `Its newest backup is ${newest.file}: ${restore}.`;
}
