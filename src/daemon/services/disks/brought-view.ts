/** Disks that were adopted from former members: why their VMs wait, and which disks have no VM. */

import { awaitedWorkers, broughtSource } from "../../../core/state-machine/decisions/disks/brought-disk.ts";
import type { FormerWorkerRecord } from "../../../core/state-machine/model/disks/former-record.ts";
import type { VmRecord } from "../../../core/state-machine/model/records.ts";
import { listFormerWorkers } from "../../../core/state-machine/state/former-disks.ts";
import { listWorkers, workerName } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";

const mostNamed = 10;

/** Returns what a VM of a former worker waits for, and how its disk comes back. */
export function formerWorkerAdvice(state: ReplicatedState, vm: VmRecord): string {
  const worker = workerName(state, vm.owner);
  const source = broughtSource(state, vm);
  switch (source?.kind) {
    case "found":
      return `it starts by itself from the disk on ${workerName(state, source.node)}, when that node is a worker with capacity for it`;
    case "own":
      return "it starts by itself from its own disk, which is the newest";
    case "waiting": {
      const names = source.workers.slice(0, mostNamed).map((one) => unambiguousName(state, one));
      const more = source.workers.length > mostNamed ? ` and ${source.workers.length - mostNamed} more` : "";
      return `it waits for these former workers, which may have a newer disk: ${names.join(", ")}${more}. On each that has survived, \`blixard join TOKEN --keep-disks\` keeps its disks; for each that is lost, run \`blixard worker drain NAME --dead --assert TEXT --confirm NAME\``;
    }
    case "disputed":
      return "the logs of the former workers differ in where it ran last, so you must choose its disk";
    case "missing":
      return "no former worker has rejoined with a disk that is known to be its newest";
    case undefined:
      return state.formerWorkers.get(vm.owner)?.successor === undefined
        ? `its data is in vms/${vm.uuid} of the data directory of ${worker}; \`blixard join TOKEN --keep-disks\` on that machine keeps it`
        : "it is not known whether the adopted disk is its newest";
  }
}

/** Returns the former worker's name, or its id if a new worker has taken the name. */
function unambiguousName(state: ReplicatedState, { node, name }: FormerWorkerRecord): string {
  return listWorkers(state).some(({ worker }) => worker.name === name && worker.node !== node) ? node : name;
}

/** Returns the former worker with this id or name that has neither joined nor been confirmed as dead. */
export function awaitedWorker(state: ReplicatedState, node: string): FormerWorkerRecord | undefined {
  return awaitedWorkers(state, true).find((one) => one.node === node || unambiguousName(state, one) === node);
}

/** Returns the adopted disks that have no VM. */
export function unknownDisks(state: ReplicatedState) {
  return listFormerWorkers(state).flatMap(({ successor, unknown = [] }) => {
    if (successor === undefined || state.former.has(successor)) return [];
    return unknown.filter(({ uuid }) => !state.vmUuids.has(uuid)).map((disk) => ({ ...disk, node: successor }));
  });
}
