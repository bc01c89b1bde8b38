/**
 * The gate for disks (`drivers/disks/volumes/disk-gate.ts`) on a simulated host: the same decision, and the same trace
 * line.
 */

import { UserError } from "../../base/errors.ts";
import { present } from "../../base/assert.ts";
import {
  type Destruction,
  decideDestruction,
  noStamp,
  ownFileBy,
  type OwnFileFinding,
} from "../../core/state-machine/model/disks/destruction.ts";
import type { Stamp } from "../../core/state-machine/model/disks/stamp-record.ts";
import { ownFileInLog, standingOf } from "../../core/state-machine/state/disk-standing.ts";
import { getVmByUuid } from "../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import { destroyedFileLine, destructionLine } from "../../core/loops/destruction-line.ts";
import { type Task, wait } from "../../core/loops/task.ts";
import type { SimulatedNode } from "./node.ts";
import { call } from "./virtual-stamps.ts";

const stateOf = (node: SimulatedNode): ReplicatedState => present(node.groupMember, "a daemon runs").state;

/** Throws if the step must not take place. `stays` is the stamp of the file on which it rests. */
function permitVirtualDestruction(node: SimulatedNode, uuid: string, step: Destruction, stays?: Stamp): void {
  const state = stateOf(node);
  const facts = { standing: standingOf(state, uuid, node.id), hasData: node.host.volumes.has(uuid), isKept: false };
  const ruling = decideDestruction(step, facts);
  if (ruling.kind !== "permit") throw new UserError("CONFLICT", "the gate refuses to destroy the disk");
  const line = destructionLine(state, uuid, node.id, step.kind, ruling.ground, stays && { stays });
  if (line === undefined) return;
  node.record(line);
  // A simulated host has one file for each VM, and deletes it with its directory.
  const callLine = destroyedFileLine(state, uuid, node.id, step.kind, step.kind === "delete" ? "other" : "volume");
  if (callLine !== undefined) node.record(callLine);
}

export function* admitDeletion(node: SimulatedNode, uuid: string): Task<void> {
  const needsOwner = standingOf(stateOf(node), uuid, node.id) === "forgotten";
  const own = needsOwner ? yield* askOwner(node, uuid) : undefined;
  permitVirtualDestruction(node, uuid, { kind: "delete", ownFile: own?.ownFile }, own && (own.stamp ?? noStamp));
}

/** Throws if the owner does not answer. Without data on this host, nothing depends on the owner. */
export function* askOwner(node: SimulatedNode, uuid: string): Task<OwnFileFinding> {
  const vm = getVmByUuid(stateOf(node), uuid);
  if (vm === undefined || !node.host.volumes.has(uuid)) return { ownFile: "sound" };
  const known = ownFileInLog(stateOf(node), vm);
  if (known !== undefined) return { ownFile: known };
  const { verdict, stamp } = yield* wait(call(node, vm.owner, (_, { own }) => own.show(uuid)));
  return { ownFile: ownFileBy(verdict), stamp };
}
