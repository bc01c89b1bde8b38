/**
 * A failover, a migration or a new setting can end the time in which a VM has a replica in sync, without an exclusion.
 * An export needs an event for each such end, or it could not say for how long the VM had only one copy.
 */

import type { Command } from "../../model/commands.ts";
import type { Decision, Write } from "../../model/decision.ts";
import { levelOf, replicaEventLevel } from "../../model/level.ts";
import { recordVmEvent } from "../../state/events.ts";
import { copyInSync, getVmByUuid } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";

export function withReplicaEvents(state: ReplicatedState, _command: Command, decision: Decision): Decision {
  if (!decision.accepted || levelOf(state) < replicaEventLevel) return decision;
  const { writes } = decision;
  if (!writes.some(({ table }) => table === "copy")) return decision;
  const copies = new Map(
    writes.flatMap((write) => (write.table === "copy" ? [[write.key, write.record] as const] : [])),
  );
  const events = [...copies.keys()].flatMap((key): readonly Write[] => {
    const { uuid = "", node = "" } = state.copies.peek(key) ?? {};
    const before = getVmByUuid(state, uuid);
    if (before === undefined || copyInSync(state, before)?.node !== node) return [];
    if ([...copies.values()].some((copy) => copy?.uuid === uuid && copy.state === "in-sync")) return [];
    const { name } = before.spec;
    const isExclusion = (write: Write): boolean =>
      write.table === "event" && write.record.what === "copy-excluded" && write.record.subject === name;
    const row = writes.findLast((write) => write.table === "vm" && (write.formerKey ?? write.key) === name);
    const vm = row?.table === "vm" ? row.record : before;
    return vm === null || vm.desired === "deleted" || writes.some(isExclusion)
      ? []
      : [recordVmEvent(state, vm, "copy-ended", "")];
  });
  return events.length === 0 ? decision : { ...decision, writes: [...writes, ...events] };
}
