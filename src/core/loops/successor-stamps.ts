/**
 * The stamp for the successor of a replica (`core/worker/vms/successor.ts`). No guest may write the volume meanwhile.
 */

import { UserError } from "../../base/errors.ts";
import type { StampReport } from "../state-machine/model/disks/stamp-record.ts";
import type { NodeId } from "../state-machine/model/records.ts";
import type { GivenStamp } from "./stamp-ports.ts";
import type { Stamps } from "./stamps.ts";
import type { Task } from "./task.ts";

/** Returns the stamp that the volume has. It does not advance, because the replica keeps it until the swap. */
export function* successorStamp({ own }: Stamps, uuid: string): Task<GivenStamp | undefined> {
  const { verdict, stamp } = yield* own.show(uuid);
  if (verdict !== "matches") throw new UserError("CONFLICT", "the disk does not match its stamp");
  return stamp && { stamp };
}

/** Returns what `volume-swap` records when the successor on `node` has taken this stamp. */
export function successorReport(given: GivenStamp | undefined, node: NodeId): StampReport | undefined {
  return given && { stamp: given.stamp, copy: { ...given.stamp, node } };
}
