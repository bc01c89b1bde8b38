/**
 * A worker that leaves the cluster must have no VMs. This check tells the operator how to move them, before anything is
 * changed.
 */

import { UserError } from "../../base/errors.ts";
import { levelOf } from "../../machine/model/level.ts";
import type { NodeId } from "../../machine/model/records.ts";
import type { MachineState } from "../../machine/state/state.ts";
import { held } from "../../machine/decisions/worker.ts";
import { textOf } from "../../machine/texts/wording.ts";

/** Throws `WRONG_STATE` if the worker still has VMs, services or tasks. */
export function refuseOccupied(
  machine: MachineState,
  { id, name }: { readonly id: NodeId; readonly name: string },
): void {
  const has = textOf(held(machine, id), levelOf(machine));
  if (has === "") return;
  const drain = `blixard worker drain ${name}`;
  throw new UserError("WRONG_STATE", `${name} holds ${has}`, {
    node: id,
    next: `Move them first with \`${drain}\`. If the machine is off for good: \`${drain} --dead --assert "powered off"\`. A VM with a disk then waits for this machine; \`blixard vm status\` says how it can start elsewhere.`,
  });
}
