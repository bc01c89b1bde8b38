/**
 * Removes the directories of VMs that have moved away, after the new owner has reported about the VM. If the VM has
 * written data to its directory, the directory stays, because it may be the only copy.
 */

import { hasVolume } from "../../state-machine/model/disks/volume-record.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { NodeId, VmRecord } from "../../state-machine/model/records.ts";
import { copyKey } from "../../state-machine/model/disks/volume-record.ts";
import { kindOf } from "../../../base/workload-name.ts";
import { asJob } from "./jobs.ts";
import { reportCopy } from "./volume.ts";
import { log, request, sleep, workOn } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

const everyMs = 5_000;

export function* removeLeftDirectories(worker: Worker): Steps {
  for (;;) {
    yield* sleep(worker, everyMs);
    const directories = yield* request(worker, { kind: "list-directories" });
    const left = directories
      .flatMap((uuid) => getVmByUuid(worker.state, uuid) ?? [])
      .filter((vm) => isLeft(worker, vm));
    for (const vm of left.sort((one, other) => (one.spec.name < other.spec.name ? -1 : 1)))
      workOn(worker, vm.spec.name, () => removeDirectory(worker, vm));
  }
}

function isLeft({ state, options, processes }: Worker, vm: VmRecord): boolean {
  return isElsewhere(vm, options.self) && !processes.has(vm.uuid) && state.replicaHolders.get(vm.uuid) !== options.self;
}

function* removeDirectory(worker: Worker, record: VmRecord): Steps {
  const { uuid, spec, owner: now } = record;
  const vm = spec.name;
  if (kindOf(vm) === "vm" && (yield* request(worker, { kind: "check-data", uuid, spec }))) {
    if (hasVolume(record.spec)) return yield* reportCopy(worker, record);
    if (!worker.keptData.has(uuid))
      log(worker, "warn", "a VM runs elsewhere, and data that it wrote is kept here", { vm, uuid, now });
    worker.keptData.add(uuid);
    return;
  }
  // A copy that the log knows is deleted when an entry forgets it, even if its files are empty.
  const { self } = worker.options;
  const isOver = (): boolean =>
    worker.state.copies.has(copyKey(uuid, self)) || getVmByUuid(worker.state, uuid)?.owner === self;
  if (isOver()) return;
  // The driver refuses while a process of the VM is running.
  yield* asJob(worker, { uuid, kind: "delete", isOver }, request(worker, { kind: "remove-directory", uuid, spec }));
  log(worker, "info", "the directory of a VM that moved away is removed", { vm, uuid, now });
}

/**
 * Whether the VM has another owner, which has reported about it, and no move is in progress. During a move, the files
 * here may be needed for the arrival.
 */
export function isElsewhere(vm: VmRecord, self: NodeId): boolean {
  return (
    vm.owner !== self &&
    vm.owner !== "" &&
    vm.migration === undefined &&
    vm.observedGeneration === vm.generation &&
    vm.observed !== "pending" &&
    vm.observed !== "starting"
  );
}
