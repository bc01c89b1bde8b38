/** The gate for disks (`vm/volumes/disk-gate.ts`) on a simulated host: the same decision, and the same trace line. */

import { UserError } from "../../base/errors.ts";
import { present } from "../../base/assert.ts";
import { type Destruction, decideDestruction, type OwnFile, ownFileBy } from "../../machine/model/disks/destruction.ts";
import { ownFileInLog, standingOf } from "../../machine/state/disk-standing.ts";
import { getVmByUuid } from "../../machine/state/query.ts";
import type { MachineState } from "../../machine/state/state.ts";
import { destructionLine } from "../../shell/destruction-line.ts";
import { type Task, wait } from "../../shell/task.ts";
import type { SimulatedNode } from "./node.ts";
import { call } from "./virtual-stamps.ts";

const machineOf = (node: SimulatedNode): MachineState => present(node.groupMember, "a daemon runs").machine;

/** Throws if the step must not take place. */
export function admit(node: SimulatedNode, uuid: string, step: Destruction): void {
  const machine = machineOf(node);
  const facts = { standing: standingOf(machine, uuid, node.id), hasData: node.host.volumes.has(uuid), isKept: false };
  const ruling = decideDestruction(step, facts);
  if (ruling.kind !== "permit") throw new UserError("CONFLICT", "the gate refuses to destroy the disk");
  const line = destructionLine(machine, uuid, node.id, step.kind, ruling.ground);
  if (line !== undefined) node.record(line);
}

export function* admitDeletion(node: SimulatedNode, uuid: string): Task<void> {
  const needsOwner = standingOf(machineOf(node), uuid, node.id) === "forgotten";
  admit(node, uuid, { kind: "delete", ownFile: needsOwner ? yield* askOwner(node, uuid) : undefined });
}

/** Throws if the owner does not answer. Without data on this host, nothing depends on the owner. */
export function* askOwner(node: SimulatedNode, uuid: string): Task<OwnFile> {
  const vm = getVmByUuid(machineOf(node), uuid);
  if (vm === undefined || !node.host.volumes.has(uuid)) return "sound";
  const known = ownFileInLog(machineOf(node), vm);
  return known ?? ownFileBy((yield* wait(call(node, vm.owner, (_, { own }) => own.show(uuid)))).verdict);
}
