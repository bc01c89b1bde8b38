/** Decisions about workers that have lost their lease and may still run pinned VMs (`model/vms/pinning.ts`). */

import { isPinned } from "../../model/vms/pinning.ts";
import type { LeaseCommand, LeaseGranted, SurvivorReport } from "../../model/commands.ts";
import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { recordEvent } from "../../state/events.ts";
import { listVms, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";

/** Returns whether the VM may still run on a worker without a lease: it is pinned, and fencing is not confirmed. */
export function mayRunUnseen(state: ReplicatedState, vm: VmRecord): boolean {
  const lease = state.leases.get(vm.owner);
  return isPinned(vm) && lease?.held === false && lease.off === undefined;
}

/** Returns why no other worker may get the VM although the lease of its owner has expired, or null. */
export function pinningProblem(state: ReplicatedState, vm: VmRecord): Refused | null {
  return mayRunUnseen(state, vm)
    ? refuse("WRONG_STATE", "vm-may-run", vm.spec.name, workerName(state, vm.owner))
    : null;
}

/** Returns the names of the VMs that are pinned to `node`. */
export function pinnedTo(state: ReplicatedState, node: NodeId): readonly string[] {
  return listVms(state, node)
    .filter(isPinned)
    .map(({ spec }) => spec.name);
}

/** Returns the event for a worker that gets a lease again and has kept pinned VMs meanwhile. */
export function returnEvents(state: ReplicatedState, node: NodeId): readonly Write[] {
  const pinned = pinnedTo(state, node);
  if (pinned.length === 0) return [];
  const text = phrase("bound-vms-kept", pinned.join(", "));
  return [recordEvent({ kind: "worker", what: "returned", subject: workerName(state, node), node, text })];
}

/** Decides a fencing confirmation: the worker's machine is off. It holds until the worker gets another lease. */
export function decideOff(state: ReplicatedState, command: Extract<LeaseCommand, { kind: "lease-off" }>): Decision {
  const { node, epoch, asserted } = command;
  const lease = state.leases.get(node);
  if (lease?.epoch !== epoch) return refuse("CONFLICT", "lease-epoch-differs", node, lease?.epoch ?? 0, epoch);
  const subject = workerName(state, node);
  if (lease.held) return refuse("WRONG_STATE", "off-with-lease", subject);
  const value: LeaseGranted = { epoch };
  if (lease.off !== undefined) return accept(value);
  const event = recordEvent({
    kind: "worker",
    what: "asserted-off",
    subject,
    node,
    text: phrase("machine-off", asserted),
  });
  return accept(value, { table: "lease", key: node, record: { ...lease, off: asserted } }, event);
}

/** Records that a fencing confirmation was wrong. The VM may have been deleted since. */
export function decideSurvivor(state: ReplicatedState, { name, node, asserted }: SurvivorReport): Decision {
  const text = phrase("vm-survived", workerName(state, node), name, asserted);
  return accept({}, recordEvent({ kind: "vm", what: "ended-twice", subject: name, node, text }));
}
