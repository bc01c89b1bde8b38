/** Decides the event of requests that a daemon has refused before they reached the log. */

import type { RefusedAccess } from "../../model/commands.ts";
import { accept, type Decision } from "../../model/decision.ts";
import { recordEvent } from "../../state/events.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

/** The event belongs to the workload's event log. It has no project, so that project users cannot read it. */
export function decideRefusedAccess(state: ReplicatedState, command: RefusedAccess): Decision {
  const { what, subject, node, isWorkload, code, message, count } = command;
  if (count === 0) return accept({});
  const vm = isWorkload ? state.vms.peek(subject) : undefined;
  const text =
    count === 1 ? phrase("request-refused", code, message) : phrase("requests-refused", count, code, message);
  return accept({}, recordEvent({ kind: "access", what, subject, node, text, ...(vm && { vmUuid: vm.uuid }) }));
}
