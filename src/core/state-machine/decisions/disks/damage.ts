/** Decides reports of damaged files of volumes, and their acknowledgements (`damage-record.ts`). */

import { type DamageCommand, type DamageReport, hasDamage, keptDamages } from "../../model/disks/damage-record.ts";
import { accept, type Decision, refuse, type Write } from "../../model/decision.ts";
import type { Moment } from "../../model/moment.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { copyKey, containsData } from "../../model/disks/volume-record.ts";
import { recordVmEvent } from "../../state/events.ts";
import { getVmByUuid, listCopies, replicaOf, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { phrase } from "../../texts/wording.ts";
import { exclude } from "./replica.ts";
import { answerFor, noSuchVm } from "../vms/vm-answer.ts";

export function decideDamage(state: ReplicatedState, command: DamageCommand, moment: Moment): Decision {
  const vm = state.vms.get(command.name);
  if (vm === undefined) return noSuchVm(command.name);
  return command.kind === "volume-damage" ? decideReport(state, vm, command, moment) : decideAcknowledgement(state, vm);
}

function decideReport(state: ReplicatedState, vm: VmRecord, report: DamageReport, moment: Moment): Decision {
  const { name, uuid, node, damage } = report;
  if (vm.uuid !== uuid) return refuse("CONFLICT", "report-uuid-differs", name, vm.uuid, uuid);
  const kept = copyWrites(state, vm, report, moment.index);
  if (hasDamage(vm.damages, node, damage)) return accept(answerFor(vm, kept.length > 0), ...kept);
  const found = { kind: damage.kind, detail: damage.detail, node, timeMs: moment.dateMs };
  const record: VmRecord = { ...vm, damages: [...(vm.damages ?? []), found].slice(-keptDamages) };
  const text = phrase("disk-damaged", workerName(state, node), damage.detail);
  const event = recordVmEvent(state, vm, "disk-damaged", text);
  return accept(answerFor(record, true), { table: "vm", key: name, record }, event, ...kept);
}

function copyWrites(state: ReplicatedState, vm: VmRecord, report: DamageReport, index: number): readonly Write[] {
  const { uuid, node, keepsCopies, excludes } = report;
  return listCopies(state, uuid).flatMap((copy): readonly Write[] => {
    const isKept = keepsCopies === true && containsData(copy);
    const record = isKept ? { ...copy, keptIndex: index } : copy;
    if (excludes === true && copy.state === "in-sync" && [vm.owner, copy.node].includes(node))
      return exclude(state, vm, record, "a file does not match its stamp", index);
    return isKept ? [{ table: "copy", key: copyKey(uuid, copy.node), record }] : [];
  });
}

function decideAcknowledgement(state: ReplicatedState, vm: VmRecord): Decision {
  const { damages, ...record } = vm;
  if (damages === undefined) return accept(answerFor(vm, false));
  const event = recordVmEvent(state, vm, "damage-acknowledged", "");
  const givesUp = damages.every(({ kind }) => kind === "differs");
  const write = { table: "vm", key: vm.spec.name, record } as const;
  return accept(answerFor(record, true), write, event, ...markedCopy(state, vm.uuid, givesUp));
}

/** Sets or clears `isGivenUp` of a replica that is behind. After further damage, it may have the best data. */
function markedCopy(state: ReplicatedState, uuid: string, givesUp: boolean): readonly Write[] {
  const copy = replicaOf(state, uuid);
  if (copy?.state !== "behind") return [];
  const { isGivenUp: _, ...kept } = copy;
  return [{ table: "copy", key: copyKey(uuid, copy.node), record: givesUp ? { ...kept, isGivenUp: true } : kept }];
}

/** Returns whether `node` may delete its copy, and the snapshot of it from a scrub, to free space for a resync. */
export function isGivenUp(state: ReplicatedState, uuid: string, node: NodeId): boolean {
  const copy = replicaOf(state, uuid);
  return copy?.node === node && copy.isGivenUp === true && getVmByUuid(state, uuid)?.damages === undefined;
}
