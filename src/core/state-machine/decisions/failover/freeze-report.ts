/** Records that a guest has stood still at the end of a lease, which no other entry shows. */

import type { FreezeReport } from "../../model/commands.ts";
import { accept, type Decision } from "../../model/decision.ts";
import { recordVmEvent } from "../../state/events.ts";
import { getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

/** A VM that has left the worker meanwhile has other events for that time. */
export function decideFreeze(state: ReplicatedState, { uuid, node, frozenMs }: FreezeReport): Decision {
  const vm = getVmByUuid(state, uuid);
  if (vm?.owner !== node) return accept({});
  return accept({}, recordVmEvent(state, vm, "frozen", phrase("vm-frozen", Math.floor(frozenMs / 1_000))));
}
