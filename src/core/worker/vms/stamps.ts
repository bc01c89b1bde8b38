/**
 * Advances and records the stamps of volumes (`core/state-machine/model/disks/stamp-record.ts`,
 * `core/loops/own-stamps.ts`).
 */

import type { StampReport } from "../../state-machine/model/disks/stamp-record.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import type { Request } from "./event.ts";
import { CommandRefused, log, request, RequestFailed, wakeAt } from "./work.ts";
import type { Steps, Worker } from "./worker.ts";

type Occasion = Extract<Request, { kind: "advance-stamp" }>["occasion"];

/** Time limit for writing a stamp, so that a hung disk cannot block the VM's move to its replica. */
const advanceWithinMs = 10_000;

/** Returns undefined if the file keeps its stamp. A failure must not block a guest or the stop of a VM. */
export function* advanceStamp(
  worker: Worker,
  uuid: string,
  occasion: Occasion,
  isUseless = (): boolean => false,
): Steps<StampReport | undefined> {
  const vm = getVmByUuid(worker.state, uuid);
  if (vm?.stamps === undefined || vm.owner !== worker.options.self || vm.disk !== "made") return undefined;
  const untilMs = worker.nowMs + advanceWithinMs;
  const isOver = (): boolean => {
    if (worker.nowMs < untilMs) wakeAt(worker, untilMs);
    return worker.nowMs >= untilMs || isUseless();
  };
  try {
    return yield* request(worker, { kind: "advance-stamp", uuid, occasion }, isOver);
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    log(worker, "warn", "the stamp of a disk could not advance", { vm: vm.spec.name, error: error.message });
    return undefined;
  }
}

export function* recordStamp(worker: Worker, uuid: string, stamps: StampReport | undefined): Steps {
  if (stamps === undefined) return;
  const command = { kind: "volume-stamp", uuid, node: worker.options.self, stamps } as const;
  const reply = yield* request(worker, { kind: "submit", command });
  if (!reply.ok) throw new CommandRefused(reply.message);
}

export function* renewStamp(worker: Worker, uuid: string, occasion: Occasion, isUseless?: () => boolean): Steps {
  yield* recordStamp(worker, uuid, yield* advanceStamp(worker, uuid, occasion, isUseless));
}
