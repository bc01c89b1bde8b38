/**
 * A worker that leaves the cluster must have no VMs and no snapshots. This check tells the operator how to move them,
 * before anything is changed.
 */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { levelOf } from "../../core/state-machine/model/level.ts";
import type { NodeId } from "../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { remainingWorkloads } from "../../core/state-machine/decisions/cluster/worker.ts";
import { textOf } from "../../core/state-machine/texts/wording.ts";
import { isExpired } from "../../core/state-machine/decisions/failover/lease.ts";
import { snapshotObstacle, storedSnapshots } from "../../core/state-machine/decisions/migrations/snapshot-drain.ts";

/** Throws `WRONG_STATE` if the worker still has VMs, services or tasks, or snapshots that could be saved. */
export function refuseOccupied(
  state: ReplicatedState,
  { id, name }: { readonly id: NodeId; readonly name: string },
): void {
  const has = textOf(remainingWorkloads(state, id), levelOf(state));
  if (has === "") return refuseSnapshotLoss(state, { id, name });
  const drain = `blixard worker drain ${name}`;
  throw new UserError("WRONG_STATE", `${name} holds ${has}`, {
    node: id,
    next: `Move them first with \`${drain}\`. If the machine is off for good: \`${drain} --dead --assert "powered off"\`. A VM with a disk then waits for this machine; \`blixard vm status\` says how it can start elsewhere.`,
  });
}

/** Throws `WRONG_STATE` if the worker has a lease: a removal would end its VMs. */
export function requireFailed(
  state: ReplicatedState,
  { id, name }: { readonly id: NodeId; readonly name: string },
): void {
  if (!state.workers.has(id) || isExpired(state, id)) return;
  throw new UserError(
    "WRONG_STATE",
    withFlags`${flag("keep-disks")} is for a failed worker, and ${name} still has its lease`,
    {
      node: id,
      next: `If it works, move its VMs with \`blixard worker drain ${name}\`. Otherwise wait until \`blixard worker list\` shows that it has failed.`,
    },
  );
}

/** Throws `WRONG_STATE` if the worker stores snapshots of VMs that have left it. A failed worker can be removed. */
export function refuseSnapshotLoss(
  state: ReplicatedState,
  { id, name }: { readonly id: NodeId; readonly name: string },
): void {
  if (isExpired(state, id) || state.former.has(id)) return;
  const [first, ...others] = storedSnapshots(state, id).filter(({ vm }) => vm.owner !== id);
  if (first === undefined) return;
  const more = others.length === 0 ? "" : ` and ${others.length} more`;
  const obstacle = snapshotObstacle(state, first);
  const drain = `blixard worker drain ${name}`;
  const move = `\`${drain} --monitor\` moves each snapshot to the worker of its VM`;
  throw new UserError("WRONG_STATE", `${name} stores snapshot ${first.name} of VM ${first.vm.spec.name}${more}`, {
    node: id,
    next: `${move}${obstacle === null ? "" : `, but not this one yet: ${obstacle}`}. If the machine is off for good: \`${drain} --dead --assert "powered off"\`.`,
  });
}
