/** The last steps in the move of a replica in sync: its successor takes its place (`successor.ts`). */

import { swappableSuccessor } from "../../state-machine/decisions/disks/successor.ts";
import type { CopyRecord } from "../../state-machine/model/disks/volume-record.ts";
import type { VmRecord } from "../../state-machine/model/records.ts";
import { replicaOf } from "../../state-machine/state/query.ts";
import { latestOf } from "../../state-machine/state/vm-mismatch.ts";
import type { CopyFilled } from "./event.ts";
import { recordStamp } from "./stamps.ts";
import { report, traceDisk } from "./volume.ts";
import { request, RequestFailed, sleep } from "./work.ts";
import type { Process, Steps, Worker } from "./worker.ts";

const retryMs = 500;

/** Afterwards no swap that was submitted before can be accepted. With `releases`, the VM has no successor any more. */
export function withdraw(worker: Worker, vm: VmRecord, releases: boolean): Steps {
  const { spec, uuid } = latestOf(worker.state, vm);
  return report(worker, { kind: "volume-withdraw", name: spec.name, uuid, node: worker.options.self, releases });
}

/** Reports that the successor is equal to the volume, which no guest writes. */
export function reportSuccessor(worker: Worker, vm: VmRecord, next: CopyRecord, filled: CopyFilled | undefined): Steps {
  const { uuid, node: to, sinceIndex: since } = next;
  const { name } = latestOf(worker.state, vm).spec;
  const { found, stamps } = filled ?? {};
  traceDisk(worker, { uuid, name }, { event: "SyncCopy", to, since, ...(found && { found }) });
  return report(worker, {
    kind: "volume-swap",
    name,
    uuid,
    node: worker.options.self,
    since,
    ...(stamps && { stamps }),
  });
}

/**
 * Takes the place of the watch of the link, when `next` lacks only the last changes. Afterwards the guest has its
 * former link, or waits for one with the new replica. `isOwn` says whether its process lives, and belongs here.
 */
export function* swapLink(
  worker: Worker,
  vm: VmRecord,
  running: Process,
  next: CopyRecord,
  isOwn: () => boolean,
): Steps {
  const { uuid, node: to, sinceIndex: since } = next;
  if (swappableSuccessor(worker.state, latestOf(worker.state, vm))?.sinceIndex !== since)
    return yield* request(worker, { kind: "keep-link", uuid: running.uuid });
  const formerSince = replicaOf(worker.state, uuid)?.sinceIndex;
  // After a failure, the guest runs with its link, and nothing was reported.
  const filled = yield* request(worker, { kind: "complete-successor", uuid, to, since });
  if (!isOwn()) return;
  let isSettled = yield* succeeds(reportSuccessor(worker, vm, next, filled));
  while (!isSettled && isOwn()) {
    isSettled = yield* succeeds(withdraw(worker, vm, false));
    if (!isSettled) yield* sleep(worker, retryMs);
  }
  if (!isOwn()) return;
  // If neither copy is in sync by now, the guest stays held until it is unlinked.
  const presentSince = replicaOf(worker.state, uuid)?.sinceIndex;
  if (presentSince === formerSince) yield* request(worker, { kind: "keep-link", uuid });
  if (presentSince === since)
    yield* recordStamp(worker, uuid, yield* request(worker, { kind: "swap-link", uuid, to, since }));
}

function* succeeds(steps: Steps): Steps<boolean> {
  try {
    yield* steps;
    return true;
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    return false;
  }
}
